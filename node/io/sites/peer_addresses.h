// The addresses of one peer: which to try first, and why each one has failed.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "common/base/endpoint.h"

namespace holdfast::node {

class PeerAddresses {
 public:
  // Requires at least one address.
  explicit PeerAddresses(std::vector<Endpoint> addresses);

  const std::vector<Endpoint>& all() const { return addresses_; }
  // Forgets the problems, and returns the addresses in the order in which to try them. Each dial begins with another one.
  std::vector<Endpoint> begin_dial();
  // The next dial tries this address last, so a primary that has failed or been replaced cannot hide its successor.
  void chosen(const Endpoint& address) { first_ = (index_of(address) + 1) % addresses_.size(); }
  // The text may come from the network.
  void failed(const Endpoint& address, std::string_view problem);
  // Lists the problems in a fixed order, so that the server log gets a line only when one of them changes.
  std::string problems() const;

 private:
  size_t index_of(const Endpoint& address) const;

  std::vector<Endpoint> addresses_;
  std::vector<std::string> problems_;
  size_t first_ = 0;
};

}  // namespace holdfast::node
