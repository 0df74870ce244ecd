#include "sentinel/cli/backup_plan.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <vector>

#include "common/base/text.h"
#include "sentinel/cli/terminal_text.h"

namespace holdfast::sentinel::cli {

namespace {

ArchivePlace place_of_archiver(const Service& archiver) {
  const std::string to = archiver.config.value("archive-to");
  const bool is_remote = to.find(':') < to.find('/');
  return {.location = is_remote ? to : archiver.path_of("archive-to"),
          .rclone_config = archiver.path_of("archive-rclone-config"),
          .group = archiver.group()};
}

std::string group_names(const std::set<std::string>& groups) {
  return printable(fmt::format("{}", fmt::join(groups, ", ")));
}

}  // namespace

void apply_archiver_variables(std::vector<Service>& services, std::span<const std::string_view> environment,
                              const std::string& directory) {
  constexpr std::string_view kPrefix = "HOLDFAST_";
  // A systemd unit does not get this process's variables.
  auto archiver =
      std::ranges::find_if(services, [](const Service& one) { return one.role == Role::archive && one.unit.empty(); });
  if (archiver == services.end()) {
    const auto names_location = [](std::string_view entry) { return entry.starts_with("HOLDFAST_ARCHIVE_TO="); };
    if (std::ranges::none_of(environment, names_location)) return;
    archiver = services.insert(services.end(), {.role = Role::archive, .directory = directory, .config = ConfigText()});
  }
  for (const std::string_view entry : environment) {
    const size_t equals = entry.find('=');
    if (!entry.starts_with(kPrefix) || equals == std::string_view::npos || equals + 1 == entry.size()) continue;
    std::string option = to_lower(entry.substr(kPrefix.size(), equals - kPrefix.size()));
    std::ranges::replace(option, '_', '-');
    const std::string_view value = entry.substr(equals + 1);
    if (option == "archive-sentinel" || option == "archive-node") {
      for (const std::string_view line : split(value, '\n'))
        archiver->config.append(fmt::format("{} {}\n", option, line));
    } else {
      archiver->config.set(option, {std::string(value == "\"\"" ? "" : value)});
    }
  }
}

Result<ArchivePlace> archive_place(std::span<const Service> services, const Request& request) {
  std::vector<ArchivePlace> places;
  for (const Service& service : services) {
    if (service.config.has("archive-to")) places.push_back(place_of_archiver(service));
  }
  // A remote of an archiver may also have other archives, which need the same credentials.
  ArchivePlace place{request.location, "", request.group};
  const auto remote_of = [](const std::string& location) { return location.substr(0, location.find(':')); };
  for (const ArchivePlace& known : places) {
    if (remote_of(known.location) == remote_of(place.location)) place.rclone_config = known.rclone_config;
  }
  if (!request.location.empty()) {
    std::erase_if(places, [&](const ArchivePlace& known) { return known.location != request.location; });
  }
  if (std::ranges::count(places, request.group, &ArchivePlace::group) > 0) {
    std::erase_if(places, [&](const ArchivePlace& known) { return known.group != request.group; });
  }
  if (places.size() > 1 && (request.group.empty() || request.location.empty())) {
    std::set<std::string> groups;
    for (const ArchivePlace& known : places) groups.insert(known.group);
    return fail("This host archives several groups. Choose one with --group: {}", group_names(groups));
  }
  if (!places.empty()) place = places.front();
  if (place.location.empty()) {
    return fail(
        "{} no archiver. Name the archive's directory or rclone remote, as in: holdfast backup list store:backups/shop",
        request.config.empty() ? "This host has" : printable(request.config) + " configures");
  }
  if (!request.group.empty()) place.group = request.group;
  if (!request.rclone_config.empty()) place.rclone_config = request.rclone_config;
  return place;
}

Result<std::string> archived_group(const archive::Catalog& catalog, const ArchivePlace& place) {
  std::set<std::string> groups;
  for (const archive::Period& period : catalog.periods()) groups.insert(period.name.group);
  if (groups.empty() || groups.contains(place.group)) return place.group;
  if (place.group.empty() && groups.size() == 1) return *groups.begin();
  return fail("{} has {}. Choose one of its groups with --group: {}", printable(place.location),
              place.group.empty() ? "several archives" : "no archive of " + printable(place.group),
              group_names(groups));
}

bool has_group(std::span<const Service> services, const std::string& group) {
  return std::ranges::any_of(services, [&](const Service& service) {
    return service.group() == group || !service.config.all({"sentinel", "monitor", group}).empty();
  });
}

}  // namespace holdfast::sentinel::cli
