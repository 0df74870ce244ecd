// Scripted nodes and sentinels of a group in strict mode, for the Harness: they keep their promises as the real ones do.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "sentinel/core/rules/keeper_id.h"
#include "tests/unit/sentinel/core/harness.h"

namespace holdfast::sentinel::test {

struct StrictNode {
  RunId copy;
  std::string state = "following";
  bool votes = true;
  uint64_t promised = 0;
  holdfast::DataPosition position{};
  std::optional<GroupRecord> record{};
  std::optional<RunId> leader{};  // who has fenced it
  uint64_t generation = 0;
  std::optional<LastRecords> last_records{};
  uint64_t final_epoch = 0;
  std::string identity{};  // more lines of its INFO

  std::string info() const {
    std::string text = "strict_state:" + state + "\r\nstrict_copy:" + copy.str() +
                       "\r\nstrict_votes:" + (votes ? "1" : "0") + "\r\nstrict_promised:" + std::to_string(promised) +
                       "\r\nstrict_position:" + text_of(position) + "\r\n";
    if (record) text += "strict_record:" + text_of(*record) + "\r\n";
    text += "strict_generation:" + std::to_string(generation) + "\r\n";
    if (last_records) text += "strict_last_records:" + text_of(*last_records) + "\r\n";
    if (final_epoch > 0) text += "final_strict_epoch:" + std::to_string(final_epoch) + "\r\n";
    return text + identity;
  }
};

// Another sentinel that keeps records.
struct Keeper {
  std::optional<GroupRecord> record{};
  uint64_t promised = 0;
  bool sees_down = true;
  bool refuses = false;  // to vote or to save
  RunId id{};            // its keeper ID

  Reply answer(const Request& request) {
    const uint64_t epoch = request.epoch.value;
    std::string leader = "*";
    if (request.strict && !request.strict->record.empty()) {
      const auto asked = parse_group_record(request.strict->record);
      if (!refuses && asked->epoch >= promised) record = asked, promised = asked->epoch;
    } else if (request.candidate && !refuses && epoch > promised) {
      promised = epoch;
      leader = request.candidate->str();
    }
    std::vector<Reply> elements{Reply::number(sees_down ? 1 : 0), Reply::bulk(leader),
                                Reply::number(static_cast<int64_t>(promised))};
    if (request.strict) elements.push_back(Reply::bulk(record ? text_of(*record) : ""));
    if (request.strict) elements.push_back(Reply::bulk(id.str()));
    return Reply::array(std::move(elements));
  }
};

inline RunId keeper_id_for(char sentinel) {
  SeededRandom random(static_cast<uint64_t>(sentinel));
  return new_keeper_id(id(sentinel), random);
}

inline GroupRecord record_of(uint64_t epoch, uint64_t version, std::vector<RunId> voters, std::vector<RunId> keepers) {
  return {.epoch = epoch, .version = version, .voters = std::move(voters), .keepers = std::move(keepers)};
}

const std::vector<RunId> kVoters{id('1'), id('2'), id('3')};
const std::vector<RunId> kKeepers{id('a'), id('b'), id('c')};
const GroupRecord kRecord = record_of(4, 2, kVoters, kKeepers);

// The group of UsualHarness in strict mode, in epoch 4.
struct StrictHarness : Harness {
  explicit StrictHarness(PersistentState state = strict_state(), bool begun = true) : Harness(std::move(state)) {
    script_usual(*this);
    const Endpoint addresses[] = {kPrimary, kReplica1, kReplica2};
    for (size_t i = 0; i < 3; ++i) {
      const Endpoint& address = addresses[i];
      StrictNode& node = nodes[address];
      node = {.copy = kVoters[i], .promised = begun ? 4u : 0u, .position = {begun ? 4u : 0u, 1000}};
      server(address).run_id = std::string(40, static_cast<char>('1' + i));
      script(address);
    }
    nodes[kPrimary].state = begun ? "on" : "starting";
    if (begun) nodes[kPrimary].record = kRecord;
    if (begun) nodes[kPrimary].last_records = {kRecord, kRecord};
    for (const auto& [address, digit] : {std::pair(kPeer1, 'b'), std::pair(kPeer2, 'c')}) {
      keepers[address] = {.sees_down = false, .id = keeper_id_for(digit)};
      if (begun) keepers[address] = {.record = kRecord, .promised = 4, .sees_down = false, .id = id(digit)};
      server(address).answer = [this, address](const Request& request) { return keepers[address].answer(request); };
    }
    tell();
  }

  static PersistentState strict_state() {
    PersistentState state = usual_state();
    state.primaries[0].config_epoch = state.primaries[0].leader_epoch = Epoch{4};
    state.primaries[0].record = kRecord;
    return state;
  }
  static PersistentState plain_state() { return usual_state(); }

  void begin() {
    start();
    run_for(Millis(3500));
  }
  // Writes what the nodes are into their INFO.
  void tell() {
    for (auto& [address, node] : nodes) server(address).more = node.info();
  }
  void kill_primary() {
    for (auto& [address, keeper] : keepers) keeper.sees_down = true;
    kill(kPrimary);
  }
  // The epoch in which the node at the first primary's address is the primary; 0: it is none.
  uint64_t primary_epoch() const {
    const auto& record = nodes.at(kPrimary).record;
    return record ? record->epoch : 0;
  }
  Endpoint current() const { return *core.primary_address("mymaster"); }

  std::map<Endpoint, StrictNode> nodes;
  std::map<Endpoint, Keeper> keepers;
  std::vector<std::string> orders;  // as the nodes got them, without repeated reports: "10.0.0.2 FENCE 5 ..."

 private:
  void script(const Endpoint& address) {
    server(address).strict_orders = [this, address](const Request& request) { return obey(address, request); };
  }

  std::optional<std::vector<Reply>> obey(const Endpoint& address, const Request& request) {
    if (!request.strict) return std::nullopt;
    StrictNode& node = nodes[address];
    const StrictTerms& terms = *request.strict;
    const auto words = commands_of(request);
    const bool in_transaction = request.kind == Request::Kind::change_role;
    std::string order = address.host;
    for (size_t i = 1; i < words[in_transaction ? 1 : 0].size(); ++i) order += " " + words[in_transaction ? 1 : 0][i];
    // A keeper repeats its report as a sign of life.
    if (request.kind != Request::Kind::report_record || std::exchange(last_report_, order) != order)
      orders.push_back(order);
    const Reply stale = Reply::error("STALEEPOCH " + std::to_string(node.promised) + " This node obeys no lower epoch");
    if (request.kind == Request::Kind::report_record) return {{Reply::status("OK")}};
    if (request.kind == Request::Kind::drain) return {{Reply::status("DRAINING " + text_of(node.position))}};
    if (request.kind == Request::Kind::fence) {
      const bool again = terms.epoch.value == node.promised && node.state == "fenced" && node.leader == terms.sentinel;
      if (terms.epoch.value <= node.promised && !again) return {{stale}};
      node.generation = terms.scope.generation;
      node.promised = terms.epoch.value;
      node.state = "fenced";
      node.leader = terms.sentinel;
      node.record.reset();
      tell();
      return {{Reply::status("FENCED " + node.copy.str() + " " + text_of(node.position))}};
    }
    return {change_role(address, node, request, stale)};
  }

  std::vector<Reply> change_role(const Endpoint& address, StrictNode& node, const Request& request,
                                 const Reply& stale) {
    const StrictTerms& terms = *request.strict;
    FakeServer& target = server(address);
    Reply result = Reply::status("OK");
    if (request.target.host.empty()) {
      const bool promised =
          node.state == "fenced" && terms.epoch.value == node.promised && node.leader == terms.sentinel;
      if (!promised || terms.position != node.position) {
        result = stale;
      } else {
        node.record = parse_group_record(terms.record);
        node.last_records = {*node.record, *node.record};
        node.position = {terms.epoch.value, node.position.offset + 30};
        node.state = "on";
        target.is_primary = true;
      }
    } else if (terms.epoch.value < node.promised) {
      result = stale;
    } else {
      node.promised = terms.epoch.value;
      node.state = "following";
      node.record.reset();
      target.is_primary = false;
      target.follows = request.target;
    }
    tell();
    std::vector<Reply> replies{Reply::status("OK")};
    for (size_t i = request.extras.close_clients ? 4 : 2; i > 0; --i) replies.push_back(Reply::status("QUEUED"));
    replies.push_back(Reply::array({result, Reply::status("OK")}));
    replies.push_back(target.is_primary ? Reply::array({Reply::bulk("master")}) : Reply::array({Reply::bulk("slave")}));
    return replies;
  }

  std::string last_report_;
};

}  // namespace holdfast::sentinel::test
