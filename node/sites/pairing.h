// Finds the two connections of a site link to one peer: one that this primary has dialed, and one from a caller that
// turns out to be the same process.
//
// A clone of a peer has its files and password, but is not at its address. A call therefore proves nothing, and at most
// makes this primary dial. The existing site link stays until a primary that outranks it has been reached.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "node/sites/messages.h"
#include "node/sites/site_environment.h"

namespace holdfast::node::sites {

// Decides between two primaries of one site.
struct Rank {
  uint64_t epoch = 0;
  Term term;

  bool outranks(const Rank& other) const;
};

struct ConnectionPair {
  ConnectionId input = 0;   // dialed by this primary
  ConnectionId output = 0;  // dialed by the peer
  Rank rank;
  uint64_t version = 0;  // of the protocol
};

class Pairing {
 public:
  static constexpr size_t kMaxCallers = 8;

  explicit Pairing(SiteEnvironment& env) : env_(env) {}

  // Closes connections that have waited too long, and returns whether to dial. `current` is the site link, if any.
  bool poll(const ConnectionPair* current);
  void dialed(ConnectionId connection);
  // Delays the next dial. After a site link has closed, this lets the peer close its end first; otherwise each side could
  // keep pairing its new connection with one that the other is about to close.
  void pause();
  bool awaits_greeting_on(ConnectionId connection) const { return is_dialed(connection) && !dialed_->rank; }
  bool is_dialed(ConnectionId connection) const { return dialed_ && dialed_->connection == connection; }
  bool greeting_is_overdue() const { return dialed_ && !dialed_->rank && env_.now() >= dialed_->deadline; }
  void reached(Rank rank, uint64_t version, const ConnectionPair* current);
  void called(ConnectionId connection, Rank rank);
  // Hands over two connections with the same process, if there are any.
  std::optional<ConnectionPair> take_pair();

  void close(ConnectionId connection);
  void close_all();

 private:
  struct Unpaired {
    ConnectionId connection = 0;
    Instant deadline;
    std::optional<Rank> rank;
    uint64_t version = 0;
  };

  SiteEnvironment& env_;
  std::optional<Unpaired> dialed_;
  std::vector<Unpaired> callers_;  // oldest first
  Instant next_dial_at_;
};

}  // namespace holdfast::node::sites
