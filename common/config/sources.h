// What a server reads its configuration from, and will read again at its next start.
#pragma once

#include <optional>
#include <string>
#include <vector>

namespace holdfast::config {

// A file that an `include` line has read.
struct IncludedFile {
  std::string pattern;  // the argument of that line
  std::string path;
  std::string text;
};

struct Sources {
  std::string file;    // the conf file's text
  std::string given;   // standard input, then the command line's options, as lines of a conf file
  std::string folder;  // where relative paths begin; "": at the working directory
  // The included files as the running process read them. If this is set, they are not read from the disk again.
  std::optional<std::vector<IncludedFile>> included = std::nullopt;
};

// Where a directive comes from. Included lines are read in place of the `include`, given ones after the file.
enum class Origin : unsigned char { own, included, given };

}  // namespace holdfast::config
