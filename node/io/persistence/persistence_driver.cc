#include "node/io/persistence/persistence_driver.h"

#include <unistd.h>

#include <boost/asio/post.hpp>
#include <filesystem>
#include <utility>

#include "common/log/log.h"
#include "common/memory/usage.h"
#include "common/process/process.h"
#include "node/engine/commit_gate.h"
#include "node/engine/libraries.h"
#include "node/formats/rdb/rdb_format.h"
#include "node/io/persistence/counted_source.h"
#include "node/io/persistence/progress_report.h"

namespace holdfast::node {

namespace {

constexpr std::string_view kSaveMisconf =
    "MISCONF Redis is configured to save RDB snapshots, but it's currently unable to persist to disk. Commands that may "
    "modify the data set are disabled, because this instance is configured to report errors during writes if RDB "
    "snapshotting fails (stop-writes-on-bgsave-error option). Please check the Redis logs for details about the RDB error.";

constexpr std::chrono::hours kKeptDataPeriod{1};  // between two looks for kept data that is too old

}  // namespace

PersistenceDriver::PersistenceDriver(boost::asio::io_context& io, FileSystem& fs, const Clock& clock,
                                     const NodeOptions& options)
    : io_(io),
      fs_(fs),
      clock_(clock),
      options_(options),
      claims_(fs,
              [&options] {
                return options.port != 0 ? fmt::format("pid {}, port {}", ::getpid(), options.port)
                                         : fmt::format("pid {}, socket {}", ::getpid(), options.unixsocket);
              }),
      kept_data_(fs, clock, options.dir, options.kept_data),
      loader_(io, fs, clock, options),
      aof_(
          fs, clock, kept_data_, log_options(),
          [this] { boost::asio::post(io_.get_executor(), [this] { log_progressed(); }); },
          [this] { return current_position(); }),
      last_save_(clock.now()),
      last_save_wall_(clock.wall_now()) {}

void PersistenceDriver::attach(Node& node, SnapshotRunner& snapshots) {
  node_ = &node;
  loader_.attach(node);
  snapshots_ = &snapshots;
  slow_source_ = std::make_unique<SlowDataSource>(node.keys(), options_.rdb_key_save_delay);
}

Result<> PersistenceDriver::claim_first_files() {
  const std::string path = join_path(options_.dir, options_.dbfilename);
  if (has_save_points() && !options_.dbfilename.empty() && fs_.list(path))
    return fail("dbfilename is a folder: {}", path);
  return claim_files();
}

Result<> PersistenceDriver::claim_files() {
  if (options_.appendonly) {
    if (auto claimed = claim_aof(); !claimed) return claimed;
  }
  if (!has_save_points()) return {};
  if (!options_.dbfilename.empty()) return claim_rdb();
  log::warning(
      "WARNING: `save` asks for dumps, but dbfilename is empty: each will fail, also the one at the end, without "
      "which only SHUTDOWN NOSAVE ends the node.");
  return {};
}

Result<> PersistenceDriver::claim_rdb() {
  if (options_.dbfilename.empty()) return fail("dbfilename is empty: there is no dump");
  return claims_.claim_rdb(join_path(options_.dir, options_.dbfilename));
}

Result<> PersistenceDriver::claim_aof() {
  return claims_.claim_aof(join_path(options_.dir, options_.appenddirname), options_.appendfilename);
}

const DataSource& PersistenceDriver::source() const {
  if (options_.rdb_key_save_delay.count() != 0) return *slow_source_;
  return node_->keys();
}

// Returns an absolute path, as `dir` may change while a snapshot is being written.
std::string PersistenceDriver::dump_path() const {
  std::error_code error;
  const auto path = std::filesystem::absolute(options_.dbfilename, error);
  return error ? options_.dbfilename : path.string();
}

std::optional<ReplicationPosition> PersistenceDriver::current_position() const {
  if (node_ == nullptr) return std::nullopt;
  const auto saved = node_->replication().saved_position();
  if (!saved) return std::nullopt;
  return ReplicationPosition{saved->id, saved->offset, saved->stream_db};
}

// As in Redis, a dump tells of uses what the eviction policy goes by.
UseRules PersistenceDriver::use_rules() const {
  const EvictionPolicy policy = options_.engine.eviction_policy;
  const uint8_t opcode = by_recency(policy) ? rdb::kIdle : by_frequency(policy) ? rdb::kFreq : 0;
  return {opcode, options_.engine.access.decay_minutes};
}

SnapshotRequest PersistenceDriver::dump_request(std::optional<ReplicationPosition> position) {
  SnapshotRequest request;
  request.purpose = SnapshotPurpose::rdb_file;
  request.path = dump_path();
  request.header.created = clock_.wall_now();
  request.header.used_memory = memory::used_bytes();
  request.header.replication = position;
  request.header.libraries = node_->libraries().codes();
  request.header.uses = use_rules();
  request.header.dialect = options_.engine.rdb_dialect;
  request.encoding.compression = options_.engine.rdb_compression;
  request.encoding.checksum = options_.rdbchecksum;
  request.incremental_sync = options_.rdb_save_incremental_fsync;
  request.on_progress = process::ask_for_time;
  request.before_replacing = [this] { installer_.give_up(); };
  return request;
}

// --- Dumps ---

void PersistenceDriver::saved(int64_t dirty_left) {
  node_->keys().set_dirty(dirty_left);
  last_save_ = clock_.now();
  last_save_wall_ = clock_.wall_now();
  last_background_save_ok_ = true;
  ++saves_;
  foreign_.clear(dump_path());
  if (aof_.state() == AppendOnlyFile::State::on) ForeignRdb::touch_aof(aof_.files().back());
  update_refusal();
}

bool PersistenceDriver::saves_at_end() const {
  const bool all_logged = aof_.state() == AppendOnlyFile::State::on && node_->keys().dirty() == 0;
  return has_save_points() && !(all_logged && foreign_.beside_aof());
}

Result<> PersistenceDriver::save() {
  const auto running = snapshots_->running();
  if (running && *running != SnapshotPurpose::aof_base) return fail("ERR Background save already in progress");
  // In the middle of a transaction the data is ahead of the stream.
  return write_dump(node_->in_transaction() ? std::nullopt : current_position());
}

// A backup that somebody has put in the dump's place is not overwritten, unless it has another name.
Result<> PersistenceDriver::keep_dump_of_others() {
  if (!foreign_.is_at(dump_path())) return {};
  const std::string path = fs_.real_path(dump_path()).value_or(dump_path());  // a link stays where it is
  std::error_code error;
  if (!std::filesystem::is_regular_file(path, error) || std::filesystem::hard_link_count(path, error) != 1) return {};
  const auto kept = kept_data_.take(path, dump_of_others());
  if (!kept) return std::unexpected(kept.error());
  foreign_.clear(dump_path());
  return {};
}

KeptData::Piece PersistenceDriver::dump_of_others() const {
  return {.kind = "dump",
          .label = options_.dbfilename,
          .reason = "somebody has put it there while the node had other data, and the next save replaces it"};
}

Result<> PersistenceDriver::may_replace_dump() {
  if (auto claimed = claim_rdb(); !claimed) return claimed;
  return keep_dump_of_others();
}

Result<> PersistenceDriver::write_dump(std::optional<ReplicationPosition> position) {
  Result<> written = may_replace_dump();
  if (written) {
    const CountedSource counted(source());
    const uint64_t keys = counted.total();
    const Instant begun = clock_.now();
    ProgressReport report;
    report.begin(begun);
    SnapshotRequest request = dump_request(position);
    if (const UseRules uses = request.header.uses; uses.opcode != 0) {
      request.use_of = [&keys = node_->keys(), uses](int db, std::string_view key) {
        return uses.of(keys.find_raw(db, key)->access(), to_unix_ms(keys.now()));
      };
    }
    request.on_progress = [&] {
      process::ask_for_time();
      const Instant now = clock_.now();
      if (report.due(now)) report.tell(now, saving_text("Saving", {counted.seen(), keys, now - begun}));
    };
    if (auto stats = write_snapshot(fs_, counted, request); !stats) {
      written = std::unexpected(std::move(stats.error()));
    }
    report.end();
  }
  if (!written) {
    ++failures_;
    log::warning("Error saving DB on disk: {}", written.error().text);
    return fail("ERR");  // does not stop writes, as a failed background save does: the caller knows
  }
  log::notice("DB saved on disk");
  saved(0);
  return {};
}

Result<std::string> PersistenceDriver::background_save(bool schedule) {
  const auto running = snapshots_->running();
  if (running && *running == SnapshotPurpose::rdb_file) return fail("ERR Background save already in progress");
  if (running) {
    if (!schedule && *running == SnapshotPurpose::transfer) return fail("ERR Background save already in progress");
    if (!schedule) {
      return fail(
          "ERR Another child process is active (AOF?): can't BGSAVE right now. Use BGSAVE SCHEDULE in order to schedule a "
          "BGSAVE whenever possible.");
    }
    save_scheduled_ = true;
    return "Background saving scheduled";
  }
  if (node_->in_transaction()) {
    save_scheduled_ = true;
    return "Background saving scheduled";
  }
  if (auto started = start_background_save(); !started) return fail("ERR");
  return "Background saving started";
}

// Stops a running save of the flushed data. If save points are set, saves the empty data set at once, as Redis does. That
// dump has no position: the stream does not have the command yet, and replicas that miss it must not continue.
void PersistenceDriver::flushed_all() {
  if (snapshots_->running() == SnapshotPurpose::rdb_file) snapshots_->end_now();
  installer_.give_up();
  if (!has_save_points()) return;
  (void)write_dump(std::nullopt);  // logs a failure, and then keeps the count of unsaved changes
}

Result<> PersistenceDriver::start_background_save() {
  last_try_ = clock_.now();
  const int64_t dirty = node_->keys().dirty();
  auto started = may_replace_dump();
  if (started) {
    started = snapshots_->start(dump_request(current_position()), [this, dirty](const SnapshotResult& result) {
      background_save_finished(result, dirty);
    });
  }
  if (!started) {
    ++failures_;
    log::warning("Can't save in background: {}", started.error().text);
    last_background_save_ok_ = false;
    update_refusal();
  }
  return started;
}

void PersistenceDriver::background_save_finished(const SnapshotResult& result, int64_t dirty_before) {
  last_save_duration_ = std::chrono::duration_cast<Seconds>(result.duration);
  last_cow_bytes_ = result.copied_bytes;
  if (result.outcome) {
    saved(node_->keys().dirty() - dirty_before);
  } else if (!result.cancelled) {
    ++failures_;
    last_background_save_ok_ = false;
    update_refusal();
  }
}

Result<> PersistenceDriver::snapshot_for_replicas(const std::string& path, int descriptor,
                                                  const ReplicationPosition& position, bool for_valkey,
                                                  std::function<void(Result<>)> done) {
  if (node_->keys().has_element_expiry() && !for_valkey) {
    log::notice(
        "Fields of hashes expire: the snapshot is an RDB of version {}, which replicas of Redis before 7.4 refuse",
        rdb::kFieldExpiryVersion);
  }
  SnapshotRequest request = dump_request(position);
  request.header.dialect = for_valkey ? RdbDialect::valkey : RdbDialect::redis;
  request.path = path;
  request.descriptor = descriptor;
  request.purpose = SnapshotPurpose::transfer;
  request.before_replacing = nullptr;
  return snapshots_->start(request, [this, done = std::move(done)](const SnapshotResult& result) {
    last_cow_bytes_ = result.copied_bytes;
    last_save_duration_ = std::chrono::duration_cast<Seconds>(result.duration);
    done(result.outcome);
  });
}

void PersistenceDriver::keep_data_set(const KeptData::Piece& piece, std::function<void(bool interrupted)> done) {
  const auto later = [this, done](bool interrupted) {
    boost::asio::post(io_.get_executor(), [done, interrupted] { done(interrupted); });
  };
  if (kept_data_.holds(piece)) return later(false);
  snapshots_->end_now();
  const auto path = kept_data_.prepare(piece, memory::used_bytes() / 2);
  if (!path || path->empty()) return later(false);
  SnapshotRequest request = dump_request(current_position());
  request.purpose = SnapshotPurpose::kept;
  request.path = *path;
  request.before_replacing = nullptr;
  const auto started = snapshots_->start(request, [this, piece, path = *path, later](const SnapshotResult& result) {
    if (result.cancelled) return later(true);
    result.outcome ? kept_data_.added(path, piece) : kept_data_.failed(result.outcome.error(), piece);
    later(false);
  });
  if (started) return;
  kept_data_.failed(started.error(), piece);
  later(false);
}

void PersistenceDriver::update_refusal() {
  refusal_.reset();
  if (aof_.failed()) {
    refusal_ = aof_.misconf_text();
  } else if (options_.stop_writes_on_bgsave_error && !last_background_save_ok_ && has_save_points()) {
    refusal_ = kSaveMisconf;
  }
}

// --- What is due ---

void PersistenceDriver::tick() {
  flush_aof();
  if (snapshots_->running() || node_->loading() || node_->in_transaction()) return;
  if (!aof_.between_folders()) claims_.release_old();
  const Instant now = clock_.now();
  if (now - kept_data_seen_ > kKeptDataPeriod) {
    kept_data_seen_ = now;
    kept_data_.refresh();
  }
  if (aof_.rewrite_wanted(now)) {
    if (!start_rewrite()) return;
  } else if (save_scheduled_) {
    save_scheduled_ = false;
    (void)start_background_save();
  } else if (const auto growth = aof_.automatic_rewrite_due(
                 {options_.auto_aof_rewrite_percentage, options_.auto_aof_rewrite_min_size}, now)) {
    log::notice("Starting automatic rewriting of AOF on {}% growth", *growth);
    (void)start_rewrite();
  } else {
    std::vector<SaveRule> rules;
    for (const auto& point : options_.save) rules.push_back({point.after.count(), point.changes});
    const SaveState state{node_->keys().dirty(), last_save_, last_try_, last_background_save_ok_};
    const SaveRule* due = due_save_rule(rules, state, now);
    if (due == nullptr) return;
    log::notice("{} changes in {} seconds. Saving...", due->changes, due->seconds);
    (void)start_background_save();
  }
}

bool PersistenceDriver::finish(bool save_data, bool force, LastBase last_base) {
  if (snapshots_->running()) {
    log::warning("There is a background save running. Ending it!");
    snapshots_->end_now();
  }
  if (save_data) {
    log::notice("Saving the final RDB snapshot before exiting.");
    if (!save()) {
      log::warning("Error trying to save the DB, {}.", force ? "but exiting all the same" : "can't exit");
      if (!force) return false;
      finished_whole_ = false;
    }
  }
  all_on_disk_ = save_data && finished_whole_;
  if (aof_.state() == AppendOnlyFile::State::off) return true;
  all_on_disk_ = false;  // the next start reads the log
  if (aof_.lacks_base()) {
    if (last_base == LastBase::leave) {
      log::warning("The append-only file has no base of the present data. Exiting all the same: what it lacks is lost");
      finished_whole_ = false;
      return true;
    }
    log::notice("The append-only file has no base of the present data: writing it before exiting.");
  }
  if (auto closed = aof_.close(source(), log_base_header()); !closed) {
    log::warning("Error finishing the append-only file, {}: {}", force ? "but exiting all the same" : "can't exit",
                 closed.error().text);
    finished_whole_ = false;
    return force;
  }
  all_on_disk_ = true;
  return true;
}

void PersistenceDriver::reset_stats() {
  saves_ = 0;
  aof_.reset_stats();
}

// --- Loading ---

Result<> PersistenceDriver::load() {
  remove_stale_temporaries(fs_, ".");
  kept_data_.refresh();
  kept_data_seen_ = clock_.now();
  const Instant started = clock_.now();
  auto loaded = options_.appendonly ? load_log() : load_dump_at_start();
  if (!loaded && io_.stopped()) {
    log::notice("Asked to end while the data was being loaded: nothing has changed on disk");
    return {};
  }
  if (!loaded) return loaded;
  foreign_.remember(dump_path());
  node_->keys().set_dirty(0);
  last_save_ = clock_.now();
  last_save_wall_ = clock_.wall_now();
  const auto took = std::chrono::duration<double>(clock_.now() - started).count();
  size_t keys = 0;
  for (int db = 0; db < node_->keys().database_count(); ++db) keys += node_->keys().key_count(db);
  if (keys > 0)
    log::notice("DB loaded from {}: {:.3f} seconds", options_.appendonly ? "append only file" : "disk", took);
  return {};
}

Result<> PersistenceDriver::load_dump_at_start() {
  if (!fs_.exists(dump_path())) {
    // A link to a disk that is not mounted is no reason to start empty.
    if (const auto real = fs_.real_path(dump_path()); !real) {
      log::warning("Fatal error loading the DB: {}", real.error().text);
      return fail("{}", real.error().text);
    }
    return {};
  }
  // Other copies have what has expired until the primary removes it.
  const bool keeps = node_->is_replica() || options_.replication.strict;
  auto loaded = loader_.load_rdb(dump_path(), keeps ? DatasetLoader::Expired::keep : DatasetLoader::Expired::drop);
  if (!loaded) {
    if (!io_.stopped()) log::warning("Fatal error loading the DB, check server logs. Exiting.");
    return fail("{}", loaded.error().text);
  }
  if (loaded->keys_foreign > 0) keep_second_name(dump_path(), with_foreign_keys(options_.dbfilename));
  loaded_position_ = loaded->replication;
  return {};
}

KeptData::Piece PersistenceDriver::with_foreign_keys(const std::string& name) {
  return {.kind = "dump", .label = name, .reason = "it holds the keys that were left out"};
}

// Gives a file a second name among the kept data, which is safe whatever replaces the file. Does nothing if it has one.
void PersistenceDriver::keep_second_name(const std::string& file, const KeptData::Piece& piece) {
  std::error_code error;
  const std::string path = fs_.real_path(file).value_or(file);
  if (std::filesystem::hard_link_count(path, error) != 1 || error) return;
  const auto name = kept_data_.prepare(piece, 0);
  if (!name || name->empty()) return;
  std::filesystem::create_hard_link(path, *name, error);
  if (!error) kept_data_.added(*name, piece);
}

// Returns false if there is no log.
Result<bool> PersistenceDriver::replay_log() {
  const auto loaded = loader_.replay(aof_);
  if (!loaded) return std::unexpected(loaded.error());
  if (!*loaded) return false;
  if ((*loaded)->keys_foreign > 0) {
    const std::string base = aof_.files().front();
    keep_second_name(base, with_foreign_keys(base.substr(base.rfind('/') + 1)));
  }
  const auto& position = (*loaded)->replication;
  loaded_position_ = (*loaded)->replication_exact ? position : std::nullopt;
  if (position && !loaded_position_) loaded_history_ = position->id;
  return true;
}

void PersistenceDriver::look_for_stranger_dump() {
  if (options_.dbfilename.empty()) return;
  if (!foreign_.check_beside_aof(fs_, dump_path(), aof_.files(), node_->keys())) return;
  log::warning(
      "WARNING: {} is newer than the append-only file, and was not read: with `appendonly yes` the log counts. To load "
      "the dump instead, stop the node before it writes, and move {} away",
      options_.dbfilename, options_.appenddirname);
  keep_second_name(dump_path(), dump_of_others());
}

Result<> PersistenceDriver::load_log() {
  const auto found = replay_log();
  if (!found) return std::unexpected(found.error());
  if (*found) {
    look_for_stranger_dump();
  } else {
    // Loads the dump if there is no log yet. Redis would start with an empty data set, and overwrite the dump later.
    if (auto dump = load_dump_at_start(); !dump) return dump;
  }
  RdbHeader header = log_base_header();
  header.replication.reset();
  if (auto opened = aof_.open(node_->keys(), header); !opened) return opened;
  connect_log();
  return {};
}

Result<> PersistenceDriver::reload(const ReloadOptions& options) {
  if (options.save) {
    if (snapshots_->running()) snapshots_->end_now();
    if (auto written = save(); !written) return written;
  }
  const int64_t dirty = node_->keys().dirty();
  prepare_load();
  if (options.flush) node_->keys().flush(-1);
  const bool only_new = !options.flush && !options.merge;
  const bool had_functions = node_->libraries().set().function_count() > 0;
  auto loaded = loader_.load_rdb(dump_path(), DatasetLoader::Expired::drop, options.merge);
  if (loaded && only_new && had_functions && !loaded->libraries.empty()) loaded = fail("there are functions already");
  resume_log();
  node_->keys().set_dirty(dirty);
  if (!loaded) {
    log::warning("Error trying to load the RDB dump, check server logs: {}", loaded.error().text);
    return fail("ERR Error trying to load the RDB dump");
  }
  log::warning("DB reloaded by DEBUG RELOAD");
  return {};
}

Result<> PersistenceDriver::reload_aof() {
  const bool on = aof_.state() == AppendOnlyFile::State::on;
  // BGREWRITEAOF writes a log even if the append-only file is off.
  const bool written = aof_.state() == AppendOnlyFile::State::off && !aof_.manifest().empty();
  if (!on && !written) return fail("ERR Append only file is not enabled");
  if (on) {
    aof_.flush();
    aof_.disable(*snapshots_);
    connect_log();
  }
  node_->keys().flush(-1);
  node_->libraries().clear();
  Result<> loaded;
  if (on) {
    loaded = load_log();
  } else if (auto replayed = replay_log(); !replayed) {
    loaded = std::unexpected(replayed.error());
  }
  if (!loaded) {
    log::warning("Error trying to load the AOF files: {}", loaded.error().text);
    return fail("ERR Error trying to load the AOF files, check server logs");
  }
  node_->keys().set_dirty(0);
  return {};
}

std::string PersistenceDriver::info() const {
  const auto seconds = [](auto duration) { return std::chrono::duration_cast<Seconds>(duration).count(); };
  const auto running = snapshots_->running();
  const bool saving =
      running && *running != SnapshotPurpose::aof_base;  // includes snapshots for replicas: tools wait for both
  const bool on = aof_.state() != AppendOnlyFile::State::off;
  const auto stats = aof_.stats();
  std::string out;
  const auto line = [&](std::string_view name, const auto& value) { out += fmt::format("{}:{}\r\n", name, value); };
  line("loading", node_->loading_in_place() || node_->role_control().recovering() ? 1 : 0);
  line("async_loading", node_->loading() && !node_->loading_in_place() ? 1 : 0);
  line("current_cow_peak", 0);
  line("current_cow_size", running ? snapshots_->held_bytes() : 0);
  line("current_cow_size_age", 0);
  const Progress progress = snapshots_->keys_done();
  line("current_fork_perc", fmt::format("{:.2f}", progress.ratio().value_or(0) * 100));
  line("current_save_keys_processed", progress.done);
  line("current_save_keys_total", progress.total);
  if (running) line("current_save_eta_seconds", progress.remaining().value_or(Seconds(-1)).count());
  line("rdb_changes_since_last_save", node_->keys().dirty());
  line("rdb_bgsave_in_progress", saving ? 1 : 0);
  line("rdb_last_save_time", to_unix_ms(last_save_wall_) / 1000);
  line("rdb_last_bgsave_status", last_background_save_ok_ ? "ok" : "err");
  line("rdb_last_bgsave_time_sec", last_save_duration_.count());
  line("rdb_current_bgsave_time_sec", saving ? seconds(progress.elapsed) : -1);
  line("rdb_saves", saves_);
  line("rdb_last_cow_size", last_cow_bytes_);
  line("rdb_last_load_keys_expired", loader_.keys_expired());
  line("rdb_last_load_keys_loaded", loader_.keys_loaded());
  line("rdb_last_load_keys_left_out", loader_.keys_foreign());
  line("aof_enabled", on ? 1 : 0);
  line("aof_rewrite_in_progress", aof_.rewriting() ? 1 : 0);
  const bool lacks_first = aof_.state() == AppendOnlyFile::State::waiting_rewrite && !aof_.rewriting();
  line("aof_rewrite_scheduled", aof_.rewrite_scheduled() || lacks_first ? 1 : 0);
  line("aof_last_rewrite_time_sec", stats.last_rewrite_duration ? seconds(*stats.last_rewrite_duration) : -1);
  line("aof_current_rewrite_time_sec", stats.rewrite_started ? seconds(clock_.now() - *stats.rewrite_started) : -1);
  line("aof_last_bgrewrite_status", stats.last_rewrite_ok ? "ok" : "err");
  line("aof_rewrites", stats.rewrites);
  line("aof_rewrites_consecutive_failures", stats.consecutive_rewrite_failures);
  line("aof_last_write_status", aof_.failed() ? "err" : "ok");
  line("aof_last_cow_size", last_cow_bytes_);
  const KeptData::Facts& kept = kept_data_.facts();
  line("kept_data_files", kept.files);
  line("kept_data_bytes", kept.bytes);
  line("kept_data_added", kept.added);
  line("kept_data_last_file", kept.last);
  line("kept_data_last_status", kept.last_ok ? "ok" : "err");
  line("module_fork_in_progress", 0);
  line("module_fork_last_cow_size", 0);
  if (on || options_.appendonly) {  // also while it is loaded
    line("aof_current_size", stats.current_bytes);
    line("aof_base_size", stats.base_bytes);
    line("aof_pending_rewrite", aof_.rewrite_scheduled() ? 1 : 0);
    line("aof_buffer_length", aof_.buffered_bytes());
    line("aof_pending_bio_fsync", aof_.appended_offset() > aof_.durable_offset() ? 1 : 0);
    line("aof_delayed_fsync", stats.delayed_syncs);
  }
  if (const auto& loading = node_->loading()) {
    const Progress bytes = DatasetLoader::progress_of(*loading, clock_.wall_now() - loading->started);
    line("loading_start_time", to_unix_ms(loading->started) / 1000);
    line("loading_total_bytes", loading->total_bytes);
    line("loading_rdb_used_mem", loading->rdb_used_memory);
    line("loading_loaded_bytes", loading->loaded_bytes);
    line("loading_loaded_perc", fmt::format("{:.2f}", bytes.ratio().value_or(0) * 100));
    line("loading_eta_seconds", bytes.remaining().value_or(Seconds(1)).count());
  }
  return out;
}

// --- The append-only file ---

AppendOnlyFile::Options PersistenceDriver::log_options() const {
  AppendOnlyFile::Options options;
  options.directory = options_.dir;
  options.folder = options_.appenddirname;
  options.filename = options_.appendfilename;
  options.fsync = syncs_each_write_ ? FsyncPolicy::always : options_.appendfsync;
  options.timestamps = options_.aof_timestamp_enabled;
  options.rdb_base = options_.aof_use_rdb_preamble;
  options.encoding.compression = options_.engine.rdb_compression;
  options.encoding.checksum = options_.rdbchecksum;
  options.incremental_sync = options_.aof_rewrite_incremental_fsync;
  if (!options_.aof_journal) options.journal_bytes = 0;
  options.on_progress = process::ask_for_time;
  return options;
}

void PersistenceDriver::LogSink::feed(int db, std::span<const std::string_view> argv) {
  driver_.aof_.feed(db, argv);
  driver_.node_->server().request_turn_end();
}

void PersistenceDriver::update_gating() {
  CommitGate& gate = node_->commit_gate();
  gate.wait_for(CommitGate::Requirement::aof, aof_.gates_replies());
  gate.aof_has(aof_.durable_offset());
}

void PersistenceDriver::connect_log() {
  const bool wanted = aof_.state() != AppendOnlyFile::State::off;
  if (wanted && !log_connected_) node_->effects().add_sink(log_sink_, Effects::SinkKind::log);
  if (!wanted && log_connected_) node_->effects().remove_sink(log_sink_);
  log_connected_ = wanted;
  log_failure_known_ = aof_.failed();
  update_gating();
  if (!wanted) {
    node_->commit_gate().gone(CommitGate::Requirement::aof);
    stream_positions_.clear();
    synced_stream_.reset();
    node_->replication().aof_synced(std::nullopt);
  } else {
    node_->replication().aof_synced(synced_);
  }
  update_refusal();
}

void PersistenceDriver::flush_aof() {
  if (!log_connected_) return;
  update_gating();
  aof_.note_place();
  // Applies to snapshots of any kind: each writes much, and a sync would wait for it.
  const bool strict = options_.replication.strict;
  aof_.pause_syncs(options_.no_appendfsync_on_rewrite && !strict && snapshots_->running());
  if (std::exchange(sync_wanted_, false)) {
    aof_.sync_now();
  } else {
    aof_.flush();
  }
  if (strict || node_->is_replica()) note_stream_position();
  if (aof_.failed() != log_failure_known_) log_progressed();
}

void PersistenceDriver::sync_aof_soon() {
  sync_wanted_ = true;
  node_->server().request_turn_end();
}

void PersistenceDriver::log_progressed() {
  if (aof_.failed()) {
    if (log_failure_known_) return;
    log_failure_known_ = true;
    ++failures_;
    log::warning("{}", aof_.misconf_text());
    node_->commit_gate().disconnect_waiting();
    node_->commit_gate().gone(CommitGate::Requirement::aof);
    update_gating();
    return update_refusal();
  }
  if (std::exchange(log_failure_known_, false)) {
    log::notice("The append-only file is written again");
    update_gating();
    update_refusal();
  }
  node_->server().refresh_now();
  node_->commit_gate().aof_has(aof_.durable_offset());
  log_is_synced();
}

// Keeps only the last of the positions for which no sync has been requested yet, as the next sync covers them all.
void PersistenceDriver::note_stream_position() {
  const AofOffset logged = aof_.appended_offset();
  const int64_t position = node_->replication().offset();
  if (!stream_positions_.empty() && stream_positions_.back().first > aof_.sync_requested_offset()) {
    stream_positions_.back() = {logged, position};
  } else {
    stream_positions_.emplace_back(logged, position);
  }
  log_is_synced();
}

void PersistenceDriver::log_is_synced() {
  if (aof_.state() != AppendOnlyFile::State::on) return;
  synced_ = aof_.durable_offset();
  while (!stream_positions_.empty() && stream_positions_.front().first <= synced_) {
    synced_stream_ = stream_positions_.front().second;
    stream_positions_.pop_front();
  }
  node_->replication().aof_synced(synced_);
}

std::optional<int64_t> PersistenceDriver::synced_stream_offset() const {
  return log_connected_ ? synced_stream_.value_or(0) : std::optional<int64_t>();
}

std::optional<int64_t> PersistenceDriver::whole_log_offset() const {
  const bool whole = aof_.state() == AppendOnlyFile::State::on && !aof_.lacks_base();
  return whole ? synced_stream_ : std::nullopt;
}

void PersistenceDriver::sync_each_write(bool on) {
  syncs_each_write_ = on;
  aof_.set_fsync_policy(log_options().fsync);
  update_gating();
}

Result<> PersistenceDriver::apply_options() {
  if (!node_->loading()) {  // a replica's load continues in the folder where it began
    if (auto claimed = claim_files(); !claimed) return claimed;
  }
  auto& options = aof_.options();
  const auto wanted = log_options();
  options.directory = wanted.directory;
  options.rdb_base = wanted.rdb_base;
  options.encoding = wanted.encoding;
  options.incremental_sync = wanted.incremental_sync;
  aof_.set_timestamps(wanted.timestamps);
  aof_.set_fsync_policy(wanted.fsync);
  update_gating();
  update_refusal();
  const bool on = aof_.state() != AppendOnlyFile::State::off;
  if (options_.appendonly == on || log_suspended_ || node_->loading()) return {};
  if (options_.appendonly) {
    if (aof_.rewriting()) snapshots_->end_now();  // BGREWRITEAOF without a log: its base is older than the log will be
    if (auto enabled = aof_.enable(); !enabled) {
      log::warning("Can't switch the append-only file on: {}", enabled.error().text);
      return fail("Unable to turn on AOF. Check server logs.");
    }
    connect_log();
    if (snapshots_->running() || node_->in_transaction()) {
      log::notice("AOF was enabled but cannot begin at once. An AOF background was scheduled to start when possible.");
    } else if (!start_rewrite()) {
      aof_.disable(*snapshots_);
      connect_log();
      return fail("Unable to turn on AOF. Check server logs.");
    }
    return {};
  }
  aof_.disable(*snapshots_);
  connect_log();
  return {};
}

void PersistenceDriver::prepare_load() {
  // What they write would be older than what is loaded. The rewrite of a log that is on ends with the log.
  const auto running = snapshots_->running();
  const bool lone_rewrite = running == SnapshotPurpose::aof_base && aof_.state() == AppendOnlyFile::State::off;
  if (running == SnapshotPurpose::rdb_file || lone_rewrite) snapshots_->end_now();
  log_suspended_ = aof_.state() != AppendOnlyFile::State::off;
  if (!log_suspended_) return;
  aof_.disable(*snapshots_);
  connect_log();
}

void PersistenceDriver::resume_log() {
  if (!log_suspended_) return;
  log_suspended_ = false;
  if (!options_.appendonly) return;
  aof_.enable_in_any_case();
  connect_log();
}

void PersistenceDriver::note_identity(const ReplicationPosition& position) {
  if (aof_.state() != AppendOnlyFile::State::off) aof_.annotate(position);
}

RdbHeader PersistenceDriver::log_base_header() const {
  RdbHeader header;
  header.created = clock_.wall_now();
  header.used_memory = memory::used_bytes();
  header.aof_base = true;
  header.replication = current_position();
  header.libraries = node_->libraries().codes();
  header.uses = use_rules();
  header.dialect = options_.engine.rdb_dialect;
  return header;
}

Result<> PersistenceDriver::start_rewrite() {
  auto started = claim_aof();
  if (started) started = aof_.start_rewrite(log_base_header(), *snapshots_);
  if (!started) {
    ++failures_;
    log::warning("Can't rewrite append only file in background: {}", started.error().text);
  }
  return started;
}

Result<std::string> PersistenceDriver::rewrite_aof() {
  if (aof_.rewriting()) return fail("ERR Background append only file rewriting already in progress");
  aof_.try_again();
  if (snapshots_->running() || node_->in_transaction() || aof_.waits_for_room()) {
    aof_.schedule_rewrite();
    return "Background append only file rewriting scheduled";
  }
  if (!start_rewrite()) {
    return fail("ERR Can't execute an AOF background rewriting. Please check the server logs for more information.");
  }
  return "Background append only file rewriting started";
}

}  // namespace holdfast::node
