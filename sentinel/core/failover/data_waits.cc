#include "sentinel/core/failover/data_waits.h"

#include <fmt/format.h>

#include "sentinel/core/failover/failover_writer.h"
#include "sentinel/core/peers/configuration_survey.h"

namespace holdfast::sentinel {

namespace {

constexpr Millis kReplicaMayReturn{60000};  // a restart does not make the wait longer

// "#10.0.0.3:6379 lacks 104,857 bytes, 86400 s, 3000 keys ...": what it would cost not to wait.
std::string text_of(const Step& step, const MonitoredPrimary& p) {
  const DataWait& wait = *p.data_wait;
  const Lack& lack = wait.lack;
  const std::string bytes = lack.bytes ? fmt::format("{}", *lack.bytes) : "unknown";
  const std::string end = wait.only_by_order() ? std::string("until SENTINEL FAILOVER")
                                               : fmt::format("for {} ms", p.settings.waits_for_data().count());
  if (lack.unobserved) {
    return fmt::format(" #no sentinel saw {} stop, so it may have newer data than {}: waiting for it {}",
                       address_text(step.shown(wait.holder)), address_text(step.shown(wait.next)), end);
  }
  return fmt::format(" #{} has {} keys and is missing {} bytes written within {} ms, {} had {} keys: waiting for it {}",
                     address_text(step.shown(wait.next)), lack.keys, bytes, count_ms(lack.time),
                     address_text(step.shown(wait.holder)), lack.newest_keys, end);
}

}  // namespace

bool waits_for_data(Step& step, MonitoredPrimary& p) {
  DataWait& wait = FailoverWriter::data_wait(p);
  if (p.best_replica(step.now, step.timings) != nullptr) return false;
  const Node* next = p.best_replica_now(step.now, step.timings);
  const auto lack = next != nullptr ? p.lack_of(*next, step.timings) : std::nullopt;
  if (!lack) {
    if (!wait.since || p.usable_replicas() > 0) {
      wait.alone_since.reset();
    } else if (!wait.alone_since) {
      wait.alone_since = step.now;
    }
    if (wait.alone_since && step.due(*wait.alone_since + kReplicaMayReturn)) wait = {};
    return false;
  }
  const bool begins = !wait.since;
  const bool changed = begins || wait.next != next->address || wait.only_by_order() != lack->has_none;
  wait = {.since = wait.since.value_or(step.now),
          .alone_since = {},
          .holder = p.holder_for(*next).address,
          .next = next->address,
          .lack = *lack};
  if (changed) step.notify(Event::data_wait, p, text_of(step, p));
  if (begins) ConfigurationSurvey::want(step, p);  // who else waits?
  if (!wait.only_by_order()) step.due(*p.data_wait_ends());
  return true;
}

void end_data_wait(Step& step, MonitoredPrimary& p) {
  if (!p.data_wait->since) return;
  FailoverWriter::data_wait(p) = {};
  step.notify(Event::data_wait_end, p);
}

}  // namespace holdfast::sentinel
