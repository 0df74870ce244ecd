#include "sentinel/cli/archive_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cctype>

#include "sentinel/cli/rclone_config.h"
#include "sentinel/cli/terminal_text.h"

namespace holdfast::sentinel::cli {

namespace {

// The unit's sandbox hides or protects these, or their contents do not outlive a reboot or the package.
constexpr std::array kUnfitDirectories = {"/boot", "/dev", "/etc", "/home", "/proc",    "/root",
                                          "/run",  "/sys", "/tmp", "/usr",  "/var/tmp", "/var/lib/holdfast"};

bool is_within(const std::string& path, const std::string& directory) {
  return directory == "/" || path == directory || path.starts_with(directory + "/");
}

std::string mount_point_of(const std::string& path, const std::set<std::string>& mount_points) {
  std::string longest = "/";
  for (const std::string& one : mount_points) {
    if (one.size() > longest.size() && is_within(path, one)) longest = one;
  }
  return longest;
}

Result<> check_directory(const std::string& directory, const ArchiveFacts& facts) {
  const auto is_control = [](unsigned char c) { return c < ' '; };
  if (!directory.starts_with('/') || std::ranges::any_of(directory, is_control) ||
      directory.find_first_of("\"'\\%$") != std::string::npos) {
    return fail("The archive's directory needs an absolute path without quotes, backslashes, % or $, not '{}'.",
                printable(directory));
  }
  for (const std::string unfit : kUnfitDirectories) {
    if (directory != "/" && !is_within(directory, unfit)) continue;
    return fail("The archiver cannot keep an archive in {}. Choose a directory such as /mnt/backups/holdfast.",
                directory == "/" ? directory : unfit);
  }
  for (const std::string& expected : facts.in_fstab) {
    if (expected == "/" || !is_within(directory, expected) || facts.mounted.contains(expected)) continue;
    return fail("{0} is in /etc/fstab, but is not mounted, so the archive would be on another disk. Run: mount {0}",
                printable(expected));
  }
  return {};
}

// The "+" runs the check outside the sandbox, in which every writable path is a mount point.
constexpr std::string_view kMountCheck = "ExecStartPre=+mountpoint \"";

// Escapes the path as systemd.unit(5) describes.
std::string mount_unit_of(const std::string& mount_point) {
  std::string name;
  for (const unsigned char c : mount_point.substr(1)) {
    const bool plain = std::isalnum(c) != 0 || c == ':' || c == '_' || (c == '.' && !name.empty());
    name += c == '/' ? "-" : plain ? std::string(1, static_cast<char>(c)) : fmt::format("\\x{:02x}", c);
  }
  return name + ".mount";
}

// With RequiresMountsFor=, a disk that is late would end the backup, because systemd does not retry a unit whose dependency
// has failed. It does retry a failed check, and each attempt starts the wanted mount again.
std::string drop_in_for(const std::string& directory, const std::string& mount_point) {
  std::string text = fmt::format(
      "# Written by \"holdfast init archive\", which replaces this file.\n[Service]\nReadWritePaths=\"{}\"\n",
      directory);
  if (mount_point == "/") return text;
  return text + fmt::format("{0}{1}\"\n\n[Unit]\nWants={2}\nAfter={2}\n", kMountCheck, mount_point,
                            mount_unit_of(mount_point));
}

std::string checked_mount_point(const std::string& drop_in) {
  const size_t line = drop_in.find(kMountCheck);
  if (line == std::string::npos) return "/";
  const size_t begin = line + kMountCheck.size();
  return drop_in.substr(begin, drop_in.find('"', begin) - begin);
}

Result<> plan_directory(const ArchiveFacts& facts, const Service& archiver, ArchivePlan& plan) {
  std::string drop_in;
  if (!plan.directory.empty()) {
    if (auto fit = check_directory(plan.directory, facts); !fit) return fit;
    const std::string disk = mount_point_of(plan.directory, facts.mounted), former = checked_mount_point(facts.drop_in);
    if (former != "/" && is_within(plan.directory, former) && !facts.mounted.contains(former)) {
      plan.concerns.push_back(
          fmt::format("{} is no longer mounted, so the archive would be on another disk.", printable(former)));
    }
    if (facts.is_on_member && disk == mount_point_of(archiver.directory, facts.mounted)) {
      plan.advice.emplace_back(
          "The archive is on this member's own disk. It can undo mistakes, but is lost with this host.");
    }
    drop_in = drop_in_for(plan.directory, disk);
  }
  if (drop_in != facts.drop_in) plan.drop_in = drop_in;
  return {};
}

// The service gets only the remotes that it needs, because root's file may have the keys to much else.
Result<> plan_remote(const Request& request, const ArchiveFacts& facts, const std::string& remote, ArchivePlan& plan) {
  if (!facts.has_rclone) return fail("A remote needs rclone, which is not installed. Run: apt install rclone");
  RcloneConfig installed(facts.installed_rclone_config);
  const RcloneConfig given(facts.given_rclone_config);
  const bool is_named = !request.rclone_config.empty();
  const bool copies = is_named || !installed.has(remote);
  if (copies && !remote.empty() && !given.has(remote)) {
    if (facts.given_rclone_config.contains("RCLONE_ENCRYPT_V")) {
      return fail(
          "rclone's config file is encrypted, so the archiver could not read it. Give --rclone-config a plain one.");
    }
    if (is_named) return fail("{} has no remote '{}'.", printable(request.rclone_config), printable(remote));
    return fail("rclone has no remote '{}'. Create it with 'rclone config' as root, or use --rclone-config.",
                printable(remote));
  }
  bool changes = facts.rclone_config_is_exposed;
  for (const std::string& name : copies ? given.remotes_for(facts.location) : std::vector<std::string>()) {
    if (installed.settings(name) == given.settings(name)) continue;
    if (installed.has(name)) {
      plan.replaces_remote = true;
      plan.concerns.push_back(
          fmt::format("The remote '{0}' in {1} will be replaced, and that file saved as {1}.before-init.",
                      printable(name), kRcloneConfigFile));
    }
    installed.copy(name, given);
    changes = true;
  }
  if (changes) plan.rclone_config = installed.text();
  plan.directory = installed.directory_behind(facts.location);
  while (plan.directory.size() > 1 && plan.directory.ends_with('/')) plan.directory.pop_back();
  return {};
}

void check_archived_group(const ArchiveFacts& facts, const Service& archiver, ArchivePlan& plan) {
  const bool is_known = std::ranges::find(facts.sentinels, Fault::none, &Probe::fault) != facts.sentinels.end();
  if (!is_known && std::ranges::any_of(facts.sentinels, lacks_group)) {
    plan.concerns.push_back(
        fmt::format("The sentinels monitor no group named {}, so nothing would be archived. Name it with --group.",
                    archiver.group()));
  }
}

}  // namespace

std::string drop_in_of(const Service& archiver) {
  return fmt::format("/etc/systemd/system/{}.service.d/location.conf", archiver.unit);
}

Result<ArchivePlan> plan_archive(const Request& request, const ArchiveFacts& facts, const std::string& former_location,
                                 Service& archiver) {
  const auto fits_unit = [](unsigned char c) { return std::isalnum(c) != 0 || c == '.' || c == '_' || c == '-'; };
  if (!std::ranges::all_of(archiver.group(), fits_unit)) {
    return fail("The group's name '{}' may have only letters, digits, '.', '_' and '-'.", printable(archiver.group()));
  }
  ArchivePlan plan{.directory = facts.location};
  const auto remote = remote_of(facts.location);
  Result<> valid = remote ? plan_remote(request, facts, *remote, plan) : Result<>();
  if (valid) valid = plan_directory(facts, archiver, plan);
  if (!valid) return std::unexpected(valid.error());
  if (!former_location.empty() && former_location != facts.location) {
    plan.concerns.push_back(fmt::format(
        "The archive is now in {}. Its files stay there until you delete them, and a restore from them must name that location.",
        printable(former_location)));
  }
  check_archived_group(facts, archiver, plan);

  archiver.config.set("archive-to", {facts.location});
  if (request.keep_days) archiver.config.set("archive-keep-days", {std::to_string(*request.keep_days)});
  if (remote && (plan.rclone_config || !facts.installed_rclone_config.empty())) {
    archiver.config.set("archive-rclone-config", {kRcloneConfigFile});
  } else {
    archiver.config.remove("archive-rclone-config");
  }
  return plan;
}

}  // namespace holdfast::sentinel::cli
