#include "node/io/role/replica_record_file.h"

#include "common/log/log.h"

namespace holdfast::node {

std::optional<ReplicaRecord> ReplicaRecordFile::read(const std::string& path) {
  constexpr size_t kMaxBytes = 64 * 1024;
  if (!files_.exists(path)) return std::nullopt;
  file_.emplace(files_, path);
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
  const bool same_file = file_ && file_->path() == path;
  if (same_file && record == last_ && !failed_) return;
  // With the old record, a restarted node would mistake its replicas' data for another node's.
  const bool must_wait = same_file && record.history != last_.history;
  if (!same_file) {
    remove();
    file_.emplace(files_, path);
    // Without a record, a restarted node would replace its replicas' data. The background write, which reports any
    // failure, creates the file only after a sync.
    if (auto first = files_.open(path, FileSystem::Mode::create)) (void)(*first)->append(record.text());
  }
  last_ = record;
  file_->write_in_background(record.text(), [this, path](const Result<>& written) {
    if (failed_.exchange(!written) || written) return;
    log::warning("Can't write {}: {}. After a crash, this node will not take back from its replicas what it lacks.",
                 path, written.error().text);
  });
  if (must_wait) finish();
}

void ReplicaRecordFile::remove() {
  if (!file_) return;
  finish();
  (void)files_.remove(file_->path());
  file_.reset();
  last_ = {};
}

}  // namespace holdfast::node
