#include "node/io/role/replica_record_file.h"

#include <utility>

#include "common/log/log.h"
#include "common/memory/usage.h"
#include "common/process/helper_thread.h"

namespace holdfast::node {

std::optional<ReplicaRecord> ReplicaRecordFile::read(const std::string& path) {
  constexpr size_t kMaxBytes = 64 * 1024;
  if (!files_.exists(path)) return std::nullopt;
  path_ = path;
  auto file = files_.open(path, FileSystem::Mode::read);
  std::string text(kMaxBytes, '\0');
  const auto got = file ? (*file)->read_at(0, text) : Result<size_t>(std::unexpected(file.error()));
  if (!got) {
    log::warning("Can't read {}: {}", path, got.error().text);
    return std::nullopt;
  }
  return ReplicaRecord::parse(std::string_view(text).substr(0, *got));
}

void ReplicaRecordFile::write(const std::string& path, const ReplicaRecord& record) {
  if (path == path_ && record == last_ && !failed_) return;
  // By the old record, a restart would take the replicas' data for another node's.
  const bool outdates = path == path_ && record.history != last_.history;
  if (path != path_) {
    remove();
    // Without any record a restart would replace the replicas' data. The thread's is there only after a sync, and
    // reports what fails.
    if (auto first = files_.open(path, FileSystem::Mode::create)) (void)(*first)->append(record.text());
  }
  path_ = path;
  last_ = record;
  begin({path, record.text()});
  if (outdates) finish();
}

void ReplicaRecordFile::begin(Job job) {
  {
    const std::lock_guard lock(mutex_);
    next_ = std::move(job);
    if (running_) return;
    running_ = true;
  }
  finish();
  auto thread = process::start_thread([this] { run(); });
  if (thread) {
    thread_ = std::move(*thread);
  } else {
    run();
  }
}

void ReplicaRecordFile::run() {
  const memory::ThreadAccount account;
  for (;;) {
    Job job;
    {
      const std::lock_guard lock(mutex_);
      if (!next_) {
        running_ = false;
        return;
      }
      job = *std::exchange(next_, std::nullopt);
    }
    const auto written = atomic_replace(files_, job.path, job.text);
    if (!written && !failed_.exchange(true)) {
      log::warning("Can't write {}: {}. After a crash, this node will not take back from its replicas what it lacks.",
                   job.path, written.error().text);
    } else if (written) {
      failed_ = false;
    }
  }
}

void ReplicaRecordFile::remove() {
  if (path_.empty()) return;
  finish();
  (void)files_.remove(std::exchange(path_, {}));
  last_ = {};
}

}  // namespace holdfast::node
