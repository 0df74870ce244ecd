#include "node/io/persistence/rdb_saver.h"

#include <boost/asio/post.hpp>
#include <filesystem>
#include <utility>

#include "common/log/log.h"
#include "common/memory/usage.h"
#include "common/process/process.h"
#include "node/formats/primitives/rdb_format.h"
#include "node/io/persistence/counted_source.h"
#include "node/io/persistence/progress_report.h"

namespace holdfast::node {

RdbSaver::RdbSaver(PersistenceContext& context, const AppendOnlyFile& aof)
    : context_(context),
      options_(context.options),
      aof_(aof),
      installer_(context.files),
      stats_{.last_save = context.clock.wall_now()},
      last_save_(context.clock.now()) {}

// --- Ownership of the RDB file ---

std::string RdbSaver::path() const {
  std::error_code error;
  const auto absolute = std::filesystem::absolute(options_.dbfilename, error);
  return error ? options_.dbfilename : absolute.string();
}

Result<> RdbSaver::claim() {
  if (options_.dbfilename.empty()) return fail("dbfilename is empty, so there is no RDB file");
  return context_.claims.claim(FileOwner::rdb);
}

KeptData::Piece RdbSaver::foreign_piece() const {
  return {.kind = "dump",
          .label = options_.dbfilename,
          .reason = "it was put in place while the node had other data, and the next save replaces it"};
}

Result<> RdbSaver::prepare_replacement() {
  if (auto claimed = claim(); !claimed) return claimed;
  if (!foreign_.is_at(path())) return {};
  // A symbolic link stays where it is, and a file with a second name survives its replacement anyway.
  const std::string real = context_.files.real_path(path()).value_or(path());
  std::error_code error;
  if (!std::filesystem::is_regular_file(real, error) || std::filesystem::hard_link_count(real, error) != 1) return {};
  if (const auto kept = context_.kept_data.take(real, foreign_piece()); !kept) return std::unexpected(kept.error());
  foreign_.clear(path());
  return {};
}

void RdbSaver::check_beside_aof() {
  if (options_.dbfilename.empty()) return;
  if (!foreign_.check_beside_aof(context_.files, path(), aof_.files(), context_.node->keys())) return;
  log::warning(
      "WARNING: {} is newer than the append-only file, and was not read: with `appendonly yes` the node loads "
      "only the AOF. To load the RDB file instead, stop the node before it writes, and move {} away",
      options_.dbfilename, options_.appenddirname);
  context_.keep_link(path(), foreign_piece());
}

void RdbSaver::dataset_loaded() {
  foreign_.remember(path());
  planted_ = context_.seal.origin() == DataOrigin::planted && total_keys(context_.node->keys()) > 0;
  restart_save_points(0);
}

// --- Saving ---

SnapshotRequest RdbSaver::request_for(SnapshotPurpose purpose, std::string path,
                                      std::optional<ReplicationPosition> position) {
  SnapshotRequest request;
  request.purpose = purpose;
  request.path = std::move(path);
  const SaveKind kind = purpose == SnapshotPurpose::transfer ? SaveKind::full_sync : SaveKind::own_file;
  request.header = context_.snapshot_header(position, kind);
  request.encoding.compression = options_.engine.rdb_compression;
  request.encoding.checksum = options_.rdbchecksum;
  request.incremental_sync = options_.rdb_save_incremental_fsync;
  if (purpose == SnapshotPurpose::rdb_file) {
    request.before_replacing = [this, wait_for_seal = context_.seal.announce_save(request.header)] {
      wait_for_seal();
      installer_.give_up();
    };
  }
  return request;
}

void RdbSaver::restart_save_points(int64_t dirty) {
  context_.node->keys().set_dirty(dirty);
  last_save_ = context_.clock.now();
  stats_.last_save = context_.clock.wall_now();
}

void RdbSaver::saved(int64_t dirty_left) {
  planted_ = holds_planted_data();
  restart_save_points(dirty_left);
  stats_.last_background_ok = true;
  ++stats_.saves;
  foreign_.clear(path());
  if (aof_.state() == AppendOnlyFile::State::on) ForeignRdb::touch_aof(aof_.files().back());
}

bool RdbSaver::saves_at_shutdown() const {
  const bool all_in_aof = aof_.state() == AppendOnlyFile::State::on && context_.node->keys().dirty() == 0;
  return has_save_points() && !(all_in_aof && foreign_.beside_aof());
}

Result<> RdbSaver::save() {
  const auto running = context_.snapshots->running();
  if (running && *running != SnapshotPurpose::aof_base) return fail("ERR Background save already in progress");
  // In the middle of a transaction, the dataset is ahead of the replication stream.
  return save_now(context_.node->in_transaction() ? std::nullopt : context_.current_position());
}

// This RDB file has no replication position: FLUSHALL is not in the stream yet, and a replica that misses it must not
// be able to continue from the file.
void RdbSaver::flushed_all() {
  if (context_.snapshots->running() == SnapshotPurpose::rdb_file) context_.snapshots->end_now();
  installer_.give_up();
  if (has_save_points()) (void)save_now(std::nullopt);  // a failure is logged, and the changes remain unsaved
}

Result<> RdbSaver::save_now(std::optional<ReplicationPosition> position) {
  Result<> written = prepare_replacement();
  if (written) written = write_snapshot_now(position);
  if (!written) {
    ++context_.failures;
    log::warning("Error saving DB on disk: {}", written.error().text);
    return fail("ERR");  // unlike a failed background save, this does not stop writes, because the caller sees it
  }
  log::notice("DB saved on disk");
  saved(0);
  return {};
}

Result<> RdbSaver::write_snapshot_now(std::optional<ReplicationPosition> position) {
  Keyspace& keys = context_.node->keys();
  const CountedSource counted(keys, options_.rdb_key_save_delay);
  const uint64_t total = total_keys(keys);
  const Instant begun = context_.clock.now();
  ProgressReport report;
  report.begin(begun);
  SnapshotRequest request = request_for(SnapshotPurpose::rdb_file, path(), position);
  if (const UseRules uses = request.header.uses; uses.opcode != 0) {
    request.use_of = [&keys, uses](int db, std::string_view key) {
      return uses.of(keys.find_raw(db, key)->access(), to_unix_ms(keys.now()));
    };
  }
  request.on_progress = [&] {
    process::ask_for_time();
    const Instant now = context_.clock.now();
    if (report.due(now)) report.tell(now, saving_text("Saving", {counted.seen(), total, now - begun}));
  };
  const auto written = write_snapshot(context_.files, counted, request);
  report.end();
  context_.seal.save_ended(written.has_value());
  return written ? Result<>() : std::unexpected(written.error());
}

Result<std::string> RdbSaver::background_save(bool schedule) {
  const auto running = context_.snapshots->running();
  if (running == SnapshotPurpose::rdb_file || (running == SnapshotPurpose::transfer && !schedule)) {
    return fail("ERR Background save already in progress");
  }
  if (running && !schedule) {
    return fail(
        "ERR Another child process is active (AOF?): can't BGSAVE right now. Use BGSAVE SCHEDULE in order to schedule a "
        "BGSAVE whenever possible.");
  }
  if (running || context_.node->in_transaction()) {
    save_scheduled_ = true;
    return "Background saving scheduled";
  }
  if (!start_background_save()) return fail("ERR");
  return "Background saving started";
}

Result<std::string> RdbSaver::cancel_save() {
  if (context_.snapshots->running() == SnapshotPurpose::rdb_file) {
    log::notice("Cancelling the background save at a client's request");
    context_.snapshots->cancel();
    return "Background saving cancelled";
  }
  if (std::exchange(save_scheduled_, false)) return "Scheduled background saving cancelled";
  return fail("ERR Background saving is currently not in progress or scheduled");
}

bool RdbSaver::start_scheduled_save() {
  if (!std::exchange(save_scheduled_, false)) return false;
  (void)start_background_save();
  return true;
}

void RdbSaver::start_automatic_save(Instant now) {
  const SaveState state{context_.node->keys().dirty(), last_save_, last_try_, stats_.last_background_ok};
  const SavePoint* due = due_save_point(options_.save, state, now);
  if (due == nullptr) return;
  log::notice("{} changes in {} seconds. Saving...", due->changes, due->after.count());
  (void)start_background_save();
}

Result<> RdbSaver::start_background_save() {
  last_try_ = context_.clock.now();
  const auto finished = [this, dirty_before = context_.node->keys().dirty()](const SnapshotResult& result) {
    note_cost(result);
    context_.seal.save_ended(result.outcome.has_value());
    if (result.outcome) return saved(context_.node->keys().dirty() - dirty_before);
    if (!result.cancelled) background_save_failed();
  };
  auto started = prepare_replacement();
  if (started) {
    started = context_.snapshots->start(request_for(SnapshotPurpose::rdb_file, path(), context_.current_position()),
                                        finished);
  }
  if (!started) {
    log::warning("Can't save in background: {}", started.error().text);
    background_save_failed();
  }
  return started;
}

void RdbSaver::note_cost(const SnapshotResult& result) {
  stats_.last_duration = std::chrono::duration_cast<Seconds>(result.duration);
  stats_.last_copied_bytes = result.copied_bytes;
}

void RdbSaver::background_save_failed() {
  ++context_.failures;
  stats_.last_background_ok = false;
}

// --- For replication ---

Result<> RdbSaver::snapshot_for_replicas(const std::string& path, int descriptor, const ReplicationPosition& position,
                                         bool for_valkey, std::function<void(Result<>)> done) {
  const RdbDialect dialect = for_valkey ? RdbDialect::valkey : RdbDialect::redis;
  const int version = rdb_version_for(context_.node->keys(), dialect);
  if (version == rdb::kProducersVersion) {
    log::notice(
        "Some streams have producer state (XADD IDMP), so the snapshot uses RDB version {}, which replicas running "
        "Redis before 8.6 reject",
        version);
  } else if (version == rdb::kFieldExpiryVersion) {
    log::notice(
        "Some hash fields have an expiry, so the snapshot uses RDB version {}, which replicas running Redis "
        "before 7.4 reject",
        version);
  }
  SnapshotRequest request = request_for(SnapshotPurpose::transfer, path, position);
  request.header.dialect = dialect;
  request.descriptor = descriptor;
  return context_.snapshots->start(request, [this, done = std::move(done)](const SnapshotResult& result) {
    note_cost(result);
    done(result.outcome);
  });
}

Result<> RdbSaver::snapshot_for_site(int descriptor, std::function<void(Result<>)> done) {
  SnapshotRequest request;
  request.purpose = SnapshotPurpose::transfer;
  request.descriptor = descriptor;
  request.header = context_.snapshot_header(std::nullopt, SaveKind::site_sync);
  request.encoding.compression = options_.engine.rdb_compression;
  log::notice("Site sync: starting a snapshot for another site");
  return context_.snapshots->start(request, [this, done = std::move(done)](const SnapshotResult& result) {
    note_cost(result);
    done(result.outcome);
  });
}

void RdbSaver::install_payload(const std::string& payload) {
  foreign_.forget();  // otherwise the payload would look like a restored backup
  context_.seal.announce_payload(payload);
  installer_.keep(payload, path());
}

bool RdbSaver::holds_planted_data() const { return planted_ && context_.node->keys().dirty() == 0; }

void RdbSaver::keep_dataset(const KeptData::Piece& piece, std::function<void(const Kept&)> done) {
  const auto later = [this, done](const Kept& result) {
    boost::asio::post(context_.io.get_executor(), [done, result] { done(result); });
  };
  KeptData& kept = context_.kept_data;
  const bool planted = holds_planted_data();
  if (!planted && kept.holds(piece)) return later({});
  if (!planted && !has_save_points() && !options_.appendonly && !options_.kept_data.without_persistence) {
    log::warning(
        "The dataset is not kept, although {}. Persistence is off; set kept-data-without-persistence to keep such data",
        piece.reason);
    return later({});
  }
  context_.snapshots->end_now();
  const auto target = kept.prepare(piece, memory::used_bytes() / 2);
  if (!target || target->empty()) return later({.path = target});
  const auto finished = [this, &kept, piece, planted, path = *target, later](const Result<>& outcome) {
    outcome ? kept.added(path, piece) : kept.failed(outcome.error(), piece);
    planted_ = false;
    if (outcome && planted) {
      log::warning(
          "If the files that this node started with were meant to replace the group's data, copy {} to the primary's "
          "kept-data directory and run there: DATASET RESTORE kept-data/{}",
          path, path.substr(path.rfind('/') + 1));
    }
    later({.path = outcome ? Result<std::string>(path) : std::unexpected(outcome.error())});
  };
  const SnapshotRequest request = request_for(SnapshotPurpose::kept, *target, context_.current_position());
  const auto started = context_.snapshots->start(request, [finished, later](const SnapshotResult& result) {
    result.cancelled ? later({.interrupted = true}) : finished(result.outcome);
  });
  if (!started) finished(started);
}

}  // namespace holdfast::node
