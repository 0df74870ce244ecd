#include "sentinel/cli/io/restore_files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>

#include "common/fs/file_system.h"
#include "common/net/owned_descriptor.h"
#include "sentinel/cli/terminal_text.h"

namespace holdfast::sentinel::cli {

namespace {

bool is_name_taken(const std::string& path) {
  struct stat status{};
  return ::lstat(path.c_str(), &status) == 0;
}

std::string parent_of_output(const std::string& path) {
  return directory_of(path.substr(0, path.find_last_not_of('/') + 1));
}

std::unexpected<Error> cannot_write_output(const std::string& path, int code) {
  return fail("Cannot write {}: {}.", printable(path), std::strerror(code));
}

// Makes the file private and durable, and renames it unless the new name is taken.
Result<> publish_file(const std::string& from, const std::string& to) {
  const net::OwnedDescriptor file(::open(from.c_str(), O_RDONLY | O_CLOEXEC));
  if (!file.is_open() || ::fsync(file.get()) != 0) return cannot_write_output(to, errno);
  ::fchmod(file.get(), 0600);
  if (::renameat2(AT_FDCWD, from.c_str(), AT_FDCWD, to.c_str(), RENAME_NOREPLACE) != 0) {
    if (errno != EINVAL) return cannot_write_output(to, errno);  // NFS does not have the flag.
    if (is_name_taken(to)) return cannot_write_output(to, EEXIST);
    if (std::rename(from.c_str(), to.c_str()) != 0) return cannot_write_output(to, errno);
  }
  return PosixFileSystem().sync_directory(directory_of(to));
}

}  // namespace

Result<TemporaryDirectory> prepare_rdb_output(const std::string& path) {
  if (is_name_taken(path)) return fail("{} exists. Remove it, or choose another name.", printable(path));
  return TemporaryDirectory::create_in(directory_of(path));
}

Result<TemporaryDirectory> prepare_aof_output(const std::string& directory) {
  if (!is_name_taken(directory)) return TemporaryDirectory::create_in(parent_of_output(directory));
  std::error_code error;
  if (!std::filesystem::is_directory(directory, error) || !std::filesystem::is_empty(directory, error)) {
    return fail("{} exists, and is not an empty directory. Choose another name.", printable(directory));
  }
  return TemporaryDirectory::create_in(directory);
}

Result<> publish_rdb_output(const std::string& saved, const TemporaryDirectory& prepared, const std::string& path) {
  const std::string nearby = join_path(prepared.path(), "output.rdb");
  std::error_code error;
  if (std::rename(saved.c_str(), nearby.c_str()) != 0) std::filesystem::copy_file(saved, nearby, error);
  return error ? cannot_write_output(path, error.value()) : publish_file(nearby, path);
}

Result<> publish_aof_output(const TemporaryDirectory& prepared, const std::string& directory) {
  if (::mkdir(directory.c_str(), 0700) != 0 && errno != EEXIST) return cannot_write_output(directory, errno);
  auto names = PosixFileSystem().list(prepared.path());
  if (!names) return std::unexpected(names.error());
  std::ranges::stable_partition(*names, [](const std::string& name) { return !name.ends_with(".manifest"); });
  for (const std::string& name : *names) {
    if (auto moved = publish_file(join_path(prepared.path(), name), join_path(directory, name)); !moved) return moved;
  }
  return {};
}

}  // namespace holdfast::sentinel::cli
