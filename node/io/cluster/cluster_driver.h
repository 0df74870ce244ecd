// Drives the cluster core and ClusterRole: passes on the events of the bus, the clock and commands, and carries out
// their decisions.
//
// Decides nothing about the cluster. While nodes.conf is being saved, messages wait for that, and all else goes on; the
// newest state is saved next. Only orders wait for the disk, those that redirect a slot aside. Executor thread only.
//
// Call open() before RoleMachine::start(), start() once the dataset is loaded, and tick() ten times a second. The bus runs
// from open() on, but the role and the keys change only after start().
#pragma once

#include <boost/asio/io_context.hpp>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/base/endpoint.h"
#include "common/fs/file_system.h"
#include "common/net/resolver.h"
#include "common/net/timer.h"
#include "common/process/state_file.h"
#include "common/time/clock.h"
#include "node/cluster/core/cluster.h"
#include "node/cluster/role/cluster_role.h"
#include "node/cluster/slots/slot_set.h"
#include "node/engine/cluster_control.h"
#include "node/engine/lost_slots.h"
#include "node/engine/node.h"
#include "node/io/cluster/cluster_bus.h"
#include "node/io/cluster/unsent_messages.h"
#include "node/io/role/role_driver.h"
#include "node/options/node_options.h"

namespace holdfast::node {

class ClusterDriver final : public ClusterControl, private ClusterBus::Handler, private ClusterRole::Host {
 public:
  struct Environment {
    boost::asio::io_context& io;
    const Clock& clock;
    FileSystem& files;
    const NodeOptions& options;
    RoleDriver& replication;
    net::Encryption& encryption;  // used if the options say so
  };

  explicit ClusterDriver(const Environment& environment);
  ~ClusterDriver() override;

  void attach(Node& node) {
    node_ = &node;
    lost_slots_ = &node.lost_slots();
  }
  // Returns what deletes the keys of lost slots: background work for the driver's owner.
  LostSlots& lost_slots() { return *lost_slots_; }
  // Reads nodes.conf and locks it, and opens the bus. After an error the process must end.
  Result<> open();
  // Returns whom this node followed when it ended, if it is a replica.
  std::optional<Endpoint> primary() const;
  // Tells the core that the dataset is loaded. After an error the process must end.
  Result<> start();
  // Fails if the options have changed in a way that the open bus cannot follow.
  Result<> check_options() const;
  void configure();  // after a change of options
  void tick();
  // Saves what has not been saved yet. To be called before the process exits.
  void close();

  const cluster::Cluster& cluster() const override { return *core_; }
  bool joined() const override { return role_ && role_->started(); }
  Result<std::string> order(const cluster::Order& order) override;
  void key_migrated(unsigned slot) override;
  void copy_open_slots(const cluster::SlotStates& states) override;
  void publish(std::string_view channel, std::string_view message, bool to_shard) override;
  std::vector<LinkRow> links() const override;
  size_t link_bytes() const override { return bus_.memory_bytes(); }
  size_t unsent_bytes() const override { return unsent_.memory_bytes(); }
  uint64_t buffer_limit_exceeded() const override { return bus_.closed_over_limit(); }
  void leave() override;
  bool leaving() const override { return joined() && core_->leaving(); }
  void drop_messages(int type) override { core_->drop_messages(type); }
  void kill_links(const cluster::NodeId& member, bool to, bool from) override;

 private:
  cluster::LinkId accepted(const std::string& peer_ip, const std::string& local_ip) override;
  void link_up(cluster::LinkId link, const std::string& local_ip) override;
  void link_down(cluster::LinkId link, cluster::LinkEnd how) override;
  void heard(cluster::LinkId link) override { core_->heard(link, env_.clock.now()); }
  void received(cluster::LinkId link, const cluster::Message& message) override;

  cluster::Surroundings around() const override;
  void act(cluster::Actions actions) override;
  bool in_command() const override;
  cluster::SlotSet slots_with_keys() const override;
  void flush() override;
  void discard_keys(const cluster::SlotSet& slots) override;
  void report(const Notice& notice) override;

  void save();
  void saved(const Result<>& result);
  void carry_out(std::vector<cluster::Effect>& effects);
  void finish(cluster::Actions& actions);
  void replicate(const cluster::SlotStates& states);
  void look_up(const std::string& hostname);
  void empty_returned_slots();
  void finish_saving();
  void arm_timer();
  void look() override { act(core_->advance(around())); }
  bool silent() const;
  void transmit(cluster::SendBytes send);
  void end_silence();
  void keep_back(std::vector<cluster::SendBytes>& queue, cluster::SendBytes send);
  void break_links(std::set<cluster::LinkId> links);

  Environment env_;
  Node* node_ = nullptr;
  process::StateFile file_;                // nodes.conf, locked against other processes, including redis-server
  std::shared_ptr<Instant> running_save_;  // when it began; null while no save runs
  ClusterBus bus_;
  UnsentMessages unsent_;
  uint16_t bus_port_ = 0;  // as opened
  bool tls_bus_ = false;
  std::unique_ptr<cluster::Cluster> core_;
  std::optional<ClusterRole> role_;  // from open() on
  LostSlots* lost_slots_ = nullptr;
  std::optional<Error> save_error_;                               // of the last save
  std::shared_ptr<const std::string> content_;                    // to be saved once the save that runs has ended
  std::vector<cluster::SendBytes> behind_save_, behind_content_;  // what leaves after these
  std::vector<cluster::SendBytes> behind_hang_;                   // delayed while silent()
  bool save_binds_ = false, content_binds_ = false;               // messages wait for it
  size_t kept_back_bytes_ = 0;
  std::set<cluster::LinkId> lossy_;  // links that have lost messages to that limit
  net::Resolver resolver_;
  net::Timer timer_;
  Instant timer_due_ = Instant::max();
};

}  // namespace holdfast::node
