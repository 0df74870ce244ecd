// A group that is joined by name, on a container platform. A member is a node and a sentinel that share a host, an
// address and a volume. A history starts the members in any order, and then runs a series of the platform's events.
// Addresses change or are swapped, config files are regenerated, volumes are lost, and DNS is stale or down.
//
// These invariants hold throughout:
// - The first election waits for all nodes, and no sentinel names a primary before a majority has started.
// - No two members serve in the same epoch, and no sentinel switches back and forth between primaries.
// - A serving primary has every write that the event must preserve.
// - A node of another group that takes over an address receives no order.
// After each event, all members follow one primary, and every sentinel knows exactly the present members.
#pragma once

#include <deque>
#include <map>
#include <string>
#include <vector>

#include "tests/simulation/sentinel/data_node.h"
#include "tests/simulation/sentinel/sentinel_process.h"
#include "tests/simulation/sentinel/surroundings.h"

namespace holdfast::simulation {

class JoinedWorld final : public Surroundings {
 public:
  JoinedWorld(uint64_t seed, bool traced);
  ~JoinedWorld() override;
  BasicOutcome run();

  // --- Surroundings ---
  std::unique_ptr<PlantedFault> plant() const override { return nullptr; }
  void serve(Server& server, const ClientLink& client, const sentinel::SendRequest& request) override;
  void look_up(SentinelProcess& process, const std::string& name) override;
  bool crashes_now(SentinelProcess&) override { return false; }
  void saved(SentinelProcess&, const sentinel::PersistentState&) override {}
  void voted(SentinelProcess&, const RunId&, sentinel::Epoch, const Endpoint&) override {}
  void noticed(SentinelProcess& process, const sentinel::Notice& notice) override;
  void sending(SentinelProcess&, Server&, const sentinel::Request&) override {}
  void replying(Server&, SentinelProcess&, const std::vector<sentinel::Reply>&) override {}
  void sentinel_crashed(SentinelProcess&) override {}

 private:
  static constexpr size_t kMembers = 5;  // at most

  // The events.
  void start_in_any_order();
  void replace_member();
  void restart_all();
  void restart_sentinels();
  void resize();
  void isolate_member();
  void plant_foreign_volume();

  void start(size_t member);
  void start_node(size_t member);
  void start_sentinel(size_t member);
  void stop(size_t member);
  void lose_volume(size_t member);
  void move(size_t member);
  void require_writes_of(const DataNode& node) { required_ = node.log; }
  size_t primary() const;  // the member that serves in the latest epoch

  void tick();
  void check_primaries();
  std::vector<sentinel::Reply> answer(DataNode& node, const sentinel::Request& request);
  std::string why_unsettled() const;
  void settle();

  std::vector<DataNode> nodes_;
  std::vector<SentinelProcess*> member_sentinels_;
  std::vector<bool> has_config_;
  std::deque<Server> dead_addresses_;
  std::deque<DataNode> strangers_;
  std::vector<std::string> free_addresses_;
  size_t last_address_ = 0;

  size_t size_ = 3;
  Millis down_after_{0};
  bool keeps_addresses_ = false;
  bool keeps_configs_ = false;
  Millis dns_ttl_{0};
  std::vector<std::string> dns_answer_;
  Instant dns_expires_;
  Instant dns_down_until_;

  bool has_started_ = false;  // all nodes have, once
  uint64_t last_write_ = 0;
  std::vector<uint64_t> required_;
  std::optional<RunId> group_id_;
  std::map<uint64_t, size_t> primary_of_epoch_;
  std::map<size_t, std::pair<Instant, size_t>> switches_;  // by sentinel: when it last switched, and how often then
};

}  // namespace holdfast::simulation
