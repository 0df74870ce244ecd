#include "node/io/role/state_writer.h"

#include <utility>

#include "common/log/log.h"
#include "common/time/file_time.h"

namespace holdfast::node {

std::optional<std::string> StateWriter::read(const std::string& path) {
  constexpr size_t kMaxBytes = size_t{1024} * 1024;
  if (!files_.exists(path)) return std::nullopt;
  auto file = files_.open(path, FileSystem::Mode::read);
  std::string text(kMaxBytes, '\0');
  const auto got = file ? (*file)->read_at(0, text) : Result<size_t>(std::unexpected(file.error()));
  if (!got) {
    log::warning("Can't read {}: {}. This node starts without knowing its group.", path, got.error().text);
    return std::nullopt;
  }
  text.resize(*got);
  return text;
}

void StateWriter::unreadable(const std::string& path) {
  log::warning("The state file {} is incomplete and is ignored. This node starts without knowing its group.", path);
}

void StateWriter::wait_for_progress(Nanos patience) {
  std::unique_lock lock(mutex_);
  if (overdue() || !pending().any()) return;
  awaited_ = finished_ + 1;
  const FileTimer timer(ExpectedWait::For::writer);
  progress_.wait_for(lock, patience, [this] { return !overdue(); });
}

void StateWriter::write(const std::string& path, std::string text) {
  if (!file_) {
    file_.emplace(files_, path, "state-file");
    // The background write creates the file only after an fsync. A primary that crashed before that would restart
    // without knowing of its replicas, and replace their data.
    if (!disk_stalls_ && !files_.exists(path)) {
      if (auto first = files_.open(path, FileSystem::Mode::create)) (void)(*first)->append(text);
    }
  }
  file_->write_in_background(std::move(text), [this, path, number = ++requested_](const Result<>& written) {
    {
      const std::lock_guard lock(mutex_);
      finished_ = number;
    }
    progress_.notify_one();
    if (failed_.exchange(!written) || written) return;
    log::warning(
        "Can't write {}: {}. After a restart, this node may not recognize its group or recover its last writes.", path,
        written.error().text);
  });
}

}  // namespace holdfast::node
