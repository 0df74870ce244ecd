// The sentinels' pulse links as the engine sees them. Implemented in node/io/process. Executor thread only.
#pragma once

#include <cstddef>
#include <vector>

#include "common/base/result.h"
#include "common/hello/pulse.h"
#include "common/session/session.h"

namespace holdfast::node {

class PulseControl {
 public:
  virtual ~PulseControl() = default;

  // Turns the client's connection into a pulse link. The pulse thread replies to this request and to all later ones.
  virtual Result<> adopt(server::Session& session) = 0;
  virtual size_t link_count() const = 0;
  virtual std::vector<PulseRequest> last_requests() const = 0;  // one for each link
};

}  // namespace holdfast::node
