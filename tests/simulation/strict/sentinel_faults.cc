// The planted faults of sentinels in strict mode.
#include <optional>
#include <string>
#include <utility>

#include "common/quorum/identity.h"
#include "tests/simulation/strict/mistakes.h"

namespace holdfast::simulation {

namespace {

// Goes back to version 0 of its record, and so keeps its keeper ID although it has lost what it saved since.
class ForgetsRecords final : public PlantedFault {
 public:
  void save(sentinel::PersistentState& state) const override {
    for (auto& primary : state.primaries) {
      if (primary.record) primary.record->version = 0;
    }
  }
};

// Returns the record in the answer of another sentinel, or null.
std::string* record_in(const sentinel::Request& asked, std::vector<sentinel::Reply>& replies) {
  const bool has = asked.kind == sentinel::Request::Kind::ask_master_down && replies.front().elements.size() == 5;
  return has ? &replies.front().elements[3].text : nullptr;
}

class SavesNoRecord final : public PlantedFault {
 public:
  bool send(SentinelProcess&, sentinel::SendRequest& send) override {
    sentinel::Request& request = send.request;
    if (request.kind == sentinel::Request::Kind::ask_master_down && request.strict != nullptr) {
      request.strict = std::make_shared<const sentinel::StrictTerms>();
    }
    return true;
  }
  void hear(SentinelProcess&, const sentinel::Request& asked, std::vector<sentinel::Reply>& replies) override {
    std::string* record = record_in(asked, replies);
    if (record != nullptr && !asked.strict->record.empty()) *record = asked.strict->record;
  }
};

// Knows the last two records that its process has saved.
class WatchesRecords : public PlantedFault {
 public:
  void save(sentinel::PersistentState& state) const override {
    if (state.primaries.empty()) return;  // after SENTINEL REMOVE
    const auto& record = state.primaries.front().record;
    if (record != newest_) former_ = std::exchange(newest_, record);
  }

 protected:
  mutable std::optional<GroupRecord> newest_, former_;
};

class UsesTheListItKnew final : public WatchesRecords {
 public:
  void hear(SentinelProcess&, const sentinel::Request& asked, std::vector<sentinel::Reply>& replies) override {
    std::string* record = record_in(asked, replies);
    if (record != nullptr && newest_ && asked.strict->record.empty()) *record = text_of(*newest_);
  }
};

class KeepsAnOlderList final : public WatchesRecords {
 public:
  void vote(const sentinel::Ballot&, sentinel::BallotAnswer& answer) override {
    if (answer.record && former_ && newest_ && former_->epoch == newest_->epoch) answer.record = text_of(*former_);
  }
};

// Changes the value of a field in the INFO of nodes.
class EditsInfo : public PlantedFault {
 public:
  explicit EditsInfo(std::string field) : field_("\n" + std::move(field) + ":") {}
  void hear(SentinelProcess&, const sentinel::Request& asked, std::vector<sentinel::Reply>& replies) override {
    std::string& info = replies.front().text;
    const size_t found = asked.kind == sentinel::Request::Kind::info ? info.find(field_) : std::string::npos;
    if (found == std::string::npos) return;
    const size_t begin = found + field_.size(), length = info.find('\r', begin) - begin;
    info.replace(begin, length, edited(info.substr(begin, length), info));
  }

 private:
  virtual std::string edited(const std::string& value, const std::string& info) = 0;

  std::string field_;
};

class RebuildsFromOneVoter final : public EditsInfo {
 public:
  RebuildsFromOneVoter() : EditsInfo("strict_last_records") {}

 private:
  std::string edited(const std::string& value, const std::string& info) override {
    GroupRecord record = parse_last_records(value)->published;
    std::erase_if(record.voters, [&](const RunId& voter) { return !info.contains("strict_copy:" + voter.str()); });
    return text_of(record);
  }
};

class IgnoresGroupIds final : public EditsInfo {
 public:
  IgnoresGroupIds() : EditsInfo("identity") {}

 private:
  std::string edited(const std::string& value, const std::string&) override {
    Identity identity = *parse_identity(value);
    if (identity.group) identity.group = first_ = first_.value_or(*identity.group);
    return text_of(identity);
  }

  std::optional<RunId> first_;
};

// Believes that a replica without a marker stands where the node does that it has fenced first.
class AdmitsSyncingVoters final : public EditsInfo {
 public:
  AdmitsSyncingVoters() : EditsInfo("master_replid") {}
  void hear(SentinelProcess& process, const sentinel::Request& asked, std::vector<sentinel::Reply>& replies) override {
    EditsInfo::hear(process, asked, replies);
    std::string& text = replies.front().text;
    const size_t at = text.starts_with("FENCED") ? text.find(" 0:") : std::string::npos;
    if (at == std::string::npos) return;
    if (std::exchange(epoch_, asked.epoch) != asked.epoch) position_ = text.substr(at);
    text = text.substr(0, at) + position_;
  }

 private:
  std::string edited(const std::string&, const std::string&) override { return std::string(RunId::kLength, '1'); }

  sentinel::Epoch epoch_;
  std::string position_;
};

}  // namespace

std::unique_ptr<PlantedFault> sentinel_fault_of(Mistake mistake) {
  if (mistake == Mistake::forgets_records) return std::make_unique<ForgetsRecords>();
  if (mistake == Mistake::saves_no_record) return std::make_unique<SavesNoRecord>();
  if (mistake == Mistake::uses_the_list_it_knew) return std::make_unique<UsesTheListItKnew>();
  if (mistake == Mistake::keeps_an_older_list) return std::make_unique<KeepsAnOlderList>();
  if (mistake == Mistake::rebuilds_from_one_voter) return std::make_unique<RebuildsFromOneVoter>();
  if (mistake == Mistake::admits_syncing_voters) return std::make_unique<AdmitsSyncingVoters>();
  if (mistake == Mistake::ignores_group_ids) return std::make_unique<IgnoresGroupIds>();
  return nullptr;
}

}  // namespace holdfast::simulation
