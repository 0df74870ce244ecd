// The planted faults of sentinels in strict mode.
#include <optional>
#include <string>
#include <utility>

#include "common/base/text.h"
#include "tests/simulation/strict/mistakes.h"

namespace holdfast::simulation {

namespace {

class ForgetsRecords final : public PlantedFault {
 public:
  void before_start(test::FaultyFileSystem& files, const std::string& conf_path) const override {
    const auto text = read_whole_file(files, conf_path);
    if (!text) return;
    std::string kept;
    for (const std::string_view line : split(*text, '\n')) {
      if (line.find("strict-record") == std::string_view::npos && !line.empty()) kept += std::string(line) + "\n";
    }
    files.put(conf_path, kept);
    if (files.exists(conf_path + ".journal")) (void)files.remove(conf_path + ".journal");
  }
};

// Returns the record in the answer of another sentinel, or null.
std::string* record_in(const sentinel::Request& asked, std::vector<sentinel::Reply>& replies) {
  const bool has = asked.kind == sentinel::Request::Kind::ask_master_down && replies.front().elements.size() == 4;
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

}  // namespace

std::unique_ptr<PlantedFault> sentinel_fault_of(Mistake mistake) {
  if (mistake == Mistake::forgets_records) return std::make_unique<ForgetsRecords>();
  if (mistake == Mistake::saves_no_record) return std::make_unique<SavesNoRecord>();
  if (mistake == Mistake::uses_the_list_it_knew) return std::make_unique<UsesTheListItKnew>();
  if (mistake == Mistake::keeps_an_older_list) return std::make_unique<KeepsAnOlderList>();
  return nullptr;
}

}  // namespace holdfast::simulation
