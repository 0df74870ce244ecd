#include "node/io/persistence/aof_driver.h"

#include <boost/asio/post.hpp>

#include "common/log/log.h"
#include "common/process/process.h"
#include "node/engine/commit_gate.h"
#include "node/io/persistence/counted_source.h"

namespace holdfast::node {

AofDriver::AofDriver(PersistenceContext& context)
    : context_(context),
      options_(context.options),
      file_(
          context.files, context.clock, context.kept_data, file_options(),
          [this] { boost::asio::post(context_.io.get_executor(), [this] { progressed(); }); },
          [this] { return context_.current_position(); }) {}

AppendOnlyFile::Options AofDriver::file_options() const {
  AppendOnlyFile::Options options;
  options.directory = options_.dir;
  options.folder = options_.appenddirname;
  options.filename = options_.appendfilename;
  options.fsync = syncs_each_write_ ? FsyncPolicy::always : options_.appendfsync;
  // A site's rounds wait for the AOF to be synced.
  if (options.fsync == FsyncPolicy::no && !options_.site.name.empty()) options.fsync = FsyncPolicy::everysec;
  options.timestamps = options_.aof_timestamp_enabled;
  options.rdb_base = options_.aof_use_rdb_preamble;
  options.encoding.compression = options_.engine.rdb_compression;
  options.encoding.checksum = options_.rdbchecksum;
  options.incremental_sync = options_.aof_rewrite_incremental_fsync;
  if (!options_.aof_journal) options.journal_bytes = 0;
  options.on_progress = process::ask_for_time;
  options.before_manifest = [this](const std::string& base) { context_.seal.announce_base(base); };
  return options;
}

// --- Turning the AOF on and off ---

Result<> AofDriver::claim() {
  auto claimed = context_.claims.claim(FileOwner::aof);
  file_.options().folder = options_.appenddirname;  // the first claim may have changed it
  return claimed;
}

Result<> AofDriver::open() {
  if (auto opened = file_.open(context_.node->keys(), context_.snapshot_header(std::nullopt)); !opened) return opened;
  update_connection();
  return {};
}

Result<> AofDriver::close() {
  const CountedSource source(context_.node->keys(), options_.rdb_key_save_delay);
  return file_.close(source, context_.snapshot_header(context_.current_position()));
}

Result<> AofDriver::enable() {
  // A BGREWRITEAOF that began while the AOF was off would produce a base that misses the writes since then.
  if (file_.rewriting()) context_.snapshots->end_now();
  if (auto enabled = file_.enable(); !enabled) {
    log::warning("Can't switch the append-only file on: {}", enabled.error().text);
    return enabled;
  }
  update_connection();
  if (context_.snapshots->running() || context_.node->in_transaction()) {
    log::notice(
        "AOF was enabled but cannot start immediately. An AOF background was scheduled to start when possible.");
    return {};
  }
  auto started = start_rewrite();
  if (!started) disable();
  return started;
}

void AofDriver::disable() {
  file_.disable(*context_.snapshots);
  update_connection();
}

Result<> AofDriver::apply_options() {
  auto& options = file_.options();
  const auto wanted = file_options();
  options.directory = wanted.directory;
  options.rdb_base = wanted.rdb_base;
  options.encoding = wanted.encoding;
  options.incremental_sync = wanted.incremental_sync;
  file_.set_timestamps(wanted.timestamps);
  file_.set_fsync_policy(wanted.fsync);
  update_gating();
  update_refusal();
  const bool on = file_.state() != AppendOnlyFile::State::off;
  if (options_.appendonly == on || suspended_ || context_.node->loading()) return {};
  if (!options_.appendonly) {
    disable();
  } else if (!enable()) {
    return fail("Unable to turn on AOF. Check server logs.");
  }
  return {};
}

void AofDriver::suspend() {
  suspended_ = file_.state() != AppendOnlyFile::State::off;
  if (suspended_) disable();
}

void AofDriver::resume() {
  if (!std::exchange(suspended_, false) || !options_.appendonly) return;
  file_.enable_in_any_case();
  update_connection();
}

void AofDriver::adopt_base(const std::string& path, bool own_format, bool foreign_commands) {
  auto adopted = claim();
  if (adopted) adopted = file_.adopt_base(path, foreign_commands);
  if (!adopted) {
    log::warning("Can't use the full sync's RDB file as the AOF's base, so a rewrite follows: {}",
                 adopted.error().text);
  } else if (!own_format || !options_.aof_use_rdb_preamble) {
    file_.schedule_rewrite();
  }
}

void AofDriver::update_connection() {
  Node& node = *context_.node;
  const bool wanted = file_.state() != AppendOnlyFile::State::off;
  if (wanted && !connected_) node.effects().add_sink(*this, Effects::SinkKind::log);
  if (!wanted && connected_) node.effects().remove_sink(*this);
  connected_ = wanted;
  failure_known_ = file_.failed();
  update_gating();
  if (!wanted) {
    node.commit_gate().gone(CommitGate::Requirement::aof);
    stream_positions_.clear();
    synced_stream_.reset();
    recorded_stream_ = 0;
    node.replication().aof_synced(std::nullopt);
  } else {
    node.replication().aof_synced(synced_);
  }
  update_refusal();
}

// --- Appending and syncing ---

void AofDriver::feed(const Effect& effect) {
  file_.feed(effect);
  has_news_ = true;
  context_.node->server().request_turn_end();
}

void AofDriver::note_identity(ReplicationPosition position) {
  position.receipts = context_.keeps_receipts();
  file_.distrust_disk();  // an idle node may be changing its role
  if (file_.state() != AppendOnlyFile::State::off) file_.annotate(position);
}

void AofDriver::flush() {
  if (!connected_) return;
  update_gating();
  file_.note_place();
  if (std::exchange(position_wanted_, false)) file_.note_position();
  // no-appendfsync-on-rewrite applies to every kind of snapshot, because a sync would wait for any of them.
  const bool strict = options_.replication.strict;
  file_.pause_syncs(options_.no_appendfsync_on_rewrite && !strict && context_.snapshots->running());
  if (std::exchange(sync_wanted_, false)) {
    file_.sync_now();
  } else {
    file_.flush();
  }
  has_news_ = false;
  if (strict || context_.node->is_replica()) note_stream_position();
  if (file_.failed() != failure_known_) progressed();
}

void AofDriver::sync_soon() {
  sync_wanted_ = true;
  context_.node->server().request_turn_end();
}

void AofDriver::record_position() {
  position_wanted_ = true;
  context_.node->server().request_turn_end();
}

void AofDriver::sync_each_write(bool on) {
  syncs_each_write_ = on;
  file_.set_fsync_policy(file_options().fsync);
  update_gating();
}

void AofDriver::update_gating() {
  CommitGate& gate = context_.node->commit_gate();
  gate.wait_for(CommitGate::Requirement::aof, file_.gates_replies());
  gate.aof_has(file_.durable_offset());
}

void AofDriver::update_refusal() { refusal_ = file_.failed() ? std::optional(file_.misconf_text()) : std::nullopt; }

void AofDriver::progressed() {
  file_.poll_base();
  CommitGate& gate = context_.node->commit_gate();
  if (file_.failed()) {
    if (std::exchange(failure_known_, true)) return;
    ++context_.failures;
    log::warning("{}", file_.misconf_text());
    gate.disconnect_waiting();
    gate.gone(CommitGate::Requirement::aof);
    update_gating();
    return update_refusal();
  }
  if (std::exchange(failure_known_, false)) {
    log::notice("Writes to the append-only file are succeeding again");
    update_gating();
    update_refusal();
  }
  context_.node->server().refresh_now();
  gate.aof_has(file_.durable_offset());
  report_synced();
}

// Of the positions for which no sync has been requested yet, keeps only the last, because the next sync covers them all.
void AofDriver::note_stream_position() {
  const StreamPosition position{file_.appended_offset(), context_.node->replication().offset(), file_.noted_offset()};
  if (!stream_positions_.empty() && stream_positions_.back().aof > file_.sync_requested_offset()) {
    stream_positions_.back() = position;
  } else {
    stream_positions_.push_back(position);
  }
  report_synced();
}

void AofDriver::report_synced() {
  if (file_.state() != AppendOnlyFile::State::on) return;
  synced_ = file_.durable_offset();
  while (!stream_positions_.empty() && stream_positions_.front().aof <= synced_) {
    synced_stream_ = stream_positions_.front().stream;
    recorded_stream_ = stream_positions_.front().recorded;
    stream_positions_.pop_front();
  }
  context_.node->replication().aof_synced(synced_);
}

std::optional<int64_t> AofDriver::synced_replication_offset() const {
  return connected_ ? synced_stream_.value_or(0) : std::optional<int64_t>();
}

std::optional<int64_t> AofDriver::durable_replication_offset() const {
  const bool whole = file_.state() == AppendOnlyFile::State::on && !file_.lacks_base();
  return whole ? synced_replication_offset() : std::nullopt;
}

// --- Rewrites ---

Result<> AofDriver::start_rewrite() {
  auto started = claim();
  if (started)
    started = file_.start_rewrite(context_.snapshot_header(context_.current_position()), *context_.snapshots);
  if (!started) {
    ++context_.failures;
    log::warning("Can't rewrite append only file in background: {}", started.error().text);
  }
  return started;
}

Result<std::string> AofDriver::background_rewrite() {
  if (file_.rewriting()) return fail("ERR Background append only file rewriting already in progress");
  file_.try_again();
  if (context_.snapshots->running() || context_.node->in_transaction() || file_.waits_for_room()) {
    file_.schedule_rewrite();
    return "Background append only file rewriting scheduled";
  }
  if (!start_rewrite()) {
    return fail("ERR Can't execute an AOF background rewriting. Please check the server logs for more information.");
  }
  return "Background append only file rewriting started";
}

bool AofDriver::start_scheduled_rewrite(Instant now) {
  if (!file_.rewrite_wanted(now)) return false;
  (void)start_rewrite();
  return true;
}

bool AofDriver::start_automatic_rewrite(Instant now) {
  const auto growth =
      file_.automatic_rewrite_due({options_.auto_aof_rewrite_percentage, options_.auto_aof_rewrite_min_size}, now);
  if (!growth) return false;
  log::notice("Starting automatic rewriting of AOF on {}% growth", *growth);
  (void)start_rewrite();
  return true;
}

}  // namespace holdfast::node
