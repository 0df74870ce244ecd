#include "node/io/replication/replication_host.h"

#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <boost/asio/post.hpp>
#include <filesystem>
#include <utility>

#include "common/base/random.h"
#include "common/base/text.h"
#include "common/hello/hello.h"
#include "common/log/log.h"
#include "node/engine/cluster_control.h"
#include "node/engine/commit_gate.h"
#include "node/engine/dataset_parts.h"
#include "node/engine/libraries.h"
#include "node/engine/link_control.h"
#include "node/engine/process_control.h"
#include "node/engine/pulse_control.h"
#include "node/engine/settings_control.h"
#include "node/formats/primitives/rdb_format.h"
#include "node/formats/rdb/rdb_reader.h"
#include "node/formats/rdb/writer_dialect.h"

namespace holdfast::node {

namespace {

ReplicationPosition position_of(const Replication::SavedPosition& saved) {
  return {saved.id, saved.offset, saved.stream_db, saved.former.id, saved.former.offset, false, saved.dialect};
}

ReplicationHost::LoadedPayload payload_of(const RdbLoad& loaded) {
  return {loaded.replication ? std::max(0, loaded.replication->stream_db) : 0, dialect_of_writer(loaded)};
}

// `header`: the position that the payload itself states, if it has been read.
bool lacks_writes(const ReplicationHost::LoadTerms& terms, const std::optional<ReplicationPosition>& header) {
  const auto& [id, offset] = terms.payload;
  if (terms.source.branch() == id) {
    // What a restore has replaced on purpose is missing all the same.
    const std::vector<Branch>& all = terms.source.branches;
    const auto restored = std::ranges::find(all.rbegin(), all.rend(), true, &Branch::supersedes);
    const History since{{restored == all.rend() ? all.begin() : std::prev(restored.base()), all.end()}, offset, offset};
    if (since.descends_from(terms.present)) return false;
  }
  const HistoryPosition former =
      header && header->id == id ? HistoryPosition{header->former_id, header->former_offset} : HistoryPosition{};
  return !History::of_redis(id, former.id, std::min(former.offset, offset) + 1, offset).descends_from(terms.present);
}

// Returns whether all that open this node's dumps open this file, too.
bool fits_dumps(const RdbLoad& loaded, const Keyspace& keys, RdbDialect dialect) {
  if (keys.required_features().producers)
    return dialect == RdbDialect::redis && loaded.version == rdb::kProducersVersion;
  const int with_expiring_fields = dialect == RdbDialect::valkey ? rdb::kMinValkeyVersion : rdb::kFieldExpiryVersion;
  return loaded.version < rdb::kFieldExpiryVersion || loaded.version == with_expiring_fields;
}

// Returns the highest database to which this command leads those that follow, or a key; 0 for most commands.
int64_t database_named(std::span<const std::string_view> argv) {
  const auto number = [&](size_t at) { return parse_int64(argv[at]).value_or(0); };
  if (argv.size() == 2 && iequals(argv[0], "select")) return number(1);
  if (argv.size() == 3 && iequals(argv[0], "move")) return number(2);
  if (argv.size() == 3 && iequals(argv[0], "swapdb")) return std::max(number(1), number(2));
  return 0;
}

}  // namespace

// The last write to the AOF was no later than the crash. The margin covers the period of the syncs, which under
// `appendfsync no` is that of the kernel.
void ReplicationHostDriver::note_aof_before_load(const NodeOptions& options, FileSystem& files) {
  boot_memory_ = std::make_unique<SharedPage>(options.dir, join_path(options.appenddirname, options.appendfilename),
                                              files.kernel());
  const std::string folder = join_path(options.dir, options.appenddirname);
  const Seconds margin(options.appendfsync == FsyncPolicy::no ? 35 : 2);
  for (const std::string& name : files.list(folder).value_or(std::vector<std::string>())) {
    struct stat facts{};
    if (!name.starts_with(options.appendfilename) || ::stat(join_path(folder, name).c_str(), &facts) != 0) continue;
    loaded_aof_synced_at_ = std::max<WallTime>(loaded_aof_synced_at_, WallTime(Seconds(facts.st_mtime) - margin));
  }
}

void ReplicationHostDriver::attach(Node& node, PersistenceDriver& persistence, SnapshotRunner& snapshots) {
  node_ = &node;
  persistence_ = &persistence;
  snapshots_ = &snapshots;
}

void ReplicationHostDriver::begin_primary_stream(int db) {
  if (stream_) node_->closed(*stream_);
  stream_ = std::make_unique<PrimarySession>(node_->server().next_client_id(), node_->role_control().primary(),
                                             node_->server().now());
  stream_->db = db < 0 ? 0 : db;
  node_->set_primary_session(stream_.get());
}

void ReplicationHostDriver::primary_connected(int descriptor) {
  stream_->connected(descriptor);
  // A partial sync undoes a restore too. It need not wait, because the snapshot is of this instant.
  if (persistence_->seal().replaced_sealed_files() && persistence_->rdb().holds_planted_data()) {
    persistence_->rdb().keep_dataset(planted_piece(), [](const auto&) {});
  }
}

KeptData::Piece ReplicationHostDriver::planted_piece() const {
  const Endpoint primary = node_->role_control().primary();
  return {.kind = "replaced",
          .label = fmt::format("backup-{}.rdb", to_unix_ms(node_->clock().wall_now())),
          .reason = fmt::format("a sync with {}:{} replaces the {} keys of the files that this node was started with",
                                primary.host, primary.port, key_count())};
}

Result<> ReplicationHostDriver::execute_from_primary(std::span<const std::string_view> argv) {
  // Otherwise the next keys would replace those of the database selected before.
  if (const int64_t db = database_named(argv); db >= node_->keys().database_count()) {
    return fail(
        "The primary uses database {}, and this node has only {}: set `databases` to the same value as on the "
        "primary",
        db, node_->keys().database_count());
  }
  if (!stream_) begin_primary_stream(0);
  stream_->last_interaction = node_->server().now();
  node_->execute_from_primary(*stream_, argv);
  return {};
}

// The commands are parsed again when they are executed, which costs far less than the cache misses that this saves.
size_t ReplicationHostDriver::prefetch_stream(std::string_view stream) {
  constexpr size_t kMaxLookahead = size_t{16} * 1024;
  if (!stream_ || stream.empty()) return 0;
  stream = stream.substr(0, kMaxLookahead);
  std::array<size_t, Node::kMaxPrefetched + 1> first_argument{};
  size_t count = 0;
  lookahead_.rewind();
  while (count < Node::kMaxPrefetched && stream.starts_with('*') &&
         lookahead_.parse_next(stream, {}) == resp::RequestParser::Status::request) {
    first_argument[++count] = lookahead_.first_argument() + lookahead_.args().size();
    stream.remove_prefix(lookahead_.consumed());
  }
  std::array<Node::Upcoming, Node::kMaxPrefetched> requests;
  const std::string_view* arguments = lookahead_.batch_args();
  for (size_t i = 0; i < count; ++i) {
    requests[i] = {&*stream_, {arguments + first_argument[i], arguments + first_argument[i + 1]}};
  }
  node_->prefetch({requests.data(), count});
  return count;
}

void ReplicationHostDriver::read_open_slots(std::string_view text) {
  if (node_->cluster() != nullptr) node_->cluster()->read_open_slots(text, false);
}

std::vector<std::string> ReplicationHostDriver::libraries() const { return node_->libraries().codes(); }

bool ReplicationHostDriver::stream_paused() const { return node_->server().paused() != server::Server::Pause::none; }

int ReplicationHostDriver::primary_stream_db() const { return stream_ ? stream_->db : 0; }

// The file never serves as both. As a hard link, the base would change when somebody copies a backup over the RDB file.
void ReplicationHostDriver::keep_payload(const std::string& file, bool as_rdb_file) {
  RdbSaver& rdb = persistence_->rdb();
  if (persistence_->aof_enabled()) {
    if (!file.empty() && payload_.whole)
      persistence_->aof().adopt_base(file, payload_.own_format, payload_.foreign_commands);
  } else if (as_rdb_file && !file.empty() && rdb.prepare_replacement()) {
    if (payload_.whole && payload_.own_format) return rdb.install_payload(file);
    rdb.schedule_save();
  }
  // The RDB file is still that of the old dataset, so a save point may be due.
  if (rdb.has_save_points()) node_->keys().set_dirty(node_->keys().dirty() + static_cast<int64_t>(key_count()));
}

void ReplicationHostDriver::load_payload(const std::string& path, LoadTerms terms,
                                         std::function<void(std::expected<LoadedPayload, LoadError>)> done) {
  ++load_number_;
  persistence_->aof().file().expect_base(path);
  // Posted, as the load runs the event loop in between, which must not happen inside another handler.
  const bool aside = terms.same_history && node_->config().load_aside && !lacks_writes(terms, std::nullopt) &&
                     !persistence_->rdb().holds_planted_data();
  load_ = [this, path, aside, terms = std::move(terms), done = std::move(done)] {
    aside ? done(load_aside(path, terms)) : check_and_load(path, terms, done);
  };
  boost::asio::post(io_.get_executor(), [this] { begin_load(); });
}

bool ReplicationHostDriver::replies_busy() const { return node_->running_script() != nullptr; }

std::vector<PulseRequest> ReplicationHostDriver::pulse_requests() const {
  return node_->pulses() == nullptr ? std::vector<PulseRequest>() : node_->pulses()->last_requests();
}

bool ReplicationHostDriver::in_command() const {
  return !node_->admission().busy().empty() || (node_->loading() && (!loads_payload_ || abandoned_));
}

bool ReplicationHostDriver::abandon_load() {
  if (node_->loading()) return false;
  ++load_number_;
  load_ = nullptr;
  abandoned_ = loads_payload_;
  return true;
}

// Does nothing while a command runs that would see its data replaced: command_ended() comes back to it. An abandoned
// check may still be on the stack.
void ReplicationHostDriver::begin_load() {
  if (!load_ || loads_payload_ || in_command()) return;
  const auto load = std::exchange(load_, nullptr);
  loads_payload_ = true;
  load();
  loads_payload_ = abandoned_ = false;
  if (load_) boost::asio::post(io_.get_executor(), [this] { begin_load(); });
}

void ReplicationHostDriver::check_and_load(const std::string& path, const LoadTerms& terms, const LoadDone& done) {
  const uint64_t keys = key_count();
  if (keys == 0) return done(load(path, terms));  // without keys to lose, the load itself is the check
  const auto sound = persistence_->loader().check_rdb(path, [this] { return !abandoned_; });
  if (!sound) return done(std::unexpected(LoadError{sound.error().text, false}));
  if (sound->keys_loaded == 0) {
    if (terms.only_with_keys) {
      return done(
          std::unexpected(LoadError{.text = fmt::format("The primary came back without any keys: the {} keys of "
                                                        "this replica are kept",
                                                        keys),
                                    .refused = true}));
    }
    log::warning("The primary is empty: this full sync will delete all {} keys on this replica.", keys);
  }
  const bool keeps = lacks_writes(terms, sound->replication) || persistence_->rdb().holds_planted_data();
  keeps ? keep_and_load(path, terms, done) : done(load(path, terms));
}

// The dump is written in the background, so that clients can read meanwhile, and the link shows that it is alive.
void ReplicationHostDriver::keep_and_load(const std::string& path, const LoadTerms& terms, const LoadDone& done) {
  // Data at an unknown offset gets a name of its own, so that no other kept file is taken for a later state of it.
  const HistoryPosition name = terms.present.written == History::kSomewhere
                                   ? HistoryPosition{node_->process().facts().run_id}
                                   : terms.present.last_write();
  const std::string_view history = name.id.view().substr(0, 8);
  const Endpoint primary = node_->role_control().primary();
  KeptData::Piece piece{
      .kind = "replaced",
      .label = fmt::format("{}-{}.rdb", history, name.offset),
      .reason = fmt::format("a full resync from {}:{} replaces {} keys, and is missing writes that this node has",
                            primary.host, primary.port, key_count()),
      .includes = fmt::format("{}-", history)};
  if (persistence_->rdb().holds_planted_data()) piece = planted_piece();
  persistence_->rdb().keep_dataset(piece, [this, path, terms, done, number = load_number_](const auto& kept) {
    if (number != load_number_) return;
    load_ = [this, path, terms, done, interrupted = kept.interrupted] {
      interrupted ? keep_and_load(path, terms, done) : done(load(path, terms));
    };
    boost::asio::post(io_.get_executor(), [this] { begin_load(); });
  });
}

std::expected<ReplicationHost::LoadedPayload, ReplicationHost::LoadError> ReplicationHostDriver::load(
    const std::string& path, const LoadTerms& terms) {
  persistence_->prepare_load();  // finish_load() restarts the AOF with a base of the new data
  log::notice("MASTER <-> REPLICA sync: Flushing old data");
  node_->keys().flush(-1, Keyspace::Free::lazily);
  const auto loaded =
      persistence_->loader().load_rdb(path, DatasetLoader::Expired::keep, LoadKind::full_sync, terms.loaded_up_to);
  if (!loaded) {
    node_->keys().flush(-1, Keyspace::Free::lazily);
    clear_parts(*node_);
    persistence_->finish_load();
    return std::unexpected(LoadError{loaded.error().text, true});
  }
  return finish_load(path, *loaded);
}

ReplicationHost::LoadedPayload ReplicationHostDriver::finish_load(const std::string& path, const RdbLoad& loaded) {
  std::error_code error;
  // In an AOF's base, any bytes after the end of the snapshot would be executed as commands.
  payload_ = {.whole = loaded.keys_foreign == 0 && std::filesystem::file_size(path, error) == loaded.bytes,
              .own_format = fits_dumps(loaded, node_->keys(), node_->config().rdb_dialect),
              .foreign_commands = dialect_of_writer(loaded) != CommandDialect::common};
  node_->keys().set_dirty(0);
  persistence_->finish_load();
  return payload_of(loaded);
}

// Implements repl-diskless-load swapdb. Needs no separate check of the file: if the load fails, the old data set stays.
std::expected<ReplicationHost::LoadedPayload, ReplicationHost::LoadError> ReplicationHostDriver::load_aside(
    const std::string& path, const LoadTerms& terms) {
  Keyspace aside(node_->keys().database_count(), node_->random(), node_->keys().by_slot());
  aside.set_arrivals(node_->keys().arrivals());
  const auto loaded = persistence_->loader().load_rdb_aside(path, aside, terms.loaded_up_to);
  if (!loaded) {
    aside.set_reclaimer(node_->keys().reclaimer());
    aside.flush(-1, Keyspace::Free::lazily);
    return std::unexpected(LoadError{loaded.error().text, false});
  }
  log::notice("MASTER <-> REPLICA sync: Swapping active DB with loaded DB");
  persistence_->prepare_load();
  node_->keys().flush(-1, Keyspace::Free::lazily);  // always lazily, as swapdb is meant to keep clients from waiting
  prepare_parts(*node_, LoadKind::full_sync);
  node_->keys().exchange(aside);
  load_parts(*node_, loaded->parts, LoadKind::full_sync);
  return finish_load(path, *loaded);
}

// A snapshot that begins during a load, as one during a script, would hold a part of the data.
bool ReplicationHostDriver::save_running() const {
  return snapshots_->running() || node_->in_transaction() || node_->loading();
}

Result<> ReplicationHostDriver::save_to_file(const std::string& path, const Replication::SavedPosition& position,
                                             bool for_valkey, std::function<void(Result<>)> done) {
  return persistence_->rdb().snapshot_for_replicas(path, -1, position_of(position), for_valkey, std::move(done));
}

Result<> ReplicationHostDriver::save_to_descriptor(int descriptor, const Replication::SavedPosition& position,
                                                   bool for_valkey, std::function<void(Result<>)> done) {
  return persistence_->rdb().snapshot_for_replicas("", descriptor, position_of(position), for_valkey, std::move(done));
}

void ReplicationHostDriver::cancel_save() {
  if (snapshots_->running() == SnapshotPurpose::transfer) snapshots_->cancel();
}

void ReplicationHostDriver::pause_writes(std::optional<Instant> until) {
  using server::Server;
  if (until) {
    node_->server().pause(Server::Pause::writes, *until, Server::PausePurpose::failover);
  } else {
    node_->server().unpause(Server::PausePurpose::failover);
  }
}

void ReplicationHostDriver::replica_synced() {
  if (LinkControl* links = node_->links()) links->replica_synced();
  if (SettingsControl* settings = node_->settings()) settings->replica_synced();
  if (on_ping_or_sync_) on_ping_or_sync_(true);
}

void ReplicationHostDriver::replicas_pinged() {
  if (on_ping_or_sync_) on_ping_or_sync_(false);
}

void ReplicationHostDriver::before_drain() {
  if (LinkControl* links = node_->links()) links->prepare_handover();
}

void ReplicationHostDriver::freeze_data(bool on) {
  using server::Server;
  node_->server().unpause(Server::PausePurpose::fence);
  if (on) node_->server().pause(server::Pause::data, Instant::max(), Server::PausePurpose::fence);
}

void ReplicationHostDriver::wait_for_copies(bool on) {
  CommitGate& gate = node_->commit_gate();
  if (on) gate.voters_have(0);
  gate.wait_for(CommitGate::Requirement::voters, on);
  if (!on) gate.gone(CommitGate::Requirement::voters);
}

void ReplicationHostDriver::copies_have(int64_t offset) {
  // One more than the offset: a node without data waits for the others, too.
  node_->commit_gate().voters_have(offset > 0 ? static_cast<uint64_t>(offset) + 1 : 0);
}

bool ReplicationHostDriver::clients_wait() {
  node_->server().mark_output();
  return node_->server().any_at_gate();
}

size_t ReplicationHostDriver::disconnect_waiting() {
  node_->server().mark_output();  // clients that were served what they had waited for, in this very turn
  return node_->commit_gate().disconnect_waiting();
}

void ReplicationHostDriver::tell_sentinels(const std::string& message) {
  node_->server().pubsub.publish(kHelloChannel, message);
}

void ReplicationHostDriver::role_changed(bool replica) {
  log::set_role(replica ? 'S' : 'M');
  if (on_role_change_) on_role_change_(replica);
}

void ReplicationHostDriver::start_site(bool complete) {
  if (on_site_start_) on_site_start_(complete);
}

void ReplicationHostDriver::stop_site() {
  if (on_site_stop_) on_site_stop_();
}

std::optional<RoleHost::AofProgress> ReplicationHostDriver::aof_progress() const {
  const AofDriver& aof = persistence_->aof();
  if (!aof.enabled()) return std::nullopt;
  return AofProgress{aof.appended_offset(), aof.file().durable_offset(), aof.durable_replication_offset().has_value()};
}

void ReplicationHostDriver::identity_changed(const Replication::SavedPosition& position) {
  if (on_identity_change_) on_identity_change_();
  persistence_->aof().note_identity(position_of(position));
}

}  // namespace holdfast::node
