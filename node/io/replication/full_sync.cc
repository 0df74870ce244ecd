#include "node/io/replication/full_sync.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include <fmt/format.h>

#include "common/log/log.h"
#include "node/formats/primitives/byte_stream.h"
#include "node/formats/rdb/rdb_writer.h"

namespace holdfast::node {

namespace {

// Bytes to buffer between a snapshot's writer and its slowest replica, which sets the pace of a streamed snapshot.
constexpr uint64_t kStreamedAhead = 4 * 1024 * 1024;
constexpr size_t kPipeBuffer = 1024 * 1024;
// A waiting writer keeps in memory what clients overwrite. Beyond this many bytes, the snapshot spills to disk instead.
constexpr uint64_t kMaxHeld = 8 * 1024 * 1024;
constexpr Seconds kPatience{3};  // with a replica that holds up others

}  // namespace

void FullSync::add(uint64_t id, bool eof, bool valkey) {
  if (job_ && !job_->diskless && job_->for_valkey == valkey) {
    log::notice("Waiting for end of BGSAVE for SYNC");
    join(*job_, id);
    return;
  }
  scheduler_.add(id, eof, env_.clock.now(), valkey, env_.replicas.is_observer(id));
  // Starts it from the event loop, as a snapshot must not be cut in the middle of a turn.
  env_.replicas.schedule_flush();
}

void FullSync::send_without_keys(uint64_t id, bool with_functions) {
  const Replication::SavedPosition position = env_.replicas.cut_stream();
  StringSink payload;
  RdbWriter writer(payload, {});
  RdbHeader header{.created = env_.clock.wall_now(),
                   .replication = ReplicationPosition{position.id, position.offset, position.stream_db}};
  if (with_functions) header.parts.libraries = env_.host.libraries();
  writer.begin(header);
  (void)writer.finish();  // into memory
  if (env_.replicas.begin_full_sync(id, {position.id, position.offset})) {
    env_.replicas.send_payload(id, payload.text());
  }
}

void FullSync::remove(uint64_t id) {
  scheduler_.remove(id);
  if (!job_ || std::erase(job_->members, id) == 0 || !job_->members.empty()) return;
  log::notice("The last replica that waited for the running snapshot is gone");
  const bool saved = job_->saved;
  if (!job_->path.empty() && env_.files.exists(job_->path)) (void)env_.files.remove(job_->path);
  job_.reset();
  pipe_.reset();
  if (!saved) env_.host.cancel_save();
}

// --- The snapshot.

void FullSync::poll() {
  if (job_ || scheduler_.empty()) return;
  const auto due = scheduler_.poll(env_.clock.now(), env_.config, env_.host.save_running());
  if (due) start(*due);
}

Instant FullSync::deadline() const {
  if (job_ || scheduler_.empty() || env_.host.save_running()) return Instant::max();
  return scheduler_.deadline(env_.config);
}

void FullSync::start(const FullSyncScheduler::Start& due) {
  const Replication::SavedPosition position = env_.replicas.cut_stream();
  Job& job = job_.emplace(Job{});
  job.number = next_job_++;
  job.diskless = due.diskless;
  job.for_valkey = due.for_valkey;
  job.position = {position.id, position.offset};
  log::notice("Starting BGSAVE for SYNC with target: {}", due.diskless ? "replicas sockets" : "disk");
  const auto done = [this, alive = alive_, number = job.number](Result<> outcome) {
    if (*alive) snapshot_ended(number, outcome);
  };
  Result<> started;
  if (due.diskless) {
    started = start_streamed(job, position, done);
  } else {
    job.path = join_path(env_.config.directory, fmt::format("temp-sync-out-{}.rdb", env_.config.port));
    started = env_.host.save_to_file(job.path, position, job.for_valkey, done);
  }
  if (!started) job.diskless = false;  // members get an error instead of a payload, and reconnect
  for (const uint64_t id : due.members) join(*job_, id);
  if (!started) {
    fail_job(started.error().text);
    return;
  }
  if (due.diskless) read_on();
}

Result<> FullSync::start_streamed(Job& job, const Replication::SavedPosition& position,
                                  std::function<void(Result<>)> done) {
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) return fail_errno(errno, "pipe");
  (void)::fcntl(ends[0], F_SETPIPE_SZ, static_cast<int>(kPipeBuffer));  // fewer, larger reads where it is allowed
  pipe_ = std::make_unique<Pipe>(env_.io);
  boost::system::error_code unwatched;
  pipe_->assign(ends[0], unwatched);
  if (unwatched) {
    ::close(ends[0]);
    ::close(ends[1]);
    return fail("pipe: {}", unwatched.message());
  }
  job.streamed = make_streamed();
  job.streamed->mark = RunId::random(env_.random).str();
  job.streamed->on_consumed = [this, alive = alive_] {
    if (*alive) read_on();
  };
  const auto started = env_.host.save_to_descriptor(ends[1], position, job.for_valkey, std::move(done));
  ::close(ends[1]);
  return started;
}

std::shared_ptr<StreamedSnapshot> FullSync::make_streamed() {
  // Retires the spill instead of destroying it, which would make the executor wait for the disk.
  std::shared_ptr<StreamedSnapshot> streamed(new StreamedSnapshot, [this](StreamedSnapshot* snapshot) {
    snapshot->spill->stop();
    retired_spills_.push_back(std::move(snapshot->spill));
    delete snapshot;
  });
  streamed->spill = env_.replicas.make_spill(streamed->bytes, "snapshot");
  streamed->bytes.start(0);
  streamed->bytes.set_store(streamed->spill.get(), kStreamedAhead);
  streamed->bytes.set_spill_limit(env_.config.spill_limit_bytes);
  return streamed;
}

void FullSync::join(Job& job, uint64_t id) {
  if (!env_.replicas.begin_full_sync(id, job.position)) return;
  job.members.push_back(id);
  if (job.diskless) env_.replicas.send_streamed(id, job.streamed);
}

void FullSync::snapshot_ended(uint64_t number, const Result<>& outcome) {
  if (!job_ || job_->number != number) {
    // An abandoned snapshot has ended; other replicas may be waiting to start theirs.
    env_.replicas.schedule_flush();
    return;
  }
  if (!outcome) {
    fail_job(outcome.error().text);
    return;
  }
  job_->saved = true;
  scheduler_.avoid_disk(false);
  if (job_->diskless) {
    finish_streamed();
  } else {
    file_ready();
  }
}

void FullSync::file_ready() {
  auto file = env_.files.open(job_->path, FileSystem::Mode::read);
  auto size = file ? (*file)->size() : Result<uint64_t>(std::unexpected(file.error()));
  if (!size) {
    fail_job(size.error().text);
    return;
  }
  (void)env_.files.remove(job_->path);  // stays readable while open; if this fails, the next sync replaces it
  const auto snapshot = std::make_shared<SnapshotFile>(std::move(*file), *size);
  for (const uint64_t id : job_->members) env_.replicas.send_file(id, snapshot);
  job_.reset();
  env_.replicas.schedule_flush();
}

void FullSync::fail_job(std::string_view reason) {
  log::warning("SYNC failed. The snapshot for the replicas failed: {}", reason);
  if (!job_->path.empty()) scheduler_.avoid_disk(true);
  const auto members = std::move(job_->members);
  if (!job_->path.empty() && env_.files.exists(job_->path)) (void)env_.files.remove(job_->path);
  job_.reset();
  pipe_.reset();
  for (const uint64_t id : members) env_.replicas.full_sync_failed(id);
  env_.replicas.schedule_flush();
}

// --- The pipe of a streamed snapshot.

bool FullSync::may_read_on() const {
  const StreamBacklog& bytes = job_->streamed->bytes;
  if (bytes.size() < kStreamedAhead) return true;
  const bool pressed = job_->leaves_behind || env_.host.snapshot_held_bytes() >= kMaxHeld;
  return pressed && bytes.can_spill() && bytes.unwritten() < kStreamedAhead;
}

void FullSync::read_on() {
  if (!pipe_ || pipe_reading_ || !job_ || job_->pipe_ended) return;
  if (!may_read_on()) return;  // called again when a replica has taken something, and at each flush
  pipe_reading_ = true;
  pipe_buffer_.resize(kPipeBuffer);
  pipe_->async_read_some(boost::asio::buffer(pipe_buffer_),
                         [this, alive = alive_, number = job_->number](boost::system::error_code failed, size_t count) {
                           if (!*alive) return;
                           pipe_reading_ = false;
                           if (job_ && job_->number == number) {
                             pipe_read(count, static_cast<bool>(failed));
                           } else {
                             read_on();  // of the job that followed
                           }
                         });
}

void FullSync::pipe_read(size_t count, bool ended) {
  job_->streamed->bytes.append({pipe_buffer_.data(), count});
  for (const uint64_t id : job_->members) env_.replicas.send_more(id);
  if (!ended) {
    read_on();
    return;
  }
  job_->pipe_ended = true;
  pipe_.reset();
  std::vector<char>().swap(pipe_buffer_);
  finish_streamed();
}

// Completes the payload once the writer has reported success and the pipe has ended, in either order.
void FullSync::finish_streamed() {
  if (!job_->saved || !job_->pipe_ended) return;
  job_->streamed->complete = true;
  const auto members = std::move(job_->members);
  job_.reset();
  for (const uint64_t id : members) env_.replicas.send_more(id);
  env_.replicas.schedule_flush();
}

void FullSync::each_second() {
  look_after_observers(env_.clock.now());
  look_after_stalled(env_.clock.now());
  std::erase_if(retired_spills_, [](const auto& spill) { return spill->stopped(); });
  if (job_ && job_->streamed) job_->streamed->bytes.each_second();
}

// A snapshot that waits for an observer would hold up saves, and replicas that the group may need in order to accept
// writes. So it spills to disk once a replica waits or the observer stalls, and drops a stalled observer if it cannot.
void FullSync::look_after_observers(Instant now) {
  if (!job_ || !job_->streamed || job_->pipe_ended || may_read_on()) return;
  const auto observes = [this](uint64_t id) { return env_.replicas.is_observer(id); };
  const bool others_wait = !scheduler_.empty() || !std::ranges::all_of(job_->members, observes);
  std::vector<uint64_t> stuck;
  for (const uint64_t id : job_->members) {
    const auto stalled = observes(id) ? env_.replicas.stalled_for(id, now) : std::nullopt;
    if (!stalled) continue;
    job_->leaves_behind |= others_wait || *stalled >= kPatience;
    if (*stalled >= 2 * kPatience) stuck.push_back(id);
  }
  for (const uint64_t id : stuck) env_.replicas.drop(id, "this observer has stopped reading its snapshot");
  read_on();
}

// Keeps a stalled member from holding up the others until they time out: spills to disk first, then drops the member.
void FullSync::look_after_stalled(Instant now) {
  if (!job_ || !job_->streamed || job_->pipe_ended || may_read_on()) return;
  const Nanos timeout = env_.config.timeout;
  const Nanos patience = job_->leaves_behind ? timeout / 2 : std::min<Nanos>(kPatience, timeout / 4);
  bool others_wait = false;
  std::vector<uint64_t> stuck;
  for (const uint64_t id : job_->members) {
    if (env_.replicas.is_observer(id)) continue;
    const auto stalled = env_.replicas.stalled_for(id, now);
    if (!stalled) {
      others_wait = true;
    } else if (*stalled >= patience) {
      stuck.push_back(id);
    }
  }
  if (!others_wait || stuck.empty()) return;
  if (!std::exchange(job_->leaves_behind, true)) {
    log::notice(
        "A replica has stopped reading a snapshot that other replicas are waiting for. The rest is buffered on "
        "disk for it");
    read_on();
    return;
  }
  for (const uint64_t id : stuck) {  // nor does the disk
    env_.replicas.drop(id, "it has stopped reading a snapshot that other replicas are waiting for");
  }
}

}  // namespace holdfast::node
