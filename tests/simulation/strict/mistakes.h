// Mistakes that nodes and sentinels could make in strict mode, planted to show that the simulation finds them.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string_view>

#include "tests/simulation/sentinel/planted_faults.h"

namespace holdfast::simulation {

enum class Mistake : uint8_t {
  none,
  answers_at_once,               // a primary, before any other copy has the write
  needs_one_fence_less,          // a voter counts as fenced that is not
  prefers_the_longest_log,       // whatever its epoch
  needs_no_marker,               // to commit the entries of earlier epochs
  forgets_its_promise,           // a kept copy, when its process restarts
  keeps_its_id,                  // a copy whose data was in memory, when its process restarts
  follows_a_lower_epoch,         // a voter, although it is fenced
  stays_primary,                 // one that restarts without its data
  uses_a_list_at_once,           // before any sentinel has the record
  needs_one_keeper,              // for a new list
  lists_copies_that_lack_data,   // a primary
  saves_no_record,               // the leader of a new epoch, at the other keepers
  saves_for_a_lower_epoch,       // a keeper says so to the primary, although it has voted since
  uses_the_list_it_knew,         // a leader, in place of that of the votes
  is_alone_without_a_disk,       // a primary
  stays_kept,                    // a copy that is no longer alone, and syncs no more
  forgets_records,               // a sentinel, when it restarts
  drops_two_keepers_at_once,     // a primary
  drops_its_data_first,          // a voter, before the new copy is whole
  acknowledges_before_the_sync,  // a kept copy
  is_promoted_twice,             // a kept copy that restarts, by the same order
  keeps_an_older_list,           // a keeper, in place of the newer one of the epoch
  is_promoted_for_what_it_had,   // a kept copy that has lost its unsynced end
  publishes_before_its_sync,     // a primary that is kept
};

struct PlantedMistake {
  Mistake mistake;
  std::string_view name;
};
inline constexpr std::array kMistakes{
    PlantedMistake{Mistake::answers_at_once, "AnswersAtOnce"},
    PlantedMistake{Mistake::needs_one_fence_less, "NeedsOneFenceLess"},
    PlantedMistake{Mistake::prefers_the_longest_log, "PrefersTheLongestLog"},
    PlantedMistake{Mistake::needs_no_marker, "NeedsNoMarker"},
    PlantedMistake{Mistake::forgets_its_promise, "ForgetsItsPromise"},
    PlantedMistake{Mistake::keeps_its_id, "KeepsItsId"},
    PlantedMistake{Mistake::follows_a_lower_epoch, "FollowsALowerEpoch"},
    PlantedMistake{Mistake::stays_primary, "StaysPrimary"},
    PlantedMistake{Mistake::uses_a_list_at_once, "UsesAListAtOnce"},
    PlantedMistake{Mistake::needs_one_keeper, "NeedsOneKeeper"},
    PlantedMistake{Mistake::lists_copies_that_lack_data, "ListsCopiesThatLackData"},
    PlantedMistake{Mistake::saves_no_record, "SavesNoRecord"},
    PlantedMistake{Mistake::saves_for_a_lower_epoch, "SavesForALowerEpoch"},
    PlantedMistake{Mistake::uses_the_list_it_knew, "UsesTheListItKnew"},
    PlantedMistake{Mistake::is_alone_without_a_disk, "IsAloneWithoutADisk"},
    PlantedMistake{Mistake::stays_kept, "StaysKept"},
    PlantedMistake{Mistake::forgets_records, "ForgetsRecords"},
    PlantedMistake{Mistake::drops_two_keepers_at_once, "DropsTwoKeepersAtOnce"},
    PlantedMistake{Mistake::drops_its_data_first, "DropsItsDataFirst"},
    PlantedMistake{Mistake::acknowledges_before_the_sync, "AcknowledgesBeforeTheSync"},
    PlantedMistake{Mistake::is_promoted_twice, "IsPromotedTwice"},
    PlantedMistake{Mistake::keeps_an_older_list, "KeepsAnOlderList"},
    PlantedMistake{Mistake::is_promoted_for_what_it_had, "IsPromotedForWhatItHad"},
    PlantedMistake{Mistake::publishes_before_its_sync, "PublishesBeforeItsSync"},
};

// Makes the fault of a sentinel's process; null: the mistake is a node's.
std::unique_ptr<PlantedFault> fault_of(Mistake mistake);

}  // namespace holdfast::simulation
