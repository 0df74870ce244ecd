// The data node's executor: everything that a command may touch, and the path that a request takes through it.
//
// Owns the data set, the commands, and the parts that a request passes through: its row is looked up, admission.h may
// refuse it or hold it back, MULTI may queue it, execution_unit.h runs it, statistics.h and monitors.h record it. Has
// no socket, file or clock of its own: the server passes requests in, the interfaces in Parts do the rest. Executor
// thread only; nothing here blocks except what a command asks for (DEBUG SLEEP, SAVE).
//
// Use: construct, attach() the server, add sinks, then pass requests in. closed() must be called for each session
// before the node is destroyed.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "common/handlers/dispatcher.h"
#include "common/server/activity.h"
#include "common/session/request_handler.h"
#include "common/time/clock.h"
#include "node/engine/call.h"
#include "node/engine/config.h"
#include "node/engine/effects.h"
#include "node/engine/site_parts.h"
#include "node/keyspace/command_dialect.h"
#include "node/keyspace/keyspace.h"
#include "node/replication/acknowledgements.h"
#include "node/role/role_control.h"

namespace holdfast {
class RandomSource;
}  // namespace holdfast

namespace holdfast::node::scripting {
class Interpreter;
class ScriptCache;
}  // namespace holdfast::node::scripting

namespace holdfast::node {

class ActiveExpiry;
class Admission;
class AtomicUnit;
class Blocking;
class ClusterControl;
class ConfigControl;
class Evictor;
class ForeignMigrations;
class Invalidations;
class Libraries;
class LinkControl;
class LocalExpiries;
class FlushWaits;
class LostSlots;
class MemoryAnalyses;
class MigrationPeers;
class Monitors;
class PersistenceControl;
class Prefetcher;
class ProcessControl;
class PulseControl;
class ReadEscort;
class Redirections;
class RunningScript;
class SettingsControl;
class Statistics;
class UnsyncedKeys;
class CommitGate;
class WatchTable;
struct CompactionState;
struct CompressionCount;
struct DebugSwitches;

// How far a load is, for INFO and the LOADING error.
struct LoadingState {
  WallTime started{};
  uint64_t total_bytes = 0;
  uint64_t loaded_bytes = 0;
  uint64_t rdb_used_memory = 0;  // of the server that wrote the dump, as it says
  bool aside = false;            // into another data set: the present one is served meanwhile
};

class Node final : public server::RequestHandler, private KeyspaceObserver {
 public:
  struct Parts {
    const Clock& clock;
    RandomSource& random;
    RoleControl& role;
    Acknowledgements& acknowledgements;
    Replication& replication;
    PersistenceControl& persistence;
    ProcessControl& process;
    ConfigControl& config;
    MigrationPeers& peers;
    ClusterControl* cluster = nullptr;  // null: not in cluster mode
  };

  // `table`: the commands that the node executes.
  Node(int databases, NodeConfig config, CommandTable table, Parts parts);
  ~Node() override;

  // The server must live as long as requests come.
  void attach(server::Server& server);
  server::Server& server() { return *server_; }
  const server::Server& server() const { return *server_; }

  // --- RequestHandler ---
  server::Outcome handle(server::Session& session, std::span<const std::string_view> args,
                         size_t number = kAlone) override;
  void prefetch(std::span<const Upcoming> requests) override;
  void closed(server::Session& session) override;
  void tracking_set(server::Session& session) override;
  void tracking_ends(server::Session& session) override;
  void reset(server::Session& session) override;
  std::string_view mode() const override { return parts_.cluster == nullptr ? "standalone" : "cluster"; }
  std::string_view availability_zone() const override { return config_.availability_zone; }
  std::string_view role() const override { return is_replica() ? "replica" : "master"; }
  server::Session* primary_link() override { return parts_.role.link_up() ? primary_session_ : nullptr; }
  bool kill_primary_link() override { return parts_.replication.kill_primary_link(); }
  bool unblock(server::Session& session, bool with_error) override;
  int64_t queued_commands(const server::Session& session) const override;
  size_t watched_keys(const server::Session& session) const override;
  std::string client_flags(const server::Session& session) const override;

  // Executes a command of the replication stream. The command takes the same path as a client's, but is never refused,
  // and its reply is dropped. `session` is a plain one that keeps the selected database and an open MULTI; reset() it
  // for a new stream.
  void execute_from_primary(server::Session& session, std::span<const std::string_view> args);
  // Notes a reply of that stream that is an error. Called for each command, those of a transaction included.
  void check_primary_reply(std::string_view reply, std::span<const std::string_view> args);
  // Sets the session for the primary's stream, which is listed among the clients while the link is up.
  void set_primary_session(server::Session* session) { primary_session_ = session; }
  // Executes a command of the AOF in the same way; `number` is as for handle(). Returns false if this version cannot apply
  // the command: it does not know the command, its script or one of its options, or has no such database. Then
  // session.reply() says why, until the caller clears it. Other errors are counted and logged, since they do not change
  // what later commands do.
  bool execute_from_log(server::Session& session, std::span<const std::string_view> args, size_t number = kAlone);

  // The kind of server that wrote the commands which the node replays, from its primary or from the AOF.
  CommandDialect replay_dialect() const { return replay_dialect_; }
  void set_replay_dialect(CommandDialect dialect) { replay_dialect_ = dialect; }

  // Returns the row of the command or subcommand that handles this request. If null, table().lookup_error() says why.
  CommandTable::Entry* look_up(std::span<const std::string_view> args) const {
    CommandTable::Entry* entry = commands_.look_up(args);
    return entry != nullptr ? entry : look_up_order(args);
  }

  // Does the same, but reuses the result of prefetch(); `number` is as for handle().
  CommandTable::Entry* look_up(const server::Session& session, std::span<const std::string_view> args,
                               size_t number) const;

  // --- What happens without a request ---
  // Samples rates and begins a new cycle of the active expiry. To be called every 1000/hz ms.
  void tick();
  // To be called at the end of each turn of the event loop.
  void end_turn();
  // Passes on what expiry or eviction has done: to the log, the replicas, and clients that cache keys.
  void pass_on_removals();
  // Sets the rounds of background work per second, for INFO and the expiry; configure() sets the configured number.
  void set_hz(int hz) { config_.hz = hz; }
  // Sets the progress of a load; nullopt when the load is over.
  void set_loading(std::optional<LoadingState> loading) { loading_ = loading; }
  const std::optional<LoadingState>& loading() const { return loading_; }
  // Returns whether the data set that clients see is being loaded.
  bool loading_in_place() const { return loading_ && !loading_->aside; }
  void configure(const NodeConfig& config);
  // Renames a command for rename-command. To be called before the first request.
  bool rename_command(std::string_view from, std::string_view to);

  // --- Its parts: each has a header of its own ---
  const NodeConfig& config() const { return config_; }
  const CommandTable& table() const { return commands_.table(); }
  Keyspace& keys() { return keys_; }
  const Keyspace& keys() const { return keys_; }
  Effects& effects() { return effects_; }
  server::Activity& activity() { return activity_; }
  CommitGate& commit_gate() { return *commit_gate_; }
  UnsyncedKeys& unsynced() const { return *unsynced_; }  // switched on by the commit gate
  WatchTable& watches() { return *watches_; }
  Admission& admission() { return *admission_; }
  Blocking& blocking() { return *blocking_; }
  Monitors& monitors() { return *monitors_; }
  Statistics& statistics() { return *statistics_; }
  Evictor& evictor() { return *evictor_; }
  ActiveExpiry& active_expiry() { return *active_expiry_; }
  LocalExpiries& local_expiries() { return *local_expiries_; }
  Invalidations& invalidations() { return *invalidations_; }
  Libraries& libraries() { return *libraries_; }
  FlushWaits& flush_waits() { return *flush_waits_; }
  LostSlots& lost_slots() { return *lost_slots_; }
  MemoryAnalyses& memory_analyses() { return *memory_analyses_; }
  ForeignMigrations& foreign_migrations() { return *foreign_migrations_; }
  // Returns the scripts of EVAL with their interpreter, which are created at the first call.
  scripting::ScriptCache& scripts();
  const scripting::ScriptCache* scripts_if_any() const { return scripts_.get(); }
  void forget_scripts(Keyspace::Free how);
  uint64_t script_memory() const;  // of all interpreters, which maxmemory does not count
  // Returns the share of the executor's time that the garbage of scripts calls for; 0 if there is little.
  double script_garbage_share();
  // Collects it until about `until`, and returns whether there is more.
  bool collect_script_garbage(Instant until);
  // Returns the script or function that is running, or null. It sets this itself.
  RunningScript* running_script() const { return running_script_; }
  void set_running_script(RunningScript* script) { running_script_ = script; }
  // Returns the transaction or script that is running if it can be undone, or null. It sets this itself.
  AtomicUnit* atomic_unit() const { return atomic_unit_; }
  void set_atomic_unit(AtomicUnit* unit) { atomic_unit_ = unit; }
  CompactionState& compaction() { return *compaction_; }
  CompressionCount& compression() { return *compression_; }
  DebugSwitches& debug() { return *debug_; }

  // --- What it was given ---
  const Clock& clock() const { return parts_.clock; }
  RandomSource& random() { return parts_.random; }
  RoleControl& role_control() { return parts_.role; }
  Acknowledgements& acknowledgements() { return parts_.acknowledgements; }
  Replication& replication() { return parts_.replication; }
  PersistenceControl& persistence() { return parts_.persistence; }
  ProcessControl& process() { return parts_.process; }
  ConfigControl& config_control() { return parts_.config; }
  MigrationPeers& peers() { return parts_.peers; }
  // Return null if the node is not in cluster mode.
  ClusterControl* cluster() const { return parts_.cluster; }
  Redirections* redirections() const { return redirections_.get(); }
  // Returns null if the node accepts no proxy links, as in unit tests.
  LinkControl* links() const { return links_; }
  void set_links(LinkControl& links) { links_ = &links; }
  // Returns null if the node accepts no pulse links, as in cluster mode.
  PulseControl* pulses() const { return pulses_; }
  void set_pulses(PulseControl& pulses) { pulses_ = &pulses; }
  SettingsControl* settings() const { return settings_; }  // null in unit tests
  void set_settings(SettingsControl& settings) { settings_ = &settings; }
  ReadEscort* read_escort() const { return read_escort_; }  // null in unit tests
  void set_read_escort(ReadEscort& escort) { read_escort_ = &escort; }
  SiteParts& site() { return site_; }
  const SiteParts& site() const { return site_; }
  bool is_replica() const { return parts_.role.is_replica(); }

  // --- For handlers ---
  // Records the offsets of this client's last write, for WAIT and WAITAOF.
  void note_write(server::Session& session);
  // Replies to WAITAOF: whether this node's append-only file, and how many replicas' files, hold the client's writes on
  // disk.
  void answer_waitaof(server::Session& session);

  // Ends what CLIENT CACHING has said, after a command (null: a refused one) of a client that tracks keys. It is said of
  // the next command, or of a whole transaction; other CLIENT subcommands may come between.
  static void end_caching(server::Session& session, const command::CommandInfo* command);

  // Publishes a keyspace event if notify-keyspace-events asks for its class (kNotifyGeneric ...).
  void notify(uint32_t event_class, std::string_view event, int db, std::string_view key) {
    if ((config_.notify_events & event_class) != 0) publish_event(event, db, key);
  }
  // Returns whether EXEC or a script is running. A snapshot taken now would hold a part of its changes, and the log all
  // of them once more.
  bool in_transaction() const { return effects_.held(); }
  void reset_stats();
  // Replies with an error instead of executing the command, and makes an open transaction fail. `command` may be null.
  void reject(server::Session& session, command::CommandInfo* command, std::string_view error);

 private:
  scripting::Interpreter* littered_interpreter();
  // Returns the row of SLAVEOF for an order of strict mode, which has more arguments than the row says.
  CommandTable::Entry* look_up_order(std::span<const std::string_view> args) const;

  // KeyspaceObserver: passes events on to the log, the replicas and subscribers.
  void before_change(int db, std::string_view key, const Entry* before) override;
  void expired(int db, std::string_view key) override;
  void elements_expired(int db, std::string_view key, std::span<const std::string> fields, bool gone) override;
  void missed(int db, std::string_view key) override;

  // Returns whether events are enabled that only the keyspace notices.
  bool publishes_of_keys() const { return (config_.notify_events & (kNotifyNew | kNotifyKeyMiss)) != 0; }

  // Builds the Request for these arguments and executes it.
  server::Outcome dispatch(server::Session& session, std::span<const std::string_view> args, size_t number,
                           Origin origin);
  server::Outcome execute(Request& request);
  server::Outcome run_escorted(Request& request);
  // Returns Request::flags for a client's request: the row's, with those that a script or function declares, or with
  // those of the commands that EXEC will execute.
  uint64_t flags_of(const Request& request);
  bool changes_group(const Request& request);
  // Rejects a request without a matching row.
  void reject_unknown(server::Session& session, std::span<const std::string_view> args, Origin origin);
  bool take_logged_error(std::string_view reply, std::span<const std::string_view> args);
  void publish_event(std::string_view event, int db, std::string_view key);

  NodeConfig config_;
  Parts parts_;
  server::Server* server_ = nullptr;
  CommandDialect replay_dialect_ = CommandDialect::common;
  LinkControl* links_ = nullptr;
  PulseControl* pulses_ = nullptr;
  ReadEscort* read_escort_ = nullptr;
  SiteParts site_;
  server::Activity activity_;
  Keyspace keys_;
  Effects effects_;
  server::Dispatcher<Call> commands_;
  std::unique_ptr<Prefetcher> prefetcher_;
  std::unique_ptr<UnsyncedKeys> unsynced_;
  std::unique_ptr<CommitGate> commit_gate_;
  std::unique_ptr<WatchTable> watches_;
  std::unique_ptr<Redirections> redirections_;  // null: not in cluster mode
  std::unique_ptr<Admission> admission_;
  std::unique_ptr<Blocking> blocking_;
  std::unique_ptr<Monitors> monitors_;
  std::unique_ptr<Statistics> statistics_;
  std::unique_ptr<Evictor> evictor_;
  std::unique_ptr<ActiveExpiry> active_expiry_;
  std::unique_ptr<LocalExpiries> local_expiries_;
  std::unique_ptr<Invalidations> invalidations_;
  std::unique_ptr<Libraries> libraries_;
  std::unique_ptr<FlushWaits> flush_waits_;
  std::unique_ptr<LostSlots> lost_slots_;
  std::unique_ptr<ForeignMigrations> foreign_migrations_;
  std::unique_ptr<scripting::ScriptCache> scripts_;
  RunningScript* running_script_ = nullptr;
  AtomicUnit* atomic_unit_ = nullptr;
  std::unique_ptr<CompactionState> compaction_;
  std::unique_ptr<CompressionCount> compression_;
  std::unique_ptr<DebugSwitches> debug_;
  std::unique_ptr<MemoryAnalyses> memory_analyses_;
  SettingsControl* settings_ = nullptr;
  std::optional<LoadingState> loading_;
  server::Session* primary_session_ = nullptr;
};

}  // namespace holdfast::node
