#include "sentinel/cli/io/archive_host.h"

#include <mntent.h>
#include <sys/stat.h>

#include <filesystem>

#include "common/base/text.h"
#include "common/fs/file_system.h"
#include "sentinel/cli/io/children.h"
#include "sentinel/cli/rclone_config.h"
#include "sentinel/cli/terminal_text.h"

namespace holdfast::sentinel::cli {

namespace {

std::string resolved_path(const std::string& path) {
  std::error_code error;
  const std::filesystem::path absolute = std::filesystem::absolute(path, error);
  std::string resolved = std::filesystem::weakly_canonical(absolute, error);
  if (error) resolved = absolute.lexically_normal();
  if (resolved.size() > 1 && resolved.ends_with('/')) resolved.pop_back();
  return resolved;
}

std::set<std::string> mount_points_in(const char* table) {
  std::set<std::string> points;
  FILE* file = ::setmntent(table, "re");
  if (file == nullptr) return points;
  while (const mntent* entry = ::getmntent(file)) points.insert(entry->mnt_dir);
  ::endmntent(file);
  return points;
}

Result<> read_rclone(const Request& request, const Service& archiver, ArchiveFacts& facts) {
  PosixFileSystem fs;
  facts.has_rclone = run_child({.arguments = {"env", "rclone", "version"},
                                .account = service_account(),
                                .environment = unit_environment(archiver)})
                         .succeeded;
  struct stat status{};
  facts.rclone_config_is_exposed = ::stat(kRcloneConfigFile, &status) == 0 && (status.st_mode & S_IRWXO) != 0;
  if (!request.rclone_config.empty()) {
    const auto text = read_whole_file(fs, request.rclone_config);
    if (!text) return fail("Cannot use --rclone-config: {}.", printable(text.error().text));
    facts.given_rclone_config = *text;
    return {};
  }
  const Finished own = run_child({{"rclone", "config", "file"}});  // The last line is the path.
  const std::string_view lines = trim(own.output);
  if (own.succeeded) {
    facts.given_rclone_config = read_whole_file(fs, std::string(lines.substr(lines.rfind('\n') + 1))).value_or("");
  }
  return {};
}

}  // namespace

Result<> read_archive_host(const Request& request, const Service& archiver, ArchiveFacts& facts) {
  PosixFileSystem fs;
  const bool is_remote = remote_of(request.location).has_value();
  facts.location = is_remote ? request.location : resolved_path(request.location);
  facts.mounted = mount_points_in("/proc/self/mounts");
  for (const std::string& point : mount_points_in("/etc/fstab")) {
    if (point.starts_with('/')) facts.in_fstab.insert(resolved_path(point));
  }
  facts.drop_in = read_whole_file(fs, drop_in_of(archiver)).value_or("");
  if (is_remote) return read_rclone(request, archiver, facts);
  if (request.rclone_config.empty()) return {};
  return fail("{} is a directory, so it needs no --rclone-config. A remote looks like store:backups/shop.",
              printable(request.location));
}

}  // namespace holdfast::sentinel::cli
