#include "node/io/persistence/dump_beside_log.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>

#include "node/formats/rdb/dump_head.h"

namespace holdfast::node {

namespace {

struct Times {
  WallTime written;  // when its content last changed; a copy may keep it
  WallTime placed;   // when it came here with this content: written, copied or renamed
};

std::optional<Times> times_of(const std::string& path) {
  struct stat info;
  if (::stat(path.c_str(), &info) != 0) return std::nullopt;
  const auto time = [](const timespec& moment) {
    return from_unix_ms(int64_t{moment.tv_sec} * 1000 + moment.tv_nsec / 1'000'000);
  };
  return Times{time(info.st_mtim), std::max(time(info.st_mtim), time(info.st_ctim))};
}

}  // namespace

bool dump_is_a_stranger(FileSystem& fs, const std::string& dump, const std::vector<std::string>& log_files,
                        const Keyspace& loaded) {
  const auto dump_times = times_of(dump);
  if (!dump_times) return false;
  WallTime last_write{};
  for (const std::string& path : log_files) {
    const auto times = times_of(path);
    if (times && times->placed >= dump_times->placed) return false;
    if (times) last_write = std::max(last_write, times->written);
  }
  const auto head = read_dump_head(fs, dump);
  if (!head || !head->created || !head->keys) return true;
  if (*head->created < std::chrono::floor<Seconds>(last_write)) return true;  // it is in whole seconds
  return head->db >= loaded.database_count() || loaded.key_count(head->db) != *head->keys;
}

void note_own_dump(const std::string& log_file) { (void)::utimensat(AT_FDCWD, log_file.c_str(), nullptr, 0); }

}  // namespace holdfast::node
