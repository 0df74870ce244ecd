// A slot that has just been moved here has its keys nowhere else, and who loses a slot deletes them. Yet a node that has not
// heard of the move may claim it under a higher epoch: its source, an owner before that, or the successor of either. So for a
// minute after its last import this node keeps such slots against everybody, and outbids (epochs.h), with two exceptions:
// - its own successor, which has the keys too;
// - a primary that has shown that it knows of the import, and then says itself that it has the slot: an operator has put it there.
//   That does not follow if the primary has taken over its shard meanwhile, because it may have inherited the slot.
// A slot may have gone on without this node's hearing of it, if it is migrating, or this node has been replaced, or has been away
// and cannot rule that out. Then nobody is outbid, and the claimant is asked: its answer wins the slot, late messages and what
// others say of it do so only when the minute is over.
//
// The replicas note the imports too, so that a successor defends them for the rest of the minute.
#pragma once

#include "node/cluster/core/step.h"

namespace holdfast::cluster {

// How a claim has come. Only answers to this node's PINGs are sure to come in the order in which they were said.
enum class Heard : uint8_t { in_answer, otherwise };

// The import of a slot into this node's shard has ended. `source`, if any, is asked whether it knows that.
void note_import(Step& step, unsigned slot, const Member* source);

// Stops defending a slot whose keys may have moved on to another node, which then has the better claim.
void release_import(Shared& s, unsigned slot);

// Restores, at startup or in a new role, which slots were imported or released, and when the last import ended.
void recall_imports(Shared& s, const SlotSet& slots, const SlotSet& offered, Instant last);

// Call when this node has taken its primary's slots.
void take_over_imports(Shared& s);

// Returns whether this node has been replaced, and a member insists on an imported slot in the same epoch. A source gives
// way when it hears this node's claim, but it answers a PING before it reads it, so only its second answer counts.
bool loses_tie(const Shared& s, const Peer& claimant);

// Notes who knows of the imports, by an answer whose claims have been taken.
void hear_answer_to_imports(Step& step, const Member& sender, const Header& header);

// Redis tells a node only of the first slot that it claims wrongly, which may be one that is kept here. So of a successor that is
// away there may be no other news than that it is a primary.
void hear_gossip_of_replicas(Shared& s, const Gossip& gossip);

// `won`: the slots that a claim under `epoch` would win. Takes out those that this node keeps.
void keep_imports(Step& step, const Member& claimant, uint64_t epoch, Heard heard, SlotSet& won);

// Notes slots that the claimant would have won but for keep_imports, unless this node is going to outbid it.
void postpone(Shared& s, const Member& claimant, const SlotSet& kept);

// Whether there is a claimant to outbid now. An operator may have made a replica take over while this node stood still for a moment, so
// the replicas answer first.
bool may_outbid_rival(Step& step);

// Whether this node may have been replaced, and has heard of a claim to what it keeps. It must not serve until that is settled.
bool imports_are_in_doubt(const Shared& s);

// Ends the minute, and judges whether this node may have been replaced. To be called behind judge_health.
void watch_imports(Step& step);

}  // namespace holdfast::cluster
