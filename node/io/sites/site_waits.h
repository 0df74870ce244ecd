// The clients in SITE WAIT. Executor thread only.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>

#include "common/session/session.h"
#include "node/sites/site_machine.h"

namespace holdfast::node {

class Node;

class SiteWaits {
 public:
  explicit SiteWaits(Node& node) : node_(node) {}

  // Blocks the client until all members and peers have this site's earlier writes. A timeout of 0 never expires.
  void add(server::Session& session, Millis timeout);
  // Makes the next poll() end the present waits unsuccessfully, because their rounds have lost their meaning.
  void interrupt();
  // Replies to the clients whose wait is over. Without a machine, waits can only time out.
  void poll(sites::SiteMachine* machine, sites::Round round);
  bool unblock(server::Session& session, std::string_view error);  // See SiteControl.

 private:
  struct Wait {
    Instant deadline;
    std::optional<sites::Round> round;  // that this site must reach; none until there is a machine
    bool interrupted = false;
  };

  // Returns whether the wait has ended.
  bool check(server::Session& session, Wait& wait, sites::SiteMachine* machine);
  void reply(server::Session& session, bool reached, std::string_view error);

  Node& node_;
  std::map<uint64_t, Wait> waits_;  // by session
  // The waits are checked only when one of them may be over.
  sites::Round checked_round_ = 0;
  Instant next_check_at_{};
};

}  // namespace holdfast::node
