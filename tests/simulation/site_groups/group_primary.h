// The SiteMachine and the proxy links of a simulated node. It exists while RoleMachine lets the node lead its site, and
// asks the shipped rules whatever node/io/sites/site_group.h and node/links/proxy_links.h ask them.
#pragma once

#include "common/link/node_end.h"
#include "node/proxy/resume_verdict.h"
#include "tests/simulation/node/holdfast_node.h"
#include "tests/simulation/sites/primary.h"

namespace holdfast::simulation::sites {

class Group;

// A line with a request's number, which increments kCounterKey. The reply repeats it.
struct ProxiedRequest {
  std::vector<size_t> executions;  // the oracle's numbers
  bool acknowledged = false;
};

// Input that is on its way may still arrive after the proxy has closed its end.
struct ProxyLink {
  std::vector<ProxiedRequest>& requests;
  std::string up, down;
  bool open_at_node = true;

  std::optional<link::NodeEnd> end;
  std::string input;
  std::deque<Connection::Gated> gate;
};

bool may_propagate(HoldfastNode& node);

class GroupPrimary final : public Primary {
 public:
  GroupPrimary(Group& group, HoldfastNode& host, Dataset dataset, node::ReceiptTable receipts, Takeover takeover);
  ~GroupPrimary() override;

  void accept(std::shared_ptr<ProxyLink> link) { links_.push_back(std::move(link)); }
  void serve_proxy();
  // Returns whether the node has a turn to end.
  bool take_activity() { return std::exchange(active_, false); }
  bool has_synced() const { return synced_; }

  bool responds() const override { return !synced_ && may_propagate(node); }
  bool has_passed_gate(int64_t offset) const override { return node.has_passed_gate(offset); }
  uint64_t epoch() const override { return node.role().site().epoch(); }
  bool replicas_have_site_name() const override { return node.role().site_durability().replicas_have_site_name(); }
  bool repeats_writes() const override { return node.role().site().repeats_writes(); }
  int64_t request_durability() override;
  Durability durability(int64_t ticket) const override { return node.role().site_durability().check(ticket); }

  HoldfastNode& node;

 private:
  bool can_write() const override { return node.write_status().accepted(); }
  void append(Transaction transaction) override;
  int64_t gate_offset() override;
  void install(Dataset synced) override;

  void receive(ProxyLink& link);
  void greet(ProxyLink& link);
  std::expected<node::Resumption, link::Refusal> judge(const link::Claim& claim);
  void execute(ProxyLink& link);

  Group& group_;
  node::ReceiptTable receipts_;
  std::string receipt_;  // for the current transaction
  std::vector<std::shared_ptr<ProxyLink>> links_;
  bool active_ = false;
  bool synced_ = false;
};

}  // namespace holdfast::simulation::sites
