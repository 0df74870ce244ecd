#include "node/io/process/wait_driver.h"

#include <algorithm>
#include <utility>

#include "common/hello/node_notice.h"
#include "common/log/background.h"
#include "common/log/log.h"
#include "common/time/file_time.h"
#include "node/engine/admission.h"

namespace holdfast::node {

void WaitDriver::start() {
  spent_ = time_spent();
  schedule();
}

void WaitDriver::schedule() {
  due_ = parts_.node.clock().now() + WaitMeter::kPeriod;
  timer_.start(WaitMeter::kPeriod, [this] {
    measure();
    schedule();
    apply();
  });
}

WaitDriver::TimeSpent WaitDriver::time_spent() const {
  uint64_t microseconds = 0;
  for (const command::CommandInfo* info : parts_.node.table().commands()) {
    microseconds += info->stats.microseconds;
    for (const command::CommandInfo* child : info->subcommands) microseconds += child->stats.microseconds;
  }
  return {thread_cpu_time(), Micros(microseconds), thread_file_time()};
}

void WaitDriver::measure() {
  const Instant now = parts_.node.clock().now();
  const TimeSpent before = std::exchange(spent_, time_spent());
  const Nanos late = now - due_, in_commands = spent_.in_commands - before.in_commands;
  // The statistics omit a load and an unfinished script, and CONFIG RESETSTAT clears them.
  const bool unknown = parts_.host.in_command() || parts_.node.loading() || in_commands < Nanos(0);
  const AppendOnlyFile& aof = parts_.persistence.aof().file();
  meter_.add({.aof = aof.pending_writes(),
              .fsync = aof.pending_syncs(),
              .state_file = parts_.replication.state_writer().pending(),
              .voters = parts_.replication.role().strict().awaited_from_voters(),
              .late = late,
              .busy = unknown ? late : std::max(in_commands, spent_.on_cpu - before.on_cpu),
              .in_files = spent_.in_files - before.in_files},
             now);
  if (!meter_.disk_lags()) demoted_ = false;
  log::write_in_background(meter_.disk_lags());
  log_changes();
}

void WaitDriver::apply() {
  const WriteWaits& waits = meter_.waits();
  Node& node = parts_.node;
  // A pause must not begin in the middle of a script or a load. But a restore cannot finish until the stall has ended.
  if (parts_.host.in_command()) return node.admission().set_disk_stalls(waits.disk_stalls);
  StrictMachine& strict = parts_.replication.role().strict();
  // Clients would otherwise wait at a former primary until its disk recovers. The outcome of their writes is unknown.
  if (waits.disk_hangs && std::exchange(demoted_, false)) (void)parts_.host.disconnect_waiting();
  node.admission().set_write_waits(waits);
  parts_.replication.state_writer().set_disk_stalls(waits.disk_stalls);
  strict.set_disk_stalls(waits.disk_stalls);
  parts_.replication.primary_link().wait_for_disk(
      {.handshake = strict.promises_must_wait(),
       .full_sync = waits.disk_stalls,
       .stream = waits.disk_hangs && parts_.persistence.aof().file().pending_writes().size() > AofWriter::kMaxKept});
  if (!waits.disk_stalls && !parts_.replication.state_writer().overdue()) parts_.config.retry_postponed_rewrite();
  if (!node.is_replica() && meter_.take_prompt(node.clock().now()))
    parts_.host.tell_sentinels(std::string(kSlowNotice));
}

void WaitDriver::role_changed() {
  demoted_ = parts_.node.is_replica();
  apply();
}

void WaitDriver::log_changes() {
  const WriteWaits& waits = meter_.waits();
  const bool slow = waits.slow_for >= Seconds(1);
  const bool was_slow = std::exchange(logged_slow_, slow), hung = std::exchange(logged_hang_, waits.disk_hangs);
  if (slow && !was_slow) {
    log::warning("Writes are slow: they wait {} ms for the {}.", waits.longest().count(), waits.cause());
  }
  if (waits.disk_hangs && !hung) {
    log::warning(
        "The disk is not responding. Until it does, this node {}reports an error to its sentinels. Check the volume that holds the AOF.",
        parts_.node.is_replica() ? "" : "holds new writes and ");
  }
  if (hung && !waits.disk_hangs) log::notice("The disk is responding again.");
  if (was_slow && !slow) log::notice("Writes are no longer slow.");
}

}  // namespace holdfast::node
