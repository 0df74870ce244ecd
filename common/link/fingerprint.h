// Recognizes a request that a client sends again, on any connection. Pure.
//
// Proxies and nodes of different versions compare fingerprints, so the hash in fingerprint.cc is part of the protocol.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

namespace holdfast::link {

using Fingerprint = uint64_t;

// Follows the requests of one client, because an EXEC stands for its whole transaction. Requests must not be empty.
class Fingerprinter {
 public:
  Fingerprint of(std::span<const std::string_view> request) const;  // the client's next one
  void advance(std::span<const std::string_view> request);          // past it

 private:
  std::optional<Fingerprint> transaction_;  // of the requests since MULTI
};

// Returns the fingerprint of the request at this offset, if one begins there. `input` must not begin inside a transaction.
std::optional<Fingerprint> fingerprint_at(std::string_view input, size_t offset);

}  // namespace holdfast::link
