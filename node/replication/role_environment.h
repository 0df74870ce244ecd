// Everything that RoleMachine and StrictMachine can see and do. The node implements these interfaces in node/io, and
// the simulators implement them over a simulated network, so both run the same decisions.
//
// Actions are calls rather than returned values, because a decision often depends on the outcome of the action before
// it: a promise counts only once it is on disk, and a role cannot change if a load refuses to stop.
#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/random.h"
#include "common/hello/pulse.h"
#include "common/log/notice.h"
#include "common/quorum/identity.h"
#include "common/resp/reply.h"
#include "node/replication/boot_memory.h"
#include "node/replication/member_state.h"
#include "node/replication/replication.h"
#include "node/replication/replication_log.h"

namespace holdfast {
class FileSystem;
}

namespace holdfast::node {

// The node's clients, dataset and AOF.
class RoleHost {
 public:
  virtual ~RoleHost() = default;

  virtual void role_changed(bool replica) = 0;  // updates the server log's role letter, blocked clients and expiry
  // Notes the primary that this node follows, if any, for CONFIG GET and CONFIG REWRITE.
  virtual void primary_changed(const std::optional<Endpoint>& primary) = 0;
  // Makes the next start follow that primary too, as a sentinel's CONFIG REWRITE does.
  virtual void save_role() {}
  // Writes the new replication ID and offset to the AOF, so that a restart finds them.
  virtual void identity_changed(const Replication::SavedPosition& position) = 0;
  // Begins a new stream from the primary, with this database selected and no transaction open.
  virtual void begin_primary_stream(int db) = 0;
  virtual int primary_stream_db() const = 0;
  virtual bool has_data() const = 0;  // the dataset has keys
  // Returns whether the event loop runs inside an unfinished command, such as a long script or DEBUG RELOAD.
  virtual bool in_command() const = 0;
  // Returns whether that command is a script, so that sentinels get -BUSY and count this node as silent.
  virtual bool replies_busy() const { return false; }
  // Returns the last request on each sentinel's pulse link.
  virtual std::vector<PulseRequest> pulse_requests() const { return {}; }
  // Pauses writes for a handover, independently of all other pauses. An empty `until` ends the pause.
  virtual void pause_writes(std::optional<Instant> until) = 0;
  // Disconnects the clients whose writes were executed but not acknowledged, and returns their number.
  virtual size_t disown_writes() = 0;
  virtual void replica_synced() = 0;  // a replica has finished a full or partial sync

  // --- Strict mode.
  virtual void before_drain() = 0;  // the last moment at which something can enter the stream before a planned failover
  // Stops expiry and eviction, and makes writes wait while the WriteStatus says so. Each call re-examines them.
  virtual void freeze_data(bool on) = 0;
  // Returns the replication offset up to which the AOF is on disk; empty unless an AOF holds the whole dataset.
  virtual std::optional<int64_t> durable_replication_offset() const = 0;
  // Returns the offset at which a restart would find that AOF. It can be lower, because the AOF has no markers or messages.
  virtual int64_t recorded_replication_offset() const = 0;
  // Returns the offset at which a restart finds the AOF once all that it was given is written. It is empty while the AOF
  // has yet to be given the changes of this turn.
  virtual std::optional<int64_t> flushed_replication_offset() const { return std::nullopt; }
  // Returns a time before which the previous process had synced all its writes to the AOF.
  virtual WallTime loaded_aof_synced_at() const { return {}; }
  virtual BootMemory* boot_memory() { return nullptr; }
  // Makes the AOF record the replication offset at the end of this turn, even if no command has changed data.
  virtual void record_position() = 0;
  // Makes the AOF sync at the end of this turn, unless appendfsync is `no`, and updates the durable offset.
  virtual void sync_log_soon() = 0;
  // Makes replies to writes wait for the AOF's fsync, whatever appendfsync says.
  virtual void sync_each_write(bool on) = 0;
  // Makes replies wait until enough voters have the data that they depend on. Turning this off releases them.
  virtual void wait_for_copies(bool on) = 0;
  virtual void copies_have(int64_t offset) = 0;  // enough voters have the stream up to this offset
  virtual bool clients_wait() = 0;               // some client's reply is waiting
  // Disconnects the clients whose replies wait, since their outcome is unknown. Returns their number.
  virtual size_t disconnect_waiting() = 0;
  virtual void tell_sentinels(const std::string& message) = 0;  // publishes on the hello channel

  // --- Sites. The first two alternate, and are called with or without a site-name. They must not propagate anything.
  // The node is now a confirmed primary. `complete`: it has every write that its site has sent to other sites.
  virtual void start_site(bool /*complete*/) {}
  virtual void stop_site() {}  // The role is about to change, or the node is about to be fenced.
  virtual bool awaits_site_sync() const { return false; }  // The node has a site-name, but no site state yet.
  struct AofProgress {
    AofOffset appended{}, synced{};
    bool has_base = true;  // A restart would find the whole dataset.
  };
  virtual std::optional<AofProgress> aof_progress() const { return std::nullopt; }  // empty without an AOF
};

// The node's connections to other processes, its timers and its server log.
class RoleLinks {
 public:
  virtual ~RoleLinks() = default;

  // --- The link to the primary.
  struct Link {
    LinkState state = LinkState::none;
    bool loading = false;  // a full sync's RDB file is being checked or loaded
    bool halted = false;   // a command could not be applied (replica-stop-on-unapplied)
    std::optional<Instant> last_io;
  };
  virtual Link link() const = 0;
  virtual void start_link(const Endpoint& primary) = 0;
  virtual void stop_link() = 0;
  virtual bool kill_primary_link() = 0;  // the link reconnects; returns false if there is no connection
  // Gives up a full sync; start_link() or stop_link() must follow. Returns false if it is already replacing the dataset.
  virtual bool abandon_load() = 0;
  virtual void retry_load_soon() = 0;  // the cause of a failed load may be gone

  // --- The replicas.
  virtual std::vector<ReplicaRow> replicas() const = 0;
  virtual std::vector<uint64_t> replica_connections() const = 0;
  virtual bool enough_good_replicas() const = 0;  // min-replicas-to-write
  virtual void disconnect_replicas(std::string_view reason) = 0;
  virtual void ask_for_acks() = 0;
  virtual void end_waits() = 0;  // ends WAIT and WAITAOF with an error
  // Returns the voter IDs of the online replicas, and disconnects the others so that they introduce themselves again.
  virtual std::vector<RunId> online_voters() = 0;
  virtual void voters_changed() = 0;
  virtual void answer_greetings() = 0;  // of the replicas that greeted this node while it was fenced

  // --- Other connections, which are named by their client IDs.
  // Returns how long ago this machine last heard from the peer, whether or not the process has read the bytes.
  virtual std::optional<Nanos> silence_of(uint64_t connection) const = 0;
  virtual void close_connection(uint64_t connection) = 0;
  virtual bool is_own_host(std::string_view host) const = 0;
  virtual bool listens_on(std::string_view host) const = 0;  // considers `bind` too
  // Sends ROLE and INFO replication to another node. Calls `done` later, unless cancel_question() comes first.
  using Answered = std::function<void(Result<std::span<const resp::Reply>>)>;
  virtual void ask_role(const Endpoint& node, Answered done) = 0;
  virtual void cancel_question() = 0;

  // Calls `due` from the event loop after the delay, unless the same timer is started again or stopped first.
  enum class Timer : uint8_t { strict, greeting, handover, takeover, recovery, isolation, count };
  virtual void start_timer(Timer timer, Nanos delay, std::function<void()> due) = 0;
  virtual void stop_timer(Timer timer) = 0;
  virtual void report(const Notice& notice) = 0;
};

struct RoleEnvironment {
  const Clock& clock;
  RandomSource& random;
  FileSystem& files;
  const ReplicationConfig& config;
  ReplicationLog& stream;
  RoleHost& host;
  RoleLinks& links;
  MemberFile& member_file;

  template <class... Args>
  void notice(fmt::format_string<Args...> format, Args&&... args) const {
    links.report({Notice::Level::notice, fmt::format(format, std::forward<Args>(args)...)});
  }
  template <class... Args>
  void warning(fmt::format_string<Args...> format, Args&&... args) const {
    links.report({Notice::Level::warning, fmt::format(format, std::forward<Args>(args)...)});
  }
};

}  // namespace holdfast::node
