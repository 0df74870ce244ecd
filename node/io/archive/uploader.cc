#include "node/io/archive/uploader.h"

#include <unistd.h>

#include <algorithm>
#include <utility>

#include "common/archive/io/retrieval.h"
#include "common/log/log.h"
#include "common/process/helper_thread.h"
#include "node/archive/retention.h"

namespace holdfast::node {

namespace {

constexpr size_t kFilesPerUpload = 100;
constexpr const char* kScratchDirectory = "read-back";
constexpr Seconds kLongestRetryPause{15};
constexpr Seconds kMaintenanceInterval{3600}, kMaintenanceRetry{300};

}  // namespace

Uploader::Uploader(const Clock& clock, Settings settings) : clock_(clock), settings_(std::move(settings)) {
  settings_.store.cancelled = &stopping_;
}

Uploader::~Uploader() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_all();
  for (std::thread& thread : threads_) thread.join();
}

void Uploader::add(const SpooledFile& file) {
  const std::lock_guard lock(mutex_);
  (file.later_base ? later_bases_ : urgent_).push_back(file);
  ++status_.waiting_files;
  status_.waiting_bytes += file.file.size;
  if (file.end) status_.waiting_segment_bytes += file.file.size;
  changed_.notify_all();
}

Result<> Uploader::start(const std::optional<Recording>& recording) {
  if (recording) period_ = recording->period;
  if (recording && urgent_.empty()) status_.newest = recording->end;
  check_after_upload_ = recording.has_value();
  for (Queue* queue : {&urgent_, &later_bases_}) {
    auto thread = process::start_thread([this, queue] {
      process::name_thread(queue == &urgent_ ? "upload" : "retention");
      serve(*queue, queue == &later_bases_);
    });
    if (!thread) return std::unexpected(thread.error());
    threads_.push_back(*std::move(thread));
  }
  return {};
}

Uploader::Status Uploader::status() const {
  const std::lock_guard lock(mutex_);
  return status_;
}

void Uploader::serve(Queue& queue, bool maintains) {
  const auto store = archive::open_store(settings_.store);
  Instant maintenance_due = clock_.now();
  Seconds pause{0};
  for (std::unique_lock lock(mutex_); !stopping_;) {
    // Retention also runs while uploads fail, because the store may be full.
    if (maintains && period_ && (std::exchange(check_now_, false) || clock_.now() >= maintenance_due)) {
      lock.unlock();
      const Result<> done = maintain(*store);
      if (!done && !stopping_) log::warning("Cannot delete the archive's expired files: {}", done.error().text);
      maintenance_due = clock_.now() + (done ? kMaintenanceInterval : kMaintenanceRetry);
      lock.lock();
    }
    if (queue.empty()) {
      changed_.wait_for(lock, Seconds(1));
      continue;
    }
    lock.unlock();
    const Result<> uploaded = upload_some(queue, *store);
    if (uploaded && pause > Seconds(0)) log::notice("Uploads to {} work again.", settings_.store.location);
    if (!uploaded && pause == Seconds(0) && !stopping_) {
      log::warning("Cannot upload to {}, so the files wait in {}: {}", settings_.store.location,
                   settings_.spool_directory, uploaded.error().text);
    }
    lock.lock();
    pause = uploaded ? Seconds(0) : std::min(pause + Seconds(1), kLongestRetryPause);
    status_.failures += uploaded ? 0 : 1;
    check_after_upload_ = check_after_upload_ || !uploaded;
    changed_.wait_for(lock, pause, [&] { return stopping_.load(); });
  }
}

Result<> Uploader::upload_some(Queue& queue, archive::Store& store) {
  std::vector<std::string> paths;
  std::unique_lock lock(mutex_);
  for (const SpooledFile& file : queue) {
    paths.push_back(file.file.path);
    if (!file.end || paths.size() == kFilesPerUpload) break;  // A base is stored before its segments.
  }
  lock.unlock();
  // A file that an operator has deleted from the spool must not block the others.
  std::vector<std::string> present = paths;
  std::erase_if(present, [&](const std::string& path) {
    return ::access(join_path(settings_.spool_directory, path).c_str(), F_OK) != 0;
  });
  if (present.size() < paths.size()) lost_ = true;
  if (auto uploaded = store.upload(settings_.spool_directory, present); !uploaded) return uploaded;
  for (const std::string& path : present) ::unlink(join_path(settings_.spool_directory, path).c_str());

  lock.lock();
  for (size_t i = 0; i < paths.size(); ++i, queue.pop_front()) {
    const SpooledFile& file = queue.front();
    --status_.waiting_files;
    status_.waiting_bytes -= file.file.size;
    if (!file.end) continue;
    if (period_ && period_->started < file.period.started) {
      ::rmdir(join_path(settings_.spool_directory, archive::text_of(*period_)).c_str());
    }
    status_.waiting_segment_bytes -= file.file.size;
    status_.newest = *file.end;
    period_ = file.period;
    check_now_ = std::exchange(check_after_upload_, false) || check_now_;
  }
  return {};
}

Result<> Uploader::maintain(archive::Store& store) {
  std::unique_lock lock(mutex_);
  const archive::PeriodName period = period_.value();
  const archive::Second newest = status_.newest;
  const bool base_waits = !later_bases_.empty();
  lock.unlock();
  auto files = store.list();
  if (!files) return std::unexpected(files.error());
  const archive::Catalog catalog(*std::move(files), period.group);
  archive::Second stored = 0;
  for (const archive::Span& span : catalog.spans()) {
    if (span.period == period) stored = span.last;
  }
  lock.lock();
  if (status_.newest == 0) status_.newest = stored;  // The archiver has started while files were waiting.
  lock.unlock();
  const auto plan = catalog.plan({.at = stored, .branch = period.id});
  if (!base_waits && plan &&
      archive::has_unreadable_beginning(store, *plan, join_path(settings_.spool_directory, kScratchDirectory))) {
    log::warning(
        "Cannot read back {} from {}. If the remote's passphrase has changed, keep the old one for the older files.",
        plan->pieces.front().segment.file.path, settings_.store.location);
    lost_ = true;
  }
  if (!base_waits && stored < newest) lost_ = true;
  if (settings_.keep_days == 0) return {};
  const archive::Second oldest_kept = to_unix_ms(clock_.wall_now()) / 1000 - settings_.keep_days * 86'400;
  const auto expired = expired_files(catalog, {period.owner, settings_.owner}, oldest_kept);
  if (expired.empty()) return {};
  if (auto removed = store.remove(expired); !removed) return removed;
  log::notice("Deleted {} files that no second since {} needs.", expired.size(), archive::time_text(oldest_kept));
  return {};
}

}  // namespace holdfast::node
