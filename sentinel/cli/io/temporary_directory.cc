#include "sentinel/cli/io/temporary_directory.h"

#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <vector>

#include "common/fs/file_system.h"
#include "sentinel/cli/terminal_text.h"

namespace holdfast::sentinel::cli {

Result<TemporaryDirectory> TemporaryDirectory::create_in(const std::string& parent) {
  std::error_code ignored;
  std::string path = join_path(std::filesystem::absolute(parent, ignored), "holdfast-restore-XXXXXX");
  if (::mkdtemp(path.data()) != nullptr) return TemporaryDirectory(std::move(path));
  return fail("Cannot write to {}: {}.", printable(parent), std::strerror(errno));
}

Result<TemporaryDirectory> TemporaryDirectory::create(const std::string& last_resort) {
  std::vector<std::string> parents = {"/var/tmp", "/tmp", last_resort};
  std::erase_if(parents, [](const std::string& parent) { return ::access(parent.c_str(), W_OK) != 0; });
  std::ranges::stable_partition(parents, [](const std::string& parent) {
    struct statfs status{};
    return ::statfs(parent.c_str(), &status) == 0 && status.f_type != TMPFS_MAGIC;
  });
  if (const char* chosen = std::getenv("TMPDIR"); chosen != nullptr && *chosen != '\0') parents = {chosen};
  auto created = create_in(parents.empty() ? "/var/tmp" : parents.front());
  if (!created) return fail("{} Set TMPDIR to a directory for temporary files.", created.error().text);
  return created;
}

TemporaryDirectory::~TemporaryDirectory() {
  std::error_code ignored;
  if (!path_.empty()) std::filesystem::remove_all(path_, ignored);
}

Result<std::string> TemporaryDirectory::subdirectory(std::string_view name) const {
  std::string path = join_path(path_, name);
  if (::mkdir(path.c_str(), 0700) != 0) return fail_errno(errno, "Cannot create " + printable(path));
  return path;
}

bool TemporaryDirectory::explains(const Error& error) const {
  if (error.code == EINTR) return false;
  if (error.code == ENOSPC || error.code == EDQUOT) return true;
  // The errors of rclone and of a node have no code, and a node that cannot log says nothing.
  struct statfs status{};
  return error.text.contains("o space left") ||
         (::statfs(path_.c_str(), &status) == 0 && status.f_blocks > 0 && status.f_bavail == 0);
}

}  // namespace holdfast::sentinel::cli
