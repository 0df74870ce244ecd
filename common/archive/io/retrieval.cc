#include "common/archive/io/retrieval.h"

#include <algorithm>
#include <cerrno>
#include <set>
#include <utility>

#include "common/archive/aof_translator.h"
#include "common/archive/segment_file.h"
#include "common/base/first_error.h"
#include "common/fs/file_system.h"
#include "common/fs/spare_room.h"

namespace holdfast::archive {

namespace {

constexpr uint64_t kBatchBytes = uint64_t{256} << 20;
constexpr size_t kBatchFiles = 512;
constexpr const char* kBaseFile = "appendonly.aof.1.base.rdb";

// Reads files of the store in order. It downloads them in batches, and deletes each download once it has been read.
// A reader's error means that the file is damaged, unless it came through outside().
class FileWalk {
 public:
  using Reader = std::function<Result<>(size_t index, File& file)>;

  FileWalk(Store& store, const std::string& scratch, const Progress& progress)
      : store_(store), scratch_(scratch), progress_(progress) {}

  enum class OnDamage : bool { stop, go_on };
  Result<std::vector<DamagedFile>> run(std::span<const StoredFile> files, OnDamage on_damage, const Reader& read) {
    for (const StoredFile& file : files) total_ += file.size;
    std::vector<DamagedFile> damaged;
    for (size_t next = 0; next < files.size();) {
      if (!report(0)) return std::unexpected(*failure_);
      const std::vector<std::string> batch = batch_of(files.subspan(next));
      uint64_t bytes = 0;
      for (const StoredFile& file : files.subspan(next, batch.size())) bytes += file.size;
      if (store_.downloads() && !outside(require_room(scratch_, bytes))) return std::unexpected(*failure_);
      const auto root = store_.fetch(batch, scratch_);
      if (!root) {
        return fail("Cannot download from the archive: {}\nIf the remote is encrypted, check its passphrase.",
                    root.error().text);
      }
      for (const std::string& path : batch) {
        if (damaged.empty() || on_damage == OnDamage::go_on) {
          const Result<> result = read_file(join_path(*root, path), next, read);
          if (!result) damaged.push_back({path, result.error().text});
        }
        if (*root == scratch_) (void)fs_.remove(join_path(scratch_, path));
        done_ += files[next++].size;
        if (failure_ || !report(0)) return std::unexpected(*failure_);
      }
      if (!damaged.empty() && on_damage == OnDamage::stop) break;
    }
    return damaged;
  }

  // Passes on the result of an operation that is not the archive's fault if it fails.
  Result<> outside(Result<> result) {
    if (!result && !failure_) failure_ = result.error();
    return result;
  }
  Result<> report(uint64_t within_file) { return outside(progress_(std::min(done_ + within_file, total_), total_)); }

 private:
  static std::vector<std::string> batch_of(std::span<const StoredFile> files) {
    std::vector<std::string> batch;
    uint64_t bytes = 0;
    for (const StoredFile& file : files) {
      bytes += file.size;
      if (!batch.empty() && (bytes > kBatchBytes || batch.size() == kBatchFiles)) break;
      batch.push_back(file.path);
    }
    return batch;
  }

  Result<> read_file(const std::string& path, size_t index, const Reader& read) {
    const auto file = fs_.open(path, FileSystem::Mode::read);
    if (file) return read(index, **file);
    if (file.error().code == ENOENT) return fail("it is missing");
    return outside(std::unexpected(file.error()));
  }

  Store& store_;
  const std::string& scratch_;
  const Progress& progress_;
  PosixFileSystem fs_;
  uint64_t done_ = 0, total_ = 0;
  std::optional<Error> failure_;
};

// Carries out one plan.
class AofAssembly {
 public:
  AofAssembly(const RestorePlan& plan, const std::string& directory, FileWalk& walk)
      : plan_(plan), directory_(directory), walk_(walk), offset_(plan.base.name.offset) {}

  // Returns the first damaged file, if there is one.
  Result<std::vector<DamagedFile>> run() {
    std::vector<StoredFile> files{plan_.base.file};
    for (const auto& piece : plan_.pieces) files.push_back(piece.segment.file);
    auto damaged = walk_.run(files, FileWalk::OnDamage::stop, [this](size_t index, File& file) {
      return index == 0 ? copy_base(file) : replay(plan_.pieces[index - 1], file);
    });
    if (!damaged || !damaged->empty()) return damaged;
    const std::string manifest =
        fmt::format("file {} seq 1 type b\nfile {} seq 1 type i\n", kBaseFile, kIncrementalFile);
    const auto written = first_error(create("appendonly.aof.manifest"), [&] { return output_->append(manifest); });
    if (!written) return std::unexpected(written.error());
    return damaged;
  }

  std::set<int> flushed_databases() const {
    return plan_.before_flush ? translator_.flushed_databases() : std::set<int>();
  }

 private:
  Result<> create(const char* name) {
    auto file = fs_.open(join_path(directory_, name), FileSystem::Mode::create);
    if (!file) return walk_.outside(std::unexpected(file.error()));
    output_ = *std::move(file);
    return {};
  }

  Result<> write(std::string_view bytes) {
    return walk_.outside(first_error(require_room(directory_, bytes.size()), [&] { return output_->append(bytes); }));
  }

  Result<> copy_base(File& file) {
    uint64_t copied = 0;
    const auto copy = [&](std::string_view bytes) {
      if (copied == 0) translator_ = AofTranslator(stream_database(bytes));
      copied += bytes.size();
      return first_error(write(bytes), [&] { return walk_.report(copied); });
    };
    return first_error(
        create(kBaseFile), [&] { return read_checked(file, plan_.base.name.checksum, copy); },
        [&] { return create(kIncrementalFile); });
  }

  Result<> replay(const RestorePlan::Piece& piece, File& file) {
    const SegmentName& name = piece.segment.name;
    const auto index = read_index(file, name);
    if (!index) return std::unexpected(index.error());
    const bool last = &piece == &plan_.pieces.back();
    const int64_t end = last ? plan_.target(*index) : piece.limit;
    std::string commands;
    auto read = read_stream(file, name, std::exchange(offset_, end), end, [&](std::string_view bytes) {
      commands.clear();
      return first_error(translator_.translate(bytes, commands), [&] { return write(commands); });
    });
    if (!read || !last) return read;
    if (!translator_.between_commands()) return fail("it ends within a command");
    if (!plan_.before_flush) return {};
    translator_.watch_flushes();
    return read_stream(file, name, end, piece.limit, [&](std::string_view bytes) {
      commands.clear();
      return translator_.translate(bytes, commands);
    });
  }

  const RestorePlan& plan_;
  const std::string& directory_;
  FileWalk& walk_;
  PosixFileSystem fs_;
  std::unique_ptr<File> output_;
  AofTranslator translator_{0};
  int64_t offset_;
};

std::unexpected<Error> refusal(const std::vector<DamagedFile>& damaged, const Error& error) {
  std::string text;
  for (const DamagedFile& file : damaged) text += fmt::format("{} cannot be used: {}.\n", file.path, file.reason);
  return fail("{}{}", text, error.text);
}

}  // namespace

Result<> require_room(const std::string& directory, uint64_t bytes) {
  const auto space = PosixFileSystem().space(directory);
  if (!space || space->total == 0 || bytes <= spare_bytes(*space)) return {};
  return std::unexpected(Error{
      fmt::format("The files would leave less than {} MB free for other programs.", reserved_bytes(*space) / 1'000'000),
      ENOSPC});
}

Result<Retrieved> retrieve(Store& store, Catalog catalog, const Moment& moment, const std::string& directory,
                           const std::string& scratch, const Progress& progress) {
  const auto wanted = catalog.plan(moment);
  std::vector<DamagedFile> damaged;
  for (auto plan = wanted;;) {
    if (!plan) return refusal(damaged, plan.error());
    FileWalk walk(store, scratch, progress);
    AofAssembly assembly(*plan, directory, walk);
    const auto found = assembly.run();
    if (!found) return std::unexpected(found.error());
    if (found->empty()) {
      return Retrieved{plan->period,
                       plan->pieces.back().segment.name.branch,
                       plan->time,
                       plan->as_of(),
                       assembly.flushed_databases(),
                       std::move(damaged)};
    }
    // An older base or another archiver's files may have the same moment. It must not become an earlier one unnoticed.
    damaged.push_back(found->front());
    catalog.forget(damaged.back().path);
    plan = catalog.plan({wanted->time, moment.before_flush, moment.branch});
    if (moment.before_flush && (!plan || plan->time != wanted->time)) {
      const auto earlier = catalog.plan({wanted->time, false, moment.branch});
      plan = earlier ? fail("Use --at '{}', which is just before the flush.", time_text(wanted->time)) : earlier;
    }
  }
}

Result<std::vector<DamagedFile>> verify(Store& store, Catalog& catalog, const std::string& scratch,
                                        const Progress& progress) {
  std::vector<StoredFile> files;
  std::vector<std::function<Result<>(File&)>> checks;
  FileWalk walk(store, scratch, progress);
  for (const Period& period : catalog.periods()) {
    for (const Base& base : period.bases) {
      files.push_back(base.file);
      checks.emplace_back([&](File& file) {
        uint64_t read = 0;
        return read_checked(file, base.name.checksum,
                            [&](std::string_view bytes) { return walk.report(read += bytes.size()); });
      });
    }
    for (const Segment& segment : period.segments) {
      files.push_back(segment.file);
      checks.emplace_back([&name = segment.name](File& file) {
        if (const auto index = read_index(file, name); !index) return Result<>(std::unexpect, index.error());
        return read_stream(file, name, name.from, name.to, [](std::string_view) { return Result<>(); });
      });
    }
  }
  auto damaged = walk.run(files, FileWalk::OnDamage::go_on, [&](size_t i, File& file) { return checks[i](file); });
  if (!damaged || (damaged->empty() && catalog.missing_files().empty())) return damaged;

  // Uploads and retention have continued meanwhile, so a new listing decides what is missing.
  auto listed = store.list();
  if (!listed) return std::unexpected(listed.error());
  std::set<std::string> directories, paths;
  for (const Period& period : catalog.periods()) directories.insert(text_of(period.name));
  std::erase_if(*listed, [&](const StoredFile& file) { return !directories.contains(directory_of(file.path)); });
  for (const StoredFile& file : *listed) paths.insert(file.path);
  std::erase_if(*damaged, [&](const DamagedFile& file) { return !paths.contains(file.path); });
  catalog = Catalog(*listed);
  const std::vector<DamagedFile> missing = catalog.missing_files();
  for (const DamagedFile& file : *damaged) catalog.forget(file.path);
  damaged->insert(damaged->end(), missing.begin(), missing.end());
  return damaged;
}

bool has_unreadable_beginning(Store& store, const RestorePlan& plan, const std::string& scratch) {
  if (!store.downloads() || plan.pieces.size() < 2) return false;
  const StoredFile &first = plan.pieces.front().segment.file, &last = plan.pieces.back().segment.file;
  if (!require_room(directory_of(scratch), std::max(first.size, last.size))) return false;
  const auto delivers = [&](const StoredFile& file) {
    const bool fetched = store.fetch({&file.path, 1}, scratch).has_value();
    (void)open_store({scratch})->remove({&file.path, 1});
    return fetched;
  };
  return !delivers(first) && delivers(last);
}

}  // namespace holdfast::archive
