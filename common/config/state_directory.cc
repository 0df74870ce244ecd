#include "common/config/state_directory.h"

#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "common/fs/shell_path.h"

namespace holdfast::config {

std::string state_directory(const ServerOptions& options) {
  if (options.state_dir.empty()) return "";
  std::string path = join_path(options.dir, options.state_dir);
  while (path.size() > 1 && path.ends_with('/')) path.pop_back();
  return path;
}

Result<> check_state_directory(const ServerOptions& options, FileSystem& fs) {
  const std::string path = state_directory(options);
  if (path.empty()) return {};
  const bool exists = fs.exists(path);
  if (auto literal = check_no_shell_syntax(options.state_dir); !exists && !literal) return literal;
  const std::string entry = join_path(exists ? path : directory_of(path), ".");  // fails for anything but a directory
  if (::access(entry.c_str(), W_OK | X_OK) == 0) return {};
  const int code = errno;
  return fail("The state-dir '{}' {}: {}. Choose a directory that user {} can write to.", path,
              exists ? "is not writable" : "cannot be created", std::strerror(code), ::geteuid());
}

Result<> prepare_state_directory(const ServerOptions& options, FileSystem& fs) {
  if (auto checked = check_state_directory(options, fs); !checked) return checked;
  const std::string path = state_directory(options);
  if (path.empty() || fs.exists(path)) return {};
  auto made = fs.make_directory(path);
  if (made) made = fs.sync_directory(directory_of(path));
  if (!made) return fail("The state-dir cannot be created: {}", made.error().text);
  return {};
}

}  // namespace holdfast::config
