// How the engine admits and runs the commands of clients at a site. Call it only while a flag of SiteParts is set.
#pragma once

#include <optional>
#include <string>

#include "node/replication/write_status.h"

namespace holdfast::node {

struct Call;
struct Request;

class SiteWrites {
 public:
  virtual ~SiteWrites() = default;

  // Returns `status` with the obstacles that the site adds.
  virtual WriteStatus add_obstacles(WriteStatus status) const = 0;
  // Returns true if neither refusal() nor holds() can apply to this request.
  virtual bool unhindered(const Request& request) const = 0;
  virtual std::optional<std::string> refusal(const Request& request) const = 0;
  // Returns whether a client's request must wait. If so, its session is resumed when it can be tried again.
  virtual bool holds(const Request& request) = 0;
  // Calls the handler of a client's command, and records its writes.
  virtual void run(Call& call) = 0;
};

}  // namespace holdfast::node
