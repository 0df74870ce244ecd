// FAILOVER among simulated nodes, wired as node/io/role/role_driver.cc wires it: the primary that hands over, and the replica
// that takes over.
#include <algorithm>
#include <utility>

#include "tests/simulation/replication/member.h"
#include "tests/simulation/replication/world.h"

namespace holdfast::replication_simulation {

using namespace node;

void Member::fail_over(const FailoverRequest& request) {
  const Instant now = world_.events().now();
  if (loading_ || !handover_.start(request, stream_.is_replica(), table_.rows(now), now)) return;
  world_.note(index_, "FAILOVER to {}{}", request.target ? std::to_string(request.target->port) : "any",
              request.force ? ", forced" : "");
  failover_began_ = now;
  stream_.set_quiet(true);
  poll_failover();
}

void Member::abort_failover() {
  if (const auto step = handover_.abort()) perform(*step);
}

void Member::poll_failover() {
  const uint64_t poll = ++failover_poll_;  // a later one takes this one's place
  after(Nanos(0), [this, poll] {
    if (poll != failover_poll_) return;
    const Instant now = world_.events().now();
    perform(
        handover_.poll(now, std::chrono::duration_cast<Millis>(config_.timeout), stream_.offset(), table_.rows(now)));
    const Instant deadline = handover_.deadline();
    if (deadline == Instant::max()) return;
    after(std::max(deadline - now, Nanos(0)), [this, poll] {
      if (poll == failover_poll_) poll_failover();
    });
  });
}

void Member::perform(const Handover::Step& step) {
  switch (step.act) {
    case Handover::Step::Act::none:
      return;
    case Handover::Step::Act::ask: {
      stream_.feed_getack(false);
      recorded();
      const int64_t first = world_.faults().hand_over_unasked ? 0 : stream_.offset();
      stream_.feed_getack(false);
      recorded();
      handover_.asked(first, stream_.offset());
      pump_all();
      if (world_.faults().hand_over_unasked) poll_failover();
      return;
    }
    case Handover::Step::Act::hand_over:
      world_.note(index_, "hands over to {}: {}", step.target.port, step.reason);
      handed_over_whole_ = step.reason == "it has everything";
      stream_.set_quiet(false);
      follow_now(step.target.port);
      return;
    case Handover::Step::Act::give_up:
      world_.note(index_, "failover given up: {}", step.reason);
      if (step.demoted) {
        become_primary();
      } else {
        end_failover();
      }
      return;
  }
}

void Member::end_failover() {
  handover_.end();
  ++failover_poll_;
  stream_.set_quiet(false);
}

void Member::perform(link_action::Takeover& news) {
  if (handover_.state() != FailoverState::in_progress) return;
  if (news.what == link_action::Takeover::What::asked) {
    handover_.takeover_asked();
    return;
  }
  after(Nanos(0), [this, news] {
    if (handover_.state() != FailoverState::in_progress) return;
    if (news.what == link_action::Takeover::What::refused) {
      perform(handover_.refused(news.answer));
    } else {
      ++world_.outcome().failovers;
      end_failover();
    }
  });
}

// PSYNC ... FAILOVER. False: refused, and the answer is written.
bool Member::take_over(Session& session, std::string_view id, int64_t offset) {
  if (session.attached) return true;
  if (!stream_.is_replica()) {
    session.text += "-ERR PSYNC FAILOVER can't be sent to a master.\r\n";
    return false;
  }
  if (loading_ || id != stream_.id().view()) {
    session.text += "-ERR PSYNC FAILOVER replid must match my replid.\r\n";
    return false;
  }
  // A switch that nobody forced loses nothing, unless this node lost data since it was chosen.
  const Member* from = world_.peer(session.wire, *this);
  if (from && from->handed_over_whole_ && from->handover_.state() == FailoverState::in_progress &&
      data_since_ < from->failover_began_ && world_.history().digest_at(stream_.id(), offset - 1) != data_.digest()) {
    world_.fail("member {} takes over at {} without all that was written until {}", index_, stream_.offset(),
                offset - 1);
  }
  become_primary();
  return true;
}

}  // namespace holdfast::replication_simulation
