#include "sentinel/cli/io/opened_archive.h"

#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>

#include "common/fs/file_system.h"
#include "common/fs/shell_path.h"
#include "common/page/words.h"
#include "sentinel/cli/archive_plan.h"
#include "sentinel/cli/io/host.h"
#include "sentinel/cli/io/interruption.h"
#include "sentinel/cli/rclone_config.h"
#include "sentinel/cli/terminal_text.h"

namespace holdfast::sentinel::cli {

namespace {

// On a new host, the file is there before the archiver is set up.
std::string installed_config_for(const std::string& location) {
  PosixFileSystem fs;
  const std::string path = kRcloneConfigFile;
  const auto remote = remote_of(location);
  return remote && !remote->empty() && RcloneConfig(read_whole_file(fs, path).value_or("")).has(*remote) ? path : "";
}

std::optional<archive::PeriodName> period_recorded_in(const std::string& archiver_directory) {
  PosixFileSystem fs;
  const std::string recording = read_whole_file(fs, join_path(archiver_directory, "spool/recording")).value_or("");
  return archive::parse_period_name(std::string_view(recording).substr(0, recording.find_first_of(" \n")));
}

}  // namespace

Result<OpenedArchive> OpenedArchive::open(const Request& request) {
  auto services = find_backup_services(request);
  // With a location, a user who cannot read this host's config files does not need them.
  if (!services && (request.location.empty() || !request.config.empty())) return std::unexpected(services.error());
  if (!services) services.emplace();
  auto place = archive_place(*services, request);
  if (!place) return std::unexpected(place.error());
  if (place->rclone_config.empty()) place->rclone_config = installed_config_for(place->location);
  if (!request.rclone_config.empty() && ::access(request.rclone_config.c_str(), R_OK) != 0) {
    return fail("Cannot read {}: {}.", printable(request.rclone_config), std::strerror(errno));
  }
  catch_interruptions();
  OpenedArchive opened{.place = *place};
  for (const Service& service : *services) {
    if (!service.config.has("archive-to")) continue;
    opened.archiver_directory = service.data_directory();
    const auto period = period_recorded_in(opened.archiver_directory);
    if (period && request.branch.empty()) opened.own_periods.push_back(*period);
  }
  opened.store = archive::open_store(
      {.location = place->location, .rclone_config = place->rclone_config, .cancelled = &interruption_flag()});
  if (auto listed = opened.list_again(); !listed) return std::unexpected(listed.error());
  return opened;
}

Result<> OpenedArchive::list_again() {
  const auto files = store->list();
  if (auto going = check_interruption(); !going) return going;
  if (!files) return fail("Cannot list {}: {}", printable(place.location), printable(files.error().text));
  // An archive that an earlier release has written to such a location must stay readable.
  if (auto literal = check_no_shell_syntax(place.location); files->empty() && !literal) return literal;
  const auto group = archived_group(archive::Catalog(*files), place);
  if (!group) return std::unexpected(group.error());
  place.group = *group;
  catalog = archive::Catalog(*files, place.group);
  for (const archive::PeriodName& own : own_periods) {
    if (own.group == place.group) catalog.drop_rivals_of(own.owner);
  }
  return {};
}

std::string OpenedArchive::title() const { return printable(fmt::format("{} in {}", place.group, place.location)); }

Result<> OpenedArchive::require_files() const {
  if (!catalog.periods().empty()) return {};
  if (catalog.later_formats() > 0) {
    return fail("A later version of Holdfast has written the archive in {}. Upgrade this host.",
                printable(place.location));
  }
  return fail("{} has no archive. Check the location, and the archiver's log.", printable(place.location));
}

Result<std::vector<Service>> find_backup_services(const Request& request) {
  auto services = find_services(request);
  std::vector<std::string_view> environment;
  for (char** entry = environ; *entry != nullptr; ++entry) environment.emplace_back(*entry);
  std::error_code ignored;
  if (services) apply_archiver_variables(*services, environment, std::filesystem::current_path(ignored));
  return services;
}

archive::Second current_second() { return to_unix_ms(SystemClock().wall_now()) / 1000; }

archive::Progress reading_progress(ProgressLine& line) {
  return [&line](uint64_t done, uint64_t total) {
    line.show(fmt::format("Reading the archive: {} of {}", page::size_words(done), page::size_words(total)));
    return check_interruption();
  };
}

std::string damage_text(std::span<const archive::DamagedFile> files) {
  std::string text;
  for (const auto& [path, reason] : files) text += fmt::format("  {}: {}\n", printable(path), printable(reason));
  return text;
}

std::unexpected<Error> failure_in(const TemporaryDirectory& directory, const Error& error) {
  if (auto going = check_interruption(); !going) return std::unexpected(going.error());
  if (!directory.explains(error)) return std::unexpected(error);
  return fail("{}\nThe disk of {} is full. Make room, or set TMPDIR to a directory on a larger disk.", error.text,
              printable(directory_of(directory.path())));
}

}  // namespace holdfast::sentinel::cli
