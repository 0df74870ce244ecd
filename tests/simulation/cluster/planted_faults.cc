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

}  // namespace

std::unique_ptr<PlantedFault> votes_twice() { return std::make_unique<VotesTwice>(); }
std::unique_ptr<PlantedFault> answers_before_save() { return std::make_unique<AnswersBeforeSave>(); }
std::unique_ptr<PlantedFault> needs_one_vote_less() { return std::make_unique<NeedsOneVoteLess>(); }
std::unique_ptr<PlantedFault> serves_in_minority() { return std::make_unique<ServesInMinority>(); }
std::unique_ptr<PlantedFault> ignores_newer_claims() { return std::make_unique<IgnoresNewerClaims>(); }
std::unique_ptr<PlantedFault> ignores_reports() { return std::make_unique<IgnoresReports>(); }
std::unique_ptr<PlantedFault> keeps_equal_epochs() { return std::make_unique<KeepsEqualEpochs>(); }
std::unique_ptr<PlantedFault> takes_over_without_the_data() { return std::make_unique<TakesOverWithoutTheData>(); }

}  // namespace holdfast::cluster_simulation
