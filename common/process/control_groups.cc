#include "common/process/control_groups.h"

#include <algorithm>
#include <cstddef>

#include "common/base/text.h"

namespace holdfast::process {

// The lines of /proc/self/cgroup are "ID:controllers:path". The line of v2 names no controller, and counts for those
// that no line of v1 names.
std::vector<std::string> control_groups(FileSystem& fs, std::string_view controller) {
  const std::string text = read_whole_file(fs, "/proc/self/cgroup").value_or("");
  std::string root = "/sys/fs/cgroup";
  std::string_view path;
  for (const std::string_view line : split(text, '\n')) {
    const auto fields = split(line, ':');
    const size_t slash = line.find(":/");
    if (fields.size() < 3 || slash == std::string_view::npos) continue;
    const bool in_v1 = std::ranges::count(split(fields[1], ','), controller) != 0;
    if (in_v1 || fields[1].empty()) path = line.substr(slash + 1);
    if (in_v1) {
      root = join_path(root, controller);
      break;
    }
  }
  std::vector<std::string> directories;
  for (; path.size() > 1; path = path.substr(0, path.rfind('/'))) directories.push_back(root + std::string(path));
  directories.push_back(root);
  return directories;
}

}  // namespace holdfast::process
