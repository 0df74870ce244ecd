#include "node/snapshot/snapshot_writer.h"

#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <unistd.h>

#include <cerrno>
#include <utility>

#include "common/time/file_time.h"
#include "node/formats/primitives/byte_stream.h"
#include "node/snapshot/snapshot_replay.h"

namespace holdfast::node {

// Writes to a descriptor that may be slow, and checks now and then whether the snapshot is still wanted.
class SnapshotWriter::Sink final : public ByteSink {
 public:
  explicit Sink(const SnapshotWriter& writer) : descriptor_(writer.descriptor_), writer_(writer) {}

  Result<> write(std::string_view bytes) override {
    constexpr int kLookMs = 20;
    while (!bytes.empty()) {
      if (writer_.aborted()) return fail("cancelled");
      const ssize_t count = ::write(descriptor_, bytes.data(), bytes.size());
      if (count >= 0) {
        bytes.remove_prefix(static_cast<size_t>(count));
      } else if (errno == EAGAIN) {
        pollfd room{descriptor_, POLLOUT, 0};
        (void)::poll(&room, 1, kLookMs);
      } else if (errno != EINTR) {
        return fail_errno(errno, "Can't write the snapshot");
      }
    }
    return {};
  }

 private:
  const int descriptor_;
  const SnapshotWriter& writer_;
};

SnapshotWriter::SnapshotWriter(FileSystem& fs, const SnapshotRequest& request, std::vector<DatabaseSize> databases,
                               Notify notify, std::function<void()> on_start, KeyDelay key_delay)
    : fs_(fs),
      request_(request),
      databases_(std::move(databases)),
      notify_(std::move(notify)),
      on_start_(std::move(on_start)),
      key_delay_(std::move(key_delay)) {
  if (request.descriptor >= 0) {
    descriptor_ = ::fcntl(request.descriptor, F_DUPFD_CLOEXEC, 0);
    if (descriptor_ < 0) no_descriptor_ = errno;
    (void)::fcntl(descriptor_, F_SETFL, O_NONBLOCK);
  }
}

Result<> SnapshotWriter::start() {
  if (no_descriptor_ != 0) return fail_errno(no_descriptor_, "Can't write the snapshot");
  return thread_.start("snapshot", [this] { run(); });
}

SnapshotWriter::~SnapshotWriter() {
  (void)abort();
  const FileTimer timer(ExpectedWait::For::writer);
  thread_.join();
  if (descriptor_ >= 0) ::close(descriptor_);
}

bool SnapshotWriter::settle(Fate fate) {
  Fate now = Fate::open;
  return fate_.compare_exchange_strong(now, fate, std::memory_order_relaxed) || now == fate;
}

bool SnapshotWriter::abort() {
  const bool aborted = settle(Fate::aborted);
  hurry();
  aborting_.post();
  return aborted;
}

void SnapshotWriter::hurry() {
  thread_.hurry();
  queue_.wake();
}

Result<> SnapshotWriter::replay_chunks(SnapshotReplay& replay) {
  while (!aborted() && !thread_.leaving() && !queue_.at_end()) {
    ChunkQueue::Handed chunk = queue_.pop();
    if (!chunk) continue;
    if (auto replayed = replay.replay(chunk->text()); !replayed) return replayed;
    bytes_.store(replay.bytes_put(), std::memory_order_relaxed);
    queue_.worked_off(std::move(chunk));
    if (room_wanted_.exchange(false, std::memory_order_acq_rel)) notify_();
  }
  return {};
}

Result<> SnapshotWriter::write_records(ByteSink& sink) {
  SnapshotReplay::Progress progress;
  progress.aborted = [this] { return aborted(); };
  progress.keys = &keys_;
  progress.buffer_bytes = &buffer_bytes_;
  if (key_delay_) {
    progress.at_key = [this] {
      if (!aborted()) (void)aborting_.wait_for(key_delay_());
    };
  }
  const auto replay = SnapshotReplay::make(sink, request_, databases_, progress);
  replay->begin();
  Result<> replayed;
  // At the lowest priority a busy machine would add a second to the wait at each key.
  if (key_delay_) thread_.hurry();
  if (!aborted()) {
    thread_.run_idle([&] {
      if (replayed) replayed = replay_chunks(*replay);
    });
  }
  if (aborted()) return fail("cancelled");
  if (!replayed) return replayed;
  auto finished = replay->finish();
  bytes_.store(replay->bytes_put(), std::memory_order_relaxed);
  return finished;
}

Result<> SnapshotWriter::write() {
  if (request_.descriptor < 0) {
    const auto content = [this](ByteSink& file) { return write_records(file); };
    return write_snapshot_file(fs_, request_, ::gettid(), content, [this] { return settle(Fate::kept); });
  }
  Sink sink(*this);
  auto written = write_records(sink);
  ::close(std::exchange(descriptor_, -1));  // tells the reader that this is the end
  return written;
}

void SnapshotWriter::run() {
  sigset_t pipe;
  ::sigemptyset(&pipe);
  ::sigaddset(&pipe, SIGPIPE);
  (void)::pthread_sigmask(SIG_BLOCK, &pipe, nullptr);  // a reader that disconnects is an error like any other
  if (on_start_) on_start_();
  outcome_ = write();
  done_.store(true, std::memory_order_release);
  notify_();
}

}  // namespace holdfast::node
