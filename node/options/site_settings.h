// The options of active-active replication, as the user has set them.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "common/base/endpoint.h"

namespace holdfast::node {

struct SitePeer {
  std::string name;
  std::vector<Endpoint> addresses;
  bool operator==(const SitePeer&) const = default;
};

enum class SiteLimitAction : uint8_t { automatic, refuse, forget };

struct SiteSettings {
  std::string name;             // empty if the node belongs to no site
  std::vector<SitePeer> peers;  // may include this site, which is then ignored
  std::string user, password, password_file;
  uint64_t metadata_limit = 0;  // 0 stands for a quarter of maxmemory, or for 1 GB without maxmemory
  SiteLimitAction limit_action = SiteLimitAction::automatic;
  std::chrono::milliseconds start_timeout{5000}, max_clock_skew{5000};
  bool forward_pubsub = false;
  bool leave = false;
};

}  // namespace holdfast::node
