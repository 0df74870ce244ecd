// Start, logging and the switches of the append-only file.
#include "node/persistence/append_only_file.h"

#include <unistd.h>

#include <algorithm>
#include <utility>

#include "common/base/assert.h"
#include "common/base/text.h"
#include "common/log/log.h"
#include "node/formats/aof/aof_format.h"
#include "node/persistence/damage.h"

namespace holdfast::node {

AppendOnlyFile::AppendOnlyFile(FileSystem& fs, const Clock& clock, KeptData& kept, Options options,
                               AofWriter::Notify notify, PositionSource position)
    : fs_(fs),
      clock_(clock),
      kept_(kept),
      options_(std::move(options)),
      directory_(options_.directory),
      names_{options_.filename},
      notify_(std::move(notify)),
      position_(std::move(position)) {}

AppendOnlyFile::~AppendOnlyFile() { stop_writer(); }

Result<std::optional<AofLoad>> AppendOnlyFile::load(DataLoader& loader, const AofExecutor& execute,
                                                    const AofLoadOptions& options) {
  if (auto read = read_manifest(); !read) return std::unexpected(std::move(read.error()));
  if (manifest_.empty()) {
    if (auto done = do_without_manifest(options.beside_rdb); !done) return std::unexpected(std::move(done.error()));
    if (manifest_.empty()) return std::optional<AofLoad>();
  }
  if (auto restored = restore_from_journal(); !restored) return std::unexpected(std::move(restored.error()));
  leave_out_what_follows_a_gap();
  AofLoadOptions with_kept = options;
  with_kept.kept = &kept_;
  auto loaded = load_aof(fs_, clock_, folder_path(), manifest_, loader, execute, with_kept);
  if (!loaded) return std::unexpected(std::move(loaded.error()));
  rewrite_base_bytes_ = loaded->total_bytes;
  ends_with_valkey_ = loaded->dialect == CommandDialect::valkey;
  rewrite_scheduled_ |= loaded->torn_transactions > 0;  // else redis-server could not go on with it
  return std::optional<AofLoad>(std::move(*loaded));
}

Result<> AppendOnlyFile::read_manifest() {
  manifest_ = {};
  const std::string path = path_of(names_.manifest());
  if (fs_.exists(path)) {
    const auto text = read_whole_file(fs_, path);
    if (!text)
      return fail("Fatal error: can't open the AOF manifest file {} for reading: {}", names_.manifest(),
                  text.error().text);
    auto manifest = AofManifest::parse(*text);
    if (!manifest) return damage(fail("*** FATAL AOF MANIFEST FILE ERROR ***\n{}", manifest.error().text));
    manifest_ = std::move(*manifest);
    manifest_outdated_ = !text->ends_with('\n');  // redis-server refuses it
  }
  return take_over_old_file();
}

// Versions before 7 kept a single file in `dir`. It becomes the base, first in the manifest and then by its place, so
// that a crash between the two is detected and finished here.
Result<> AppendOnlyFile::take_over_old_file() {
  const std::string old_path = join_path(directory_, names_.filename);
  const bool half_done = manifest_.base() && manifest_.base()->name == names_.filename &&
                         manifest_.incrementals().empty() && !fs_.exists(path_of(names_.filename));
  const bool without_manifest = !fs_.exists(path_of(names_.manifest()));
  if ((!without_manifest && !half_done) || !fs_.exists(old_path)) return {};
  if (fs_.list(old_path)) return {};  // a folder that happens to have this name
  log::notice("Migrating the append-only file {} into the directory {}", names_.filename, options_.folder);
  if (without_manifest) {
    auto done = fs_.make_directory(folder_path());
    if (done) done = fs_.sync_directory(directory_);
    AofManifest manifest = AofManifest::of_base(names_.filename);
    if (done) done = persist(manifest);
    if (!done) return fail("Can't create the AOF directory {}: {}", options_.folder, done.error().text);
    manifest_ = std::move(manifest);
  }
  auto done = fs_.rename(old_path, path_of(names_.filename));
  if (done) done = fs_.sync_directory(folder_path());
  if (done) done = fs_.sync_directory(directory_);
  if (!done) {
    return fail("Error trying to move the old AOF file {} into dir {}: {}", names_.filename, options_.folder,
                done.error().text);
  }
  log::notice("Successfully migrated an old-style AOF configuration ({}) into the AOF directory ({}).", names_.filename,
              options_.folder);
  return {};
}

Result<> AppendOnlyFile::open(const DataSource& source, const RdbHeader& header) {
  HOLDFAST_ASSERT(state_ == State::off && !writer_);
  if (auto made = make_folder(); !made) return made;
  if (auto synced = sync_loaded(); !synced) return synced;
  AofManifest manifest = manifest_;
  manifest_outdated_ |= manifest.forget_predecessors();  // they are synced now
  if (manifest_outdated_) {
    if (auto persisted = persist(manifest); !persisted) return persisted;
    manifest_ = manifest;
    manifest_outdated_ = false;
  }
  remove_leftovers();
  if (auto done = set_strangers_aside(manifest_); !done) return done;
  uint64_t new_base_bytes = 0;
  if (manifest.empty()) {
    auto written = write_base(manifest, source, header);
    if (!written) return std::unexpected(std::move(written.error()));
    new_base_bytes = *written;
  }
  std::unique_ptr<File> file;
  if (manifest.incrementals().empty()) {
    const std::string name = manifest.add_incremental(names_);
    log::notice("Creating AOF incr file {} on server start", name);
    auto created = create_file(path_of(name));
    if (!created) return fail("Can't open the append-only file {}: {}", name, created.error().text);
    file = std::move(*created);
    if (auto persisted = persist(manifest); !persisted) return persisted;
  } else {
    const std::string& name = manifest.incrementals().back().name;
    log::notice("Opening AOF incr file {} on server start", name);
    auto opened = fs_.open(path_of(name), FileSystem::Mode::append);
    if (!opened) return fail("Can't open the append-only file {}: {}", name, opened.error().text);
    file = std::move(*opened);
  }
  const auto bytes = file->size();
  if (!bytes) return std::unexpected(bytes.error());
  manifest_ = std::move(manifest);
  rewrite_base_bytes_ += new_base_bytes;
  earlier_bytes_ = rewrite_base_bytes_ - std::min(*bytes, rewrite_base_bytes_);
  state_ = State::on;
  start_writer(std::move(file), *bytes);
  // Otherwise the next load would warn that this node's own JSON commands may differ from Valkey's.
  if (std::exchange(ends_with_valkey_, false)) writer_->annotate(fmt::format("#{}\r\n", aof::kOwnCommands));
  if (const std::string head = file_head(); !head.empty()) writer_->annotate(head);
  remove_history();
  use_journal();
  return {};
}

SnapshotRequest AppendOnlyFile::base_request(std::string path, RdbHeader header) const {
  header.aof_base = true;
  return {.purpose = SnapshotPurpose::aof_base,
          .format = options_.rdb_base ? SnapshotRequest::Format::rdb : SnapshotRequest::Format::commands,
          .path = std::move(path),
          .header = std::move(header),
          .encoding = options_.encoding};
}

// Writes a base now, and returns its size. `manifest` then names it alone.
Result<uint64_t> AppendOnlyFile::write_base(AofManifest& manifest, const DataSource& source, const RdbHeader& header) {
  const std::string name = manifest.replace_base(names_, options_.rdb_base, 0);
  log::notice("Creating AOF base file {}", name);
  SnapshotRequest request = base_request(path_of(name), header);
  request.on_progress = options_.on_progress;
  const auto written = write_snapshot(fs_, source, request);
  if (!written) return fail("Error writing the AOF base file {}: {}", name, written.error().text);
  return written->bytes;
}

// `dir` may have changed. Without an increment of its own, this continues from the files that are there: it needs their
// sequence numbers, and must not overwrite a manifest that cannot be read.
Result<> AppendOnlyFile::enter_directory() {
  const bool moved = directory_ != options_.directory;
  directory_ = options_.directory;
  if (state_ == State::on && !moved) return {};
  if (auto made = make_folder(); !made) return made;
  if (state_ == State::on) return set_strangers_aside({});
  if (!moved && !manifest_.empty()) return {};
  if (auto read = read_manifest(); !read) return read;
  return set_strangers_aside(manifest_);
}

Result<> AppendOnlyFile::make_folder() {
  auto done = fs_.make_directory(folder_path());
  if (done) done = fs_.sync_directory(directory_);
  if (!done) return fail("Can't open or create append-only dir {}: {}", options_.folder, done.error().text);
  return {};
}

Result<> AppendOnlyFile::persist(const AofManifest& manifest) {
  if (options_.before_manifest && manifest.base()) options_.before_manifest(path_of(manifest.base()->name));
  // Held open while it is replaced, so that the log thread, not the executor, waits for its blocks to be freed.
  auto held = fs_.open(path_of(names_.manifest()), FileSystem::Mode::read);
  auto done = atomic_replace(fs_, path_of(names_.manifest()), manifest.format());
  if (held && writer_) writer_->dispose(std::move(*held));
  if (done) return done;
  return std::unexpected(Error{fmt::format("Can't write the AOF manifest {}: {}", names_.manifest(), done.error().text),
                               done.error().code});
}

Result<std::unique_ptr<File>> AppendOnlyFile::create_file(const std::string& path) {
  auto file = fs_.open(path, FileSystem::Mode::create);
  if (!file) return file;
  if (auto synced = fs_.sync_directory(folder_path()); !synced) return std::unexpected(std::move(synced.error()));
  return file;
}

std::string AppendOnlyFile::file_head() const {
  const auto position = position_ ? position_() : std::nullopt;
  return position ? aof::format_replication(*position) : std::string();
}

void AppendOnlyFile::start_writer(std::unique_ptr<File> file, uint64_t bytes) {
  writer_ = std::make_unique<AofWriter>(std::move(file), bytes, clock_,
                                        AofWriter::Options{.policy = options_.fsync, .timestamps = options_.timestamps},
                                        notify_);
}

// Needs no journal while the first base is written: nobody waits for the disk, and the increment has no name yet.
void AppendOnlyFile::use_journal() {
  if (state_ != State::on || options_.fsync != FsyncPolicy::always || options_.journal_bytes == 0) return;
  writer_->use_journal(fs_, path_of(names_.journal()), manifest_.incrementals().back().name, options_.journal_bytes);
}

void AppendOnlyFile::stop_writer() {
  if (!writer_) return;
  (void)writer_->close();  // its failure was reported when it happened
  offset_base_ += writer_->appended_offset();
  earlier_fsyncs_.add(writer_->fsync_durations());
  writer_.reset();
}

metrics::LatencyHistogram AppendOnlyFile::fsync_durations() const {
  metrics::LatencyHistogram all = earlier_fsyncs_;
  if (writer_) all.add(writer_->fsync_durations());
  return all;
}

PendingWork AppendOnlyFile::pending_writes() const {
  if (!writer_ || failed()) return {};
  const uint64_t done = gates_replies() ? writer_->durable_offset() : writer_->written_offset();
  return {offset_base_ + done, offset_base_ + writer_->flushed_offset()};
}

PendingWork AppendOnlyFile::pending_syncs() const {
  if (!writer_ || failed()) return {};
  return {offset_base_ + writer_->durable_offset(), offset_base_ + writer_->sync_requested_offset()};
}

void AppendOnlyFile::feed(const Effect& effect) {
  if (writer_) writer_->feed(effect);
}

void AppendOnlyFile::flush() {
  if (writer_) writer_->flush();
}

void AppendOnlyFile::annotate(const ReplicationPosition& position) {
  if (writer_) writer_->annotate(aof::format_replication(position));
  noted_offset_ = position.offset;
}

void AppendOnlyFile::note_position() {
  if (const auto position = position_ ? position_() : std::nullopt) annotate(*position);
}

void AppendOnlyFile::note_place() {
  if (!writer_ || !writer_->has_news()) return;
  const auto position = position_ ? position_() : std::nullopt;
  std::optional<aof::StreamPlace> place;
  if (position && position->stream_db >= 0) place = {position->offset, position->stream_db};
  writer_->note_place(place);
  if (position && !place) annotate(*position);  // only this line can say that the stream has no database selected
  noted_offset_ = position ? position->offset : 0;
}

std::string AppendOnlyFile::misconf_text() const {
  const auto error = failure_ || !writer_ ? failure_ : writer_->last_error();
  return error ? aof_misconf_text(*error) : std::string();
}

void AppendOnlyFile::set_fsync_policy(FsyncPolicy policy) {
  options_.fsync = policy;
  note_place();
  if (writer_) writer_->set_policy(policy);
  use_journal();
}

void AppendOnlyFile::set_timestamps(bool enabled) {
  options_.timestamps = enabled;
  if (writer_) writer_->set_timestamps(enabled);
}

Result<> AppendOnlyFile::enable() {
  if (state_ != State::off) return {};
  if (auto entered = enter_directory(); !entered) return entered;
  state_ = State::waiting_rewrite;
  last_rewrite_failure_.reset();
  return {};
}

void AppendOnlyFile::enable_in_any_case() {
  auto enabled = enable();
  if (enabled) return;
  log::warning("Can't resume writing the append-only file: {}", enabled.error().text);
  failure_ = std::move(enabled.error());
  state_ = State::waiting_rewrite;
  last_rewrite_failure_ = clock_.now();
}

void AppendOnlyFile::disable(SnapshotSaver& saver) {
  if (state_ == State::off) return;
  if (rewriting_ && saver.running() == SnapshotPurpose::aof_base) {
    log::notice("Killing the running AOF rewrite (a thread, not a child process)");
    saver.abandon();
  }
  const bool waiting = state_ == State::waiting_rewrite;
  stop_writer();
  if (rewriting_) (void)fs_.remove(temporary_base_path());
  if (waiting) (void)fs_.remove(path_of(names_.temporary_incremental()));
  rewriting_ = base_elsewhere_ = false;
  adopted_base_ = {};
  failure_.reset();
  noted_offset_ = 0;
  state_ = State::off;
  rewrite_scheduled_ = false;
}

bool AppendOnlyFile::sync_to_end() {
  if (state_ != State::on || lacks_base()) return false;
  note_place();
  note_position();
  return writer_->sync_and_wait();
}

Result<> AppendOnlyFile::close(const DataSource& source, const RdbHeader& header) {
  if (state_ == State::off) return {};
  if (adopted_base_.valid()) adopted_base_.wait();
  poll_base();
  if (state_ == State::on) {
    if (header.replication && !failed()) {
      annotate(*header.replication);
      writer_->note_place({{header.replication->offset, std::max(0, header.replication->stream_db)}});
    }
    if (writer_->close() && !base_elsewhere_) {
      stop_writer();
      state_ = State::off;
      return {};
    }
    give_up_writer();
  }
  auto done = write_last_base(source, header);
  if (done) {
    state_ = State::off;
    failure_.reset();
  } else {
    last_rewrite_failure_ = clock_.now();
  }
  return done;
}

Result<> AppendOnlyFile::write_last_base(const DataSource& source, const RdbHeader& header) {
  HOLDFAST_ASSERT(!rewriting_ && !writer_);
  if (auto entered = enter_directory(); !entered) return entered;
  AofManifest manifest = manifest_;
  auto written = write_base(manifest, source, header);
  if (!written) return std::unexpected(std::move(written.error()));
  if (auto persisted = persist(manifest); !persisted) {
    manifest_.skip_names_of(manifest);
    return persisted;
  }
  manifest_ = std::move(manifest);
  base_elsewhere_ = false;
  (void)remove_aof_journal(fs_, path_of(names_.journal()));
  remove_history();
  return {};
}

std::vector<std::string> AppendOnlyFile::files() const {
  std::vector<std::string> paths;
  for (const AofFile& file : manifest_.load_order()) paths.push_back(path_of(file.name));
  return paths;
}

AppendOnlyFile::Stats AppendOnlyFile::stats() const {
  Stats stats;
  stats.base_bytes = rewrite_base_bytes_;
  stats.current_bytes = earlier_bytes_ + (writer_ ? writer_->file_bytes() : 0);
  stats.delayed_syncs = writer_ ? writer_->delayed_syncs() : 0;
  stats.rewrites = rewrites_;
  stats.consecutive_rewrite_failures = backoff_.failures();
  stats.last_rewrite_ok = last_rewrite_ok_;
  stats.last_rewrite_duration = last_rewrite_duration_;
  if (rewriting_) stats.rewrite_started = rewrite_started_;
  return stats;
}

void AppendOnlyFile::reset_stats() {
  rewrites_ = 0;
  if (writer_) writer_->reset_delayed_syncs();
}

// Deals with what a crash, or a user, has left in the folder beside the files that the manifest names.

// Without a manifest: a first base with nothing behind it is whole, whether a crash of the very first start left it or
// the manifest was lost later. But beside a dump it may be older than that. Other files hold data that only the manifest
// can put in order, and a new log would overwrite them.
Result<> AppendOnlyFile::do_without_manifest(bool beside_rdb) {
  if (fs_.exists(path_of(names_.manifest()))) return {};
  if (!fs_.exists(folder_path())) return {};
  // Under `always` the increment's last commands may be here.
  if (auto restored = restore_from_journal(); !restored) return restored;
  std::string found, base;
  bool lost = false;
  const auto names = fs_.list(folder_path());
  if (!names) return fail("Fatal error: can't read the append-only dir {}: {}", options_.folder, names.error().text);
  for (const std::string& name : *names) {
    const auto sequence = names_.sequence_of(name);
    if (!sequence) continue;
    found += (found.empty() ? "" : ", ") + name;
    lost |= *sequence > 1;
    if (!name.ends_with(".incr.aof")) {
      lost |= !base.empty();
      base = name;
      continue;
    }
    auto file = fs_.open(path_of(name), FileSystem::Mode::read);
    if (!file) return fail("Fatal error: can't open the append log file {} for reading: {}", name, file.error().text);
    lost |= (*file)->size().value_or(1) > 0;
  }
  if (lost) {
    return damage(fail(
        "Fatal error: the AOF manifest file {} is missing, but {} holds files of an append-only file: {}. Restore the "
        "manifest, or move these files away to start without them.",
        names_.manifest(), options_.folder, found));
  }
  if (base.empty() || beside_rdb) return {};
  log::notice("There is no AOF manifest file {}: starting with the base {}", names_.manifest(), base);
  manifest_ = AofManifest::of_base(base);
  return {};
}

// An increment may have been begun before its predecessor was synced. If a power cut has taken that one's end, the log
// ends there, since commands cannot be executed without those before them. An unharmed file ends with a line end.
void AppendOnlyFile::leave_out_what_follows_a_gap() {
  const std::vector<AofFile> files = manifest_.load_order();
  for (size_t i = 1; i < files.size(); ++i) {
    const auto& before = files[i].follows;
    if (!before || (!before->kernel.empty() && before->kernel == trim(fs_.kernel()))) continue;
    const auto file = fs_.open(path_of(files[i - 1].name), FileSystem::Mode::read);
    if (!file) return;  // the load reports it
    char last = 0;
    const auto read = (*file)->read_at(before->bytes - 1, {&last, 1});
    if (!read || (*read == 1 && last == '\n')) continue;
    log::warning("The end of the AOF file {} was lost in a power failure, so the {} files after it cannot be loaded",
                 files[i - 1].name, files.size() - i);
    manifest_.drop_incrementals(files.size() - i);
    manifest_outdated_ = true;
    return;
  }
}

Result<> AppendOnlyFile::restore_from_journal() {
  const auto restored = replay_aof_journal(fs_, path_of(names_.journal()));
  if (!restored) return fail("Can't restore the append-only file from its journal: {}", restored.error().text);
  if (*restored > 0) log::notice("Restored the last {} bytes of the append-only file from its journal", *restored);
  return {};
}

// What a killed process wrote is loaded from the kernel's memory, so neither its bytes nor its names need be on disk.
// Syncs both, because everything logged from now on builds on them.
Result<> AppendOnlyFile::sync_loaded() {
  for (const AofFile& entry : manifest_.load_order()) {
    auto file = fs_.open(path_of(entry.name), FileSystem::Mode::read);
    const Result<> done = file ? (*file)->sync() : std::unexpected(file.error());
    if (!done) return fail("Can't sync the append-only file {}: {}", entry.name, done.error().text);
  }
  auto done = fs_.sync_directory(folder_path());
  if (!done) return fail("Can't sync the append-only dir {}: {}", options_.folder, done.error().text);
  return {};
}

// Call it once the manifest is loaded and durable. Removes temporary files.
void AppendOnlyFile::remove_leftovers() {
  remove_stale_temporaries(fs_, folder_path());
  (void)remove_aof_journal(fs_, path_of(names_.journal()));  // the files have all its contents, and are synced
  for (const std::string& name :
       {names_.temporary_incremental(), names_.manifest() + ".tmp", "temp-" + names_.manifest()}) {
    if (fs_.exists(path_of(name)) && fs_.remove(path_of(name))) {
      log::notice("Removed the temporary file {} of an earlier run", name);
    }
  }
}

std::vector<std::string> AppendOnlyFile::files_on_disk() const {
  std::vector<std::string> paths;
  for (const std::string& name : fs_.list(folder_path()).value_or(std::vector<std::string>())) {
    if (names_.sequence_of(name) || manifest_.mentions(name) || name == names_.journal())
      paths.push_back(path_of(name));
  }
  if (fs_.exists(path_of(names_.manifest()))) paths.push_back(path_of(names_.manifest()));
  return paths;
}

// Moves bases and increments away that are not `ours`, because the log would overwrite them. An interrupted rewrite
// leaves some, but somebody may also have put back an older manifest, or taken a line out of it.
Result<> AppendOnlyFile::set_strangers_aside(const AofManifest& ours) {
  const auto names = fs_.list(folder_path());
  if (!names) return std::unexpected(names.error());
  for (const std::string& name : *names) {
    const bool manifest_of_others = ours.empty() && name == names_.manifest();
    if (!manifest_of_others && (!names_.sequence_of(name) || ours.mentions(name))) continue;
    const auto file = fs_.open(path_of(name), FileSystem::Mode::read);
    if (file && (*file)->size().value_or(1) == 0) {
      (void)fs_.remove(path_of(name));
      continue;
    }
    const auto kept = kept_.take(
        path_of(name),
        {.kind = "unnamed", .label = name, .reason = "the manifest of the append-only file does not name it"});
    if (!kept) return fail("Can't move {} away, which is not part of the AOF: {}", name, kept.error().text);
    if (kept->empty()) (void)fs_.remove(path_of(name));
  }
  return {};
}

// Rewrites the append-only file: writes a new base of the present data set beside the running log.
//
//   1. a new increment takes the effects from now on (under a temporary name while waiting_rewrite);
//   2. the saver writes the base to a temporary file;
//   3. the base gets its name, the manifest is replaced, and the files that the base replaces become history and are
//      removed.

namespace {
constexpr Nanos kFirstBaseRetry = Seconds(5);
constexpr int kRest = 4;  // as a multiple of the time that the try took
constexpr Nanos kMaxRest = std::chrono::minutes(5);
}  // namespace

std::string AppendOnlyFile::temporary_base_path() const {
  return path_of(fmt::format("{}{}.aof", aof::kTemporaryBasePrefix, ::getpid()));
}

bool AppendOnlyFile::rewrite_wanted(Instant now) const {
  if (rewriting_) return false;
  if (state_ == State::waiting_rewrite || (base_elsewhere_ && !failed()) || (writer_ && writer_->broken())) {
    const Nanos rest = std::clamp(kRest * last_rewrite_duration_.value_or(Nanos(0)), kFirstBaseRetry, kMaxRest);
    return !last_rewrite_failure_ || now - *last_rewrite_failure_ >= rest;
  }
  return rewrite_scheduled_ && !failed();
}

std::optional<int64_t> AppendOnlyFile::automatic_rewrite_due(const RewriteRule& rule, Instant now) const {
  if (state_ != State::on || rewriting_ || failed() || !backoff_.allows(now)) return std::nullopt;
  return due_rewrite_growth(rule, rewrite_base_bytes_, stats().current_bytes);
}

Result<> AppendOnlyFile::start_rewrite(const RdbHeader& header, SnapshotSaver& saver) {
  if (rewriting_) return fail("Background append only file rewriting already in progress");
  if (writer_ && writer_->failed() && !writer_->broken()) return fail("There is not enough disk space");
  rewrite_scheduled_ = false;
  rewrite_started_ = clock_.now();
  if (writer_ && writer_->broken()) give_up_writer();
  const std::string before = directory_;
  auto begun = enter_directory();
  if (begun) begun = begin_files();
  if (!begun) directory_ = before;
  base_elsewhere_ |= state_ == State::on && directory_ != before;
  if (begun) {
    rewriting_ = true;
    rewrite_rdb_ = options_.rdb_base;
    SnapshotRequest request = base_request(temporary_base_path(), header);
    request.incremental_sync = options_.incremental_sync;
    begun = saver.start(request, [this](const SnapshotResult& result) { rewrite_finished(result); });
  }
  if (!begun) {
    log::warning("Can't rewrite append only file in background: {}", begun.error().text);
    abandon_rewrite();
    return begun;
  }
  return {};
}

// Stops the log. The files stay as they are until there is a new base.
void AppendOnlyFile::give_up_writer() {
  failure_ = writer_->last_error();
  stop_writer();
  state_ = State::waiting_rewrite;
}

Result<> AppendOnlyFile::begin_files() {
  switch (state_) {
    case State::on:
      return begin_increment();
    case State::waiting_rewrite:
      return begin_temporary_increment();
    case State::off:
      break;
  }
  return {};
}

Result<> AppendOnlyFile::begin_increment() {
  AofManifest manifest = manifest_;
  const std::string name = manifest.add_incremental(names_);
  log::notice("Creating AOF incr file {} on background rewrite", name);
  auto file = create_file(path_of(name));
  if (!file) return std::unexpected(std::move(file.error()));
  note_place();
  if (writer_->rotates_before_sync() && writer_->durable_offset() < writer_->appended_offset()) {
    manifest.begin_before_sync({writer_->file_bytes(), std::string(trim(fs_.kernel()))});
  }
  if (auto persisted = persist(manifest); !persisted) {
    // Either manifest may be on disk, so the file stays, empty, and the next attempt reuses its name.
    return persisted;
  }
  manifest_ = std::move(manifest);
  earlier_bytes_ += writer_->file_bytes();
  writer_->rotate(std::move(*file), file_head());
  use_journal();
  return {};
}

// The increment is not in the manifest: after a crash, the old files (or none) are the log.
Result<> AppendOnlyFile::begin_temporary_increment() {
  HOLDFAST_ASSERT(!writer_);
  const std::string name = names_.temporary_incremental();
  log::notice("Creating AOF incr file {} on background rewrite", name);
  auto file = create_file(path_of(name));
  if (!file) return std::unexpected(std::move(file.error()));
  start_writer(std::move(*file), 0);
  if (const std::string head = file_head(); !head.empty()) writer_->annotate(head);
  return {};
}

void AppendOnlyFile::expect_base(const std::string& path) {
  expected_base_ = {};
  if (state_ == State::off) return;
  std::promise<Result<uint64_t>> synced;
  expected_base_ = synced.get_future();
  base_syncer_.add([this, file = fs_.open(path, FileSystem::Mode::read), synced = std::move(synced)]() mutable {
    synced.set_value(file.and_then([](auto& open) { return open->sync().and_then([&] { return open->size(); }); }));
    notify_();
  });
}

Result<> AppendOnlyFile::adopt_base(const std::string& path, bool foreign_commands) {
  if (state_ != State::waiting_rewrite || rewriting_ || !expected_base_.valid()) return fail("no base is expected");
  auto begun = enter_directory();
  if (begun) begun = fs_.rename(path, temporary_base_path());
  if (begun) begun = begin_temporary_increment();
  if (!begun) {
    (void)fs_.remove(temporary_base_path());
    return begun;
  }
  if (foreign_commands) writer_->annotate(fmt::format("#{}\r\n", aof::kOwnCommands));
  rewriting_ = rewrite_rdb_ = true;
  rewrite_started_ = clock_.now();
  adopted_base_ = std::move(expected_base_);
  notify_();  // the sync may have ended during the load
  return {};
}

void AppendOnlyFile::poll_base() {
  if (!adopted_base_.valid() || adopted_base_.wait_for(Nanos(0)) != std::future_status::ready) return;
  const Result<uint64_t> bytes = adopted_base_.get();
  if (const auto done = complete_rewrite(bytes.transform([](uint64_t) {}), bytes.value_or(0)); !done) {
    log::warning("Can't use the full sync's RDB file as the AOF's base, so a rewrite will follow: {}",
                 done.error().text);
  } else {
    log::notice("The full sync's RDB file is now the AOF's base");
  }
}

void AppendOnlyFile::rewrite_finished(const SnapshotResult& result) {
  if (const auto done = complete_rewrite(result.outcome, result.stats.bytes); !done) {
    log::warning("Background AOF rewrite terminated with error: {}", done.error().text);
    return;
  }
  ++rewrites_;
  log::notice("Background AOF rewrite finished successfully");
}

Result<> AppendOnlyFile::complete_rewrite(Result<> written, uint64_t base_bytes) {
  Result<> installed = std::move(written);
  if (installed && state_ == State::waiting_rewrite && writer_->failed()) {
    installed = fail("the new append only file could not be written");
  }
  if (installed) installed = install_base();
  if (!installed) {
    (void)fs_.remove(temporary_base_path());
    abandon_rewrite();
    return installed;
  }
  rewriting_ = false;
  if (state_ == State::waiting_rewrite) {
    failure_.reset();
    (void)remove_aof_journal(fs_, path_of(names_.journal()));  // of a broken log
  }
  state_ = state_ == State::off ? State::off : State::on;
  earlier_bytes_ = base_bytes;
  rewrite_base_bytes_ = stats().current_bytes;
  last_rewrite_ok_ = true;
  last_rewrite_duration_ = clock_.now() - rewrite_started_;
  backoff_.succeeded();
  remove_history();
  use_journal();
  return {};
}

Result<> AppendOnlyFile::install_base() {
  AofManifest manifest = manifest_;
  const bool waiting = state_ == State::waiting_rewrite;
  const std::string base = manifest.replace_base(names_, rewrite_rdb_, writer_ && !waiting ? 1 : 0);
  auto done = fs_.rename(temporary_base_path(), path_of(base));
  std::string increment;
  if (done && waiting) {
    // The manifest names the base before the increment gets its name, so that a crash never leaves files with data and
    // no manifest.
    done = fs_.sync_directory(folder_path());
    if (done) done = persist(manifest);
    increment = manifest.add_incremental(names_);
    if (done) done = fs_.rename(path_of(names_.temporary_incremental()), path_of(increment));
  }
  if (done) done = fs_.sync_directory(folder_path());
  if (done) {
    log::notice("Successfully renamed the temporary AOF base file into {}", base);
    if (waiting) {
      log::notice("Successfully renamed the temporary AOF incr file {} into {}", names_.temporary_incremental(),
                  increment);
    }
    // If this or a later step fails, either manifest may be on disk, so the files of both stay.
    done = persist(manifest);
  }
  if (done) {
    manifest_ = std::move(manifest);
    base_elsewhere_ = false;
  } else {
    manifest_.skip_names_of(manifest);
  }
  return done;
}

void AppendOnlyFile::abandon_rewrite() {
  rewriting_ = false;
  last_rewrite_ok_ = false;
  last_rewrite_duration_ = clock_.now() - rewrite_started_;
  last_rewrite_failure_ = clock_.now();
  backoff_.failed(clock_.now());
  if (state_ != State::waiting_rewrite) return;
  stop_writer();
  (void)fs_.remove(path_of(names_.temporary_incremental()));
}

void AppendOnlyFile::remove_history() {
  if (manifest_.history().empty()) return;
  // Held open while their names are removed, so that the log thread, not the executor, waits for their blocks to be freed.
  std::vector<std::unique_ptr<File>> held;
  for (const AofFile& file : manifest_.removable()) {
    log::notice("Removing the history file {} in the background", file.name);
    auto opened = fs_.open(path_of(file.name), FileSystem::Mode::read);
    (void)fs_.remove(path_of(file.name));
    if (opened && writer_) held.push_back(std::move(*opened));
  }
  AofManifest manifest = manifest_;
  manifest.forget_history();
  // If this fails, the next start finds a history of missing files, which is harmless.
  if (persist(manifest)) manifest_ = std::move(manifest);
  // Only now: the syncs of the manifest would wait behind the freeing.
  for (auto& file : held) writer_->dispose(std::move(file));
}

}  // namespace holdfast::node
