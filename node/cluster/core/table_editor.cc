#include "node/cluster/core/table_editor.h"

#include <utility>

namespace holdfast::cluster {

void TableEditor::begin(Member member) {
  myself_ = &add(std::move(member));
  table_.me_ = myself_;
}

Member* TableEditor::find(const NodeId& id) {
  const auto it = table_.members_.find(id);
  return it == table_.members_.end() ? nullptr : &it->second;
}

Member& TableEditor::add(Member member) {
  changed();
  const NodeId id = member.id;
  return table_.members_.emplace(id, std::move(member)).first->second;
}

void TableEditor::remove(NodeId id) {
  Member* member = find(id);
  if (member == nullptr || member == myself_) return;
  const SlotSet slots = member->slots;
  slots.for_each([&](unsigned slot) { give(slot, nullptr); });
  std::erase_if(table_.migrating_, [&](const auto& entry) { return entry.second == id; });
  std::erase_if(table_.importing_, [&](const auto& entry) { return entry.second == id; });
  for (auto& [other, replica] : table_.members_) {
    if (replica.primary == id) replica.shard = table_.shard_of(*member);
  }
  table_.members_.erase(id);
  changed();
}

void TableEditor::rename(NodeId from, NodeId to) {
  auto entry = table_.members_.extract(from);
  if (!entry) return;
  entry.key() = to;
  entry.mapped().id = to;
  table_.members_.insert(std::move(entry));  // the member stays where it is in memory, so the owners need no change
  changed();
}

void TableEditor::move(Member& member, const Address& address) {
  if (member.address == address) return;
  member.address = address;
  changed();
}

bool TableEditor::set_hostname(Member& member, const std::string& hostname) {
  if (member.hostname == hostname) return false;
  member.hostname = hostname;
  changed();
  return true;
}

bool TableEditor::set_client_address(Member& member, const ClientAddress& client) {
  if (member.client == client) return false;
  member.client = client;
  changed();
  return true;
}

bool TableEditor::set_shard(Member& member, const NodeId& shard) {
  const NodeId before = table_.shard_of(member);
  member.shard = shard;
  if (table_.shard_of(member) == before) return false;
  changed();
  return true;
}

void TableEditor::set_flag(Member& member, uint16_t flag, bool on) {
  const auto flags = static_cast<uint16_t>(on ? member.flags | flag : member.flags & ~flag);
  if (flags == member.flags) return;
  member.flags = flags;
  changed();
}

void TableEditor::set_offset(Member& member, int64_t offset) {
  // A replica without data is not listed as one to read from.
  if (member.is_replica() && (member.offset == 0) != (offset == 0)) {
    if (&member == myself_) ++changes_;
    ++table_.version_;
  }
  member.offset = offset;
  const Member* primary = member.primary ? table_.find(*member.primary) : nullptr;
  member.behind = primary != nullptr && offset >= 0 && primary->offset > offset ? primary->offset - offset : 0;
}

void TableEditor::become_primary(Member& member) {
  if (!member.is_replica() && member.has(node_flag::kPrimary)) return;
  member.shard = table_.shard_of(member);
  member.flags = static_cast<uint16_t>((member.flags & ~node_flag::kReplica) | node_flag::kPrimary);
  member.primary.reset();
  changed();
}

void TableEditor::become_replica(Member& member, const std::optional<NodeId>& primary) {
  if (member.is_replica() && member.primary == primary) return;
  const SlotSet slots = member.slots;
  slots.for_each([&](unsigned slot) { give(slot, nullptr); });
  member.flags =
      static_cast<uint16_t>((member.flags & ~(node_flag::kPrimary | node_flag::kTakesReplicas)) | node_flag::kReplica);
  member.primary = primary;
  member.shard = table_.shard_of(member);
  changed();
}

void TableEditor::give(unsigned slot, Member* to) {
  const Member*& owner = table_.owners_[slot];
  if (owner == to) return;
  if (owner != nullptr) {
    Member& before = const_cast<Member&>(*owner);  // one of the table's own
    before.slots.remove(slot);
    --before.slot_count;
  }
  owner = to;
  if (to != nullptr) {
    to->slots.add(slot);
    ++to->slot_count;
  }
  changed();
}

void TableEditor::set_migrating(unsigned slot, const std::optional<NodeId>& to) {
  if (to) {
    table_.migrating_[static_cast<uint16_t>(slot)] = *to;
  } else if (table_.migrating_.erase(static_cast<uint16_t>(slot)) == 0) {
    return;
  }
  changed();
}

void TableEditor::set_importing(unsigned slot, const std::optional<NodeId>& from) {
  if (from) {
    table_.importing_[static_cast<uint16_t>(slot)] = *from;
  } else if (table_.importing_.erase(static_cast<uint16_t>(slot)) == 0) {
    return;
  }
  changed();
}

void TableEditor::close_slots() {
  if (table_.migrating_.empty() && table_.importing_.empty()) return;
  table_.migrating_.clear();
  table_.importing_.clear();
  changed();
}

bool TableEditor::raise_epoch(uint64_t epoch) {
  if (epoch <= table_.current_epoch_) return false;
  table_.current_epoch_ = epoch;
  return true;
}

void TableEditor::set_ok(bool ok) {
  if (table_.ok_ == ok) return;
  table_.ok_ = ok;
  changed();
}

}  // namespace holdfast::cluster
