#include "tests/simulation/cluster/planted_faults.h"

#include <algorithm>

namespace holdfast::cluster_simulation {

namespace {

using cluster::Cluster;
using cluster::Message;
using cluster::MessageType;

// A vote of `voter` in an epoch.
Message vote_of(const cluster::Table& table, const cluster::Member& voter, uint64_t epoch) {
  return {.header = {.type = MessageType::vote,
                     .current_epoch = epoch,
                     .config_epoch = std::min(voter.config_epoch, table.myself().config_epoch),
                     .offset = voter.offset,
                     .sender = voter.id,
                     .slots = voter.slots,
                     .port = voter.address.port,
                     .bus_port = voter.address.bus_port,
                     .node_flags = voter.flags},
          .body = {}};
}

class VotesTwice : public PlantedFault {
 public:
  std::optional<Message> answer(const Cluster& core, const Message& heard) override {
    const cluster::Table& table = core.table();
    const cluster::Member& me = table.myself();
    if (heard.header.type != MessageType::vote_request || me.is_replica() || me.slot_count == 0) return std::nullopt;
    return vote_of(table, me, heard.header.current_epoch);
  }
};

class AnswersBeforeSave : public PlantedFault {
 public:
  bool sends_unsaved() const override { return true; }
};

class NeedsOneVoteLess : public PlantedFault {
 public:
  std::optional<Message> echo(const Cluster& core, const Message& said) override {
    const cluster::Table& table = core.table();
    for (const auto& [id, member] : table.members()) {
      // One that will not answer.
      if (!member.is_replica() && member.slot_count > 0 && id != said.header.sender && !member.connected) {
        return vote_of(table, member, said.header.current_epoch);
      }
    }
    return std::nullopt;
  }
};

class ServesInMinority : public PlantedFault {
 public:
  bool serves_without_majority() const override { return true; }
};

class IgnoresNewerClaims : public PlantedFault {
 public:
  bool hear(const Cluster& core, Message& message) override {
    if (message.header.type == MessageType::update) return false;
    const uint64_t mine = core.table().myself().config_epoch;
    if (!message.header.primary && message.header.config_epoch > mine && !core.table().myself().is_replica()) {
      message.header.slots = cluster::SlotSet();
    }
    return true;
  }
};

class IgnoresReports : public PlantedFault {
 public:
  bool hear(const Cluster& /*core*/, Message& message) override {
    if (message.header.type == MessageType::fail) return false;
    if (auto* gossip = std::get_if<cluster::Gossip>(&message.body)) gossip->entries.clear();
    return true;
  }
};

class KeepsEqualEpochs : public PlantedFault {
 public:
  bool hear(const Cluster& core, Message& message) override {
    if (message.header.config_epoch == core.table().myself().config_epoch) ++message.header.config_epoch;
    return true;
  }
};

class TakesOverWithoutTheData : public PlantedFault {
 public:
  void see(cluster::Surroundings& around) const override {
    if (around.link_up) around.offset += 1000;  // a replica
  }
};

class FollowsAddresses : public PlantedFault {
 public:
  bool follows_addresses() const override { return true; }
};

class MovesWithoutReplicas : public PlantedFault {
 public:
  bool moves_without_replicas() const override { return true; }
};

class OverlooksHold : public PlantedFault {
 public:
  explicit OverlooksHold(cluster::Hold hold) : hold_(hold) {}
  void see(cluster::Surroundings& around) const override {
    if (around.hold == hold_) around.hold = cluster::Hold::diverged;
  }

 private:
  cluster::Hold hold_;
};

class ServesUnconfirmed : public PlantedFault {
 public:
  bool forgets_crashes() const override { return true; }
};

class IgnoresOffsetsOfSiblings : public PlantedFault {
 public:
  bool hear(const Cluster& core, Message& message) override {
    const cluster::Member& me = core.table().myself();
    if (me.is_replica() && message.header.primary == me.primary) message.header.offset = me.offset;
    return true;
  }
};

class TakesLoadingForEmpty : public PlantedFault {
 public:
  bool hear(const Cluster& /*core*/, Message& message) override {
    if (message.header.primary) message.header.node_flags = cluster::node_flag::kReplica;
    return true;
  }
};

class RestoresAnyBackup : public PlantedFault {
 public:
  void see(cluster::Surroundings& around) const override { around.successors_served = Nanos(0); }
};

class DropsOpenSlots : public PlantedFault {
 public:
  void see(cluster::Surroundings& around) const override { around.primary_hides_open_slots = true; }
};

}  // namespace

std::unique_ptr<PlantedFault> votes_twice() { return std::make_unique<VotesTwice>(); }
std::unique_ptr<PlantedFault> answers_before_save() { return std::make_unique<AnswersBeforeSave>(); }
std::unique_ptr<PlantedFault> needs_one_vote_less() { return std::make_unique<NeedsOneVoteLess>(); }
std::unique_ptr<PlantedFault> serves_in_minority() { return std::make_unique<ServesInMinority>(); }
std::unique_ptr<PlantedFault> ignores_newer_claims() { return std::make_unique<IgnoresNewerClaims>(); }
std::unique_ptr<PlantedFault> ignores_reports() { return std::make_unique<IgnoresReports>(); }
std::unique_ptr<PlantedFault> keeps_equal_epochs() { return std::make_unique<KeepsEqualEpochs>(); }
std::unique_ptr<PlantedFault> takes_over_without_the_data() { return std::make_unique<TakesOverWithoutTheData>(); }
std::unique_ptr<PlantedFault> follows_addresses() { return std::make_unique<FollowsAddresses>(); }
std::unique_ptr<PlantedFault> copies_an_empty_primary() {
  return std::make_unique<OverlooksHold>(cluster::Hold::emptied);
}
std::unique_ptr<PlantedFault> serves_unconfirmed() { return std::make_unique<ServesUnconfirmed>(); }
std::unique_ptr<PlantedFault> ignores_offsets_of_siblings() { return std::make_unique<IgnoresOffsetsOfSiblings>(); }
std::unique_ptr<PlantedFault> takes_loading_for_empty() { return std::make_unique<TakesLoadingForEmpty>(); }
std::unique_ptr<PlantedFault> discards_a_backup() { return std::make_unique<OverlooksHold>(cluster::Hold::restore); }
std::unique_ptr<PlantedFault> restores_any_backup() { return std::make_unique<RestoresAnyBackup>(); }
std::unique_ptr<PlantedFault> drops_open_slots() { return std::make_unique<DropsOpenSlots>(); }
std::unique_ptr<PlantedFault> moves_without_replicas() { return std::make_unique<MovesWithoutReplicas>(); }

}  // namespace holdfast::cluster_simulation
