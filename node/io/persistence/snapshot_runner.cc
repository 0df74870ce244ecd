#include "node/io/persistence/snapshot_runner.h"

#include <boost/asio/post.hpp>
#include <memory>
#include <string_view>
#include <utility>

#include "common/process/busy_time.h"
#include "common/process/helper_thread.h"
#include "node/io/persistence/key_delay.h"

namespace holdfast::node {

namespace {

std::string_view title(SnapshotPurpose purpose) {
  switch (purpose) {
    case SnapshotPurpose::rdb_file:
      return "Background saving";
    case SnapshotPurpose::aof_base:
      return "Rewriting the append-only file";
    case SnapshotPurpose::transfer:
      return "Saving for replicas";
    case SnapshotPurpose::kept:
      return "Keeping the old dataset";
  }
  return "";
}

}  // namespace

SnapshotRunner::SnapshotRunner(const Environment& environment)
    : env_(environment),
      progressed_(env_.io,
                  [this] {
                    poll();
                    want_slices();
                  }),
      saver_(env_.files, env_.clock, env_.keys,
             CutSnapshotSaver::Hooks{
                 .notify = [this] { progressed_.signal(); },
                 .on_writer_start =
                     [this](SnapshotPurpose purpose) {
                       const int wakeup = progressed_.descriptor();
                       if (purpose != SnapshotPurpose::transfer && wakeup >= 0) (void)process::leave_open_files(wakeup);
                       if (on_writer_start_) on_writer_start_(purpose);
                     },
                 .key_delay = [this]() -> SnapshotWriter::KeyDelay {
                   if (env_.key_delay.count() == 0) return nullptr;
                   return [delay = std::make_shared<KeyDelay>(env_.key_delay)] { return delay->next(); };
                 },
             }),
      task_(env_.background.add([this](Instant until) { return slice(until); })) {}

Result<> SnapshotRunner::start(const SnapshotRequest& request, OnFinished on_finished) {
  if (auto started = saver_.start(request, std::move(on_finished)); !started) return started;
  started_ = env_.clock.now();
  report_.begin(started_);
  pace_.begin(started_, process::thread_busy_time());
  want_slices();
  return {};
}

bool SnapshotRunner::slice(Instant until) {
  const Instant begin = env_.clock.now();
  const Nanos slept = saver_.slept();
  const bool more = saver_.step(until);
  pace_.worked(env_.clock.now() - begin, saver_.slept() - slept);
  return more;
}

void SnapshotRunner::want_slices() {
  if (saver_.running()) env_.background.want(task_, pace_.share(saver_.pressed()));
}

void SnapshotRunner::poll() {
  const bool was_running = saver_.running().has_value();
  saver_.poll();
  if (!was_running || saver_.running()) return;
  report_.end();
  if (on_idle_) on_idle_();
}

void SnapshotRunner::tick() {
  poll();
  if (!saver_.running()) return;
  const Instant now = env_.clock.now();
  pace_.measure(now, process::thread_busy_time());
  want_slices();
  report(now);
}

void SnapshotRunner::report(Instant now) {
  if (report_.due(now)) report_.tell(now, saving_text(title(*saver_.running()), keys_done()));
}

void SnapshotRunner::end_now() {
  const auto running = saver_.running();
  if (!running) return;
  const auto tell = saver_.end_now();
  report_.end();
  if (*running != SnapshotPurpose::transfer) tell();
  boost::asio::post(env_.io.get_executor(), [this, later = *running == SnapshotPurpose::transfer ? tell : nullptr] {
    if (later) later();
    if (!saver_.running() && on_idle_) on_idle_();
  });
}

Progress SnapshotRunner::keys_done() const {
  if (!saver_.running()) return {};
  return {saver_.progress().keys, saver_.keys_at_start(), env_.clock.now() - started_};
}

}  // namespace holdfast::node
