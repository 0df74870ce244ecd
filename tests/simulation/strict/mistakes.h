// Mistakes that nodes and sentinels could make in strict mode, planted to show that the simulation finds them.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/strict/sentinel_order.h"
#include "tests/simulation/node/holdfast_node.h"
#include "tests/simulation/sentinel/planted_faults.h"

namespace holdfast::simulation {

enum class Mistake : uint8_t {
  none,
  forgets_its_generation,        // a durable voter obeys the old keepers again after a restart
  forgets_its_records,           // a durable voter forgets the records that it has published
  rebuilds_from_one_voter,       // a rebuild fences too few voters
  admits_syncing_voters,         // the first record names a replica that does not have the data
  ignores_group_ids,             // a sentinel takes another group's primary for its own
  answers_at_once,               // a primary acknowledges a write that no other voter has
  needs_one_fence_less,          // a voter claims to be fenced, but is not
  prefers_the_longest_log,       // the leader promotes the highest offset, whatever its epoch
  needs_no_marker,               // a primary commits the writes of earlier epochs before its own marker
  forgets_its_promise,           // a durable voter forgets its promise when it restarts
  keeps_its_id,                  // a voter whose data was only in memory restarts with the same voter ID
  follows_a_lower_epoch,         // a fenced voter continues to replicate
  stays_primary,                 // a primary that restarts as a new voter continues its epoch
  uses_a_list_at_once,           // a primary uses a record before any sentinel has saved it
  needs_one_keeper,              // a primary uses a record once one sentinel has saved it
  lists_copies_that_lack_data,   // a primary adds a voter that is missing committed writes
  saves_no_record,               // the leader of a new epoch does not have the other keepers save its record
  saves_for_a_lower_epoch,       // a primary takes a keeper's refusal for a confirmation
  uses_the_list_it_knew,         // a leader uses its own record instead of the newest among the votes
  is_alone_without_a_disk,       // a primary without an AOF becomes the only voter
  stays_kept,                    // a voter keeps its state file after it has stopped syncing each write
  forgets_records,               // a sentinel keeps its keeper ID when it loses a record
  drops_two_keepers_at_once,     // a primary removes two keepers in one step
  drops_its_data_first,          // a voter deletes its dataset before a full sync is complete
  acknowledges_before_the_sync,  // a durable voter acknowledges what is not on disk
  is_promoted_twice,             // a durable voter accepts the same promotion again after a restart
  keeps_an_older_list,           // a keeper votes with an older record of the epoch
  is_promoted_for_what_it_had,   // a durable voter accepts a promotion after losing its unsynced writes
  publishes_before_its_sync,     // a durable primary publishes a record before its own AOF is synced
  loses_its_last_marker,  // a durable voter restarts before a marker that it acknowledged, because no write followed
  trusts_its_own_data,    // a primary acknowledges a write that changed nothing without asking the voters
  keeps_its_vote_in_a_reboot,  // a voter that has lost unsynced writes restarts with the same voter ID
  hides_a_blocked_write,       // a voter does not note that it has acknowledged a write from memory alone
  understates_its_data,        // a recovery does not promote the stand-in with the newest data
  recovers_at_once,            // a majority recovers without waiting for the other voters
};

struct PlantedMistake {
  Mistake mistake;
  std::string_view name;
  // The histories in which it can show, so that the search spends no time on others.
  std::optional<Persistence> persistence{};
  std::string_view event = "strict_storm";
};
inline constexpr std::array kMistakes{
    PlantedMistake{Mistake::forgets_its_generation, "ForgetsItsGeneration", Persistence::aof_always,
                   "strict_storm_and_sentinels"},
    PlantedMistake{Mistake::forgets_its_records, "ForgetsItsRecords", Persistence::aof_always},
    PlantedMistake{Mistake::rebuilds_from_one_voter, "RebuildsFromOneVoter", {}, "strict_storm_and_sentinels"},
    PlantedMistake{Mistake::admits_syncing_voters, "AdmitsSyncingVoters", {}, "strict_storm_and_mode"},
    PlantedMistake{Mistake::ignores_group_ids, "IgnoresGroupIds", {}, "strict_storm_and_strangers"},
    PlantedMistake{Mistake::answers_at_once, "AnswersAtOnce"},
    PlantedMistake{Mistake::needs_one_fence_less, "NeedsOneFenceLess"},
    PlantedMistake{Mistake::prefers_the_longest_log, "PrefersTheLongestLog"},
    PlantedMistake{Mistake::needs_no_marker, "NeedsNoMarker"},
    PlantedMistake{Mistake::forgets_its_promise, "ForgetsItsPromise", Persistence::aof_always},
    PlantedMistake{Mistake::keeps_its_id, "KeepsItsId"},
    PlantedMistake{Mistake::follows_a_lower_epoch, "FollowsALowerEpoch"},
    PlantedMistake{Mistake::stays_primary, "StaysPrimary", Persistence::none},
    PlantedMistake{Mistake::uses_a_list_at_once, "UsesAListAtOnce"},
    PlantedMistake{Mistake::needs_one_keeper, "NeedsOneKeeper"},
    PlantedMistake{Mistake::lists_copies_that_lack_data, "ListsCopiesThatLackData"},
    PlantedMistake{Mistake::saves_no_record, "SavesNoRecord"},
    PlantedMistake{Mistake::saves_for_a_lower_epoch, "SavesForALowerEpoch"},
    PlantedMistake{Mistake::uses_the_list_it_knew, "UsesTheListItKnew"},
    PlantedMistake{Mistake::is_alone_without_a_disk, "IsAloneWithoutADisk", Persistence::none},
    PlantedMistake{Mistake::stays_kept, "StaysKept"},
    PlantedMistake{Mistake::forgets_records, "ForgetsRecords"},
    PlantedMistake{Mistake::drops_two_keepers_at_once, "DropsTwoKeepersAtOnce"},
    PlantedMistake{Mistake::drops_its_data_first, "DropsItsDataFirst"},
    PlantedMistake{Mistake::acknowledges_before_the_sync, "AcknowledgesBeforeTheSync", Persistence::aof_always},
    PlantedMistake{Mistake::is_promoted_twice, "IsPromotedTwice", Persistence::aof_always},
    PlantedMistake{Mistake::keeps_an_older_list, "KeepsAnOlderList"},
    PlantedMistake{Mistake::is_promoted_for_what_it_had, "IsPromotedForWhatItHad", Persistence::aof_always},
    PlantedMistake{Mistake::publishes_before_its_sync, "PublishesBeforeItsSync", Persistence::aof_always},
    PlantedMistake{Mistake::loses_its_last_marker, "LosesItsLastMarker", Persistence::aof_always},
    PlantedMistake{Mistake::trusts_its_own_data, "TrustsItsOwnData", Persistence::none},
    PlantedMistake{Mistake::keeps_its_vote_in_a_reboot, "KeepsItsVoteInAReboot"},
    PlantedMistake{Mistake::hides_a_blocked_write, "HidesABlockedWrite"},
    PlantedMistake{Mistake::understates_its_data, "UnderstatesItsData"},
    PlantedMistake{Mistake::recovers_at_once, "RecoversAtOnce"},
};

std::optional<node::SentinelOrder> order_in(const Words& words);
// Returns the command by which a keeper reports that it has saved this record.
Words record_news(const GroupRecord& record, const RunId& keeper);

std::unique_ptr<NodeFault> node_fault_of(Mistake mistake);
std::unique_ptr<PlantedFault> sentinel_fault_of(Mistake mistake);  // null unless it is a sentinel's mistake

}  // namespace holdfast::simulation
