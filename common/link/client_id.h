// The ID of a client of the proxy, which is the tag of its first link. Pure.
//
// A remembered ID must not name another client after a failover. Each process therefore counts from a random start, far above
// the IDs of direct clients, but low enough for JavaScript's numbers.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace holdfast::link {

inline constexpr uint64_t kLowestClientId = uint64_t{1} << 52;
inline constexpr std::string_view kClientIdNote = "ID";

constexpr uint64_t first_client_id(uint64_t random) { return kLowestClientId + random % (kLowestClientId / 2); }
constexpr bool is_client_id(uint64_t number) { return number / kLowestClientId == 1; }

// Returns the inline command with which a resumed link asks for this ID.
inline std::string client_id_note(uint64_t id) {
  return "PROXY " + std::string(kClientIdNote) + " " + std::to_string(id) + "\r\n";
}

}  // namespace holdfast::link
