#include "node/persistence/repair_mark.h"

#include <string_view>

#include "node/formats/aof/aof_manifest.h"

namespace holdfast::node {

namespace {

constexpr std::string_view kFixedMark = "--fix\n", kRolledBackMark = "--truncate-to-timestamp\n";

std::string repair_mark_path(const std::string& aof_file) {
  const std::string name = aof_file.substr(aof_file.rfind('/') + 1);
  return join_path(directory_of(aof_file), aof_filename_of(name) + ".repaired");
}

}  // namespace

Result<> leave_repair_mark(FileSystem& fs, const std::string& aof_file, AofRepair repair) {
  const std::string name = aof_file.substr(aof_file.rfind('/') + 1);
  if (aof_filename_of(name) == name) return {};
  return atomic_replace(fs, repair_mark_path(aof_file), repair == AofRepair::fixed ? kFixedMark : kRolledBackMark);
}

AofRepair read_repair_mark(FileSystem& fs, const std::string& aof_file) {
  const std::string path = repair_mark_path(aof_file);
  if (!fs.exists(path)) return AofRepair::none;
  return read_whole_file(fs, path).value_or("") == kRolledBackMark ? AofRepair::rolled_back : AofRepair::fixed;
}

Result<> remove_repair_mark(FileSystem& fs, const std::string& aof_file) {
  if (auto removed = fs.remove(repair_mark_path(aof_file)); !removed) return removed;
  return fs.sync_directory(directory_of(aof_file));
}

}  // namespace holdfast::node
