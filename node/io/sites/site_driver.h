// Assembles active-active replication, and runs a SiteMachine while the node is a site's confirmed primary. Executor
// thread only. See docs/internals/sites.md.
//
// Sockets, timers and the end of a turn only schedule a step, because all of them can occur in the middle of a command.
// site_driver.cc has the steps and the machine's environment, and site_commands.cc the interface to commands.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "common/net/timer.h"
#include "node/engine/node.h"
#include "node/engine/site_control.h"
#include "node/io/background/background_driver.h"
#include "node/io/sites/outdated_keys.h"
#include "node/io/sites/site_connections.h"
#include "node/io/sites/site_group.h"
#include "node/io/sites/site_sync.h"
#include "node/io/sites/site_waits.h"
#include "node/options/node_options.h"
#include "node/sites/replay/site_replayer.h"
#include "node/sites/store/hidden_key_scan.h"
#include "node/sites/store/site_dataset.h"
#include "node/sites/writes/site_recorder.h"

namespace holdfast::node {

class ReplicationLog;

class SiteDriver final : public SiteControl, private sites::SiteEnvironment {
 public:
  // All of these must outlive the driver.
  struct Parts {
    const NodeOptions& options;
    const access::Passwords& file_passwords;
    net::Encryption& tls;
    FileSystem& files;
    Node& node;
    server::Server& server;
    RoleMachine& role;
    ReplicationLog& stream;
    ReplicationHostDriver& host;
    PersistenceDriver& persistence;
    SnapshotRunner& snapshots;
    BackgroundDriver& background;
  };

  // Enters itself in node.site().
  explicit SiteDriver(const Parts& parts);

  // Call it before the dataset is loaded, and whenever an option has changed.
  void configure();
  // Refuses a new site-name under which this primary would drop its site state.
  Result<> check_name() const;
  // Returns the time that slow merges and sweeps have taken since the previous turn.
  Nanos end_turn() {
    if (machine_ != nullptr) wake();
    return std::exchange(slow_task_time_, {});
  }
  void tick();

  // --- SiteControl.
  SiteFacts facts() const override;
  bool forwards(std::string_view channel) const override;
  void forward(const sites::Publication& publication) override;
  SiteService service() const override;
  bool prepare_eviction() override;
  void readiness_announced(std::string_view body) override;
  void hello(server::Session& session, std::string_view greeting) override;
  void wait(server::Session& session, Millis timeout) override;
  void join(server::Session& session, std::string_view peer) override;
  void forget(server::Session& session, std::string_view peer) override;
  bool unblock(server::Session& session, std::string_view error) override { return waits_.unblock(session, error); }
  void stop() override;
  void detach() override;
  bool begin_drain() override;
  bool drain() override;

 private:
  // --- site_driver.cc
  void wake();
  void schedule(Instant due);
  void step();
  bool run_parts();
  template <class Work>
  bool run_as_task(const Work& work);
  bool within_command() const;
  bool may_propagate() const;
  bool is_named_primary() const { return !settings_.name.empty() && !node_.is_replica(); }
  void update_machine();
  bool name_differs() const;
  bool keeps_state() const;
  void settle_name();
  void drop_state();
  sites::Eviction eviction() const;
  void promoted();
  void demoted();
  void sync_installed(const Result<>& result);
  sites::SiteOptions machine_options() const;
  uint64_t metadata_limit() const;

  // --- site_commands.cc
  Result<> check_active() const;
  Result<> prepare_command();
  std::vector<std::string> linked_peers() const;

  // --- SiteEnvironment.
  Instant now() const override { return node_.clock().now(); }
  WallTime wall_now() const override;
  RandomSource& random() override { return node_.random(); }
  void log(Notice::Level level, std::string_view line) override;
  uint64_t epoch() const override { return group_.epoch(); }
  bool replicas_have_site_name() const override { return group_.replicas_have_site_name(); }
  bool repeats_writes() const override { return group_.repeats_writes(); }
  void propagate(std::string_view record) override;
  void share_undelivered_keys(std::string_view update) override;
  int64_t request_durability() override { return group_.request_durability(); }
  sites::Durability durability(int64_t offset) const override { return group_.durability(offset); }
  bool begin_merge() override;
  void end_merge() override { dataset_.end_merge(); }
  void announce_time(WallTime time) override;
  std::optional<WallTime> announced_time() const override { return dataset_.announced_time().at(now()); }
  void deliver(const sites::Publication& publication) override;
  void announce_readiness(const sites::Readiness& readiness) override;
  sites::Continuity& continuity() override { return continuity_; }
  sites::ConnectionId dial(std::string_view peer, std::string greeting) override;
  void send(sites::ConnectionId id, std::string message) override { connections_.send(id, message); }
  bool has_room(sites::ConnectionId id) const override { return connections_.has_room(id); }
  void close(sites::ConnectionId id) override;
  void send_snapshot(sites::ConnectionId id) override { sync_.send_snapshot(id); }
  void receive_snapshot(sites::ConnectionId id, std::string_view piece, bool last) override {
    sync_.receive_snapshot(id, piece, last);
  }

  const Parts parts_;
  Node& node_;
  const SiteSettings& settings_;
  SiteDataset dataset_{node_};
  SiteRecorder recorder_{dataset_};
  SiteReplayer replayer_{dataset_};
  SiteWaits waits_{node_};
  HiddenKeyScan hidden_keys_;
  OutdatedKeys outdated_keys_;
  SiteGroup group_;
  SiteConnections connections_;
  SiteSync sync_;
  sites::Continuity continuity_;
  std::unique_ptr<sites::SiteMachine> machine_;
  const SlicePlanner::TaskId sweep_task_;

  net::Timer timer_;
  Instant stepped_at_{};
  Instant step_due_ = Instant::max();
  Nanos slow_task_time_{0};
  bool stepping_ = false;

  sites::SiteOptions applied_;  // to the machine
  bool options_changed_ = false;
  bool detached_ = false;             // The next machine founds a new dataset.
  bool must_propagate_drop_ = false;  // The replicas and the AOF still have a site state that this primary has dropped.
  bool name_removed_ = false;         // CONFIG SET has removed the site-name, which tells the node to leave its site.
  bool has_been_replica_ = false;
  bool warned_of_name_ = false, warned_of_eviction_ = false;
  bool has_evicted_too_much_ = false;  // This cache has evicted keys that a peer must keep.
  bool drain_has_sent_all_ = false;
  uint64_t syncs_ = 0;
  sites::PublicationCounts publications_;  // apart from those of the current machine
};

}  // namespace holdfast::node
