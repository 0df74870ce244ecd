#include "node/role/data_search.h"

#include <algorithm>
#include <utility>

#include "common/base/text.h"

namespace holdfast::node {

DataSearch::DataSearch(MemberState before, std::optional<Endpoint> source, const std::vector<Endpoint>& listed,
                       Instant now)
    : before_(std::move(before)),
      source_(std::move(source)),
      began_(now),
      asks_listed_members_(!listed.empty()),
      members_(listed.begin(), listed.end()) {
  // Only the configuration says where a joined node belongs. Its remembered addresses may be another site's.
  if (asks_listed_members_) return;
  if (source_) members_.insert(*source_);
  if (!before_.group && !before_.node) return;
  members_.insert(before_.members.begin(), before_.members.end());
  members_.insert(before_.followed.begin(), before_.followed.end());
  for (const MemberState::Replica& replica : before_.replicas) members_.insert(replica.address);
}

bool DataSearch::has_data(bool is_source, const std::optional<Identity>& identity, std::string_view info) const {
  const History& own = before_.history;
  const bool has_keys = info.contains(":keys=");
  // Redis forgets its replication IDs at a restart, and this node may have lost its state file as well.
  if (!identity || own.empty()) {
    const auto is_ours = [&](std::string_view field) {
      const auto id = RunId::parse(info_value(info, field));
      return id && own.has(*id);
    };
    return has_keys && (is_source || is_ours("master_replid") || is_ours("master_replid2"));
  }
  if (before_.group && identity->group != before_.group) return false;
  const History& other = identity->history;
  // A primary that has started afresh supersedes the data without having it.
  const auto replaces = [&](const Branch& branch) { return branch.supersedes && !own.has(branch.id); };
  if (!has_keys && std::ranges::any_of(other.branches, replaces)) return false;
  // A node that has left its group still remembers it, and the group's later epochs say nothing about its own branch.
  if (!is_source && !asks_listed_members_ && !other.has(own.branch())) return false;
  // A failover may have discarded this node's last writes.
  const bool is_later = identity->epoch > before_.epoch || (other.has(own.branch()) && before_.primary);
  return other.descends_from(own) || (is_later && other.related_to(own));
}

bool DataSearch::heard(const Endpoint& member, const std::optional<Identity>& identity, std::string_view info) {
  const bool is_source = member == source_, loading = info_value(info, "loading") == "1";
  if (!loading && !has_data(is_source, identity, info)) return false;
  patience_ = kFailoverWait;
  const std::string_view strict = info_value(info, "strict_state");
  if (loading || strict == "starting" || strict == "fenced") return false;
  const bool is_primary = identity ? identity->role == Identity::Role::primary : info_value(info, "role") == "master";
  return is_primary || (is_source && info_value(info, "master_link_status") == "up");
}

}  // namespace holdfast::node
