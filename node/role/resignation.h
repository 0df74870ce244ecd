// Decides how a primary that was told to stop hands over first. It asks the sentinels that watch it, one after the other,
// to have a replica take over (common/hello/resignation.h). The sentinel that does so sends FAILOVER, puts the new
// configuration in force, moves the clients, and confirms this node's new role by REPLICAOF and CONFIG REWRITE. Only then
// does this node end, so that nobody waits for its silence to be noticed, and it comes back as a replica. Pure.
//
// This node goes on taking writes until FAILOVER holds them back. If no sentinel responds (redis-sentinel does not know the
// message) or none succeeds, it ends as the primary. While there is hope, it asks them again until its time is over.
// It gives up immediately if all of them refuse.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/run_id.h"
#include "common/hello/resignation.h"
#include "common/time/clock.h"

namespace holdfast::node {

class Resignation {
 public:
  static constexpr Millis kResponse{500};        // for a sentinel to be elected and to send FAILOVER
  static constexpr Millis kLaterResponse{1000};  // after the first round, so that slow elections do not compete
  static constexpr Millis kConfirmation{2000};   // the least time for the sentinels to confirm the role

  struct State {
    bool replica = false;       // this node has handed over
    bool failing_over = false;  // FAILOVER is being executed
    bool confirmed = false;     // a sentinel has confirmed the role since
    bool fenced = false;        // strict mode: a sentinel is draining or has fenced this node
    bool may_succeed = false;   // see RoleMachine::handover_may_succeed()
    bool has_replica = false;   // one is connected
  };
  enum class Act : uint8_t {
    wait,   // poll again
    ask,    // send a resignation to `sentinel`
    abort,  // hold writes back for good and end FAILOVER, because the time is over; then poll again at once
    end,    // the process may end; `reason` says how the hand-over went
  };
  struct Step {
    Act act = Act::wait;
    RunId sentinel{};
    std::string_view reason{};
  };

  // `sentinels` returns whom to ask in the next round, in this order.
  Resignation(std::function<std::vector<RunId>()> sentinels, Instant now, Nanos timeout)
      : sentinels_(std::move(sentinels)), deadline_(now + timeout), next_at_(now) {}

  Step poll(Instant now, const State& state);
  void refused(const HandoverRefusal& refusal);

 private:
  std::function<std::vector<RunId>()> sentinels_;
  std::vector<RunId> to_ask_;               // the rest of this round, the next one last
  RunId asked_;                             // the last one
  std::optional<HandoverRefusal> refusal_;  // its reply
  size_t round_size_ = 0, refusals_ = 0;
  unsigned rounds_ = 0;
  Instant deadline_;  // for the hand-over to be complete
  Instant next_at_;   // when to ask the next sentinel
  bool was_failing_over_ = false;
  std::optional<Instant> handed_over_at_;
};

}  // namespace holdfast::node
