// The facts of a healthy joined group in strict mode, as the sentinel on db1 sees it, and ways to damage it.
#pragma once

#include <fmt/format.h>

#include <algorithm>

#include "sentinel/view/group_status.h"

namespace holdfast::sentinel::test {

struct SampleGroup : MonitoredPrimaryFacts {
  static Endpoint node_at(int n) { return {fmt::format("10.0.0.{}", n), 6379}; }
  static Endpoint sentinel_at(int n) { return {fmt::format("10.0.0.{}", n), 26379}; }
  static RunId id_of(int n) { return *RunId::parse(fmt::format("{:040}", n)); }

  SampleGroup() {
    name = "shop";
    address = node_at(1);
    quorum = votes_needed = 2;
    sentinels = ok_sentinels = 3;
    quorum_reachable = true;
    config_epoch = 9;
    down_after = Millis(1000);
    strict = StrictView{.state = "on", .voters = 3, .voters_up = 3, .voters_needed = 2, .keepers = 3, .keepers_up = 3};
    report.size = 3;
    report.own_address = sentinel_at(1);
    report.record_is_in_force = true;
    candidates = {{node_at(2), "", 100, 0, "chosen"}, {node_at(3), "", 100, 0, "lower-offset"}};
    for (int n = 1; n <= 3; ++n) add_member(n);
  }

  void add_member(int n) {
    using enum Contact::Kind;
    report.listed.push_back({{fmt::format("db{}", n), 6379, 26379}, {node_at(n).host}});
    const auto live = [](const Endpoint& at, Contact::Kind kind, int id) {
      return Contact{
          .address = at, .kind = kind, .connected = true, .replies = true, .identified = true, .id = id_of(id)};
    };
    report.nodes.push_back(live(node_at(n), n == 1 ? primary : member, n));
    report.nodes.back().follows_primary = n != 1;
    report.sentinels.push_back(live(sentinel_at(n), n == 1 ? this_sentinel : member, 10 + n));
    const auto kind = n == 1 ? InstanceFacts::Kind::primary : InstanceFacts::Kind::replica;
    instances.push_back({.kind = kind, .address = node_at(n), .up = true, .connected = true});
    if (n != 1) instances.push_back({.kind = InstanceFacts::Kind::sentinel, .address = sentinel_at(n), .up = true});
    condition(n).logs_writes = true;
  }

  Contact& node(int n) { return *std::ranges::find(report.nodes, node_at(n), &Contact::address); }
  Contact& sentinel(int n) { return *std::ranges::find(report.sentinels, sentinel_at(n), &Contact::address); }
  InstanceFacts& instance(const Endpoint& at) { return *std::ranges::find(instances, at, &InstanceFacts::address); }
  metrics::NodeCondition& condition(int n) {
    auto& known = addresses[node_at(n)].condition;
    auto copy = std::make_shared<metrics::NodeCondition>(known != nullptr ? *known : metrics::NodeCondition());
    known = copy;
    return *copy;
  }

  void silence(Contact& contact, bool refuses) {
    contact.connected = contact.replies = contact.identified = false;
    addresses[contact.address].refuses_connections = refuses;
    instance(contact.address).up = false;
  }
  void lose_sentinel(int n, bool refuses = false) {
    silence(sentinel(n), refuses);
    quorum_reachable = --ok_sentinels >= votes_needed;
  }
  void lose_node(int n, bool refuses = false) {
    silence(node(n), refuses);
    if (n != 1) return;
    status = "sdown";
    service = {.state = "not_writable", .reason = "it does not respond"};
  }
  void lose_host(int n) {
    lose_node(n);
    lose_sentinel(n);
  }
  void forget_primary(std::string obstacle) {
    node(1).kind = Contact::Kind::member;
    instances.insert(instances.begin(), {.address = no_primary()});
    address = no_primary();
    service = {.state = "not_writable"};
    report.election_obstacle = std::move(obstacle);
  }
  void make_classic() {
    report.size.reset();
    report.listed.clear();
    report.sentinels.erase(report.sentinels.begin());
    strict.reset();
  }

  GroupStatus view() const { return status_of(*this, 1'000'000); }
};

}  // namespace holdfast::sentinel::test
