#include "node/io/persistence/known_dump.h"

#include <sys/stat.h>

namespace holdfast::node {

KnownDump::File KnownDump::find(const std::string& path) {
  struct stat info;
  if (::stat(path.c_str(), &info) != 0) return {.path = path};
  return {path, info.st_ino, info.st_size, info.st_mtim.tv_sec, info.st_mtim.tv_nsec};
}

void KnownDump::note(const std::string& path) { file_ = find(path); }

bool KnownDump::replaced(const std::string& path) const {
  if (!file_ || file_->path != path) return false;
  const File now = find(path);
  return now.inode != 0 && now != *file_;
}

}  // namespace holdfast::node
