// Mistakes that a node could make, planted to show that the simulation finds them. The core under test makes none of them: a
// planted fault stands between it and the world, and changes what it hears, says or saves.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "node/cluster/core/actions.h"
#include "node/cluster/core/cluster.h"

namespace holdfast::cluster_simulation {

// One of a running process. It does nothing, where nothing is overridden.
class PlantedFault {
 public:
  virtual ~PlantedFault() = default;

  // Whether what relies on a save leaves although that has failed.
  virtual bool sends_unsaved() const { return false; }
  // A message arrives. False: it is not heard.
  virtual bool hear(const cluster::Cluster& /*core*/, cluster::Message& /*message*/) { return true; }
  // What is said in answer beside what the core says.
  virtual std::optional<cluster::Message> answer(const cluster::Cluster& /*core*/, const cluster::Message& /*heard*/) {
    return std::nullopt;
  }
  // A message leaves; what the core is made to hear at once.
  virtual std::optional<cluster::Message> echo(const cluster::Cluster& /*core*/, const cluster::Message& /*said*/) {
    return std::nullopt;
  }
  virtual bool serves_without_majority() const { return false; }
  virtual bool follows_addresses() const { return false; }
  virtual bool moves_without_replicas() const { return false; }
  virtual bool forgets_crashes() const { return false; }
  virtual void see(cluster::Surroundings& /*around*/) const {}
};

// Makes one for each process that starts; null: no fault is planted.
using Plant = std::unique_ptr<PlantedFault> (*)();

std::unique_ptr<PlantedFault> votes_twice();                  // in one epoch, for whoever asks
std::unique_ptr<PlantedFault> answers_before_save();          // or although it fails
std::unique_ptr<PlantedFault> needs_one_vote_less();          // to be elected
std::unique_ptr<PlantedFault> serves_in_minority();           // and after a restart, before it has heard of a successor
std::unique_ptr<PlantedFault> ignores_newer_claims();         // of its slots
std::unique_ptr<PlantedFault> ignores_reports();              // so nobody ever fails
std::unique_ptr<PlantedFault> keeps_equal_epochs();           // of another primary
std::unique_ptr<PlantedFault> takes_over_without_the_data();  // in a manual failover
std::unique_ptr<PlantedFault> follows_addresses();            // whichever node has its primary's
std::unique_ptr<PlantedFault> copies_an_empty_primary();
std::unique_ptr<PlantedFault> serves_unconfirmed();  // after a crash
std::unique_ptr<PlantedFault> ignores_offsets_of_siblings();
std::unique_ptr<PlantedFault> takes_loading_for_empty();  // of a replica
std::unique_ptr<PlantedFault> discards_a_backup();
std::unique_ptr<PlantedFault> restores_any_backup();  // however long its successor has served
std::unique_ptr<PlantedFault> drops_open_slots();     // as a replica
std::unique_ptr<PlantedFault> moves_without_replicas();

}  // namespace holdfast::cluster_simulation
