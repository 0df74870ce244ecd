// Writes the append-only file: encodes effects as commands, and makes them durable according to the fsync policy.
//
//   always    flush() hands the turn's bytes to a log thread, which writes and syncs them; the executor never waits.
//             Bytes that arrive during a sync share the next one (group commit). On a slow disk, the next sync does
//             not wait for the previous one to end: it begins once a quarter as many bytes wait as are being synced,
//             and up to kSyncs overlap, so that a write waits for little more than one sync. Writes are in order. A
//             sync makes everything durable that was written before it began, so one that overtakes another counts for
//             both. With use_journal() the bytes are also written to a journal, which is synced instead; the file
//             itself is synced once a second. If the disk is slow and the process is allowed to, the log threads run
//             before ordinary ones (common/process/urgency.h), except for long work.
//   everysec  flush() writes; a log thread syncs once a second, and on sync_now().
//   no        flush() writes; the kernel decides when to sync.
//
// Under `everysec` and `no`, what flush() was given has left the process when it returns, so it survives the end of the
// process. During a sync another log thread writes, and flush() waits for it: some file systems let no write pass until
// the sync has ended. It gives up only when the log threads have slept for kPatience, not while one lacks a processor.
// After that, writes queue, and nobody waits until the disk has let that write pass; if it holds back the next one too,
// until all have. The same holds for a command with a long value, which is not copied but written from where the value lies.
//
// Except under `always`, a log thread ends soon after its work. While it lives, it shares the table of open files with
// the executor, which costs the executor two more atomic operations for each system call on a socket (2 % of a
// request's time).
//
// Offsets count the bytes ever fed to this object, across files. durable_offset() <= appended_offset(), and everything
// up to durable_offset() survives a power cut. rotate() continues in another file. Under `always`, the old one is synced
// before the first byte of the new one is written. Else it is synced meanwhile, and a power cut may take its end though
// the next file has some bytes: see AofFile::follows.
//
// A failed sync is never retried: the kernel may have dropped the pages and report success the next time. The log is
// then broken: it accepts no more bytes, durable_offset() stands still, and only a new log with a new base recovers.
// After a failed write, the file is cut back to the last whole command or transaction if possible. A write that found
// no room loses nothing: the log keeps what the file lacks, up to kMaxKept bytes, and writes it once there is room. It
// tries once a second, and on try_again(). Until then it counts as failed.
//
// Each overlapping sync has its own handle of the file, because the kernel reports a failure to each handle, and only
// once. So whichever sync fails first, no sync that lost bytes counts as a success.
//
// Threads: one executor makes all calls; `notify` runs on a log thread; durable_offset() and failed() may be called
// from any thread.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "common/base/result.h"
#include "common/fs/file_system.h"
#include "common/metrics/latency_histogram.h"
#include "common/process/wait_queue.h"
#include "common/resp/gathered_text.h"
#include "common/time/clock.h"
#include "node/formats/aof/aof_format.h"
#include "node/keyspace/effect_sink.h"
#include "node/persistence/aof_journal.h"
#include "node/persistence/fsync_policy.h"

namespace holdfast::node {

class AofWriter final : public EffectSink {
 public:
  static constexpr size_t kSyncs = 6;  // that may overlap
  // Syncs overlap only if each takes at least this long: one costs 0.1 to 0.2 ms of processor time, and delays others.
  static constexpr Nanos kSlowSync = std::chrono::microseconds(300);
  static constexpr uint64_t kMaxKept = 64 * 1024 * 1024;     // if more waits for room, the log is broken
  static constexpr std::chrono::milliseconds kPatience{20};  // with a disk that holds a write back

  struct Options {
    FsyncPolicy policy = FsyncPolicy::everysec;
    bool timestamps = false;  // aof-timestamp-enabled
  };
  // Called on a log thread after durable_offset() or failed() has changed. It may only post to the owner's loop.
  using Notify = std::function<void()>;

  // Requires `file` to be open for appending, with `file_bytes` bytes.
  AofWriter(std::unique_ptr<File> file, uint64_t file_bytes, const Clock& clock, Options options, Notify notify);
  ~AofWriter() override;  // calls close() if that was not done

  void feed(const Effect& effect) override;
  // Writes a `#` line, given with its line end. Not allowed inside a transaction.
  void annotate(std::string_view line);
  // Returns whether commands were fed since the last call of note_place(). Not inside a transaction, whose place is
  // known at its end.
  bool has_news() const { return !in_transaction_ && command_bytes_ != noted_bytes_; }
  // Notes up to where in the replication history the data goes now; nothing if there is none. Call it before flush(),
  // rotate() and set_policy(), if has_news(). Writes nothing as long as the stream grows by the same bytes as the log.
  void note_place(const std::optional<aof::StreamPlace>& place);
  // Call it at the end of a turn, and a few times a second when idle, for everysec's sync.
  void flush();
  // Call it when somebody waits for the disk: under everysec, syncs what was fed now. Turns that ask during a sync
  // share the next one.
  void sync_now();
  // Syncs what was fed, whatever the policy says, and waits for the disk. Returns false if the AOF has failed.
  bool sync_and_wait();
  // Makes a log thread do the next write, so that it cannot block the executor if the disk has hung unnoticed.
  void distrust_disk() { distrusts_disk_ = true; }
  // Returns whether rotate() would leave the end of the current file to be synced while the next one is written.
  bool rotates_before_sync() const;

  uint64_t appended_offset() const { return appended_; }
  uint64_t flushed_offset() const { return appended_ - buffer_.size(); }
  uint64_t written_offset() const { return written_; }
  uint64_t durable_offset() const { return durable_.load(std::memory_order_acquire); }
  uint64_t sync_requested_offset() const { return sync_requested_; }
  bool failed() const { return failed_.load(std::memory_order_acquire); }
  bool broken() const { return broken_.load(std::memory_order_acquire); }  // failed for good
  // Retries now to write what found no room, if there is anything.
  void try_again();
  std::optional<Error> last_error() const;

  // Under `always`: also writes to a journal of the current file, which is called `file_name` (aof_journal.h), once a
  // log thread has created it. Does nothing if there is a journal, or if none can be created. rotate() and close()
  // remove the journal, unless the log has failed.
  void use_journal(FileSystem& fs, std::string path, std::string file_name, uint64_t bytes);
  // Flushes, then continues in `next`, an empty file. `head`: the lines that it begins with.
  void rotate(std::unique_ptr<File> next, std::string_view head);
  void set_policy(FsyncPolicy policy);
  FsyncPolicy policy() const { return policy_; }
  void set_timestamps(bool enabled) { timestamps_ = enabled; }
  // no-appendfsync-on-rewrite during a snapshot: syncs nothing. Under `always`, written bytes then count as durable.
  void set_sync_paused(bool paused);
  // Closes the file on a log thread, because the last close of a large removed file takes long.
  void dispose(std::unique_ptr<File> file);
  // Flushes, syncs and ends the threads. If the log has failed, returns its error.
  Result<> close();

  uint64_t file_bytes() const { return file_bytes_; }  // of the current file, including what waits to be written
  // Returns the memory of what is not yet durable: of this turn, waiting for a log thread, or being written by one.
  uint64_t buffered_bytes() const;
  uint64_t delayed_syncs() const { return delayed_syncs_; }  // INFO's aof_delayed_fsync
  void reset_delayed_syncs() { delayed_syncs_ = 0; }
  metrics::LatencyHistogram fsync_durations() const;

 private:
  struct JournalPlace {
    FileSystem* fs;
    std::string path;
    std::string file_name;
    uint64_t bytes;
  };
  struct Job {
    resp::GatheredText bytes;
    uint64_t end_offset = 0;
    bool sync = false;
    bool sync_file = false;           // of the file, not the journal
    bool counts_as_durable = false;   // without a sync
    std::unique_ptr<File> next_file;  // taken after writing and, if asked for, syncing; the job then runs alone
    bool written = false;
    bool again = false;  // it found no room before
    bool apart = false;  // never merged with other jobs
    std::optional<JournalPlace> journal;
    bool mergeable() const { return !next_file && !apart; }
    bool only_writes() const { return !sync && !counts_as_durable && !apart; }
    bool brief() const { return mergeable() && !sync_file && bytes.size() <= AofJournal::kMaxRecord; }
    // Returns whether syncs that are under way must end first.
    bool waits_for_others() const { return next_file || (counts_as_durable && !sync); }
  };

  // A file that rotate() has left before it was synced.
  struct Left {
    std::vector<std::unique_ptr<File>> handles;
    uint64_t end_offset;
  };

  void write_timestamp();
  void enqueue(Job job);
  bool worth_waiting() const;
  void wait_for_write();
  bool threads_sleep(std::unique_lock<std::mutex>& lock) const;
  bool idle() const;
  void sync_each_second(Instant now);
  void shrink_unused_buffer();
  void sync_file_each_second(Instant now);
  void request_sync(Instant now);
  void start_threads();
  size_t threads_needed() const;
  void run();
  bool wait_for_work(std::unique_lock<std::mutex>& lock);
  void work(std::unique_lock<std::mutex>& lock);
  void work_off_job(std::unique_lock<std::mutex>& lock);
  void work_aside(std::unique_lock<std::mutex>& lock);
  bool sync_aside(std::unique_lock<std::mutex>& lock);
  bool may_begin() const;
  bool may_work_aside() const;
  bool may_sync_aside() const;
  bool wants_sync() const { return !left_.empty() || sync_wanted_ > durable_offset(); }
  bool enough_to_overlap() const;
  bool slow_disk() const { return quick_sync_ >= kSlowSync; }
  bool perform(Job& job, std::unique_lock<std::mutex>& lock);
  bool perform_write(Job& job, std::unique_lock<std::mutex>& lock);
  bool write(Job& job, bool journal, std::unique_lock<std::mutex>& lock, Result<>& done);
  void make_journal(const JournalPlace& place, std::unique_lock<std::mutex>& lock);
  void drop_journal();
  bool advance(uint64_t offset);
  bool set_durable(uint64_t offset);
  void take_file(std::unique_ptr<File> file, uint64_t bytes);
  Result<> write(resp::GatheredText& bytes);
  size_t cut_back(std::string_view bytes);
  Result<> cut_to_commands();
  bool fail_with(Error error);
  bool stall(Job job, const Error& error);
  bool kept_too_much() const;
  void resume();

  const Clock& clock_;
  const Notify notify_;

  // Owned by the executor.
  FsyncPolicy policy_;
  bool timestamps_;
  bool sync_paused_ = false;
  bool distrusts_disk_ = false;
  bool closed_ = false;
  bool in_transaction_ = false;
  int selected_db_ = -1;
  int64_t last_timestamp_ = 0;
  resp::GatheredText buffer_;   // of this turn
  Instant buffer_needed_at_{};  // when a turn last filled much of a large buffer
  uint64_t appended_ = 0;
  uint64_t command_bytes_ = 0;    // fed, without annotations
  uint64_t noted_bytes_ = 0;      // those at the last note_place()
  std::optional<int64_t> ahead_;  // how many bytes the stream was ahead of command_bytes_ then; empty if not known
  bool place_stands_;             // the file may hold a place from before, which the next commands must not continue
  uint64_t sync_requested_ = 0;   // offset up to which a sync was asked for
  uint64_t file_bytes_;
  Instant last_sync_;
  bool journal_wanted_ = false;
  uint64_t file_sync_requested_ = 0;  // offset up to which a sync of the file itself was asked for, with a journal
  uint64_t delayed_syncs_ = 0;
  bool delay_counted_ = false;
  unsigned given_up_ = 0;    // waits of flush(), since the file last had everything
  uint64_t held_up_at_ = 0;  // written_ at the last of them
  Instant next_complaint_;   // about that
  Instant last_try_;         // last try to write what found no room

  // Handles of the file: kSyncs, or fewer if the system provides no more. The first one writes. That handle and the
  // file's size belong to the log thread that writes or, while all are idle, to the executor.
  std::vector<std::unique_ptr<File>> files_;
  uint64_t written_bytes_ = 0;           // of the file
  std::unique_ptr<AofJournal> journal_;  // owned by the writing thread once it exists
  std::function<void()> remove_journal_;
  std::vector<std::unique_ptr<File>> journal_files_;

  std::atomic<uint64_t> durable_{0};
  std::atomic<uint64_t> written_{0};  // the files have everything up to here. Set by the one who writes
  std::atomic<bool> failed_{false}, broken_{false};

  mutable std::mutex mutex_;  // guards what follows
  process::WaitQueue wake_;
  std::condition_variable wrote_;  // while flush() waits for a log thread
  std::deque<Job> jobs_;
  size_t busy_ = 0;  // threads that perform a job
  // Beside the jobs, one thread at a time does what may take long: the syncs, except under `always`, and disposals.
  bool aside_ = false;        // a thread does
  uint64_t sync_wanted_ = 0;  // offset up to which such a sync was asked for
  std::deque<Left> left_;     // oldest first. Until they are synced, nothing behind them counts as durable
  uint64_t behind_left_ = 0;  // would be durable but for left_
  std::deque<std::unique_ptr<File>> disposed_;
  std::vector<File*> handles_;          // those of files_ that no thread is syncing
  std::vector<File*> journal_handles_;  // those of journal_files_, likewise
  bool writing_ = false;                // a thread writes, or must run alone
  bool alone_ = false;                  // a thread must run alone: it will replace the current file
  // Bytes that are written to the file without the journal must be durable there before a record may follow.
  uint64_t written_without_journal_ = 0;
  uint64_t file_durable_ = 0;
  uint64_t known_durable_ = 0;      // the largest file_durable_ in a durable record
  size_t writes_without_need_ = 0;  // consecutive ones that only earlier writes kept out of the journal
  Nanos quick_sync_{kSlowSync};     // roughly the quickest of the last few hundred: one that nothing delayed
  uint64_t syncing_bytes_ = 0;      // of the jobs being synced
  uint64_t busy_bytes_ = 0;         // of the jobs being performed
  bool stopping_ = false;
  bool stalled_ = false;  // the first job waits for room on the disk
  bool threads_stay_;     // even if there is nothing to do
  size_t running_ = 0;    // threads
  std::optional<Error> failure_;
  metrics::LatencyHistogram fsync_durations_;

  std::vector<int> begun_;              // the kernel's ids of the running threads, once they have had a processor
  std::vector<std::thread::id> ended_;  // threads that only need to be joined

  std::vector<std::thread> threads_;
};

// Returns whether the disk, or the user's quota, is full: nothing is lost, and there may be room later.
bool lacks_room(const Error& error);

// Returns the answer to write commands while the log has failed.
std::string aof_misconf_text(const Error& error);

}  // namespace holdfast::node
