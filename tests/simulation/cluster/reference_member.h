// A simulated node that is not ours: the rules of a cluster as redis-server 7.0 has them, in their plainest form, with its
// delays and without its bugs. It shares the table of members and the messages with ours, and no decision.
#pragma once

#include <array>
#include <map>
#include <set>

#include "node/cluster/core/table_editor.h"
#include "tests/simulation/cluster/invariants.h"
#include "tests/simulation/cluster/member.h"

namespace holdfast::cluster_simulation {

class ReferenceMember final : public Member {
 public:
  struct World {
    Simulation& simulation;
    Sockets& sockets;
    Invariants& invariants;
    uint64_t& takeovers;    // counts the elections that were won
    Millis tick_offset{0};  // between the timers of two hosts that start together
  };

  ReferenceMember(size_t host, NodeId id, Millis node_timeout, World& world)
      : Member(host, id, world.simulation), timeout_(node_timeout), world_(world) {}

  bool is_ours() const override { return false; }
  void start() override;
  void crash(bool with_host) override;
  std::optional<std::string> order(const cluster::Order& order) override;

  void accepted(Connection connection, size_t from) override;
  void opened(Connection connection) override;
  void ended(Connection connection, bool refused) override;
  void received(Connection connection, const Bytes& bytes) override;

  bool serves(unsigned slot) const override;
  bool is_primary() const override { return !table_->myself().is_replica(); }
  NodeId owner(unsigned slot) const override;
  bool state_ok() const override { return table_->ok(); }
  bool sees_down(const NodeId& other) const override { return is_down(*table_, other); }
  std::optional<NodeId> primary() const override { return table_->myself().primary; }
  uint64_t config_epoch() const override { return table_->myself().config_epoch; }
  std::string shown() const override;

 private:
  struct Peer {
    Connection link = 0;
    bool up = false;
    Instant link_made, data_received, pong_received;
    std::optional<Instant> ping_sent, failed_at, voted_at;
    std::map<NodeId, Instant> reports;
    SlotSet disowned;
  };

  Instant now() const { return world_.simulation.now(); }
  cluster::Member& me() { return edit_->myself(); }
  cluster::Member* head_of(cluster::Member& member);
  bool is_voter(const cluster::Member& member) const { return !member.is_replica() && member.slot_count > 0; }
  size_t majority() const;

  void tick();
  void tend_links();
  void update_state();
  void judge(cluster::Member& member, Peer& peer);
  void stand_for_election();
  void win();
  void take_claims(cluster::Member& claimant, const SlotSet& claims, uint64_t epoch);
  void hear_claims(cluster::Member& sender, const cluster::Header& header);
  void vote(cluster::Member& candidate, const cluster::Header& header);
  void follow(const NodeId& primary);
  void save();

  cluster::Header header(cluster::MessageType type) const;
  void send(Connection connection, cluster::MessageType type, decltype(cluster::Message::body) body = {},
            uint8_t flags = 0);
  void send_all(cluster::MessageType type, const decltype(cluster::Message::body)& body = {}, uint8_t flags = 0);

  const Nanos timeout_;
  World& world_;
  std::unique_ptr<cluster::Table> table_;
  std::unique_ptr<cluster::TableEditor> edit_;
  std::map<NodeId, Peer> peers_;
  std::map<Connection, NodeId> links_;  // those of ours
  Instant started_;
  Instant minority_until_;  // not ok before
  unsigned ticks_ = 0;

  // An election.
  std::optional<Instant> stand_at_;
  uint64_t election_ = 0;
  int64_t rank_ = 0;
  Instant next_try_, votes_until_;
  size_t votes_ = 0;
  bool asked_ = false;

  // A manual failover.
  std::optional<Instant> manual_until_, writes_held_until_;
  std::optional<int64_t> manual_goal_;
  bool manual_ready_ = false;
  NodeId successor_;
};

}  // namespace holdfast::cluster_simulation
