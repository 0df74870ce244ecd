#include "node/persistence/kept_data.h"

#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>
#include <optional>
#include <utility>

#include "common/base/text.h"
#include "common/fs/spare_room.h"
#include "common/log/log.h"
#include "node/snapshot/snapshot.h"

namespace holdfast::node {

namespace {

constexpr size_t kStampLength = 15;  // 20261231-235959
constexpr size_t kCopyBytes = 1024 * 1024;

std::string stamp(WallTime time) {
  const time_t seconds = to_unix_ms(time) / 1000;
  tm parts{};
  ::gmtime_r(&seconds, &parts);
  std::array<char, 32> text{};
  return {text.data(), ::strftime(text.data(), text.size(), "%Y%m%d-%H%M%S", &parts)};
}

bool is_kept_name(std::string_view name) {
  if (name.size() <= kStampLength + 1 || name[kStampLength] != '-') return false;
  for (size_t i = 0; i < kStampLength; ++i) {
    if (i == 8 ? name[i] != '-' : name[i] < '0' || name[i] > '9') return false;
  }
  return name.find('.', kStampLength) != std::string_view::npos;
}

std::string_view kind_of(std::string_view name) {
  return name.substr(kStampLength + 1, name.find('.', kStampLength) - kStampLength - 1);
}

std::string_view name_of(std::string_view path) { return path.substr(path.rfind('/') + 1); }

}  // namespace

std::vector<KeptData::Entry> KeptData::entries() const {
  std::vector<Entry> found;
  const auto names = fs_.list(folder());
  if (!names) return found;
  for (const std::string& name : *names) {
    if (!is_kept_name(name)) continue;
    const auto file = fs_.open(join_path(folder(), name), FileSystem::Mode::read);
    found.push_back({name, file ? (*file)->size().value_or(0) : 0});
  }
  return found;
}

std::vector<std::string> KeptData::names() const {
  std::vector<std::string> found;
  for (Entry& entry : entries()) found.push_back(std::move(entry.name));
  return found;
}

bool KeptData::holds(const Piece& piece) const {
  return std::ranges::any_of(names(), [end = fmt::format("-{}.{}", piece.kind, piece.label)](const std::string& name) {
    return name.substr(kStampLength) == end;
  });
}

void KeptData::refresh() {
  remove_stale_temporaries(fs_, folder());
  prune({});
}

void KeptData::remove(std::vector<Entry>& entries, size_t index, std::string_view why) {
  const std::string path = join_path(folder(), entries[index].name);
  auto file = fs_.open(path, FileSystem::Mode::read);
  if (const auto removed = fs_.remove(path); !removed) {
    log::warning("Can't remove the kept file {}: {}", path, removed.error().text);
  } else {
    log::notice("Removed the kept file {} ({})", path, why);
    if (file) finisher_.add([last = std::move(*file)]() mutable { last.reset(); });  // closing it frees the disk space
  }
  entries.erase(entries.begin() + static_cast<std::ptrdiff_t>(index));
}

// Removes what is beyond the limits, but not `newest`, and counts the rest.
void KeptData::prune(std::string_view newest) {
  std::vector<Entry> all = entries();
  const auto oldest = [&](std::string_view kind) {
    return std::ranges::find_if(
        all, [&](const Entry& entry) { return entry.name != newest && (kind.empty() || kind_of(entry.name) == kind); });
  };
  const auto drop = [&](auto entry, std::string_view why) {
    remove(all, static_cast<size_t>(entry - all.begin()), why);
  };
  if (options_.days_max > 0) {
    const std::string limit = stamp(clock_.wall_now() - std::chrono::hours(24) * options_.days_max);
    for (auto entry = oldest({}); entry != all.end() && entry->name < limit; entry = oldest({}))
      drop(entry, "kept-data-max-days");
  }
  if (!newest.empty()) {
    const std::string_view kind = kind_of(newest);
    auto count = std::ranges::count_if(all, [&](const Entry& entry) { return kind_of(entry.name) == kind; });
    for (; count > std::max(1, options_.files_max); --count) drop(oldest(kind), "kept-data-max-files");
  }
  uint64_t bytes = 0;
  for (const Entry& entry : all) bytes += entry.bytes;
  while (!newest.empty() && options_.bytes_max > 0 && bytes > options_.bytes_max) {
    const auto entry = oldest({});
    if (entry == all.end()) break;
    bytes -= entry->bytes;
    drop(entry, "kept-data-max-size");
  }
  facts_.files = all.size();
  facts_.bytes = bytes;
  const std::lock_guard lock(mutex_);
  shared_folder_ = folder();
}

bool KeptData::give_way(const std::string& path) {
  const std::lock_guard lock(mutex_);
  const std::string target = directory_of(path);
  if (name_of(target) == kFolder) return false;  // prepare() has already removed what a new kept file is worth
  const auto here = fs_.space(shared_folder_), there = fs_.space(target);
  if (!here || !there || here->total != there->total) return false;  // another disk is full
  for (const std::string& name : fs_.list(shared_folder_).value_or(std::vector<std::string>())) {
    const std::string file = join_path(shared_folder_, name);
    std::error_code error;
    const bool has_other_name = std::filesystem::hard_link_count(file, error) > 1 && !error;
    if (!is_kept_name(name) || has_other_name || !fs_.remove(file)) continue;
    given_way_.push_back(file);
    return true;
  }
  return false;
}

void KeptData::report_given_way() {
  std::unique_lock lock(mutex_);
  const std::vector<std::string> files = std::exchange(given_way_, {});
  lock.unlock();
  for (const std::string& file : files) {
    log::warning("Removed the kept file {}, because the disk is full and the node's own files need the room", file);
  }
  if (!files.empty()) prune({});
}

// Removes the oldest files until this many bytes fit on the disk beside the reserve; none if that would not suffice.
Result<> KeptData::make_room(uint64_t bytes) {
  const auto space = fs_.space(directory_);
  if (!space) return {};  // the write itself will show
  std::vector<Entry> all = entries();
  uint64_t room = space->available;
  for (const Entry& entry : all) room += entry.bytes;
  const uint64_t wanted = bytes + reserved_bytes(*space);
  if (room < wanted) {
    return fail("{} MB may be needed, and {} MB are left on the disk", bytes >> 20, space->available >> 20);
  }
  for (uint64_t available = space->available; available < wanted && !all.empty();) {
    available += all.front().bytes;
    remove(all, 0, "the disk is full");
  }
  return {};
}

Result<std::string> KeptData::prepare(const Piece& piece, uint64_t bytes) {
  if (options_.files_max == 0) return std::string();
  Result<> done = bytes > 0 ? make_room(bytes) : Result<>();
  if (done && !fs_.exists(folder())) {
    done = fs_.make_directory(folder());
    if (done) done = fs_.sync_directory(directory_);
  }
  if (!done) {
    failed(done.error(), piece);
    return std::unexpected(done.error());
  }
  WallTime time = clock_.wall_now();
  std::string path;
  do {
    path = join_path(folder(), fmt::format("{}-{}.{}", stamp(time), piece.kind, piece.label));
    time += Seconds(1);
  } while (fs_.exists(path));
  return path;
}

void KeptData::remove_earlier_states(std::string_view newest, std::string_view labels) {
  std::vector<Entry> all = entries();
  const std::string begin = fmt::format("-{}.{}", kind_of(newest), labels);
  const auto offset_of = [&](std::string_view name) -> std::optional<int64_t> {
    if (!name.substr(kStampLength).starts_with(begin)) return std::nullopt;
    name.remove_prefix(kStampLength + begin.size());
    return parse_int64(name.substr(0, name.find('.')));
  };
  const auto reached = offset_of(newest);
  for (size_t i = all.size(); i-- > 0;) {
    const auto offset = offset_of(all[i].name);
    if (all[i].name != newest && offset && offset <= reached) remove(all, i, "a newer file includes its data");
  }
}

void KeptData::added(const std::string& path, const Piece& piece) {
  if (!piece.includes.empty()) remove_earlier_states(name_of(path), piece.includes);
  prune(name_of(path));
  ++facts_.added;
  facts_.last_ok = true;
  facts_.last = name_of(path);
  log::warning("Kept {}: {}", path, piece.reason);
}

void KeptData::failed(const Error& error, const Piece& piece) {
  ++facts_.failures;
  facts_.last_ok = false;
  log::warning("Can't keep data in {}, although {}: {}", folder(), piece.reason, error.text);
}

Result<std::string> KeptData::finish(Result<> done, const std::string& path, const Piece& piece) {
  if (done) done = fs_.sync_directory(folder());
  if (!done) {
    failed(done.error(), piece);
    return std::unexpected(done.error());
  }
  added(path, piece);
  return path;
}

Result<> KeptData::copy(File& from, uint64_t offset, const std::string& path) {
  const std::string temporary = temporary_rdb_path(folder(), ::getpid());
  auto to = fs_.open(temporary, FileSystem::Mode::create);
  if (!to) return std::unexpected(to.error());
  Result<> done;
  for (std::vector<char> buffer(kCopyBytes); done;) {
    const auto count = from.read_at(offset, buffer);
    if (!count) done = std::unexpected(count.error());
    if (!count || *count == 0) break;
    done = (*to)->append({buffer.data(), *count});
    offset += *count;
  }
  if (done) done = (*to)->sync();
  if (done) done = fs_.rename(temporary, path);
  if (!done) (void)fs_.remove(temporary);
  return done;
}

Result<std::string> KeptData::take(const std::string& file, const Piece& piece) {
  const auto path = prepare(piece, 0);
  if (!path || path->empty()) return path;
  auto from = fs_.open(file, FileSystem::Mode::append);
  Result<> done = from ? fs_.rename(file, *path) : std::unexpected(from.error());
  if (done) {
    finisher_.add([moved = std::move(*from), path = *path] {
      if (const auto synced = moved->sync(); !synced) {
        log::warning("Can't sync {}, so a power failure may damage it: {}", path, synced.error().text);
      }
    });
  } else if (done.error().code == EXDEV) {
    done = copy(**from, 0, *path);
    if (done) done = fs_.remove(file);
  }
  return finish(done, *path, piece);
}

Result<std::string> KeptData::copy_tail(const std::string& file, uint64_t offset, const Piece& piece) {
  auto from = fs_.open(file, FileSystem::Mode::read);
  if (!from) {
    failed(from.error(), piece);
    return std::unexpected(from.error());
  }
  const uint64_t size = (*from)->size().value_or(0);
  const auto path = prepare(piece, size > offset ? size - offset : 0);
  if (!path || path->empty()) return path;
  return finish(copy(**from, offset, *path), *path, piece);
}

}  // namespace holdfast::node
