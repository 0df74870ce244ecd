#include "node/persistence/aof_writer.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <system_error>
#include <utility>

#include "common/base/assert.h"
#include "common/base/text.h"
#include "common/log/background.h"
#include "common/log/log.h"
#include "common/memory/allocation.h"
#include "common/memory/pages.h"
#include "common/memory/usage.h"
#include "common/process/helper_thread.h"
#include "common/process/urgency.h"
#include "common/resp/request_parser.h"
#include "common/resp/writer.h"
#include "common/time/file_time.h"
#include "node/formats/aof/aof_format.h"

namespace holdfast::node {

namespace {

constexpr Nanos kSyncInterval = Seconds(1);
constexpr Nanos kDelayedSync = Seconds(2);
constexpr Nanos kRoomInterval = Seconds(1);  // between tries to write what found no room
constexpr Nanos kBetweenComplaints = Seconds(60);
constexpr int kLooks = 4;                       // at the log threads, within kPatience
constexpr size_t kKeptBuffer = 1024 * 1024;     // if a large turn grew a buffer beyond this, its memory is freed
constexpr size_t kLargeTurn = 8 * kKeptBuffer;  // Its buffer is neither copied nor kept resident.

// A large transaction must not be resident twice while its buffer grows.
[[gnu::noinline]] void grow_large_buffer(std::string& text, std::span<const std::string_view> argv) {
  constexpr size_t kAnnotations = 1024;
  size_t needed = text.size() + kAnnotations;
  for (const std::string_view word : argv) {
    needed += resp::Writer::kBulkOverhead + (word.size() < memory::MutableText::kMappedFrom ? word.size() : 0);
  }
  if (needed > text.capacity()) memory::reserve_in_place_of(text, std::max(needed, 2 * text.capacity()));
}

// The allocator rounds a buffer up by as much as a quarter, which would otherwise count toward maxmemory.
size_t buffer_memory(const resp::GatheredText& buffer) { return allocation_size(buffer.capacity() + 1); }

}  // namespace

bool lacks_room(const Error& error) { return error.code == ENOSPC || error.code == EDQUOT; }

std::string aof_misconf_text(const Error& error) {
  return "MISCONF Errors writing to the AOF file: " +
         (error.code != 0 ? std::string(std::strerror(error.code)) : error.text);
}

AofWriter::AofWriter(std::unique_ptr<File> file, uint64_t file_bytes, const Clock& clock, Options options,
                     Notify notify)
    : clock_(clock),
      notify_(std::move(notify)),
      policy_(options.policy),
      timestamps_(options.timestamps),
      place_stands_(file_bytes > 0),
      file_bytes_(file_bytes),
      last_sync_(clock.now()),
      threads_stay_(policy_ == FsyncPolicy::always) {
  take_file(std::move(file), file_bytes);
  if (threads_stay_) start_threads();
}

AofWriter::~AofWriter() { (void)close(); }

void AofWriter::feed(const Effect& effect) {
  HOLDFAST_ASSERT(!effect.argv.empty() && !closed_);
  const size_t before = buffer_.size();
  if (before >= kKeptBuffer) [[unlikely]]
    grow_large_buffer(buffer_.text, effect.argv);
  if (timestamps_ && !in_transaction_) write_timestamp();
  const size_t begin = buffer_.size();
  if (effect.db >= 0 && effect.db != selected_db_) {
    aof::append_select(buffer_.text, effect.db);
    selected_db_ = effect.db;
  }
  aof::append_command(buffer_, effect.argv);
  command_bytes_ += buffer_.size() - begin;
  if (effect.argv.size() == 1) {
    if (iequals(effect.argv[0], "MULTI")) in_transaction_ = true;
    if (iequals(effect.argv[0], "EXEC")) in_transaction_ = false;
  }
  appended_ += buffer_.size() - before;
  file_bytes_ += buffer_.size() - before;
}

void AofWriter::write_timestamp() {
  const int64_t second = to_unix_ms(clock_.wall_now()) / 1000;
  if (second <= last_timestamp_) return;
  last_timestamp_ = second;
  buffer_.text += fmt::format("#{}{}\r\n", aof::kTimestamp, second);
}

void AofWriter::annotate(std::string_view line) {
  HOLDFAST_ASSERT(!in_transaction_ && line.starts_with('#') && line.ends_with("\r\n"));
  buffer_.text.append(line);
  appended_ += line.size();
  file_bytes_ += line.size();
  ahead_.reset();
}

void AofWriter::note_place(const std::optional<aof::StreamPlace>& place) {
  noted_bytes_ = command_bytes_;
  std::optional<int64_t> ahead;
  if (place) ahead = place->offset - static_cast<int64_t>(command_bytes_);
  if (ahead == ahead_ && !std::exchange(place_stands_, false)) return;
  // Of this turn's commands a power cut may leave some: their place is not known without the line behind them.
  const std::string unknown = place ? aof::format_turn(buffer_.size()) : std::string(aof::kUnknownPlace);
  buffer_.prepend(unknown);
  file_bytes_ += unknown.size();
  const std::string known = place ? aof::format_place(*place, file_bytes_) : std::string();
  buffer_.text += known;
  file_bytes_ += known.size();
  appended_ += unknown.size() + known.size();
  ahead_ = ahead;
}

// Waits for a second, so that a series of large turns does not allocate the buffer again each time.
void AofWriter::shrink_unused_buffer() {
  if (buffer_.capacity() <= kKeptBuffer) return;
  const Instant now = clock_.now();
  if (buffer_.text.size() > buffer_.capacity() / 4) buffer_needed_at_ = now;
  if (now - buffer_needed_at_ >= Seconds(1)) buffer_.text.shrink_to_fit();
}

void AofWriter::flush() {
  shrink_unused_buffer();
  if (broken()) {
    buffer_.clear();
    return;
  }
  if (written_ + buffer_.size() == appended_) given_up_ = 0;
  if (!buffer_.empty()) {
    if (policy_ == FsyncPolicy::always) {
      if (!sync_paused_) sync_requested_ = appended_;
      enqueue({.bytes = std::move(buffer_),
               .end_offset = appended_,
               .sync = !sync_paused_,
               .counts_as_durable = sync_paused_});
      buffer_ = {};
    } else if (!std::exchange(distrusts_disk_, false) && buffer_.parts.empty() && idle()) {
      if (auto written = write(buffer_)) {
        written_ = appended_;
      } else {
        const std::lock_guard lock(mutex_);
        if (lacks_room(written.error())) {
          stall({.bytes = std::move(buffer_), .end_offset = appended_}, written.error());
        } else {
          fail_with(std::move(written.error()));
        }
      }
    } else {
      const bool moves = buffer_.text.size() >= kLargeTurn;
      enqueue({.bytes = moves ? std::exchange(buffer_, {}) : buffer_, .end_offset = appended_, .apart = moves});
    }
    if (buffer_.text.size() >= kLargeTurn) memory::discard_pages(buffer_.text);
    buffer_.clear();
  }
  if (policy_ != FsyncPolicy::always && written_ != appended_ && worth_waiting()) wait_for_write();
  if (failed()) {
    if (clock_.now() - last_try_ >= kRoomInterval) try_again();
    return;
  }
  if (policy_ == FsyncPolicy::everysec) sync_each_second(clock_.now());
  if (policy_ == FsyncPolicy::always && journal_wanted_) sync_file_each_second(clock_.now());
}

// Not for the write that is held back, nor for a disk that holds back one after the other.
bool AofWriter::worth_waiting() const { return given_up_ == 0 || (given_up_ == 1 && written_ != held_up_at_); }

// Call it when a log thread writes.
void AofWriter::wait_for_write() {
  std::unique_lock lock(mutex_);
  for (int asleep = 0; asleep < kLooks;) {
    const uint64_t before = written_;
    if (wrote_.wait_for(lock, kPatience / kLooks, [this] { return written_ == appended_ || failed(); })) return;
    asleep = threads_sleep(lock) && written_ == before ? asleep + 1 : 0;
  }
  ++given_up_;
  held_up_at_ = written_;
  lock.unlock();
  if (clock_.now() < next_complaint_) return;
  next_complaint_ = clock_.now() + kBetweenComplaints;
  log::write_in_background(true);  // WaitDriver turns this off, but may not have noticed the blocked write yet
  log::notice("An AOF write is blocked on disk I/O. Until it completes, a crash could lose acknowledged writes.");
}

// Requires the lock, and releases it meanwhile: else a thread might sleep for that.
bool AofWriter::threads_sleep(std::unique_lock<std::mutex>& lock) const {
  if (begun_.size() < running_) return false;
  const std::vector<int> threads = begun_;
  lock.unlock();
  const bool sleep = std::ranges::none_of(threads, process::is_runnable);
  lock.lock();
  return sleep;
}

void AofWriter::try_again() {
  last_try_ = clock_.now();
  {
    const std::lock_guard lock(mutex_);
    if (!stalled_) return;
    stalled_ = false;
  }
  wake_.notify_one();
  start_threads();
}

void AofWriter::sync_now() {
  flush();
  if (policy_ != FsyncPolicy::everysec || failed() || sync_paused_ || sync_requested_ == appended_) return;
  request_sync(clock_.now());
}

bool AofWriter::sync_and_wait() {
  if (failed()) return false;
  sync_requested_ = appended_;
  enqueue({.bytes = std::exchange(buffer_, {}), .end_offset = appended_, .sync = true, .sync_file = true});
  const FileTimer timer(ExpectedWait::For::writer);
  std::unique_lock lock(mutex_);
  const auto is_done = [this] { return failed() || (jobs_.empty() && busy_ == 0 && durable_offset() == appended_); };
  // The log threads signal only their writes, so that an ordinary sync wakes nobody.
  while (!wrote_.wait_for(lock, Millis(1), is_done)) {
  }
  return !failed();
}

void AofWriter::request_sync(Instant now) {
  last_sync_ = now;
  delay_counted_ = false;
  sync_requested_ = appended_;
  {
    const std::lock_guard lock(mutex_);
    sync_wanted_ = appended_;
  }
  wake_.notify_one();
  start_threads();
}

void AofWriter::sync_each_second(Instant now) {
  if (sync_requested_ > durable_offset()) {  // a sync is under way
    if (now - last_sync_ > kDelayedSync && !delay_counted_) {
      delay_counted_ = true;
      ++delayed_syncs_;
      log::notice(
          "Asynchronous AOF fsync is taking too long (disk is busy?). Until it completes, a power failure could "
          "lose acknowledged writes.");
    }
    return;
  }
  if (sync_requested_ == appended_ || sync_paused_ || now - last_sync_ < kSyncInterval) return;
  request_sync(now);
}

// Everything in the journal is durable, but a reader that loads the file without it must not lack more than a second.
void AofWriter::sync_file_each_second(Instant now) {
  if (file_sync_requested_ == appended_ || sync_paused_ || now - last_sync_ < kSyncInterval) return;
  last_sync_ = now;
  file_sync_requested_ = appended_;
  enqueue({.end_offset = appended_, .sync = true, .sync_file = true, .apart = true});
}

bool AofWriter::idle() const {
  const std::lock_guard lock(mutex_);
  return busy_ == 0 && jobs_.empty() && !wants_sync();
}

std::optional<Error> AofWriter::last_error() const {
  const std::lock_guard lock(mutex_);
  return failure_;
}

uint64_t AofWriter::buffered_bytes() const {
  const std::lock_guard lock(mutex_);
  uint64_t bytes = buffer_memory(buffer_) + busy_bytes_;
  for (const Job& job : jobs_) bytes += buffer_memory(job.bytes);
  return bytes;
}

void AofWriter::enqueue(Job job) {
  bool wake, start;
  {
    const std::lock_guard lock(mutex_);
    if (!jobs_.empty() && jobs_.back().mergeable() && !job.apart) {
      Job& last = jobs_.back();
      last.bytes.append(job.bytes);
      last.end_offset = job.end_offset;
      last.sync |= job.sync;
      last.sync_file |= job.sync_file;
      last.counts_as_durable |= job.counts_as_durable;
      last.next_file = std::move(job.next_file);
    } else {
      jobs_.push_back(std::move(job));
    }
    if (stalled_ && kept_too_much()) fail_with({"too many writes are waiting for disk space", ENOSPC});
    wake = may_begin();
    start = threads_stay_ ? running_ == 0 : running_ < threads_needed();
  }
  if (wake) wake_.notify_one();
  if (start) start_threads();
}

void AofWriter::use_journal(FileSystem& fs, std::string path, std::string file_name, uint64_t bytes) {
  HOLDFAST_ASSERT(policy_ == FsyncPolicy::always);
  if (std::exchange(journal_wanted_, true)) return;
  enqueue({.apart = true, .journal = JournalPlace{&fs, std::move(path), std::move(file_name), bytes}});
}

bool AofWriter::rotates_before_sync() const { return policy_ != FsyncPolicy::always && !journal_wanted_; }

void AofWriter::rotate(std::unique_ptr<File> next, std::string_view head) {
  HOLDFAST_ASSERT(!closed_ && !in_transaction_);
  sync_requested_ = appended_;
  const bool sync_first = !rotates_before_sync();
  enqueue({.bytes = std::move(buffer_),
           .end_offset = appended_,
           .sync = sync_first,
           .sync_file = sync_first,
           .next_file = std::move(next)});
  journal_wanted_ = false;
  buffer_ = {};
  selected_db_ = -1;
  last_timestamp_ = 0;
  file_bytes_ = 0;
  ahead_.reset();
  if (!head.empty()) annotate(head);
}

void AofWriter::set_policy(FsyncPolicy policy) {
  const FsyncPolicy old = policy_;
  flush();
  policy_ = policy;
  {
    const std::lock_guard lock(mutex_);
    threads_stay_ = policy == FsyncPolicy::always;
    written_without_journal_ = appended_;
    if (!threads_stay_ && old == FsyncPolicy::always) {  // somebody waits for what is not synced yet
      for (Job& job : jobs_) {
        if (job.mergeable()) job.sync = job.sync_file = job.counts_as_durable = false;
      }
      sync_wanted_ = appended_;
    }
  }
  wake_.notify_all();
  start_threads();
  if (policy != FsyncPolicy::always || old == FsyncPolicy::always) return;
  // From now on, somebody waits for what was written but not synced.
  sync_requested_ = appended_;
  enqueue({.end_offset = appended_, .sync = true});
}

void AofWriter::set_sync_paused(bool paused) {
  if (sync_paused_ == paused) return;
  flush();
  sync_paused_ = paused;
}

void AofWriter::dispose(std::unique_ptr<File> file) {
  if (failed()) return;  // closing it may free the room that the log waits for
  {
    const std::lock_guard lock(mutex_);
    disposed_.push_back(std::move(file));
  }
  wake_.notify_one();
  start_threads();
}

Result<> AofWriter::close() {
  if (!closed_) {
    closed_ = true;
    if (!broken()) {
      try_again();
      enqueue({.bytes = std::move(buffer_), .end_offset = appended_, .sync = true, .sync_file = true});
    }
    {
      const std::lock_guard lock(mutex_);
      stopping_ = true;
    }
    wake_.notify_all();
    const FileTimer timer(ExpectedWait::For::writer);
    for (std::thread& thread : threads_) thread.join();
    files_.clear();
    if (!failed()) drop_journal();
  }
  if (auto error = last_error()) return std::unexpected(std::move(*error));
  return {};
}

// Under `always`, every thread may sync. Else one writes, and one does what may take long.
size_t AofWriter::threads_needed() const {
  if (threads_stay_) return kSyncs;
  const bool jobs = busy_ > 0 || (!jobs_.empty() && !stalled_);
  return (jobs ? 1 : 0) + (aside_ || may_work_aside() ? 1 : 0);
}

// If no thread can be created, the executor does the work.
void AofWriter::start_threads() {
  std::unique_lock lock(mutex_);
  for (const std::thread::id id : std::exchange(ended_, {})) {
    const auto ended = std::ranges::find(threads_, id, &std::thread::get_id);
    ended->join();
    threads_.erase(ended);
  }
  for (const size_t wanted = threads_needed(); running_ < wanted; ++running_) {
    try {
      threads_.emplace_back([this] {
        process::name_thread("aof_log");
        run();
      });
    } catch (const std::system_error& error) {
      if (running_ > 0) break;
      log::warning("Can't create a thread to sync the append-only file: {}", error.what());
      while (may_begin() || may_work_aside()) work(lock);
      return;
    }
  }
}

// The log threads' side of AofWriter: which thread writes and syncs what, and by which handle.

namespace {

constexpr std::chrono::milliseconds kLinger{20};
constexpr uint64_t kShare = 4;                              // the next sync waits for 1/kShare of the current one
constexpr Nanos kForgotten = std::chrono::microseconds(1);  // each sync raises the quickest time by this
constexpr size_t kBackToJournal = 64;

// Returns the length of the longest prefix of `bytes`, within the first `limit`, that ends between commands and
// transactions.
size_t whole_commands(std::string_view bytes, size_t limit) {
  size_t at = 0;
  size_t whole = 0;
  bool in_transaction = false;
  resp::RequestParser parser;
  while (at < limit) {
    const std::string_view rest = bytes.substr(at, limit - at);
    if (rest.front() == '#') {
      const size_t end = rest.find('\n');
      if (end == std::string_view::npos) break;
      at += end + 1;
    } else {
      if (parser.parse(rest, {.max_bulk = INT64_MAX / 2}) != resp::RequestParser::Status::request) break;
      const auto argv = parser.args();
      if (argv.size() == 1 && iequals(argv[0], "MULTI")) in_transaction = true;
      if (argv.size() == 1 && iequals(argv[0], "EXEC")) in_transaction = false;
      at += parser.consumed();
    }
    if (!in_transaction) whole = at;
  }
  return whole;
}

}  // namespace

void AofWriter::take_file(std::unique_ptr<File> file, uint64_t bytes) {
  handles_.clear();
  handles_.push_back(file.get());
  files_.clear();
  files_.push_back(std::move(file));
  written_bytes_ = bytes;
  while (files_.size() < kSyncs) {
    auto again = files_.front()->open_again();
    if (!again) break;
    handles_.push_back(again.get());
    files_.push_back(std::move(again));
  }
}

bool AofWriter::may_begin() const {
  if (jobs_.empty() || stalled_ || writing_) return false;
  const Job& next = jobs_.front();
  if (next.only_writes()) return !next.next_file || busy_ == 0;
  if (handles_.empty() || (next.next_file && aside_)) return false;
  if (busy_ == 0) return true;
  if (next.waits_for_others() || writes_without_need_ > kBackToJournal) return false;
  return next.apart || stopping_ || enough_to_overlap();
}

bool AofWriter::enough_to_overlap() const {
  if (syncing_bytes_ == 0) return true;
  return slow_disk() && jobs_.front().bytes.size() * kShare >= syncing_bytes_;
}

// A sync aside covers what was asked for only once that is written. It uses the current file, which must stay meanwhile.
bool AofWriter::may_work_aside() const { return !aside_ && !alone_ && (!disposed_.empty() || may_sync_aside()); }

bool AofWriter::may_sync_aside() const {
  return !broken() && (!left_.empty() || (sync_wanted_ > durable_offset() && written_ >= sync_wanted_));
}

void AofWriter::run() {
  const memory::ThreadAccount account;
  process::Urgency urgency;
  const int thread = ::gettid();
  std::unique_lock lock(mutex_);
  begun_.push_back(thread);
  while (true) {
    urgency.set(threads_stay_ && slow_disk());
    if (!wait_for_work(lock)) break;
    if (!may_begin() || !jobs_.front().brief()) urgency.set(false);
    work(lock);
  }
  --running_;
  std::erase(begun_, thread);
  ended_.push_back(std::this_thread::get_id());
  wake_.notify_all();
}

// Requires the lock, and that there is something to do. A lone thread writes first.
void AofWriter::work(std::unique_lock<std::mutex>& lock) {
  if (may_begin() && (running_ <= 1 || !may_work_aside())) {
    work_off_job(lock);
  } else {
    work_aside(lock);
  }
}

void AofWriter::work_off_job(std::unique_lock<std::mutex>& lock) {
  Job job = std::move(jobs_.front());
  jobs_.pop_front();
  const uint64_t bytes = buffer_memory(job.bytes);
  ++busy_;
  busy_bytes_ += bytes;
  const bool changed = perform(job, lock);
  --busy_;
  lock.unlock();
  job = {};
  if (changed && notify_) notify_();
  // The assignment keeps the buffer. It must be freed before it leaves buffered_bytes(), or it counts toward maxmemory.
  std::string().swap(job.bytes.text);
  lock.lock();
  busy_bytes_ -= bytes;
}

void AofWriter::work_aside(std::unique_lock<std::mutex>& lock) {
  aside_ = true;
  bool changed = false;
  if (may_sync_aside()) {
    changed = sync_aside(lock);
  } else {
    std::unique_ptr<File> file = std::move(disposed_.front());
    disposed_.pop_front();
    lock.unlock();
    file.reset();
    lock.lock();
  }
  aside_ = false;
  wake_.notify_one();  // a job may have waited for this
  if (!changed || !notify_) return;
  lock.unlock();
  notify_();
  lock.lock();
}

// Syncs the oldest file that was left, or else the current one. Returns whether durable_offset() or failed() has
// changed. Requires the lock, and returns with it held.
bool AofWriter::sync_aside(std::unique_lock<std::mutex>& lock) {
  const bool left = !left_.empty();
  File& file = left ? *left_.front().handles.front() : *files_.front();
  const uint64_t end = left ? left_.front().end_offset : written_.load();
  lock.unlock();
  const Instant begin = clock_.now();
  auto done = file.sync();
  const Nanos took = clock_.now() - begin;
  lock.lock();
  fsync_durations_.observe(took);
  if (!done) return fail_with(std::move(done.error()));
  file_durable_ = std::max(file_durable_, end);
  if (!left) return advance(end);
  std::ranges::move(left_.front().handles, std::back_inserter(disposed_));
  left_.pop_front();
  return set_durable(left_.empty() ? std::max(end, behind_left_) : end);
}

// Returns false if the thread must end.
bool AofWriter::wait_for_work(std::unique_lock<std::mutex>& lock) {
  const auto idle = [this] { return stalled_ || jobs_.empty(); };
  while (!may_begin() && !may_work_aside()) {
    if (stopping_ && idle()) return false;
    if (threads_stay_) {
      wake_.wait(lock);
    } else if (!wake_.wait_for(lock, kLinger) && idle() && !aside_) {
      return may_work_aside();  // who has just asked for that has counted on this thread
    }
  }
  return true;
}

metrics::LatencyHistogram AofWriter::fsync_durations() const {
  const std::lock_guard lock(mutex_);
  return fsync_durations_;
}

// Returns whether durable_offset() or failed() has changed. Requires the lock, and returns with it held.
bool AofWriter::perform(Job& job, std::unique_lock<std::mutex>& lock) {
  if (broken()) return false;
  if (job.only_writes()) return perform_write(job, lock);
  if (job.journal) {
    make_journal(*job.journal, lock);
    return false;
  }
  const bool alone = job.next_file != nullptr;
  alone_ = alone;
  const bool counts = job.sync || job.counts_as_durable;
  File* const handle = handles_.back();
  handles_.pop_back();
  File* const journal_handle = journal_handles_.empty() ? nullptr : journal_handles_.back();
  if (journal_handle != nullptr) journal_handles_.pop_back();
  const uint64_t file_durable = file_durable_;
  writing_ = true;
  Result<> done;
  const bool journaled = !job.bytes.empty() && write(job, journal_handle != nullptr, lock, done);
  const bool found_no_room = !done && !job.written && lacks_room(done.error());
  writing_ = alone && !found_no_room;
  const bool syncs = done && job.sync;
  if (syncs) syncing_bytes_ += job.bytes.size();
  const bool more = may_begin();  // the next job may be written during this sync
  if (more && !syncs) wake_.notify_one();
  if (syncs) {
    lock.unlock();
    if (more) wake_.notify_one();  // if the lock were held, the other thread would have to wait for it at once
    const Instant begin = clock_.now();
    done = (journaled ? journal_handle : handle)->sync();
    const Nanos took = clock_.now() - begin;
    lock.lock();
    fsync_durations_.observe(took);
    syncing_bytes_ -= job.bytes.size();
    if (!job.apart) quick_sync_ = std::min(took, quick_sync_ + kForgotten);
    uint64_t& known = journaled ? known_durable_ : file_durable_;
    if (done) known = std::max(known, journaled ? file_durable : job.end_offset);
  }
  handles_.push_back(handle);
  if (journal_handle != nullptr) journal_handles_.push_back(journal_handle);
  if (done && alone) {
    lock.unlock();
    drop_journal();
    lock.lock();
    take_file(std::move(job.next_file), 0);
  }
  writing_ = writing_ && !alone;
  alone_ = alone_ && !alone;
  if (found_no_room) return stall(std::move(job), done.error());
  if (!done) return fail_with(std::move(done.error()));
  if (job.again) resume();
  return (counts && advance(job.end_offset)) || job.again;
}

// The same for a job that no sync follows.
bool AofWriter::perform_write(Job& job, std::unique_lock<std::mutex>& lock) {
  writing_ = true;
  lock.unlock();
  Result<> done;
  if (job.again) done = cut_to_commands();
  if (done) done = write(job.bytes);
  lock.lock();
  writing_ = false;
  if (!done && lacks_room(done.error())) return stall(std::move(job), done.error());
  if (!done) return fail_with(std::move(done.error()));
  written_ = job.end_offset;
  if (job.next_file) {
    left_.push_back({std::move(files_), job.end_offset});
    take_file(std::move(job.next_file), 0);
  }
  if (job.again) resume();
  wrote_.notify_one();
  return job.again;
}

// Returns whether the bytes are in the journal as well; then the journal must be synced for them.
bool AofWriter::write(Job& job, bool journal, std::unique_lock<std::mutex>& lock, Result<>& done) {
  const uint64_t file_durable = file_durable_, known_durable = known_durable_;
  const bool follows = file_durable >= written_without_journal_;
  journal = journal && threads_stay_ && job.sync && !job.sync_file;
  lock.unlock();
  const AofJournal::Place place{written_bytes_, job.end_offset - job.bytes.size(), file_durable};
  if (job.again) done = cut_to_commands();
  if (done) done = write(job.bytes);
  job.written = done.has_value();
  if (done) written_ = job.end_offset;
  journal = journal && done && job.bytes.size() <= AofJournal::kMaxRecord;
  const bool journaled = journal && follows && journal_->has_room(job.bytes.size(), place, known_durable);
  if (journaled) done = journal_->add(job.bytes.whole(), place);
  lock.lock();
  // If every sync of the file is followed by another, there is never a moment for the first record. Then the next write
  // waits for the syncs under way, unless writes are too large for the journal.
  writes_without_need_ = journal && !journaled ? writes_without_need_ + 1 : 0;
  if (!journaled) {
    written_without_journal_ = job.end_offset;
  } else if (journal_->began_half()) {
    jobs_.push_front({.end_offset = job.end_offset, .sync = true, .sync_file = true, .apart = true});
  }
  return journaled;
}

// Requires the lock, and returns with it held. Meanwhile other threads use the file alone.
void AofWriter::make_journal(const JournalPlace& place, std::unique_lock<std::mutex>& lock) {
  lock.unlock();
  auto made = AofJournal::create(*place.fs, place.path, place.file_name, place.bytes);
  std::vector<std::unique_ptr<File>> files;
  while (made && files.size() < kSyncs) {
    auto file = (*made)->open_again();
    if (!file) break;
    files.push_back(std::move(file));
  }
  if (!made)
    log::notice("Can't create the AOF journal, so the AOF itself is fsynced, which is slower: {}", made.error().text);
  lock.lock();
  if (!made) return;
  known_durable_ = 0;
  journal_ = std::move(*made);
  remove_journal_ = [place] { (void)remove_aof_journal(*place.fs, place.path); };
  journal_files_ = std::move(files);
  for (const auto& file : journal_files_) journal_handles_.push_back(file.get());
}

// Call it without the lock, when the file has been synced and no other thread works or can begin to.
void AofWriter::drop_journal() {
  if (!journal_) return;
  journal_handles_.clear();
  journal_files_.clear();
  journal_.reset();
  remove_journal_();
}

// Call it when the current file has been synced up to `offset`. Returns whether durable_offset() has changed.
bool AofWriter::advance(uint64_t offset) {
  if (left_.empty()) return set_durable(offset);
  behind_left_ = std::max(behind_left_, offset);
  return false;
}

// Once the log is broken, nothing counts any more.
bool AofWriter::set_durable(uint64_t offset) {
  if (broken() || offset <= durable_offset()) return false;
  durable_.store(offset, std::memory_order_release);
  return true;
}

// After a failure, `bytes` holds what the file lacks.
Result<> AofWriter::write(resp::GatheredText& bytes) {
  Result<> written;
  bytes.for_each_piece([&](std::string_view piece) {
    written = files_.front()->append(piece);
    return written.has_value();
  });
  if (written) {
    written_bytes_ += bytes.size();
  } else {
    std::string& whole = bytes.whole();
    const size_t kept = cut_back(whole);
    written_bytes_ += kept;
    whole.erase(0, kept);
  }
  return written;
}

// Removes half a command or transaction from the file's end. Returns how much of `bytes` stays.
size_t AofWriter::cut_back(std::string_view bytes) {
  const auto size = files_.front()->size();
  if (!size || *size <= written_bytes_) return 0;
  const size_t kept = whole_commands(bytes, std::min<uint64_t>(*size - written_bytes_, bytes.size()));
  if (written_bytes_ + kept == *size) return kept;
  if (auto cut = files_.front()->truncate(written_bytes_ + kept); !cut) {
    log::warning(
        "Could not remove short write from the append-only file. It will be truncated when the file is loaded: {}",
        cut.error().text);
  }
  return kept;
}

// Call it before a second try: nothing may be written after half a command that could not be cut off.
Result<> AofWriter::cut_to_commands() {
  const auto size = files_.front()->size();
  if (!size) return std::unexpected(size.error());
  return *size == written_bytes_ ? Result<>() : files_.front()->truncate(written_bytes_);
}

// Requires the lock. Returns false if the log was already broken.
bool AofWriter::fail_with(Error error) {
  if (broken()) return false;
  log::warning("Error writing to the append-only file: {}. The AOF is incomplete until a rewrite succeeds", error.text);
  failure_ = std::move(error);
  stalled_ = false;
  broken_.store(true, std::memory_order_release);
  failed_.store(true, std::memory_order_release);
  wrote_.notify_one();
  return true;
}

// Requires the lock. `job` found no room: it is the next one to run when there is some, and nothing else runs until
// then. Returns whether failed() has changed.
bool AofWriter::stall(Job job, const Error& error) {
  if (broken()) return false;
  const bool news = !failed();
  if (news) {
    log::warning("Error writing to the append-only file: {}. Retrying every second", error.text);
    failure_ = error;
  }
  job.again = true;
  jobs_.push_front(std::move(job));
  stalled_ = true;
  failed_.store(true, std::memory_order_release);
  wrote_.notify_one();
  return news;
}

bool AofWriter::kept_too_much() const {
  uint64_t bytes = 0;
  for (const Job& job : jobs_) bytes += job.bytes.size();
  return bytes > kMaxKept;
}

// Requires the lock. Call it after writing what found no room, and syncing it if that was requested.
void AofWriter::resume() {
  if (broken() || stalled_) return;
  log::notice("Disk space is available again, and the pending writes are now in the AOF");
  failure_.reset();
  failed_.store(false, std::memory_order_release);
}

}  // namespace holdfast::node
