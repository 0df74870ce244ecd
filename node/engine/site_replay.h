// The site state in the replication stream and in files. node/sites/replay implements this. Executor thread only.
#pragma once

#include <string>
#include <string_view>

namespace holdfast::node {

struct Call;

class SiteReplay {
 public:
  virtual ~SiteReplay() = default;

  // Applies a PING from the primary or the AOF. Returns false if its argument is no stream record about sites.
  virtual bool apply_record(Call& call) = 0;
  // While there is a site state, these two enclose each replayed transaction, and each replayed command outside one.
  // If it changes keys and has no state record, the site state is dropped.
  virtual void begin_transaction() = 0;
  virtual void end_transaction() = 0;

  // Returns the site state as a snapshot stores it. There must be one.
  virtual std::string save() const = 0;
  // Installs a saved site state after its keys and site tables. An empty one drops the site state and the site tables.
  virtual void load(std::string_view saved) = 0;
};

}  // namespace holdfast::node
