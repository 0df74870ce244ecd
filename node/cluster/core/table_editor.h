// Changes the table of members and slots so that its parts agree: what a member has in `slots`, `slot_count` and the list
// of owners is the same, no replica owns a slot, and each change that clients can see raises the version.
#pragma once

#include "node/cluster/core/table.h"

namespace holdfast::cluster {

class TableEditor {
 public:
  explicit TableEditor(Table& table) : table_(table) {}

  // Makes `member` the node that the table calls myself(). Requires an empty table.
  void begin(Member member);
  Member& myself() { return *myself_; }
  Member* find(const NodeId& id);
  std::map<NodeId, Member>& members() { return table_.members_; }

  // Requires an id that is not in the table.
  Member& add(Member member);
  // Removes another member. Its slots have no owner then, and none is on its way to it or from it.
  void remove(NodeId id);
  // Gives a member, or this node, another id, which must not be in the table.
  void rename(NodeId from, NodeId to);

  void move(Member& member, const Address& address);
  // These three return whether they have changed anything.
  bool set_hostname(Member& member, const std::string& hostname);
  bool set_client_address(Member& member, const ClientAddress& client);
  bool set_shard(Member& member, const NodeId& shard);
  void set_flag(Member& member, uint16_t flag, bool on);
  void set_offset(Member& member, int64_t offset);
  void become_primary(Member& member);
  // Its slots must have gone to others; what is left has no owner then.
  void become_replica(Member& member, const std::optional<NodeId>& primary);

  // `to`: a primary, or null for nobody.
  void give(unsigned slot, Member* to);
  void set_migrating(unsigned slot, const std::optional<NodeId>& to);
  void set_importing(unsigned slot, const std::optional<NodeId>& from);
  void close_slots();  // none is migrating or importing any more

  // Return whether they have raised it.
  bool raise_epoch(uint64_t epoch);
  void reset_epochs() { table_.current_epoch_ = table_.last_vote_epoch_ = 0; }
  void set_last_vote(uint64_t epoch) { table_.last_vote_epoch_ = epoch; }
  void set_ok(bool ok);

  // Counts the changes that raise the table's version, except those of other members' offsets.
  uint64_t changes() const { return changes_; }

 private:
  void changed() {
    ++table_.version_;
    ++changes_;
  }

  Table& table_;
  Member* myself_ = nullptr;
  uint64_t changes_ = 0;
};

}  // namespace holdfast::cluster
