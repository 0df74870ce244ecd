#include <dirent.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <cstdio>
#include <cstdlib>
#include <optional>

#include "common/base/optional_calls.h"
#include "common/fs/file_system.h"
#include "common/fs/spare_room.h"
#include "common/time/expected_wait.h"
#include "common/time/file_time.h"

namespace holdfast {

namespace {

class PosixFile final : public File {
 public:
  PosixFile(int fd, std::string path) : fd_(fd), path_(std::move(path)) {}
  ~PosixFile() override {
    const ExpectedWait wait(ExpectedWait::For::disk);
    if (locked_) (void)::flock(fd_, LOCK_UN);  // a thread with its own table of open files may hold a copy
    ::close(fd_);
  }
  PosixFile(const PosixFile&) = delete;
  PosixFile& operator=(const PosixFile&) = delete;

  Result<size_t> read_at(uint64_t offset, std::span<char> buffer) override {
    while (true) {
      const ssize_t count = ::pread(fd_, buffer.data(), buffer.size(), static_cast<off_t>(offset));
      if (count >= 0) return static_cast<size_t>(count);
      if (errno != EINTR) return fail_errno(errno, path_);
    }
  }

  Result<> append(std::string_view bytes) override {
    const FileTimer timer;
    while (!bytes.empty()) {
      const ssize_t count = ::write(fd_, bytes.data(), bytes.size());
      if (count >= 0) {
        bytes.remove_prefix(static_cast<size_t>(count));
      } else if (errno == EINVAL && direct_) {
        bypass_cache(false);  // not aligned, or not enough for this file system
      } else if (errno != EINTR && !make_room_after(errno, path_)) {
        return fail_errno(errno, path_);
      }
    }
    return {};
  }

  Result<> write_at(uint64_t offset, std::string_view bytes) override {
    const FileTimer timer;
    while (!bytes.empty()) {
      const ssize_t count = ::pwrite(fd_, bytes.data(), bytes.size(), static_cast<off_t>(offset));
      if (count >= 0) {
        bytes.remove_prefix(static_cast<size_t>(count));
        offset += static_cast<uint64_t>(count);
      } else if (errno != EINTR && !make_room_after(errno, path_)) {
        return fail_errno(errno, path_);
      }
    }
    return {};
  }

  Result<> sync() override {
    const FileTimer timer;
    if (::fdatasync(fd_) != 0) return fail_errno(errno, path_);
    return {};
  }

  void bypass_cache(bool on) override {
    const int flags = ::fcntl(fd_, F_GETFL);
    if (flags < 0) return;
    direct_ = ::fcntl(fd_, F_SETFL, on ? flags | O_DIRECT : flags & ~O_DIRECT) == 0 && on;
  }

  Result<> truncate(uint64_t size) override {
    const ExpectedWait wait(ExpectedWait::For::disk);
    if (::ftruncate(fd_, static_cast<off_t>(size)) != 0) return fail_errno(errno, path_);
    return {};
  }

  void reserve(uint64_t bytes) override {
    const ExpectedWait wait(ExpectedWait::For::disk);
    if (const auto end = size()) {
      (void)::fallocate(fd_, FALLOC_FL_KEEP_SIZE, static_cast<off_t>(*end), static_cast<off_t>(bytes));
    }
  }

  Result<uint64_t> size() override {
    struct stat status{};
    if (::fstat(fd_, &status) != 0) return fail_errno(errno, path_);
    return static_cast<uint64_t>(status.st_size);
  }

  // Where there are no locks (some network file systems), nobody else has one either.
  Result<> lock() override {
    locked_ = ::flock(fd_, LOCK_EX | LOCK_NB) == 0;
    if (!locked_ && errno == EWOULDBLOCK) return fail_errno(errno, path_);
    return {};
  }

  // Does not open the file by name, which may belong to another file by now, and does not use dup(), which shares the
  // record of reported errors.
  std::unique_ptr<File> open_again() override {
    const int flags = ::fcntl(fd_, F_GETFL) & O_APPEND;
    const int fd = ::open(("/proc/self/fd/" + std::to_string(fd_)).c_str(), O_RDWR | flags | O_CLOEXEC);
    return fd < 0 ? nullptr : std::make_unique<PosixFile>(fd, path_);
  }

 private:
  const int fd_;
  const std::string path_;
  bool direct_ = false;
  bool locked_ = false;
};

constexpr int kMaxLinks = 40;  // the kernel's limit for links that lead to links

// Returns the existing file that a new one is named after, if any: "n.conf" for "n.conf.tmp".
std::optional<std::string> named_after(const std::string& path, struct stat& status) {
  const size_t dot = path.rfind('.');
  if (dot == std::string::npos || dot == 0 || path.find('/', dot) != std::string::npos) return std::nullopt;
  std::string other = path.substr(0, dot);
  if (::stat(other.c_str(), &status) != 0 || !S_ISREG(status.st_mode)) return std::nullopt;
  return other;
}

// Gives a file the owner and group of `model`, as far as that is allowed. Returns whether it has the group.
bool take_owner(int fd, const struct stat& model) {
  if (may_call(OptionalCall::fchown) &&
      (::fchown(fd, model.st_uid, model.st_gid) == 0 || ::fchown(fd, static_cast<uid_t>(-1), model.st_gid) == 0)) {
    return true;
  }
  struct stat status{};
  return ::fstat(fd, &status) == 0 && status.st_gid == model.st_gid;
}

// Gives a new file the owner, group and permissions of `model`. Requires that other users cannot open the file yet.
void take_rights(int fd, const std::string& path, const struct stat& model) {
  mode_t rights = model.st_mode & 0777;
  if (!take_owner(fd, model)) {
    rights = (rights & 0707) | ((rights & 0007) << 3);  // another group: gets the permissions of all others at most
  }
  (void)::fchmod(fd, rights);
  char list[4096];
  const ssize_t size = ::getxattr(path.c_str(), "system.posix_acl_access", list, sizeof list);
  if (size > 0) (void)::fsetxattr(fd, "system.posix_acl_access", list, static_cast<size_t>(size), 0);
}

// A device or a pipe may be given as a config file, and must be neither replaced nor overwritten.
Result<> check_not_special(const std::string& path) {
  struct stat status{};
  if (::stat(path.c_str(), &status) != 0 || S_ISREG(status.st_mode) || S_ISDIR(status.st_mode)) return {};
  return fail("{} is not a regular file", path);
}

Result<> check(int result, const std::string& path) {
  if (result != 0) return fail_errno(errno, path);
  return {};
}

}  // namespace

Result<std::unique_ptr<File>> PosixFileSystem::open(const std::string& path, Mode mode) {
  const FileTimer timer;
  int flags = O_CLOEXEC;
  switch (mode) {
    case Mode::read:
      flags |= O_RDONLY;
      break;
    case Mode::append:
      flags |= O_RDWR | O_CREAT | O_APPEND;
      break;
    case Mode::create:
      flags |= O_RDWR | O_CREAT | O_TRUNC | O_APPEND;
      break;
    case Mode::update:
      if (auto regular = check_not_special(path); !regular) return std::unexpected(regular.error());
      flags |= O_RDWR | O_CREAT;
      break;
  }
  struct stat status{};
  const bool fresh = mode == Mode::create || (mode != Mode::read && !exists(path));
  const auto other = fresh ? named_after(path, status) : std::nullopt;
  int fd = -1;
  do {
    fd = ::open(path.c_str(), flags, other ? 0600 : 0644);
  } while (fd < 0 && make_room_after(errno, path));
  if (fd < 0) return fail_errno(errno, path);
  if (other) take_rights(fd, *other, status);
  if (::fstat(fd, &status) == 0 && S_ISDIR(status.st_mode)) {
    ::close(fd);
    return fail_errno(EISDIR, path);
  }
  return std::make_unique<PosixFile>(fd, path);
}

Result<> PosixFileSystem::rename(const std::string& from, const std::string& to) {
  const ExpectedWait wait(ExpectedWait::For::disk);
  if (auto regular = check_not_special(to); !regular) return regular;
  struct stat status{};
  if (::lstat(to.c_str(), &status) != 0 || !S_ISLNK(status.st_mode)) {
    return check(::rename(from.c_str(), to.c_str()), to);
  }
  const auto real = real_path(to);
  if (!real) return std::unexpected(real.error());
  if (::rename(from.c_str(), real->c_str()) != 0) return fail_errno(errno, to);
  return sync_directory(directory_of(*real));  // the caller can sync only the link's folder
}

Result<> PosixFileSystem::remove(const std::string& path) {
  const ExpectedWait wait(ExpectedWait::For::disk);
  return check(::unlink(path.c_str()), path);
}

Result<> PosixFileSystem::make_directory(const std::string& path) {
  const ExpectedWait wait(ExpectedWait::For::disk);
  if (::mkdir(path.c_str(), 0755) != 0 && errno != EEXIST) return fail_errno(errno, path);
  return {};
}

Result<> PosixFileSystem::sync_directory(const std::string& path) {
  const FileTimer timer;
  const int fd = ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0) return fail_errno(errno, path);
  const int result = ::fsync(fd);
  const int code = errno;
  ::close(fd);
  // Some file systems cannot sync a folder (EINVAL), which is not an error here.
  if (result != 0 && code != EINVAL) return fail_errno(code, path);
  return {};
}

std::string PosixFileSystem::kernel() {
  const int fd = ::open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC);
  char id[64];
  const ssize_t count = fd < 0 ? -1 : ::read(fd, id, sizeof id);
  if (fd >= 0) ::close(fd);
  return {id, count < 0 ? 0 : static_cast<size_t>(count)};
}

Result<std::vector<std::string>> PosixFileSystem::list(const std::string& path) {
  DIR* directory = ::opendir(path.c_str());
  if (directory == nullptr) return fail_errno(errno, path);
  std::vector<std::string> names;
  while (const dirent* entry = ::readdir(directory)) {
    const std::string name = entry->d_name;
    if (name != "." && name != "..") names.push_back(name);
  }
  ::closedir(directory);
  std::sort(names.begin(), names.end());
  return names;
}

// Also where nobody can tell, in a folder that may not be searched, say: open() then has the reason.
bool PosixFileSystem::exists(const std::string& path) {
  return ::access(path.c_str(), F_OK) == 0 || (errno != ENOENT && errno != ENOTDIR);
}

Result<std::string> PosixFileSystem::real_path(const std::string& path) {
  std::string at = path;
  for (int links = 0; links < kMaxLinks; ++links) {
    if (char* found = ::realpath(at.c_str(), nullptr); found != nullptr) {
      std::string real(found);
      std::free(found);
      return real;
    }
    if (errno != ENOENT) return fail_errno(errno, path);
    // Either the file is missing from an existing folder, or a link leads to a missing file.
    char target[PATH_MAX];
    const ssize_t size = ::readlink(at.c_str(), target, sizeof target);
    const std::string folder = directory_of(at);
    if (size < 0) {
      const size_t slash = at.rfind('/');
      const std::string name = slash == std::string::npos ? at : at.substr(slash + 1);
      char* found = ::realpath(folder.c_str(), nullptr);
      if (found == nullptr) return fail_errno(errno, path);
      const std::string real = join_path(found, name);
      std::free(found);
      return real;
    }
    at = join_path(folder, std::string_view(target, static_cast<size_t>(size)));
  }
  return fail_errno(ELOOP, path);
}

Result<FileSystem::Space> PosixFileSystem::space(const std::string& path) {
  struct statvfs status{};
  if (::statvfs(path.c_str(), &status) != 0) return fail_errno(errno, path);
  return Space{status.f_bavail * status.f_frsize, status.f_blocks * status.f_frsize};
}

}  // namespace holdfast
