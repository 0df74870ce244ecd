// Reads rclone's config file, and copies single remotes from one such file to another. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast::sentinel::cli {

// Returns "store" for "store:path" or "store,option=1:path", "" for a location that defines its own remote, as ":s3:path"
// does, and nothing for a directory.
std::optional<std::string> remote_of(std::string_view location);

class RcloneConfig {
 public:
  explicit RcloneConfig(std::string_view text);

  bool has(std::string_view remote) const { return find(remote) != nullptr; }
  // Returns the remote's "key=value" settings in sorted order.
  std::vector<std::string> settings(std::string_view remote) const;
  // Returns the remotes that this location names, and those on which they are built, as an encrypted one is.
  std::vector<std::string> remotes_for(std::string_view location) const;
  // Returns the directory of this host to which the location leads, or "" if it leads elsewhere.
  std::string directory_behind(std::string location) const;

  // Adds or replaces a remote that `source` has.
  void copy(std::string_view remote, const RcloneConfig& source);
  std::string text() const;

 private:
  struct Section {
    std::string name;
    std::vector<std::string> lines;  // with the heading
  };

  const Section* find(std::string_view remote) const;
  std::string value(std::string_view remote, std::string_view key) const;

  std::vector<Section> sections_;  // The first has no name, and contains the lines before any heading.
};

}  // namespace holdfast::sentinel::cli
