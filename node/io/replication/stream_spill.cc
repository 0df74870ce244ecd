#include "node/io/replication/stream_spill.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/asio/post.hpp>
#include <chrono>
#include <system_error>
#include <utility>

#include "common/fs/spare_room.h"
#include "common/memory/usage.h"
#include "common/process/helper_thread.h"

namespace holdfast::node {

namespace {

constexpr uint64_t kSegmentBytes = 64ull * 1024 * 1024;
// As in the lazy-free thread: a thread that sleeps voluntarily leaves a shared core to the executor.
constexpr std::chrono::microseconds kSpillWork{200};
constexpr std::chrono::microseconds kSpillRest{100};
constexpr size_t kPressing = 8 * 1024 * 1024;  // does not sleep while this much waits in memory
// Exits when idle for this long: a thread that shares the process's open files slows each socket call of the executor.
constexpr std::chrono::seconds kIdle{5};

}  // namespace

StreamSpill::StreamSpill(boost::asio::io_context& io, FileSystem& files, StreamBacklog& backlog, std::string name,
                         Events events)
    : io_(io), files_(files), backlog_(backlog), name_(std::move(name)), events_(std::move(events)) {}

StreamSpill::~StreamSpill() {
  stop();
  if (thread_.joinable()) thread_.join();
}

void StreamSpill::stop() {
  *alive_ = false;
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_one();
}

void StreamSpill::set_directory(const std::string& directory) {
  const std::lock_guard lock(mutex_);
  directory_ = directory;
}

void StreamSpill::remove_leftover(FileSystem& files, const std::string& directory, const std::string& name) {
  const std::string path = join_path(directory, name);
  if (files.exists(path)) (void)files.remove(path);  // if this fails, the next segment overwrites it
}

void StreamSpill::write(uint64_t round, uint64_t chunk, std::shared_ptr<const char[]> bytes, size_t size) {
  push({.chunk = chunk, .size = size, .is_write = true, .bytes = std::move(bytes), .round = round});
}

void StreamSpill::read(uint64_t chunk, size_t size) { push({.chunk = chunk, .size = size}); }

void StreamSpill::forget_below(uint64_t chunk) {
  {
    const std::lock_guard lock(mutex_);
    forget_below_ = chunk;
  }
  changed_.notify_one();
}

void StreamSpill::push(Job job) {
  {
    const std::lock_guard lock(mutex_);
    jobs_.push_back(std::move(job));
  }
  if (stopped_) {  // an idle thread exits only if no job is queued
    if (thread_.joinable()) thread_.join();
    stopped_ = false;
    try {
      thread_ = std::thread([this] { run(); });
    } catch (const std::system_error& no_thread) {
      stopped_ = true;
      refuse_all(no_thread.what());
    }
  }
  changed_.notify_one();
}

// Fails all queued jobs, as if the disk had failed. Called if the thread cannot be created.
void StreamSpill::refuse_all(const std::string& reason) {
  std::deque<Job> jobs;
  {
    const std::lock_guard lock(mutex_);
    jobs.swap(jobs_);
  }
  for (Job& job : jobs) {
    job.bytes.reset();
    report({.job = std::move(job), .error = reason});
  }
}

// --- The thread.

void StreamSpill::run() {
  process::name_thread("stream_spill");
  const memory::ThreadAccount account;
  auto begin = std::chrono::steady_clock::now();
  uint64_t forgotten = 0;
  std::unique_lock lock(mutex_);
  while (!stopping_) {
    if (forgotten != forget_below_) {
      forgotten = forget_below_;
      lock.unlock();
      std::erase_if(segments_, [&](const Segment& segment) { return segment.end <= forgotten; });
      lock.lock();
    } else if (jobs_.empty()) {
      const bool idle = changed_.wait_for(lock, kIdle) == std::cv_status::timeout;
      if (idle && jobs_.empty() && segments_.empty()) break;
      begin = std::chrono::steady_clock::now();
    } else {
      Job job = std::move(jobs_.front());
      jobs_.pop_front();
      const size_t pressing = jobs_.size() * job.size;
      lock.unlock();
      // Skips a chunk that is no longer needed, and reports it as done.
      report(job.chunk < forgotten ? Outcome{.job = {.chunk = job.chunk, .is_write = job.is_write, .round = job.round}}
                                   : carry_out(std::move(job)));
      if (pressing < kPressing && std::chrono::steady_clock::now() - begin >= kSpillWork) {
        std::this_thread::sleep_for(kSpillRest);
        begin = std::chrono::steady_clock::now();
      }
      lock.lock();
    }
  }
  segments_.clear();
  stopped_ = true;
}

StreamSpill::Outcome StreamSpill::carry_out(Job job) {
  Outcome outcome;
  if (!job.is_write) {
    auto bytes = read_chunk(job);
    if (bytes) {
      outcome.bytes = std::move(*bytes);
    } else {
      outcome.error = bytes.error().text;
    }
  } else if (job.round == failed_round_) {
    outcome.error = "a chunk before it was not written";  // ignored, as its round has failed already
  } else if (const auto written = write_chunk(job); !written) {
    failed_round_ = job.round;
    outcome.error = written.error().text;
  }
  job.bytes.reset();
  outcome.job = std::move(job);
  return outcome;
}

Result<> StreamSpill::write_chunk(const Job& job) {
  const bool fits = !segments_.empty() && !segments_.back().ended && segments_.back().end == job.chunk &&
                    segments_.back().chunk_bytes == job.size &&
                    (job.chunk + 1 - segments_.back().first) * job.size <= kSegmentBytes;
  if (!fits) {
    if (auto begun = begin_segment(job); !begun) return begun;
  }
  Segment& segment = segments_.back();
  if (auto appended = segment.file->append({job.bytes.get(), job.size}); !appended) {
    // The file may hold a part of the chunk, so nothing more can be appended.
    segment.ended = true;
    if (segment.end == segment.first) segments_.pop_back();
    return appended;
  }
  ++segment.end;
  return {};
}

Result<> StreamSpill::begin_segment(const Job& job) {
  std::string directory;
  {
    const std::lock_guard lock(mutex_);
    directory = directory_;
  }
  const auto space = files_.space(directory);
  if (space && space->available < kSegmentBytes + reserved_bytes(*space)) {
    return fail("{}: only {} MB are left on the disk", directory, space->available >> 20);
  }
  const std::string path = join_path(directory, name_);
  auto file = files_.open(path, FileSystem::Mode::create);
  if (!file) return std::unexpected(file.error());
  if (auto removed = files_.remove(path); !removed) return removed;
  segments_.push_back({.file = std::move(*file), .first = job.chunk, .end = job.chunk, .chunk_bytes = job.size});
  return {};
}

Result<std::shared_ptr<char[]>> StreamSpill::read_chunk(const Job& job) {
  // Searches the newest segment first: a chunk that was rewritten after a failure is complete there.
  const auto segment = std::find_if(segments_.rbegin(), segments_.rend(), [&](const Segment& candidate) {
    return candidate.first <= job.chunk && job.chunk < candidate.end;
  });
  if (segment == segments_.rend()) return fail("{}: chunk {} is not there", name_, job.chunk);
  auto bytes = make_chunk(job.size);
  const uint64_t offset = (job.chunk - segment->first) * job.size;
  for (size_t got = 0; got < job.size;) {
    const auto count = segment->file->read_at(offset + got, {bytes.get() + got, job.size - got});
    if (!count) return std::unexpected(count.error());
    if (*count == 0) return fail("{}: it is shorter than it was", name_);
    got += *count;
  }
  return bytes;
}

void StreamSpill::report(Outcome outcome) {
  const std::lock_guard lock(mutex_);
  results_.push_back(std::move(outcome));
  if (results_.size() > 1) return;  // a handler is already posted
  boost::asio::post(io_, [this, alive = alive_] {
    if (*alive) take_results();
  });
}

// --- The executor again.

void StreamSpill::take_results() {
  std::deque<Outcome> results;
  {
    const std::lock_guard lock(mutex_);
    results.swap(results_);
  }
  bool arrived = false;
  for (Outcome& outcome : results) {
    if (!outcome.job.is_write) {
      backlog_.read_done(outcome.job.chunk, std::move(outcome.bytes));
      if (!outcome.error.empty()) events_.read_failed(outcome.error);
      arrived = true;
      continue;
    }
    const bool ok = outcome.error.empty();
    const bool failed_before = backlog_.spill_failed();
    backlog_.written(outcome.job.round, outcome.job.chunk, ok);
    if (failed_before == backlog_.spill_failed()) continue;
    ok ? events_.write_recovered() : events_.write_failed(outcome.error);
  }
  if (arrived) events_.arrived();
}

}  // namespace holdfast::node
