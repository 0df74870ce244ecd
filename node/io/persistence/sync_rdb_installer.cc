#include "node/io/persistence/sync_rdb_installer.h"

#include "common/log/log.h"
#include "common/memory/usage.h"
#include "common/process/helper_thread.h"

namespace holdfast::node {

Result<> SyncRdbInstaller::put_in_place(const std::string& from, const std::string& to) {
  auto file = files_.open(from, FileSystem::Mode::append);
  if (!file) return std::unexpected(file.error());
  if (auto synced = (*file)->sync(); !synced) return synced;
  {
    const std::lock_guard lock(mutex_);
    if (given_up_) return files_.remove(from);
    if (auto renamed = files_.rename(from, to); !renamed) return renamed;
  }
  return files_.sync_directory(directory_of(to));
}

void SyncRdbInstaller::give_up() {
  const std::lock_guard lock(mutex_);
  given_up_ = true;
}

void SyncRdbInstaller::keep(const std::string& spool, const std::string& path) {
  finish();
  {
    const std::lock_guard lock(mutex_);
    given_up_ = false;
  }
  const std::string kept = spool + ".kept";  // the next payload may use the name of `spool` meanwhile
  if (const auto renamed = files_.rename(spool, kept); !renamed) {
    log::warning("Failed to keep the synchronization's RDB file: {}", renamed.error().text);
    (void)files_.remove(spool);
    return;
  }
  auto thread = process::start_thread([this, kept, path] {
    const memory::ThreadAccount account;
    process::name_thread("keep_payload");
    const auto done = put_in_place(kept, path);
    if (done) return;
    log::warning("Failed to rename the synchronization's RDB file to {}: {}", path, done.error().text);
    (void)files_.remove(kept);
  });
  if (thread) {
    thread_ = std::move(*thread);
  } else {
    log::warning("Failed to keep the synchronization's RDB file: {}", thread.error().text);
    (void)files_.remove(kept);
  }
}

}  // namespace holdfast::node
