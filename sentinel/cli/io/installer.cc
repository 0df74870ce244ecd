#include "sentinel/cli/io/installer.h"

#include <fcntl.h>
#include <grp.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>

#include "common/base/assert.h"
#include "common/base/text.h"
#include "common/config/password_file.h"
#include "common/fs/file_system.h"
#include "sentinel/cli/io/host.h"
#include "sentinel/cli/recommended.h"
#include "sentinel/cli/terminal_text.h"

namespace holdfast::sentinel::cli {

namespace {

// This directory has a file for each unit that init has yet to restart, in case it is interrupted.
constexpr const char* kOutdatedUnits = "/run/holdfast.outdated";

class AsAccount {
 public:
  explicit AsAccount(const Account& account) {
    HOLDFAST_ASSERT(::setegid(account.group) == 0 && ::seteuid(account.user) == 0);
  }
  ~AsAccount() { HOLDFAST_ASSERT(::seteuid(0) == 0 && ::setegid(::getgid()) == 0); }
  AsAccount(const AsAccount&) = delete;
  AsAccount& operator=(const AsAccount&) = delete;
};

std::unexpected<Error> file_error(std::string_view verb, const std::string& path, const Error& error) {
  return fail("The user {0} cannot {1} {2}: {3}.{4}", kServiceUser, verb, printable(path),
              error.code != 0 ? std::strerror(error.code) : error.text.c_str(),
              error.code == EACCES ? fmt::format(" Run: chown {}: {}", kServiceUser, printable(path)) : "");
}

bool concerns_init(const std::string& path) {
  const std::string_view name = std::string_view(path).substr(path.rfind('/') + 1);
  return name == "6379.conf" || name == "26379.conf" ||
         ((name.starts_with("proxy-") || name.starts_with("archive-")) &&
          (name.ends_with(".conf") || name.ends_with("password"))) ||
         path == kPasswordFile || path == kAppPasswordFile || path == kHttpPasswordFile || path == kCertificateFile ||
         path == kKeyFile || path == kAuthorityFile;
}

std::string indented(std::string_view lines) {
  std::string text;
  for (const std::string_view line : split(trim(lines), '\n')) text += "\n  " + printable(line);
  return text;
}

// Adds the directories that it creates to `created`. It changes no existing one, which may be in use for something else.
Result<> prepare_archive_directory(const std::string& directory, const Account& account,
                                   std::vector<std::string>& created) {
  std::filesystem::path path;
  for (const std::filesystem::path& part : std::filesystem::path(directory)) {
    path /= part;
    const auto make_as_service = [&] {  // Root may have fewer rights on a network file system.
      const AsAccount as_service(account);
      return ::access(path.c_str(), F_OK) == 0 ? EEXIST : ::mkdir(path.c_str(), 0750) == 0 ? 0 : errno;
    };
    const int code = make_as_service();
    if (code == EEXIST) continue;
    if (code != 0) {
      const mode_t mask = ::umask(0);
      const int made = ::mkdir(path.c_str(), path == directory ? 0750 : 0755) == 0 ? 0 : errno;
      ::umask(mask);
      if (made == EEXIST) continue;
      if (made != 0) return fail("Cannot create {}: {}.", printable(path.string()), std::strerror(made));
      if (path == directory) (void)!::lchown(path.c_str(), account.user, account.group);
    }
    created.push_back(path);
  }
  const AsAccount as_service(account);
  if (::faccessat(AT_FDCWD, (directory + "/").c_str(), R_OK | W_OK | X_OK, AT_EACCESS) == 0) return {};
  return fail("The user {0} cannot write to {1}: {2}. Name a new directory, or give that user access to this one.",
              kServiceUser, printable(directory), std::strerror(errno));
}

Result<> write_drop_in(const Service& archiver, const std::string& text) {
  PosixFileSystem fs;
  const std::string path = drop_in_of(archiver), directory = directory_of(path);
  if (text.empty()) {
    (void)fs.remove(path);
    (void)::rmdir(directory.c_str());
  } else {
    if (::mkdir(directory.c_str(), 0755) == 0) (void)::chmod(directory.c_str(), 0755);
    if (const auto written = atomic_replace(fs, path, text); !written) {
      return fail("Cannot write {}: {}.", path, printable(written.error().text));
    }
    (void)::chmod(path.c_str(), 0644);
  }
  const Finished reloaded = run_child({{"systemctl", "daemon-reload"}});
  if (!reloaded.succeeded) return fail("systemd could not read {}:{}", path, indented(reloaded.output));
  return {};
}

}  // namespace

Result<Installer> Installer::open() {
  if (::geteuid() != 0)
    return fail("init needs root, so run it with sudo. To try Holdfast without root, run 'holdfast dev'.");
  if (!has_systemd()) {
    return fail(
        "init starts systemd services, but this system does not run systemd. Start the servers with the files in "
        "share/holdfast/recommended, or run 'holdfast dev'.");
  }
  const auto account = service_account();
  if (!account || ::access(kConfigDirectory, F_OK) != 0) {
    return fail("The user {} or {} is missing. Install the Holdfast package first.", kServiceUser, kConfigDirectory);
  }
  if (::setgroups(account->groups.size(), account->groups.data()) != 0)
    return fail_errno(errno, "Cannot change groups");
  ::umask(0027);
  return Installer(*account);
}

Result<> Installer::read_host(const Request& request, InitFacts& facts) const {
  PosixFileSystem fs;
  if (auto listed = read_units(facts.units); !listed) return listed;
  for (auto& [unit, state] : facts.units) state.outdated = fs.exists(join_path(kOutdatedUnits, unit));
  for (const Role role : {Role::node, Role::sentinel, Role::proxy}) {
    const std::string sample = fmt::format("{}/../share/holdfast/{}.conf", programs_directory(), name_of(role));
    facts.package_samples[role] = read_whole_file(fs, sample).value_or("");
  }
  const auto data = fs.list(installed_service(Role::node, std::to_string(kNodePort)).directory);
  if (data) facts.data_files = {data->begin(), data->end()};

  const AsAccount as_service(account_);
  const auto names = fs.list(kConfigDirectory);
  if (!names) return file_error("read", kConfigDirectory, names.error());
  for (const std::string& name : *names) {
    const std::string path = join_path(kConfigDirectory, name);
    if (path == kBackupSettingsFile) facts.files[path] = "";  // Only root may read it, and init never replaces it.
    if (!concerns_init(path) && !(path == kRcloneConfigFile && request.command == Command::init_archive)) continue;
    const auto text = read_whole_file(fs, path);
    if (!text) return file_error("read", path, text.error());
    facts.files[path] = *text;
    if (path == kRcloneConfigFile) facts.archive.installed_rclone_config = *text;
    if (!name.ends_with("password")) continue;
    const auto passwords = config::read_passwords(fs, path);
    if (!passwords) return fail("{}. Correct or delete that file.", printable(passwords.error().text));
    facts.passwords[path] = *passwords;
  }
  return {};
}

Result<> Installer::write_files(const InitPlan& plan, const InitFacts& facts) const {
  PosixFileSystem fs;
  const auto write = [&]() -> Result<> {
    const AsAccount as_service(account_);
    for (const Service& service : plan.services) {
      if (const auto made = fs.make_directory(service.directory); !made) {
        return file_error("write to", directory_of(service.directory), made.error());
      }
    }
    for (const auto& [path, text] : plan.files) {
      if (const auto written = atomic_replace(fs, path, text); !written)
        return file_error("write", path, written.error());
      (void)::chmod(path.c_str(), 0640);  // The new file has inherited the permissions of the one that it replaces.
    }
    return {};
  };
  std::vector<std::string> created;
  Result<> outcome = write();
  if (outcome && !plan.archive.directory.empty()) {
    outcome = prepare_archive_directory(plan.archive.directory, account_, created);
  }
  for (const Service& service : plan.services) {
    if (!outcome) break;
    const Finished checked = check_service(service);
    if (!checked.succeeded)
      outcome = fail("The {} would not {}:{}", noun_of(service.role), service.role == Role::archive ? "work" : "start",
                     indented(checked.output));
  }
  if (outcome && plan.archive.drop_in) outcome = write_drop_in(plan.services.back(), *plan.archive.drop_in);
  if (!outcome) {
    for (; !created.empty(); created.pop_back()) (void)::rmdir(created.back().c_str());
    const AsAccount as_service(account_);
    for (const auto& [path, text] : plan.files) {
      (void)(facts.files.contains(path) ? atomic_replace(fs, path, facts.files.at(path)) : fs.remove(path));
    }
    return fail("{}\nNothing was changed.", outcome.error().text);
  }
  for (const auto& [kind, service] : plan.actions) {
    if (kind != UnitAction::Kind::restart && kind != UnitAction::Kind::reload) continue;
    (void)fs.make_directory(kOutdatedUnits);
    (void)fs.open(join_path(kOutdatedUnits, service.unit), FileSystem::Mode::create);
  }
  return {};
}

Result<> Installer::perform(const UnitAction& action) {
  using Kind = UnitAction::Kind;
  const std::string& unit = action.service.unit;
  const char* verb = action.kind == Kind::start     ? "start"
                     : action.kind == Kind::restart ? "restart"
                     : action.kind == Kind::reload  ? "reload"
                                                    : "stop";
  Finished done = run_child({{"systemctl", action.kind == Kind::disable ? "disable" : "enable", unit}});
  if (done.succeeded) done = run_child({{"systemctl", verb, unit}});
  if (done.succeeded) {
    (void)PosixFileSystem().remove(join_path(kOutdatedUnits, unit));
    return {};
  }
  const Finished log = run_child({{"journalctl", "--no-pager", "--output=cat", "--lines=8", "--unit", unit}});
  return fail("systemd could not {} {}:{}\nCorrect the cause, and run this command again.", verb, unit,
              indented(trim(log.output).empty() ? done.output : log.output));
}

}  // namespace holdfast::sentinel::cli
