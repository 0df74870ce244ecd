// Runs FAILOVER: a primary hands its role to one of its replicas without losing a write. Pure.
//
//   waiting_for_sync  writes are paused until the target (or, without one, any replica) has caught up
//   in_progress       this node follows the target and asks it, by PSYNC ... FAILOVER, to become the primary
//
// Two requests for acknowledgement (GETACK) tell whether a replica has caught up. A replica answers with the offset
// before the request, so its answer to the second confirms that it has the first, and only the second request follows
// that. The target therefore ends at this node's offset, and both histories continue from there.
//
// If the answer to PSYNC ... FAILOVER is lost, the target may have become the primary anyway. It is asked again, and if
// it is a primary by then, this node follows it. Before the target is asked, nothing has been handed over, so a target
// that cannot be reached for repl-timeout is given up.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/endpoint.h"
#include "common/base/result.h"
#include "common/time/clock.h"
#include "node/replication/replication.h"

namespace holdfast::node {

enum class FailoverState : uint8_t { none, waiting_for_sync, in_progress };
std::string_view failover_state_name(FailoverState state);  // as in INFO

struct FailoverRequest {
  bool abort = false;
  std::optional<Endpoint> target;
  bool force = false;  // after the timeout, hand over even if the target has not caught up
  std::optional<Millis> timeout;
};

// Parses the arguments that follow the command's name.
Result<FailoverRequest> parse_failover(std::span<const std::string_view> arguments);

class Handover {
 public:
  struct Step {
    enum class Act : uint8_t {
      none,
      ask,        // feed two GETACKs, then call asked()
      hand_over,  // follow `target`
      give_up,    // become the primary again (`demoted`), or stay it
    };
    Act act = Act::none;
    Endpoint target;
    bool demoted = false;
    std::string reason;
  };

  FailoverState state() const { return state_; }
  Result<> start(const FailoverRequest& request, bool is_replica, const std::vector<ReplicaRow>& replicas, Instant now);
  // Returns the next step. Call it after acknowledgements and at deadline().
  Step poll(Instant now, Millis patience, int64_t offset, const std::vector<ReplicaRow>& replicas);
  // Reports the stream offsets at which the first and the second GETACK end.
  void asked(int64_t first, int64_t second);
  Instant deadline() const { return deadline_; }  // Instant::max() if no step depends on time

  // In state in_progress: whether the link's handshake must request the takeover, and the outcome.
  bool wants_takeover() const { return state_ == FailoverState::in_progress && !followed_; }
  void takeover_asked() {
    ++requests_;
    deadline_ = Instant::max();
  }
  bool takeover_requested() const { return requests_ > 0; }  // so the target may be the primary by now
  Step refused(std::string_view answer);

  // FAILOVER ABORT. Fails if there is nothing to abort.
  Result<Step> abort();
  void end();  // returns to `none` from any state

 private:
  Step give_up(std::string reason);

  FailoverState state_ = FailoverState::none;
  FailoverRequest request_;
  Endpoint target_;
  std::optional<int64_t> wanted_;  // a replica that acknowledges this offset has caught up
  int64_t asked_end_ = 0;
  Instant deadline_ = Instant::max();
  unsigned requests_ = 0;  // PSYNC ... FAILOVER sent
  bool followed_ = false;  // the target is a primary already: only follow it
};

}  // namespace holdfast::node
