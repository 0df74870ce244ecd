#include "common/process/state_file.h"

#include <utility>

namespace holdfast::process {

Result<bool> StateFile::lock() {
  constexpr int kMaxTries = 3;  // on a file system whose locks do nothing, the file always appears to be replaced
  writer_.finish();
  for (int tries = 0; tries < kMaxTries; ++tries) {
    auto file = files_.open(path_, FileSystem::Mode::update);
    if (!file) return std::unexpected(file.error());
    if (!(*file)->lock()) return false;
    lock_ = std::move(*file);
    // The previous holder may have replaced the file after it was opened here. The file at the path is then unlocked.
    auto at_path = files_.open(path_, FileSystem::Mode::read);
    if (at_path && !(*at_path)->lock()) break;
  }
  return true;
}

Result<> StateFile::replace(std::string_view content) {
  auto replaced = replace_file(files_, path_, content, lock_ != nullptr ? Locked::yes : Locked::no);
  if (!replaced) return std::unexpected(replaced.error());
  if (replaced->file != nullptr) lock_ = std::move(replaced->file);  // a file overwritten in place keeps its lock
  return {};
}

Result<> StateFile::write(std::string_view content) {
  writer_.finish();
  return replace(content);
}

void StateFile::write_in_background(std::string content, Done done) {
  writer_.drop_queued();
  writer_.add([this, content = std::move(content), done = std::move(done)] {
    last_result_ = replace(content);
    done(last_result_);
  });
}

Result<> StateFile::finish() {
  writer_.finish();
  return last_result_;
}

Result<> StateFile::remove() {
  writer_.finish();
  if (auto removed = files_.exists(path_) ? files_.remove(path_) : Result<>(); !removed) return removed;
  lock_.reset();
  return files_.sync_directory(directory_of(path_));
}

}  // namespace holdfast::process
