#include "sentinel/cli/rclone_config.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/base/text.h"
#include "common/config/directives.h"
#include "common/config/text_file.h"

namespace holdfast::sentinel::cli {

namespace {

bool mentions_remote(std::string_view text, const std::string& name) {
  for (size_t at = text.find(name); at != std::string_view::npos; at = text.find(name, at + 1)) {
    const std::string_view rest = text.substr(at + name.size());
    const bool begins = at == 0 || std::string_view(" =\"'").contains(text[at - 1]);
    if (begins && (rest.starts_with(':') || rest.starts_with(','))) return true;
  }
  return false;
}

}  // namespace

std::optional<std::string> remote_of(std::string_view location) {
  const size_t colon = location.find(':');
  if (colon == std::string_view::npos || location.find('/') < colon) return std::nullopt;
  return std::string(location.substr(0, std::min(colon, location.find(','))));
}

RcloneConfig::RcloneConfig(std::string_view text) : sections_(1) {
  if (text.empty()) return;
  const std::string plain = config::plain_text(std::string(text));
  for (const std::string_view line : config::split_lines(plain)) {
    const std::string_view bare = trim(line);
    if (bare.size() > 2 && bare.starts_with('[') && bare.ends_with(']')) {
      sections_.push_back({std::string(trim(bare.substr(1, bare.size() - 2))), {}});
    }
    sections_.back().lines.emplace_back(line);
  }
}

const RcloneConfig::Section* RcloneConfig::find(std::string_view remote) const {
  const auto found = std::ranges::find(sections_, remote, &Section::name);
  return remote.empty() || found == sections_.end() ? nullptr : &*found;
}

std::vector<std::string> RcloneConfig::settings(std::string_view remote) const {
  std::vector<std::string> found;
  const Section* section = find(remote);
  if (section == nullptr) return found;
  for (const std::string& whole : section->lines) {
    const std::string_view line = trim(whole);
    const size_t sign = line.find('=');
    if (sign == std::string_view::npos || line.starts_with('#') || line.starts_with(';')) continue;
    found.push_back(fmt::format("{}={}", trim(line.substr(0, sign)), trim(line.substr(sign + 1))));
  }
  std::ranges::sort(found);
  return found;
}

std::string RcloneConfig::value(std::string_view remote, std::string_view key) const {
  const std::string prefix = fmt::format("{}=", key);
  for (const std::string& setting : settings(remote)) {
    if (setting.starts_with(prefix)) return setting.substr(prefix.size());
  }
  return "";
}

std::vector<std::string> RcloneConfig::remotes_for(std::string_view location) const {
  std::vector<std::string> remotes, unread = {std::string(location)};
  while (!unread.empty()) {
    const std::string text = std::move(unread.back());
    unread.pop_back();
    for (const Section& section : sections_) {
      const std::string& name = section.name;
      if (name.empty() || std::ranges::find(remotes, name) != remotes.end() || !mentions_remote(text, name)) continue;
      remotes.push_back(name);
      unread.push_back(value(name, "remote") + " " + value(name, "upstreams"));
    }
  }
  return remotes;
}

std::string RcloneConfig::directory_behind(std::string location) const {
  for (size_t depth = 0; depth <= sections_.size(); ++depth) {  // The remotes may form a cycle.
    const auto remote = remote_of(location);
    if (!remote) return location;
    const bool is_local = value(*remote, "type") == "local" || location.starts_with(":local:");
    if (is_local) return location.substr(location.find(':', 1) + 1);
    location = value(*remote, "remote");
  }
  return "";
}

void RcloneConfig::copy(std::string_view remote, const RcloneConfig& source) {
  const Section* given = source.find(remote);
  if (given == nullptr) return;
  std::erase_if(sections_, [&](const Section& section) { return section.name == remote; });
  sections_.push_back(*given);
}

std::string RcloneConfig::text() const {
  std::string text;
  for (const Section& section : sections_) {
    for (const std::string& line : section.lines) text.append(line).append("\n");
  }
  return text;
}

}  // namespace holdfast::sentinel::cli
