// What a node reports in INFO sites, for the metrics, the live pages and the sentinels' status. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace holdfast::metrics {

class InfoText;

struct SiteCondition {
  struct Peer {
    std::string name;
    std::string state;
    std::string reason;
    int64_t lag_ms = 0;
    int64_t clock_difference_ms = 0;

    bool linked() const { return state == "linked"; }
    bool diverged() const { return state == "diverged"; }
  };

  std::string name;
  uint64_t round = 0;
  bool rounds_stalled = false;
  std::string waiting_for;  // the site that stalls the rounds
  uint64_t metadata_keys = 0;
  uint64_t metadata_bytes = 0;
  uint64_t metadata_limit = 0;
  uint64_t syncs = 0;
  std::vector<Peer> peers;  // Only a primary has any.
  bool caught_up = true, serving = true;
  bool unnamed = false;  // The primary has the data of this site, but not its name.

  // Returns one sentence with the state of each site link.
  std::string summary() const;
};

// Returns nothing if the node belongs to no site.
std::optional<SiteCondition> site_condition_of(const InfoText& info);

}  // namespace holdfast::metrics
