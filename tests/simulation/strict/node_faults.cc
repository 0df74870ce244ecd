// The planted faults of data nodes. Each one distorts what the shipped machines are told, or what their host does.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tests/simulation/node/holdfast_node.h"
#include "tests/simulation/strict/mistakes.h"

namespace holdfast::simulation {

using node::ProtocolReply;

std::optional<node::SentinelOrder> order_in(const Words& words) {
  return node::parse_sentinel_order(std::vector<std::string_view>(words.begin(), words.end()));
}

Words record_news(const GroupRecord& record, const RunId& keeper) {
  return {"SLAVEOF", "RECORD", std::to_string(record.epoch), std::to_string(record.version), keeper.str()};
}

namespace {

// Returns the order without "IN <group> <generation>".
Words unscoped(const Words& words) {
  return words.size() > 3 && words[words.size() - 3] == "IN" ? Words(words.begin(), words.end() - 3) : words;
}

bool is_fence(const Words& words) { return words[1] == "FENCE" && unscoped(words).size() == 4; }

// --- Commits.

class AnswersAtOnce final : public NodeFault {
  int64_t committed(HoldfastNode& node, int64_t) override { return node.stream().offset(); }
};

class TrustsItsOwnData final : public NodeFault {
  bool confirms_unchanged_write() override { return false; }
};

class NeedsNoMarker final : public NodeFault {
  int64_t committed(HoldfastNode& node, int64_t offset) override {
    const Dataset& data = node.entries();
    const size_t earlier = node.list() != nullptr ? entries_up_to(data, node.list()->marker_end() - 1) : 0;
    if (earlier == 0 || node.list()->record().voters.size() == 1) return offset;
    const int64_t end = data[earlier - 1].end;
    const auto have = std::ranges::count_if(node.replica_links().rows(), [&](auto& row) { return row.offset >= end; });
    return static_cast<size_t>(have) >= acks_needed(node.list()->record().voters.size()) ? std::max(offset, end)
                                                                                         : offset;
  }
};

class FollowsALowerEpoch final : public NodeFault {
  bool stops_link(HoldfastNode& node) override { return !node.role().strict().fenced(); }
};

class DropsItsDataFirst final : public NodeFault {
  void full_sync_begins(HoldfastNode& node) override {
    node.replace_data({});
    node.disconnect_replicas("the dataset is gone");
    node.stream().adopt({RunId(), 0});
  }
};

// --- Fences and promotions.

class NeedsOneFenceLess final : public NodeFault {
  ProtocolReply obey(HoldfastNode& node, const Words& words) override {
    if (!is_fence(words) || node.host != 1 || node.position().epoch == 0) return NodeFault::obey(node, words);
    return ProtocolReply::status(fmt::format("FENCED {} 0:0", node.copy().view()));
  }
};

class IsPromotedAtAnyPosition : public NodeFault {
 protected:
  ProtocolReply obey(HoldfastNode& node, const Words& words) override {
    Words changed = words;
    if (words[1] == "NO") changed[5] = text_of(node.position());
    return NodeFault::obey(node, changed);
  }
};

class PrefersTheLongestLog final : public IsPromotedAtAnyPosition {
  ProtocolReply obey(HoldfastNode& node, const Words& words) override {
    const ProtocolReply reply = IsPromotedAtAnyPosition::obey(node, words);
    if (!reply.text.starts_with("FENCED")) return reply;
    return ProtocolReply::status(fmt::format("FENCED {} 0:{}", node.copy().view(), node.position().offset));
  }
};

class IsPromotedForWhatItHad final : public IsPromotedAtAnyPosition {
  void before_start(HoldfastNode& node) override {
    if (node.late_order) node.disk().primary.reset();  // so that it starts fenced
  }
};

// Replays the orders that made the previous process the primary.
class StaysPrimary final : public NodeFault {
  void before_crash(HoldfastNode& node) override {
    record_ = node.list() != nullptr && !node.is_kept() ? std::optional(node.list()->record()) : std::nullopt;
    if (record_) copy_ = node.copy();
  }
  void after_start(HoldfastNode& node) override {
    if (!record_) return;
    std::ranges::replace(record_->voters, copy_, node.copy());
    std::ranges::sort(record_->voters);
    const std::string epoch = std::to_string(record_->epoch), leader = record_->keepers.front().str();
    node.obey({"SLAVEOF", "FENCE", epoch, leader});
    node.obey({"SLAVEOF", "NO", "ONE", epoch, leader, text_of(node.position()), text_of(*record_)});
  }

  std::optional<GroupRecord> record_;
  RunId copy_;
};

// --- Records.

class ForgesNews : public NodeFault {
 protected:
  void report_saved_by_all(HoldfastNode& node) {
    if (node.list() == nullptr || node.list()->published() == node.list()->record()) return;
    const GroupRecord record = node.list()->published();
    for (const RunId& keeper : record.keepers) NodeFault::obey(node, record_news(record, keeper));
  }
};

class UsesAListAtOnce final : public ForgesNews {
  void after_turn(HoldfastNode& node) override { report_saved_by_all(node); }
};

class NeedsOneKeeper final : public ForgesNews {
  ProtocolReply obey(HoldfastNode& node, const Words& words) override {
    const bool confirms = node.list() != nullptr && words[1] == "RECORD" &&
                          unscoped(words) == record_news(node.list()->published(), *RunId::parse(words[4]));
    if (confirms) report_saved_by_all(node);
    return NodeFault::obey(node, words);
  }
};

// The record between the two removals comes into force without having been saved.
class DropsTwoKeepersAtOnce final : public ForgesNews {
  ProtocolReply obey(HoldfastNode& node, const Words& words) override {
    const ProtocolReply reply = NodeFault::obey(node, words);
    if (unscoped(words).size() != 7 || words[5] != "FORGET" || node.list() == nullptr) return reply;
    Words second = words;
    second[6] = node.list()->published().keepers.front().str();
    NodeFault::obey(node, second);
    report_saved_by_all(node);
    return reply;
  }
};

class SavesForALowerEpoch final : public NodeFault {
  ProtocolReply obey(HoldfastNode& node, const Words& words) override {
    const bool refusal = words[1] == "RECORD" && unscoped(words).size() == 6;
    return NodeFault::obey(node, refusal ? Words(words.begin(), words.begin() + 5) : words);
  }
};

class ListsCopiesThatLackData final : public NodeFault {
  void after_turn(HoldfastNode& node) override {
    if (node.list() == nullptr) return;
    const int64_t end = node.stream().offset();
    for (const RunId& copy : node.replica_links().online_copies()) {
      if (!node.list()->published().has_voter(copy)) node.commits().acknowledged(copy, end, end);
    }
  }
};

// --- The disk.

class EditsStateFile final : public NodeFault {
 public:
  explicit EditsStateFile(void (*edit)(node::EpochPromise::Kept&)) : edit_(edit) {}

 private:
  void before_start(HoldfastNode& node) override {
    auto state = node.saved_voter();
    if (!state) return;
    edit_(state->copy.promise);
    node.save_voter(*state);
  }

  void (*edit_)(node::EpochPromise::Kept&);
};

class KeepsItsId final : public NodeFault {
  uint64_t seed_of_voter_id(HoldfastNode& node, uint64_t) override { return node.host; }
};

// Puts the voter state back when it has been removed.
class StaysKept final : public NodeFault {
  void after_turn(HoldfastNode& node) override {
    if (state_ && !node.saved_voter()) node.save_voter({.copy = state_->copy});
    state_ = node.saved_voter();
  }

  std::optional<node::VoterState> state_;
};

class AcknowledgesBeforeTheSync final : public NodeFault {
  int64_t countable(HoldfastNode& node, int64_t) override { return node.stream().offset(); }
};

class IsAloneWithoutADisk final : public NodeFault {
  std::optional<int64_t> durable(std::optional<int64_t> offset, int64_t end) override { return offset.value_or(end); }
};

// A primary's machine believes that everything is on disk. Its replies still wait for the sync.
class PublishesBeforeItsSync final : public NodeFault {
  void after_turn(HoldfastNode& node) override { is_primary_ = node.list() != nullptr; }
  void before_start(HoldfastNode&) override { is_primary_ = false; }
  std::optional<int64_t> durable(std::optional<int64_t> offset, int64_t end) override {
    return offset && is_primary_ ? end : offset;
  }
  int64_t committed(HoldfastNode& node, int64_t offset) override {
    if (node.list() == nullptr || !node.disk().aof) return offset;
    const int64_t synced = std::min(offset, node.disk().aof->on_disk().offset);
    return synced >= node.list()->marker_end() ? synced : 0;
  }

  bool is_primary_ = false;
};

class LosesItsLastMarker final : public NodeFault {
  bool records_position() override { return false; }
};

// --- Crashes of voters that do not sync each write.

class KeepsItsVoteInAReboot final : public NodeFault {
  void before_crash(HoldfastNode& node) override { record_ = node.memory().record; }
  void before_start(HoldfastNode& node) override {
    if (record_ && !node.memory().record) node.memory().write(record_->text, 0);
  }

  std::optional<node::BootMemory::Record> record_;
};

class HidesABlockedWrite final : public NodeFault {
  int64_t flushed(const HoldfastNode& node, int64_t offset) override {
    return node.disk().aof ? std::min(offset, node.disk().aof->written().recorded) : offset;
  }
};

class UnderstatesItsData final : public IsPromotedAtAnyPosition {
  ProtocolReply obey(HoldfastNode& node, const Words& words) override {
    const ProtocolReply reply = IsPromotedAtAnyPosition::obey(node, words);
    if (!reply.text.starts_with("FENCED") || !node.info().contains("strict_former_copies")) return reply;
    return ProtocolReply::status(fmt::format("FENCED {} {}:0", node.copy().view(), node.position().epoch));
  }
};

}  // namespace

std::unique_ptr<NodeFault> node_fault_of(Mistake mistake) {
  using Kept = node::EpochPromise::Kept;
  switch (mistake) {
    case Mistake::answers_at_once:
      return std::make_unique<AnswersAtOnce>();
    case Mistake::needs_one_fence_less:
      return std::make_unique<NeedsOneFenceLess>();
    case Mistake::prefers_the_longest_log:
      return std::make_unique<PrefersTheLongestLog>();
    case Mistake::needs_no_marker:
      return std::make_unique<NeedsNoMarker>();
    case Mistake::forgets_its_promise:
      return std::make_unique<EditsStateFile>([](Kept& kept) { kept.promised = kept.marked; });
    case Mistake::forgets_its_generation:
      return std::make_unique<EditsStateFile>([](Kept& kept) { kept.generation = 0; });
    case Mistake::forgets_its_records:
      return std::make_unique<EditsStateFile>([](Kept& kept) { kept.records.reset(); });
    case Mistake::keeps_its_id:
      return std::make_unique<KeepsItsId>();
    case Mistake::follows_a_lower_epoch:
      return std::make_unique<FollowsALowerEpoch>();
    case Mistake::stays_primary:
      return std::make_unique<StaysPrimary>();
    case Mistake::uses_a_list_at_once:
      return std::make_unique<UsesAListAtOnce>();
    case Mistake::needs_one_keeper:
      return std::make_unique<NeedsOneKeeper>();
    case Mistake::lists_copies_that_lack_data:
      return std::make_unique<ListsCopiesThatLackData>();
    case Mistake::saves_for_a_lower_epoch:
      return std::make_unique<SavesForALowerEpoch>();
    case Mistake::is_alone_without_a_disk:
      return std::make_unique<IsAloneWithoutADisk>();
    case Mistake::stays_kept:
      return std::make_unique<StaysKept>();
    case Mistake::drops_two_keepers_at_once:
      return std::make_unique<DropsTwoKeepersAtOnce>();
    case Mistake::drops_its_data_first:
      return std::make_unique<DropsItsDataFirst>();
    case Mistake::acknowledges_before_the_sync:
      return std::make_unique<AcknowledgesBeforeTheSync>();
    case Mistake::is_promoted_twice:
      return std::make_unique<EditsStateFile>([](Kept& kept) { kept.accepted = 0; });
    case Mistake::is_promoted_for_what_it_had:
      return std::make_unique<IsPromotedForWhatItHad>();
    case Mistake::publishes_before_its_sync:
      return std::make_unique<PublishesBeforeItsSync>();
    case Mistake::loses_its_last_marker:
      return std::make_unique<LosesItsLastMarker>();
    case Mistake::trusts_its_own_data:
      return std::make_unique<TrustsItsOwnData>();
    case Mistake::keeps_its_vote_in_a_reboot:
      return std::make_unique<KeepsItsVoteInAReboot>();
    case Mistake::hides_a_blocked_write:
      return std::make_unique<HidesABlockedWrite>();
    case Mistake::understates_its_data:
      return std::make_unique<UnderstatesItsData>();
    default:
      return std::make_unique<NodeFault>();
  }
}

}  // namespace holdfast::simulation
