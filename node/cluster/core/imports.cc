#include "node/cluster/core/imports.h"

namespace holdfast::cluster {

namespace {

// Whether it was a replica of this node, or of one that was.
bool descends_from_me(const Shared& s, const Member& member) {
  const NodeId& me = s.table.myself().id;
  const std::optional<NodeId>& primary = s.peers.at(member.id).followed;
  if (!primary || *primary == me) return primary.has_value();
  const auto above = s.peers.find(*primary);
  return above != s.peers.end() && above->second.followed == me;
}

// Whether a member that wins these slots of this node takes its place. If it has slots already, it leads another shard.
bool succeeds(const Shared& s, const Member& claimant, const SlotSet& won) {
  if (claimant.id == s.imports->successor) return true;
  return claimant.slot_count == 0 && (descends_from_me(s, claimant) || !(won - s.imports->slots).empty());
}

}  // namespace

void note_import(Step& step, unsigned slot, const Member* source) {
  Shared& s = step.s;
  Imports& imports = s.imports ? *s.imports : s.imports.emplace();
  imports.slots.add(slot);
  imports.last = step.now;
  imports.outbid = 0;
  imports.successor.reset();
  imports.known_on.clear();
  if (source != nullptr) s.peers.at(source->id).ping_now = true;  // behind the announcement
}

void hear_answer_to_imports(Step& step, const Member& sender, const Header& header) {
  Shared& s = step.s;
  if (!s.imports) return;
  Imports& imports = *s.imports;
  const Peer& peer = s.peers.at(sender.id);
  const bool claims_none = (header.slots & imports.slots & s.table.myself().slots).empty();
  // What a replica knows of its primary's slots may be outdated by the time that it takes over.
  if (claims_none && !header.primary && peer.confirmed >= imports.last) {
    imports.known_on.insert(peer.link);
  } else {
    imports.known_on.erase(peer.link);
  }
  if (claims_none && imports.successor && imports.rival && imports.rival->id == sender.id) imports.rival.reset();
}

void keep_imports(Step& step, const Member& claimant, uint64_t epoch, Heard heard, SlotSet& won) {
  Shared& s = step.s;
  watch_imports(step);  // this process may have stood still
  if (!s.imports) return;
  Imports& imports = *s.imports;
  const SlotSet mine = won & s.table.myself().slots;
  if (mine.empty()) return;
  SlotSet staying = mine;
  for (const auto& [slot, target] : s.table.migrating()) staying.remove(slot);
  if (succeeds(s, claimant, staying)) {
    imports.successor = claimant.id;
    return;
  }
  Peer& peer = s.peers.at(claimant.id);
  const bool is_believed = imports.successor || imports.known_on.contains(peer.link);
  const SlotSet contested = mine & imports.slots, outbid = is_believed ? SlotSet() : contested & staying;
  const bool has_answered = heard == Heard::in_answer && peer.confirmed >= imports.last;
  const SlotSet kept = has_answered ? outbid : contested;
  won = won - kept;
  if (kept != outbid) peer.ping_now = true;
  if ((imports.successor ? kept : outbid).empty()) return;
  if (!imports.rival || imports.rival->epoch < epoch) imports.rival = {.id = claimant.id, .epoch = epoch};
}

bool imports_are_in_doubt(const Shared& s) { return s.imports && s.imports->successor && s.imports->rival; }

void watch_imports(Step& step) {
  std::optional<Imports>& imports = step.s.imports;
  if (imports && step.due(imports->last + Imports::kKeptFor)) imports.reset();
}

}  // namespace holdfast::cluster
