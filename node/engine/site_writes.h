// How the engine admits and runs the commands of clients at a site.
#pragma once

#include <fmt/format.h>

#include <optional>
#include <string>
#include <string_view>

#include "common/base/text.h"
#include "node/engine/request.h"
#include "node/engine/site_parts.h"
#include "node/replication/write_status.h"

namespace holdfast::node {

class SiteWrites {
 public:
  virtual ~SiteWrites() = default;

  // Returns `status` with the obstacles that the site adds.
  virtual WriteStatus add_obstacles(WriteStatus status) const = 0;
  // Returns true if neither refusal() nor holds() can apply to this request, provided that writes have no obstacle.
  virtual bool unhindered(const Request& request) const = 0;
  virtual std::optional<std::string> refusal(const Request& request) const = 0;
  // Returns whether a client's request must wait. If so, its session is resumed when it can be tried again.
  virtual bool holds(const Request& request) = 0;
  // Calls the handler of a client's command, and records its writes.
  virtual void run(Call& call) = 0;
};

// Returns null on a node without sites.
inline SiteWrites* site_writes(const SiteParts& site) {
  return site.configured || site.has_state ? site.writes : nullptr;
}

// A site treats DEBUG POPULATE as a write, because all of its nodes must have the same keys.
inline bool is_debug_populate(const Request& request) {
  return request.spec().has(command::kProtected) && request.spec().name == "debug" &&
         iequals(request.args[1], "populate");
}

inline constexpr std::string_view kUnsupportedAtSite = "is not supported with active-active replication, because";

inline std::string unsupported_at_site(std::string_view subject, std::string_view reason) {
  return fmt::format("ERR {} {} {}", subject, kUnsupportedAtSite, reason);
}

}  // namespace holdfast::node
