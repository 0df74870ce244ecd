#include "node/io/persistence/persistence_driver.h"

#include "common/fs/spare_room.h"
#include "common/log/log.h"
#include "node/engine/admission.h"
#include "node/engine/libraries.h"
#include "node/engine/site_control.h"
#include "node/io/persistence/counted_source.h"
#include "node/persistence/damage.h"

namespace holdfast::node {

namespace {

constexpr std::string_view kSaveMisconf =
    "MISCONF Redis is configured to save RDB snapshots, but it's currently unable to persist to disk. Commands that may "
    "modify the data set are disabled, because this instance is configured to report errors during writes if RDB "
    "snapshotting fails (stop-writes-on-bgsave-error option). Please check the Redis logs for details about the RDB error.";

constexpr std::chrono::hours kKeptDataPeriod{1};  // between two checks for expired kept data

}  // namespace

PersistenceDriver::PersistenceDriver(boost::asio::io_context& io, FileSystem& files, const Clock& clock,
                                     const NodeOptions& options, FileClaims& claims)
    : options_(options),
      context_{.io = io,
               .files = files,
               .clock = clock,
               .options = options,
               .claims = claims,
               .kept_data = KeptData(files, clock, options.dir, options.kept_data),
               .seal = SealKeeper(files, options)},
      loader_(io, files, clock, options),
      aof_(context_),
      rdb_(context_, aof_.file()),
      restorer_(context_, loader_, aof_, rdb_),
      save_refusal_(kSaveMisconf) {
  set_room_maker([this](const std::string& path) { return context_.kept_data.give_way(path); });
}

PersistenceDriver::~PersistenceDriver() {
  set_room_maker(nullptr);
  context_.kept_data.report_given_way();
}

void PersistenceDriver::attach(Node& node, SnapshotRunner& snapshots) {
  context_.node = &node;
  context_.snapshots = &snapshots;
  loader_.attach(node);
}

Result<> PersistenceDriver::check_first_files() {
  const std::string path = join_path(options_.dir, options_.dbfilename);
  if (rdb_.has_save_points() && !options_.dbfilename.empty() && context_.files.list(path))
    return fail("dbfilename is a directory: {}", path);
  // FileClaims::start() has claimed the RDB file, unless that has to wait until it is written.
  if (!options_.dbfilename.empty()) return options_.appendonly ? aof_.claim() : Result<>();
  return claim_files();
}

Result<> PersistenceDriver::claim_files() {
  if (options_.appendonly) {
    if (auto claimed = aof_.claim(); !claimed) return claimed;
  }
  if (!rdb_.has_save_points()) return {};
  if (!options_.dbfilename.empty()) return rdb_.claim();
  log::warning(
      "WARNING: `save` is set, but dbfilename is empty. Every save will fail, including the one at shutdown, so "
      "only SHUTDOWN NOSAVE will stop the node. Set dbfilename, or disable `save`.");
  return {};
}

Result<> PersistenceDriver::apply_options() {
  if (!context_.node->loading()) {  // a replica's load continues in the directory where it began
    if (auto claimed = claim_files(); !claimed) return claimed;
  }
  return aof_.apply_options();
}

const std::optional<std::string>& PersistenceDriver::write_refusal() const {
  return rdb_.refuses_writes() && !aof_.write_refusal() ? save_refusal_ : aof_.write_refusal();
}

void PersistenceDriver::tick() {
  aof_.flush();
  if (context_.node->admission().write_waits().disk_stalls) return;  // the rest uses files on the executor
  context_.kept_data.report_given_way();
  context_.seal.settle(aof_.file());
  restorer_.tick();
  measure_disk();
  if (context_.snapshots->running() || context_.node->loading() || context_.node->in_transaction()) return;
  if (!aof_.file().between_folders()) context_.claims.release_old();
  const Instant now = context_.clock.now();
  if (now - kept_data_refreshed_ > kKeptDataPeriod) {
    kept_data_refreshed_ = now;
    context_.kept_data.refresh();
  }
  // Only one snapshot can run, and scheduled ones come before automatic ones.
  if (aof_.start_scheduled_rewrite(now) || rdb_.start_scheduled_save() || aof_.start_automatic_rewrite(now)) return;
  rdb_.start_automatic_save(now);
}

bool PersistenceDriver::finish(bool save_data, bool force, LastBase last_base) {
  if (context_.snapshots->running()) {
    log::warning("There is a background save running. Ending it!");
    context_.snapshots->end_now();
  }
  if (save_data) {
    log::notice("Saving the final RDB snapshot before exiting.");
    if (!save()) {
      log::warning("Error trying to save the DB, {}.", force ? "but exiting anyway" : "can't exit");
      if (!force) return false;
      finished_whole_ = false;
    }
  }
  all_on_disk_ = save_data && finished_whole_;
  if (aof_.file().state() == AppendOnlyFile::State::off) return true;
  all_on_disk_ = false;  // the next start loads the AOF
  if (aof_.file().lacks_base()) {
    if (last_base == LastBase::leave) {
      log::warning(
          "The AOF has no base file for the current dataset. Exiting anyway: writes that are not in the AOF are "
          "lost");
      finished_whole_ = false;
      return true;
    }
    log::notice("The AOF has no base file for the current dataset: writing it before exiting.");
  }
  if (auto closed = aof_.close(); !closed) {
    log::warning("Error finishing the append-only file, {}: {}", force ? "but exiting anyway" : "can't exit",
                 closed.error().text);
    finished_whole_ = false;
    return force;
  }
  all_on_disk_ = true;
  context_.seal.closed(aof_.file());
  return true;
}

// --- Loading ---

void PersistenceDriver::measure_disk() {
  constexpr Seconds kPeriod{1};
  const Instant now = context_.clock.now();
  if (now < next_disk_measurement_) return;
  next_disk_measurement_ = now + kPeriod;
  const auto space = context_.files.space(".");
  disk_free_bytes_ = space ? std::optional(space->available) : std::nullopt;
}

Result<> PersistenceDriver::load() {
  measure_disk();
  remove_stale_temporaries(context_.files, ".");
  context_.kept_data.refresh();
  kept_data_refreshed_ = context_.clock.now();
  const Instant started = context_.clock.now();
  auto loaded = options_.appendonly ? load_aof() : load_rdb();
  if (!loaded && context_.io.stopped()) {
    log::notice("Shutting down while the data was still being loaded: nothing has changed on disk");
    return {};
  }
  if (!loaded) {
    context_.seal.load_failed();
    found_damage_ = is_damage(loaded.error());
    return loaded;
  }
  rdb_.dataset_loaded();
  const auto took = std::chrono::duration<double>(context_.clock.now() - started).count();
  if (total_keys(context_.node->keys()) > 0)
    log::notice("DB loaded from {}: {:.3f} seconds", options_.appendonly ? "append only file" : "disk", took);
  return {};
}

// The RDB file goes first, because without the AOF it could pass for a backup. The manifest goes last, so that a start
// after a crash in between finds the AOF damaged again.
Result<> PersistenceDriver::start_without_files() {
  std::vector<std::string> paths = options_.appendonly ? aof_.file().files_on_disk() : std::vector<std::string>();
  if (!options_.dbfilename.empty() && context_.files.exists(rdb_.path())) {
    if (auto claimed = rdb_.claim(); !claimed) return claimed;
    paths.insert(paths.begin(), rdb_.path());
  }
  for (const std::string& path : paths) {
    const auto kept = context_.kept_data.take(path, {.kind = "damaged",
                                                     .label = path.substr(path.rfind('/') + 1),
                                                     .reason = "a full sync replaces this node's damaged data files"});
    if (!kept) return fail("Can't move {} to kept-data: {}", path, kept.error().text);
    if (auto removed = kept->empty() ? context_.files.remove(path) : Result<>(); !removed) return removed;
  }
  context_.node->keys().flush(-1);
  clear_parts(*context_.node);
  loaded_position_.reset();
  loaded_history_.reset();
  return load();
}

Result<> PersistenceDriver::load_rdb() {
  if (!context_.files.exists(rdb_.path())) {
    // The node must not start empty because the file is a link to an unmounted disk.
    if (const auto real = context_.files.real_path(rdb_.path()); !real) {
      log::warning("Fatal error loading the DB: {}", real.error().text);
      return fail("{}", real.error().text);
    }
    context_.seal.loaded_nothing();
    return {};
  }
  // The other nodes keep expired keys until the primary deletes them, so this one must too.
  const bool keeps = context_.node->is_replica() || options_.replication.strict;
  auto loaded = loader_.load_rdb(rdb_.path(), keeps ? DatasetLoader::Expired::keep : DatasetLoader::Expired::drop);
  if (!loaded) {
    if (!context_.io.stopped()) log::warning("Fatal error loading the DB, check server logs. Exiting.");
    return damage(fail("{}", loaded.error().text), loaded.error());
  }
  if (loaded->keys_foreign > 0) keep_file_with_skipped_keys(rdb_.path(), options_.dbfilename);
  context_.seal.loaded_rdb(loaded->replication);
  const auto adopted = context_.seal.adopted_position();
  loaded_position_ = adopted ? adopted : loaded->replication;
  return {};
}

void PersistenceDriver::keep_file_with_skipped_keys(const std::string& path, const std::string& name) {
  context_.keep_link(path, {.kind = "dump", .label = name, .reason = "it holds the keys that were left out"});
}

Result<bool> PersistenceDriver::replay_aof() {
  const auto loaded = loader_.replay(aof_.file());
  if (!loaded) return std::unexpected(loaded.error());
  if (!*loaded) return false;
  context_.seal.loaded_aof(aof_.file(), **loaded);
  if ((*loaded)->keys_foreign > 0) {
    const std::string base = aof_.file().files().front();
    keep_file_with_skipped_keys(base, base.substr(base.rfind('/') + 1));
  }
  const auto& position = (*loaded)->replication;
  loaded_position_ = (*loaded)->replication_exact ? position : std::nullopt;
  if (position && !loaded_position_) loaded_history_ = position->id;
  return true;
}

Result<> PersistenceDriver::load_aof() {
  const auto found = replay_aof();
  if (!found) return std::unexpected(found.error());
  if (*found) {
    rdb_.check_beside_aof();
  } else if (auto loaded = load_rdb(); !loaded) {  // Redis would start empty here, and later overwrite the RDB file
    return loaded;
  }
  return aof_.open();
}

void PersistenceDriver::prepare_load() {
  // A running save or rewrite would put older data on disk than the load brings. If the AOF is on, suspend() ends its rewrite.
  const auto running = context_.snapshots->running();
  const bool lone_rewrite = running == SnapshotPurpose::aof_base && aof_.file().state() == AppendOnlyFile::State::off;
  if (running == SnapshotPurpose::rdb_file || lone_rewrite) context_.snapshots->end_now();
  aof_.suspend();
  rdb_.dataset_replaced();
}

Result<> PersistenceDriver::stop_site_for_reload() {
  const SiteParts& site = context_.node->site();
  if (!site.configured) return {};
  if (context_.node->in_transaction()) return fail("ERR A site cannot reload its data inside a transaction");
  site.control->stop();
  return {};
}

Result<> PersistenceDriver::reload(const ReloadOptions& options) {
  if (context_.node->site().configured && (!options.save || !options.flush || options.merge)) {
    return fail("ERR DEBUG RELOAD takes no options at a site, because the other sites would not get the changes");
  }
  if (auto stopped = stop_site_for_reload(); !stopped) return stopped;
  if (options.save) {
    if (context_.snapshots->running()) context_.snapshots->end_now();
    if (auto written = save(); !written) return written;
  }
  const int64_t dirty = context_.node->keys().dirty();
  prepare_load();
  if (options.flush) context_.node->keys().flush(-1);
  const bool only_new = !options.flush && !options.merge;
  const LoadKind kind = options.merge ? LoadKind::merge : only_new ? LoadKind::append : LoadKind::rdb_file;
  const bool had_functions = context_.node->libraries().set().function_count() > 0;
  auto loaded = loader_.load_rdb(rdb_.path(), DatasetLoader::Expired::drop, kind);
  if (loaded && only_new && had_functions && !loaded->parts.libraries.empty())
    loaded = fail("there are functions already");
  finish_load();
  context_.node->keys().set_dirty(dirty);
  if (!loaded) {
    log::warning("Error trying to load the RDB dump, check server logs: {}", loaded.error().text);
    return fail("ERR Error trying to load the RDB dump");
  }
  log::warning("DB reloaded by DEBUG RELOAD");
  return {};
}

Result<> PersistenceDriver::reload_aof() {
  const bool on = aof_.file().state() == AppendOnlyFile::State::on;
  // BGREWRITEAOF writes the files even while the AOF is off.
  const bool written = aof_.file().state() == AppendOnlyFile::State::off && !aof_.file().manifest().empty();
  if (!on && !written) return fail("ERR Append only file is not enabled");
  if (!on && context_.node->site().configured)
    return fail("ERR A site cannot load an append only file that is not enabled");
  if (auto stopped = stop_site_for_reload(); !stopped) return stopped;
  if (on) {
    aof_.file().flush();
    aof_.disable();
  }
  context_.node->keys().flush(-1);
  Result<> loaded;
  if (on) {
    loaded = load_aof();
  } else if (auto replayed = replay_aof(); !replayed) {
    loaded = std::unexpected(replayed.error());
  }
  if (!loaded) {
    log::warning("Error trying to load the AOF files: {}", loaded.error().text);
    return fail("ERR Error trying to load the AOF files, check server logs");
  }
  context_.node->keys().set_dirty(0);
  return {};
}

// --- INFO ---

void PersistenceDriver::reset_stats() {
  rdb_.reset_stats();
  aof_.file().reset_stats();
}

std::string PersistenceDriver::info() const {
  const auto seconds = [](auto duration) { return std::chrono::duration_cast<Seconds>(duration).count(); };
  Node& node = *context_.node;
  const AppendOnlyFile& aof = aof_.file();
  const RdbSaver::Stats& rdb = rdb_.stats();
  const auto running = context_.snapshots->running();
  // A snapshot for replicas counts as a save, because tools wait for both.
  const bool saving = running && *running != SnapshotPurpose::aof_base;
  const bool on = aof.state() != AppendOnlyFile::State::off;
  const auto stats = aof.stats();
  std::string out;
  const auto line = [&](std::string_view name, const auto& value) { out += fmt::format("{}:{}\r\n", name, value); };
  line("loading", node.loading_in_place() || node.role_control().recovering() ? 1 : 0);
  line("async_loading", node.loading() && !node.loading_in_place() ? 1 : 0);
  line("current_cow_peak", 0);
  line("current_cow_size", running ? context_.snapshots->held_bytes() : 0);
  line("current_cow_size_age", 0);
  const Progress progress = context_.snapshots->keys_done();
  line("current_fork_perc", fmt::format("{:.2f}", progress.ratio().value_or(0) * 100));
  line("current_save_keys_processed", progress.done);
  line("current_save_keys_total", progress.total);
  if (running) line("current_save_eta_seconds", progress.remaining().value_or(Seconds(-1)).count());
  line("rdb_changes_since_last_save", node.keys().dirty());
  line("rdb_bgsave_in_progress", saving ? 1 : 0);
  line("rdb_last_save_time", to_unix_ms(rdb.last_save) / 1000);
  line("rdb_last_bgsave_status", rdb.last_background_ok ? "ok" : "err");
  line("rdb_last_bgsave_time_sec", rdb.last_duration.count());
  line("rdb_current_bgsave_time_sec", saving ? seconds(progress.elapsed) : -1);
  line("rdb_saves", rdb.saves);
  line("rdb_last_cow_size", rdb.last_copied_bytes);
  line("rdb_last_load_keys_expired", loader_.keys_expired());
  line("rdb_last_load_keys_loaded", loader_.keys_loaded());
  line("rdb_last_load_keys_left_out", loader_.keys_foreign());
  line("aof_enabled", on ? 1 : 0);
  line("aof_rewrite_in_progress", aof.rewriting() ? 1 : 0);
  const bool lacks_first = aof.state() == AppendOnlyFile::State::waiting_rewrite && !aof.rewriting();
  line("aof_rewrite_scheduled", aof.rewrite_scheduled() || lacks_first ? 1 : 0);
  line("aof_base_missing", aof.state() == AppendOnlyFile::State::waiting_rewrite ? 1 : 0);
  line("aof_last_rewrite_time_sec", stats.last_rewrite_duration ? seconds(*stats.last_rewrite_duration) : -1);
  line("aof_current_rewrite_time_sec",
       stats.rewrite_started ? seconds(context_.clock.now() - *stats.rewrite_started) : -1);
  line("aof_last_bgrewrite_status", stats.last_rewrite_ok ? "ok" : "err");
  line("aof_rewrites", stats.rewrites);
  line("aof_rewrites_consecutive_failures", stats.consecutive_rewrite_failures);
  line("aof_last_write_status", aof.failed() ? "err" : "ok");
  line("aof_last_cow_size", rdb.last_copied_bytes);
  const KeptData::Facts& kept = context_.kept_data.facts();
  if (disk_free_bytes_) line("disk_free_bytes", *disk_free_bytes_);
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
    line("aof_pending_rewrite", aof.rewrite_scheduled() ? 1 : 0);
    line("aof_buffer_length", aof.buffered_bytes());
    line("aof_pending_bio_fsync", aof.appended_offset() > aof.durable_offset() ? 1 : 0);
    line("aof_delayed_fsync", stats.delayed_syncs);
  }
  if (const auto& loading = node.loading()) {
    const Progress bytes = DatasetLoader::progress_of(*loading, context_.clock.wall_now() - loading->started);
    line("loading_start_time", to_unix_ms(loading->started) / 1000);
    line("loading_total_bytes", loading->total_bytes);
    line("loading_rdb_used_mem", loading->rdb_used_memory);
    line("loading_loaded_bytes", loading->loaded_bytes);
    line("loading_loaded_perc", fmt::format("{:.2f}", bytes.ratio().value_or(0) * 100));
    line("loading_eta_seconds", bytes.remaining().value_or(Seconds(1)).count());
  }
  return out;
}

}  // namespace holdfast::node
