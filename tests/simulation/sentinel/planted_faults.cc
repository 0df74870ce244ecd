#include "tests/simulation/sentinel/planted_faults.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

#include "common/base/text.h"
#include "common/hello/hello.h"
#include "common/quorum/identity.h"
#include "tests/simulation/sentinel/sentinel_process.h"

namespace holdfast::simulation {

namespace {

using sentinel::Epoch;
using sentinel::PersistentPrimary;
using sentinel::Reply;
using sentinel::Request;
using Kind = Request::Kind;

bool asks_for_vote(const Request& request) {
  return request.kind == Kind::ask_master_down && request.candidate && request.epoch > Epoch{};
}

// The elements of a vote's answer: [down, leader, epoch].
bool is_vote_answer(const std::vector<Reply>& replies) { return !replies.empty() && replies[0].elements.size() == 3; }

void say_voted(std::vector<Reply>& replies, const RunId& leader, Epoch epoch) {
  replies[0].elements[1] = Reply::bulk(leader.str());
  replies[0].elements[2] = Reply::number(static_cast<int64_t>(epoch.value));
}

// The value of a field in INFO; "" where there is none.
std::string field_of(const std::string& info, std::string_view name) {
  const std::string key = fmt::format("\r\n{}:", name);
  const size_t found = info.find(key);
  if (found == std::string::npos) return "";
  const size_t from = found + key.size();
  return info.substr(from, info.find("\r\n", from) - from);
}

void set_field(std::string& info, std::string_view name, std::string_view value) {
  const std::string key = fmt::format("\r\n{}:", name);
  const size_t found = info.find(key);
  if (found == std::string::npos) {
    info += fmt::format("{}:{}\r\n", name, value);
    return;
  }
  const size_t from = found + key.size();
  info.replace(from, info.find("\r\n", from) - from, value);
}

// Those that change what a node says in INFO.
class MisreadsInfo : public PlantedFault {
 public:
  void hear(SentinelProcess& process, const Request& asked, std::vector<Reply>& replies) override {
    if (asked.kind == Kind::info && !replies.empty()) misread(process, replies[0].text);
  }

 private:
  virtual void misread(SentinelProcess& process, std::string& info) = 0;
};

class VotesTwice final : public PlantedFault {
  void vote(const sentinel::Ballot& asked, sentinel::BallotAnswer& answer) override {
    if (asked.candidate && answer.leader && answer.leader_epoch == asked.epoch) answer.leader = asked.candidate;
  }
};

class ForgetsVotes final : public PlantedFault {
  void save(sentinel::PersistentState& state) const override {
    for (PersistentPrimary& primary : state.primaries) primary.leader_epoch = Epoch{};
  }
};

class IgnoresJournal final : public PlantedFault {
  void before_start(test::FaultyFileSystem& files, const std::string& conf_path) const override {
    const std::string path = sentinel::ConfigFileStore::journal_path(conf_path);
    if (files.exists(path)) (void)files.remove(path);
  }
};

// One refusal in each election counts as a vote.
class NeedsOneVoteLess final : public PlantedFault {
  void hear(SentinelProcess& process, const Request& asked, std::vector<Reply>& replies) override {
    if (!asks_for_vote(asked) || !is_vote_answer(replies)) return;
    const RunId& me = process.core().run_id();
    if (replies[0].elements[1].text == me.view() || !forged_.insert(asked.epoch.value).second) return;
    say_voted(replies, me, asked.epoch);
  }
  std::set<uint64_t> forged_;  // by epoch
};

// Asks for votes in another epoch than that of its election, and counts them in it.
class AsksInOtherEpoch : public PlantedFault {
 public:
  bool send(SentinelProcess& process, sentinel::SendRequest& request) override {
    if (asks_for_vote(request.request)) request.request.epoch = epoch_for(process, request.request.epoch);
    return true;
  }
  void hear(SentinelProcess& process, const Request& asked, std::vector<Reply>& replies) override {
    if (!asks_for_vote(asked) || !is_vote_answer(replies)) return;
    const RunId& me = process.core().run_id();
    const Epoch voted{static_cast<uint64_t>(replies[0].elements[2].integer)};
    if (replies[0].elements[1].text == me.view() && voted == epoch_for(process, asked.epoch)) {
      say_voted(replies, me, asked.epoch);
    }
  }

 private:
  virtual Epoch epoch_for(const SentinelProcess& process, Epoch own) const = 0;
};

class AsksInSharedEpoch final : public AsksInOtherEpoch {
  Epoch epoch_for(const SentinelProcess& process, Epoch) const override { return process.core().current_epoch(); }
};

class AsksInSpentEpoch final : public AsksInOtherEpoch {
  void vote(const sentinel::Ballot&, sentinel::BallotAnswer& answer) override {
    if (answer.leader) votes_[answer.leader_epoch.value] = *answer.leader;
  }
  Epoch epoch_for(const SentinelProcess& process, Epoch own) const override {
    const auto before = votes_.find(own.value - 1);
    return before != votes_.end() && before->second != process.core().run_id() ? Epoch{own.value - 1} : own;
  }
  std::map<uint64_t, RunId> votes_;  // by epoch
};

class ForcesWithoutVotes final : public PlantedFault {
  bool send(SentinelProcess& process, sentinel::SendRequest& request) override {
    if (asks_for_vote(request.request) && process.is_forcing_failover()) {
      forced_.insert(request.request.epoch.value);
      request.request.candidate.reset();
    }
    return true;
  }
  void hear(SentinelProcess& process, const Request& asked, std::vector<Reply>& replies) override {
    if (!asks_for_vote(asked) || !is_vote_answer(replies) || !forced_.contains(asked.epoch.value)) return;
    say_voted(replies, process.core().run_id(), asked.epoch);
  }
  std::set<uint64_t> forced_;  // by epoch
};

class AnswersBeforeSave final : public PlantedFault {
  bool votes_before_save() const override { return true; }
};

class IgnoresQuorum final : public PlantedFault {
  void write_conf(std::string& text) const override {
    constexpr std::string_view kMonitor = "sentinel monitor ";
    for (size_t line = text.find(kMonitor); line != std::string::npos; line = text.find(kMonitor, line + 1)) {
      const size_t end = text.find('\n', line);
      const size_t quorum = text.rfind(' ', end) + 1;
      text.replace(quorum, end - quorum, "1");
    }
  }
};

class TrustsForeignData final : public MisreadsInfo {
  void misread(SentinelProcess&, std::string& info) override {
    if (field_of(info, "role") != "slave") return;
    set_field(info, "master_replid", "?");
    set_field(info, "master_replid2", "?");
  }
};

class PrefersWorstReplica final : public MisreadsInfo {
  void misread(SentinelProcess&, std::string& info) override {
    if (field_of(info, "role") != "slave") return;
    set_field(info, "slave_priority", mirrored(field_of(info, "slave_priority"), kHighestPriority));
    set_field(info, "slave_repl_offset", mirrored(field_of(info, "slave_repl_offset"), kHighestOffset));
  }
  void correct(sentinel::InstanceFields& replica) const override {
    for (auto& [name, value] : replica) {
      if (name == "slave-priority") value = mirrored(value, kHighestPriority);
      if (name == "slave-repl-offset" && value != "0") value = mirrored(value, kHighestOffset);  // 0: no INFO yet
    }
  }
  static std::string mirrored(const std::string& value, uint64_t highest) {
    return std::to_string(highest - std::min(highest, parse_uint64(value).value_or(0)));
  }
  static constexpr uint64_t kHighestPriority = 1000;
  static constexpr uint64_t kHighestOffset = uint64_t{1} << 40;
};

class AdoptsOlder final : public PlantedFault {
  void hear_hello(SentinelProcess& process, const std::string& text) override {
    const auto hello = parse_hello(text);
    if (!hello) return;
    for (const PersistentPrimary& primary : process.core().persistent_state().primaries) {
      if (primary.name != hello->primary_name || Epoch{hello->config_epoch} >= primary.config_epoch) continue;
      return process.monitor_anew(primary.name, hello->primary, primary.settings.quorum);
    }
  }
};

class MovesPrimaryToo final : public PlantedFault {
  bool send(SentinelProcess& process, sentinel::SendRequest& request) override {
    const Request& order = request.request;
    if (order.kind == Kind::change_role && !order.target.host.empty()) process.send_to(order.target, order);
    return true;
  }
};

class NeverTriesAgain final : public PlantedFault {
  bool send(SentinelProcess&, sentinel::SendRequest& request) override {
    return !gave_up_ || (!asks_for_vote(request.request) && request.request.kind != Kind::change_role);
  }
  void noticed(const sentinel::Notice& notice) override {
    if (notice.event == sentinel::Event::failover_abort_not_elected) gave_up_ = true;
  }
  bool gave_up_ = false;
};

class CallsRestartsEmpty final : public MisreadsInfo {
  void misread(SentinelProcess&, std::string& info) override {
    if (field_of(info, "role") != "master") return;
    set_field(info, "master_replid2", "?");
    set_field(info, "db0", "keys=0");
  }
};

class AnnouncesUnsaved final : public PlantedFault {
  bool sends_unsaved(const Request& request) const override { return request.kind == Kind::publish_hello; }
};

class AcceptsEmptyPrimary final : public MisreadsInfo {
  void misread(SentinelProcess&, std::string& info) override {
    if (field_of(info, "role") != "master") return;
    set_field(info, "aof_enabled", "1");
    set_field(info, "db0", "keys=1");
  }
};

class IgnoresNewerData final : public PlantedFault {
  void write_conf(std::string& text) const override { text += "sentinel newest-data-timeout g0 0\n"; }
};

class TakesAnyAnswer final : public PlantedFault {
  void hear(SentinelProcess&, const Request& asked, std::vector<Reply>& replies) override {
    if (asked.kind == Kind::ping) replies = {Reply::status("PONG")};
  }
};

class RefusesOldLinks final : public MisreadsInfo {
  void misread(SentinelProcess& process, std::string& info) override {
    const auto down_for = parse_uint64(field_of(info, "master_link_down_since_seconds"));
    const Millis down_after = process.core().settings("g0")->down_after;
    if (down_for && Seconds(*down_for) > 10 * down_after) set_field(info, "slave_priority", "0");
  }
};

class PromotesAtOnce final : public PlantedFault {
  bool send(SentinelProcess& process, sentinel::SendRequest& request) override {
    if (request.request.kind != Kind::hand_over) return true;
    process.send_to(request.request.target, Request{.kind = Kind::change_role});
    return false;
  }
};

// Those that change the identity in a node's INFO.
class MisreadsIdentity : public MisreadsInfo {
  void misread(SentinelProcess&, std::string& info) override {
    auto identity = parse_identity(field_of(info, "identity"));
    if (!identity) return;
    change(*identity);
    set_field(info, "identity", text_of(*identity));
  }
  virtual void change(Identity& identity) = 0;
};

class IgnoresGroupIds final : public MisreadsIdentity {
  void change(Identity& identity) override {
    if (!identity.group) return;
    identity.group = first_ids_.try_emplace(identity.name, *identity.group).first->second;
  }
  std::map<std::string, RunId> first_ids_;  // by the group's name
};

class IgnoresRestoreClaims final : public MisreadsIdentity {
  void change(Identity& identity) override { identity.restore_claim.reset(); }
};

class OverrulesHolds final : public MisreadsInfo {
  void misread(SentinelProcess&, std::string& info) override {
    if (field_of(info, "role") == "slave") set_field(info, "db0", "keys=0");
  }
};

class ConfirmsWithoutMajority final : public MisreadsInfo {
  void misread(SentinelProcess& process, std::string& info) override {
    const auto identity = parse_identity(field_of(info, "identity"));
    if (!identity || field_of(info, "role_state") != "unconfirmed") return;
    const auto summary = process.core().summary(identity->name);
    if (!summary || summary->config_epoch.value != identity->epoch) return;
    const sentinel::GroupTerms terms{identity->group, summary->config_epoch, identity->history.branch(),
                                     identity->name};
    process.send_to(summary->address,
                    Request{.kind = Kind::name_group, .group = std::make_shared<const sentinel::GroupTerms>(terms)});
  }
};

class SkipsCatchUp final : public MisreadsInfo {
  void write_conf(std::string& text) const override { text += "sentinel newest-data-timeout g0 0\n"; }
  void misread(SentinelProcess&, std::string& info) override {
    if (field_of(info, "slave_priority") == "0") set_field(info, "role_state", "");
  }
};

}  // namespace

std::unique_ptr<PlantedFault> ignores_group_ids() { return std::make_unique<IgnoresGroupIds>(); }
std::unique_ptr<PlantedFault> overrules_holds() { return std::make_unique<OverrulesHolds>(); }
std::unique_ptr<PlantedFault> confirms_without_majority() { return std::make_unique<ConfirmsWithoutMajority>(); }
std::unique_ptr<PlantedFault> skips_catch_up() { return std::make_unique<SkipsCatchUp>(); }
std::unique_ptr<PlantedFault> ignores_restore_claims() { return std::make_unique<IgnoresRestoreClaims>(); }
std::unique_ptr<PlantedFault> votes_twice() { return std::make_unique<VotesTwice>(); }
std::unique_ptr<PlantedFault> forgets_votes() { return std::make_unique<ForgetsVotes>(); }
std::unique_ptr<PlantedFault> ignores_journal() { return std::make_unique<IgnoresJournal>(); }
std::unique_ptr<PlantedFault> needs_one_vote_less() { return std::make_unique<NeedsOneVoteLess>(); }
std::unique_ptr<PlantedFault> asks_in_shared_epoch() { return std::make_unique<AsksInSharedEpoch>(); }
std::unique_ptr<PlantedFault> asks_in_spent_epoch() { return std::make_unique<AsksInSpentEpoch>(); }
std::unique_ptr<PlantedFault> forces_without_votes() { return std::make_unique<ForcesWithoutVotes>(); }
std::unique_ptr<PlantedFault> answers_before_save() { return std::make_unique<AnswersBeforeSave>(); }
std::unique_ptr<PlantedFault> ignores_quorum() { return std::make_unique<IgnoresQuorum>(); }
std::unique_ptr<PlantedFault> trusts_foreign_data() { return std::make_unique<TrustsForeignData>(); }
std::unique_ptr<PlantedFault> prefers_worst_replica() { return std::make_unique<PrefersWorstReplica>(); }
std::unique_ptr<PlantedFault> adopts_older() { return std::make_unique<AdoptsOlder>(); }
std::unique_ptr<PlantedFault> moves_primary_too() { return std::make_unique<MovesPrimaryToo>(); }
std::unique_ptr<PlantedFault> never_tries_again() { return std::make_unique<NeverTriesAgain>(); }
std::unique_ptr<PlantedFault> calls_restarts_empty() { return std::make_unique<CallsRestartsEmpty>(); }
std::unique_ptr<PlantedFault> announces_unsaved() { return std::make_unique<AnnouncesUnsaved>(); }
std::unique_ptr<PlantedFault> accepts_empty_primary() { return std::make_unique<AcceptsEmptyPrimary>(); }
std::unique_ptr<PlantedFault> ignores_newer_data() { return std::make_unique<IgnoresNewerData>(); }
std::unique_ptr<PlantedFault> takes_any_answer() { return std::make_unique<TakesAnyAnswer>(); }
std::unique_ptr<PlantedFault> refuses_old_links() { return std::make_unique<RefusesOldLinks>(); }
std::unique_ptr<PlantedFault> promotes_at_once() { return std::make_unique<PromotesAtOnce>(); }

}  // namespace holdfast::simulation
