#include "node/archive/spool.h"

#include <algorithm>
#include <cerrno>
#include <utility>
#include <vector>

#include "common/base/first_error.h"
#include "common/fs/spare_room.h"

namespace holdfast::node {

namespace {

constexpr const char* kRecordingFile = "recording";
// One fsync at the end of a large base would stall the stream, and a node that shares the disk, for too long.
constexpr uint64_t kBytesPerSync = uint64_t{32} << 20;

}  // namespace

Spool::Spool(FileSystem& fs, std::string directory, OnFile on_file)
    : fs_(fs),
      directory_(std::move(directory)),
      on_file_(std::move(on_file)),
      segment_{join_path(directory_, "segment.tmp")},
      base_{join_path(directory_, "base.tmp")} {}

Result<> Spool::open() {
  // A process that was killed may have replaced the recording without syncing the directory.
  auto made = first_error(
      fs_.make_directory(directory_), [&] { return fs_.sync_directory(directory_of(directory_)); },
      [&] { return fs_.sync_directory(directory_); });
  if (!made) return made;
  auto lock = fs_.open(join_path(directory_, "lock"), FileSystem::Mode::append);
  if (!lock) return std::unexpected(lock.error());
  lock_ = *std::move(lock);
  if (!lock_->lock()) return fail("Another archiver is using {}. Give each one its own dir", directory_);
  discard_segment();
  discard_base();
  const auto text = read_whole_file(fs_, join_path(directory_, kRecordingFile));
  if (!text && text.error().code != ENOENT) return std::unexpected(text.error());
  recording_ = parse_recording(text.value_or(""));  // Without one, a new period begins.
  return report_waiting_files();
}

Result<> Spool::report_waiting_files() {
  const auto directories = fs_.list(directory_);
  if (!directories) return std::unexpected(directories.error());
  std::vector<archive::StoredFile> files;
  for (const std::string& directory : *directories) {
    if (!archive::parse_period_name(directory)) continue;
    const auto names = fs_.list(join_path(directory_, directory));
    if (!names) return std::unexpected(names.error());
    for (const std::string& name : *names) {
      const std::string path = join_path(directory, name);
      const auto file = fs_.open(join_path(directory_, path), FileSystem::Mode::read);
      if (!file) return std::unexpected(file.error());
      const auto size = (*file)->size();
      if (!size) return std::unexpected(size.error());
      files.push_back({path, *size});
    }
  }
  const archive::Catalog catalog(files);
  for (const archive::Period& period : catalog.periods()) {
    for (const archive::Base& base : period.bases) {
      on_file_({base.file, period.name, std::nullopt, base.name.time != period.name.started});
    }
    for (const archive::Segment& segment : period.segments) {
      if (!recording_ || recording_->period != period.name || segment.name.number <= recording_->segments) {
        on_file_({segment.file, period.name, segment.name.end});
        continue;
      }
      const std::string path = join_path(directory_, segment.file.path);
      auto removed = first_error(fs_.remove(path), [&] { return fs_.sync_directory(directory_of(path)); });
      if (!removed) return removed;
    }
  }
  return {};
}

uint64_t Spool::room() const {
  constexpr uint64_t kLeastRoom = uint64_t{8}
                                  << 20;  // While uploads work, a nearly full disk need not stop the backup.
  const auto space = fs_.space(directory_);
  return space ? std::max(spare_bytes(*space), kLeastRoom) : UINT64_MAX;
}

Result<> Spool::add_to_segment(std::string_view bytes) {
  if (!segment_writer_) {
    if (auto created = create(segment_); !created) return created;
    segment_writer_.emplace(*segment_.file);
  }
  return segment_writer_->add(bytes);
}

Result<> Spool::complete_segment(const archive::SegmentName& name, std::span<const archive::IndexEntry> index,
                                 const Recording& after) {
  if (auto opened = add_to_segment({}); !opened) return opened;
  const auto named = segment_writer_->finish(name, index);
  segment_writer_.reset();
  if (!named) return std::unexpected(named.error());
  const auto file = complete(segment_, after.period, archive::text_of(*named));
  if (!file) return std::unexpected(file.error());
  // After a failure, it is unknown which recording a restart would find, so this process must continue neither.
  recording_.reset();
  if (auto saved = atomic_replace(fs_, join_path(directory_, kRecordingFile), text_of(after)); !saved) return saved;
  recording_ = after;
  on_file_({*file, after.period, name.end});
  return {};
}

void Spool::discard_segment() {
  segment_writer_.reset();
  discard(segment_);
}

Result<> Spool::add_to_base(std::string_view bytes) {
  if (!base_checksum_) {
    if (auto created = create(base_); !created) return created;
    base_checksum_.emplace();
  }
  base_.size += bytes.size();
  if (base_.size > room())
    return fail("The disk of {} needs free space for twice the size of the RDB file", directory_);
  base_checksum_->add(bytes);
  if (auto written = base_.file->append(bytes); !written) return written;
  base_.unsynced += bytes.size();
  if (base_.unsynced < kBytesPerSync) return {};
  base_.unsynced = 0;
  return base_.file->sync();
}

Result<int64_t> Spool::complete_base(const archive::PeriodName& period, archive::BaseName name) {
  if (!base_checksum_) return fail("The node has sent an empty RDB file");
  name.checksum = base_checksum_->value();
  base_checksum_.reset();
  const auto file = complete(base_, period, archive::text_of(name));
  if (!file) return std::unexpected(file.error());
  on_file_({*file, period, std::nullopt, name.time != period.started});
  return static_cast<int64_t>(file->size);
}

void Spool::discard_base() {
  base_checksum_.reset();
  discard(base_);
}

Result<> Spool::create(Unfinished& unfinished) {
  auto file = fs_.open(unfinished.path, FileSystem::Mode::create);
  if (!file) return std::unexpected(file.error());
  unfinished = {unfinished.path, *std::move(file)};
  return {};
}

Result<archive::StoredFile> Spool::complete(Unfinished& unfinished, const archive::PeriodName& period,
                                            const std::string& name) {
  const std::string path = join_path(archive::text_of(period), name), target = join_path(directory_, path);
  const bool first = !fs_.exists(directory_of(target));
  const auto size = unfinished.file->size();
  if (!size) return std::unexpected(size.error());
  const auto stored = first_error(
      unfinished.file->sync(), [&] { return fs_.make_directory(directory_of(target)); },
      [&] { return first ? fs_.sync_directory(directory_) : Result<>(); },
      [&] { return fs_.rename(unfinished.path, target); }, [&] { return fs_.sync_directory(directory_of(target)); });
  unfinished.file.reset();
  if (stored) return archive::StoredFile{path, *size};
  (void)fs_.remove(target);
  return std::unexpected(stored.error());
}

void Spool::discard(Unfinished& unfinished) {
  unfinished.file.reset();
  (void)fs_.remove(unfinished.path);
}

}  // namespace holdfast::node
