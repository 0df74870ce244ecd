// Looks up the names of group-members, and keeps the addresses of the last successful answer for each. A failed lookup
// changes nothing, so that the members stay known during a DNS outage.
#pragma once

#include <string>
#include <vector>

#include "sentinel/core/monitored/step.h"
#include "sentinel/core/rules/member_report.h"
#include "sentinel/model/group_report.h"
#include "sentinel/model/join_options.h"

namespace holdfast::sentinel {

class MemberNames {
 public:
  explicit MemberNames(const std::vector<MemberName>& members);

  // Looks up each name whose last answer is `period` old. A name has one lookup in progress at a time.
  void look_up(Step& step, Millis period);
  // Returns false if the name is not one of the members.
  bool answered(Step& step, const std::string& name, const std::vector<std::string>& addresses);

  // Returns the entries and their addresses. The other fields are left empty.
  Listing listing(const Setup& setup) const;
  std::vector<ListedMember> listed(const Setup& setup) const;
  // Returns whether the entries are the IP addresses of at least this many members, so that none can be elsewhere.
  bool is_exhaustive(size_t size) const;
  // Returns whether the first lookup of each name has ended, with or without an address.
  bool has_looked_up() const;
  // Returns where the node that runs beside this sentinel would listen.
  std::vector<Endpoint> nodes_beside(const Endpoint& sentinel, const Setup& setup) const;
  // Returns the names that have never resolved, separated by commas.
  std::string unresolved() const;

 private:
  struct Entry {
    MemberName name;
    bool is_address = false;
    std::vector<std::string> addresses{};
    bool in_progress = false;
    Instant answered_at = kLongAgo;

    bool is_balancer() const { return name.node_port == 0; }
    uint16_t sentinel_port(const Setup& setup) const {
      return name.sentinel_port != 0 ? name.sentinel_port : setup.listen_port;
    }
  };

  std::vector<Entry> entries_;
};

}  // namespace holdfast::sentinel
