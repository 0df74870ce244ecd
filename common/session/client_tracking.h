// How a client takes part in client-side caching: what it has asked for with CLIENT TRACKING and CLIENT CACHING. Who
// has read which key, and the messages that follow from it, are the handler's (node/tracking/).
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>

#include "common/session/counted_state.h"

namespace holdfast::server {

struct ClientTracking {
  enum class Mode : uint8_t {
    every_read,  // is told of changes to the keys that it has read
    opt_in,      // ... by commands that follow CLIENT CACHING YES
    opt_out,     // ... but not by those that follow CLIENT CACHING NO
    broadcast,   // is told of changes to all keys with its prefixes
  };
  // Returns whether the client is to be told of changes to what its next command reads.
  bool tracks_next() const {
    return mode == Mode::every_read || (mode == Mode::opt_in && said_caching) ||
           (mode == Mode::opt_out && !said_caching);
  }
  size_t memory_bytes() const { return sizeof *this + prefix_bytes; }

  Mode mode = Mode::every_read;
  bool no_loop = false;          // is not told of its own changes
  bool said_caching = false;     // CLIENT CACHING came just before
  bool redirect_broken = false;  // the client at `redirect` has gone
  uint64_t redirect = 0;         // the client that gets the messages; 0: this one
  std::set<std::string, std::less<>> prefixes;
  size_t prefix_bytes = 0;
  CountedState<ClientTracking> counted{true};  // among the clients that use client-side caching
};

}  // namespace holdfast::server
