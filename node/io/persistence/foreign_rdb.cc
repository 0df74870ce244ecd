#include "node/io/persistence/foreign_rdb.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>

#include "node/formats/rdb/dump_head.h"

namespace holdfast::node {

namespace {

struct Times {
  WallTime written;  // when the content last changed; a copy may preserve this
  WallTime placed;   // when the file arrived here with this content: written, copied or renamed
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

bool ForeignRdb::check_beside_aof(FileSystem& files, const std::string& path, const std::vector<std::string>& aof_files,
                                  const Keyspace& loaded) {
  beside_aof_ = false;
  const auto rdb_times = times_of(path);
  if (!rdb_times) return false;
  WallTime last_write{};
  for (const std::string& aof_file : aof_files) {
    const auto times = times_of(aof_file);
    if (times && times->placed >= rdb_times->placed) return false;
    if (times) last_write = std::max(last_write, times->written);
  }
  // A server's own last RDB file was begun after the last write (its header has whole seconds), and has as many keys.
  const auto head = read_dump_head(files, path);
  const bool same_data = head && head->created && *head->created >= std::chrono::floor<Seconds>(last_write) &&
                         head->keys && head->db < loaded.database_count() && *head->keys == loaded.key_count(head->db);
  beside_aof_ = !same_data;
  return beside_aof_;
}

void ForeignRdb::touch_aof(const std::string& aof_file) { (void)::utimensat(AT_FDCWD, aof_file.c_str(), nullptr, 0); }

ForeignRdb::Identity ForeignRdb::identify(const std::string& path) {
  struct stat info;
  if (::stat(path.c_str(), &info) != 0) return {.path = path};
  return {path, info.st_ino, info.st_size, info.st_mtim.tv_sec, info.st_mtim.tv_nsec};
}

void ForeignRdb::clear(const std::string& path) {
  beside_aof_ = false;
  remember(path);
}

bool ForeignRdb::is_at(const std::string& path) const {
  if (beside_aof_) return true;
  if (!known_ || known_->path != path) return false;
  const Identity now = identify(path);
  return now.inode != 0 && now != *known_;
}

}  // namespace holdfast::node
