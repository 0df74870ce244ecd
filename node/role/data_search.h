// Decides whether a node with damaged files may give them up: only if a serving primary of its group has the data.
// Otherwise those files may be the last copy, which an operator has to repair. Pure.
#pragma once

#include <optional>
#include <set>
#include <string_view>
#include <vector>

#include "common/quorum/identity.h"
#include "common/time/clock.h"
#include "node/replication/member_state.h"

namespace holdfast::node {

class DataSearch {
 public:
  static constexpr Seconds kStartupWait{5};    // for members that start at the same time
  static constexpr Seconds kFailoverWait{60};  // once a member has the data, for it to become the primary

  // `before` is from the state file, `source` from replicaof or nodes.conf, and `listed` from group-members.
  DataSearch(MemberState before, std::optional<Endpoint> source, const std::vector<Endpoint>& listed, Instant now);

  // Returns whom to ask. That is nobody for a primary that no supervisor would replace.
  const std::set<Endpoint>& members() const { return members_; }
  // Returns whether this reply shows that the group has the data. A server may lack an identity, or deny INFO.
  bool heard(const Endpoint& member, const std::optional<Identity>& identity, std::string_view info);
  bool is_over(Instant now) const { return members_.empty() || now - began_ >= patience_; }

 private:
  bool has_data(bool is_source, const std::optional<Identity>& identity, std::string_view info) const;

  const MemberState before_;
  const std::optional<Endpoint> source_;
  const Instant began_;
  const bool asks_listed_members_;
  std::set<Endpoint> members_;
  Seconds patience_ = kStartupWait;
};

}  // namespace holdfast::node
