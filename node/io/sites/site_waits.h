// The clients in SITE WAIT. Executor thread only.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>

#include "common/session/session.h"
#include "node/sites/stamp.h"

namespace holdfast::node {

class Node;

class SiteWaits {
 public:
  explicit SiteWaits(Node& node) : node_(node) {}

  // Blocks the client until this site has begun `round`. A timeout of 0 never expires.
  void add(server::Session& session, sites::Round round, Millis timeout);
  // Makes the next poll() end the present waits with an error, because their rounds have lost their meaning.
  void interrupt();
  // Replies to the clients whose wait is over.
  void poll(sites::Round round);
  bool unblock(server::Session& session, std::string_view error);  // See SiteControl.

 private:
  struct Wait {
    std::optional<sites::Round> round;  // none once it is interrupted
    Instant deadline;
  };

  void reply(server::Session& session, bool reached, std::string_view error);

  Node& node_;
  std::map<uint64_t, Wait> waits_;  // by session
  // The waits are checked only when one of them may be over.
  sites::Round checked_round_ = 0;
  Instant next_check_at_{};
};

}  // namespace holdfast::node
