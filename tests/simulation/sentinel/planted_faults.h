// Mistakes that a sentinel could make, planted to show that the simulation finds them. The machine under test makes
// none of them: a planted fault stands between it and the world, and changes what it hears, says or saves.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "sentinel/core/sentinel.h"
#include "tests/support/faulty_file_system.h"

namespace holdfast::simulation {

class SentinelProcess;

// One of a running process. It does nothing, where nothing is overridden.
class PlantedFault {
 public:
  virtual ~PlantedFault() = default;

  virtual void write_conf(std::string& /*text*/) const {}  // before the first start
  virtual void before_start(test::FaultyFileSystem& /*files*/, const std::string& /*conf_path*/) const {}
  virtual void save(sentinel::PersistentState& /*state*/) const {}

  // An answer to a peer's question for a vote.
  virtual void vote(const sentinel::Ballot& /*asked*/, sentinel::BallotAnswer& /*answer*/) {}
  virtual bool votes_before_save() const { return false; }

  // A request leaves. False: it does not.
  virtual bool send(SentinelProcess& /*process*/, sentinel::SendRequest& /*request*/) { return true; }
  // Whether this request leaves although the state that it speaks of could not be saved.
  virtual bool sends_unsaved(const sentinel::Request& /*request*/) const { return false; }

  // Replies arrive. `asked` is the request as the machine made it.
  virtual void hear(SentinelProcess& /*process*/, const sentinel::Request& /*asked*/,
                    std::vector<sentinel::Reply>& /*replies*/) {}
  virtual void hear_hello(SentinelProcess& /*process*/, const std::string& /*text*/) {}
  virtual void noticed(const sentinel::Notice& /*notice*/) {}

  // What the machine shows of a replica, without the lies that it was told.
  virtual void correct(sentinel::InstanceFields& /*replica*/) const {}
};

// Makes one for each process that starts; null: no fault is planted.
using Plant = std::unique_ptr<PlantedFault> (*)();

std::unique_ptr<PlantedFault> votes_twice();            // in one epoch, for whoever asks
std::unique_ptr<PlantedFault> forgets_votes();          // over a restart
std::unique_ptr<PlantedFault> ignores_journal();        // at a start
std::unique_ptr<PlantedFault> needs_one_vote_less();    // to be elected
std::unique_ptr<PlantedFault> asks_in_shared_epoch();   // for votes, in place of the election's own
std::unique_ptr<PlantedFault> asks_in_spent_epoch();    // in which it has voted for another
std::unique_ptr<PlantedFault> forces_without_votes();   // an operator's failover
std::unique_ptr<PlantedFault> answers_before_save();    // with its vote
std::unique_ptr<PlantedFault> ignores_quorum();         // one sentinel that sees the primary down is enough
std::unique_ptr<PlantedFault> trusts_foreign_data();    // any replica's is the group's
std::unique_ptr<PlantedFault> prefers_worst_replica();  // by priority and offset
std::unique_ptr<PlantedFault> adopts_older();           // configurations
std::unique_ptr<PlantedFault> moves_primary_too();      // behind itself, with the replicas
std::unique_ptr<PlantedFault> never_tries_again();      // to change a role, after an election that was not won
std::unique_ptr<PlantedFault> calls_restarts_empty();   // of a primary that has its data
std::unique_ptr<PlantedFault> announces_unsaved();      // configurations
std::unique_ptr<PlantedFault> accepts_empty_primary();  // one that came back without its data
std::unique_ptr<PlantedFault> ignores_newer_data();     // that a node has which is away
std::unique_ptr<PlantedFault> takes_any_answer();       // of a primary that refuses PING
std::unique_ptr<PlantedFault> refuses_old_links();      // a replica that lost its primary long ago is never promoted
std::unique_ptr<PlantedFault> promotes_at_once();       // where the primary should hand over
// One for each rule of identity that concerns the sentinels.
std::unique_ptr<PlantedFault> ignores_group_ids();          // every node seems to have the group's
std::unique_ptr<PlantedFault> overrules_holds();            // names any primary to the replicas that hold against it
std::unique_ptr<PlantedFault> confirms_without_majority();  // a restarted primary
std::unique_ptr<PlantedFault> skips_catch_up();             // with a member that has priority 0
std::unique_ptr<PlantedFault> ignores_restore_claims();

}  // namespace holdfast::simulation
