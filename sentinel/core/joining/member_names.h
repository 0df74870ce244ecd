// Looks up the names of group-members, and keeps the addresses of the last successful answer for each. A failed lookup
// changes nothing, so that the members stay known during a DNS outage.
#pragma once

#include <string>
#include <vector>

#include "sentinel/core/monitored/step.h"
#include "sentinel/model/join_options.h"

namespace holdfast::sentinel {

class MemberNames {
 public:
  explicit MemberNames(const std::vector<MemberName>& members);

  // Looks up each name whose last answer is `period` old. A name has one lookup in progress at a time.
  void look_up(Step& step, Millis period);
  // Returns false if the name is not one of the members.
  bool answered(Step& step, const std::string& name, const std::vector<std::string>& addresses);

  std::vector<Endpoint> nodes() const;
  std::vector<Endpoint> sentinels(const Setup& setup) const;
  std::vector<Endpoint> balancers(const Setup& setup) const;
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
