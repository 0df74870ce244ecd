// Keeps the record of groups in strict mode: saves what a failover's leader or the primary has to be saved, tells the primary of
// it, and learns from the primary's record that a failover was completed whose leader is gone.
#pragma once

#include "sentinel/core/failover/dormant_keepers.h"
#include "sentinel/core/links/connections.h"
#include "sentinel/core/monitored/step.h"
#include "sentinel/core/peers/new_configuration.h"

namespace holdfast::sentinel {

// Returns the highest epoch that this sentinel has promised to a leader, or whose record it keeps: it saves none of a lower one.
Epoch promised_epoch(const MonitoredPrimary& p);

// Returns this sentinel's keeper ID for the group, and draws one if it has none.
const RunId& keeper_id(Step& step, MonitoredPrimary& p);

// Keeps this record from the next save on, unless a promise forbids it or it is not newer. Returns whether it is kept.
bool save_record(Step& step, MonitoredPrimary& p, const GroupRecord& record);

// Returns whether another sentinel's configuration may be adopted. It must not name a primary outside the record.
bool admits_configuration(Step& step, const NewConfiguration& news);

class RecordKeeping {
 public:
  explicit RecordKeeping(Connections& connections) : connections_(connections) {}

  // Reads what the node's last INFO says of the group's record.
  void on_info(Step& step, MonitoredPrimary& p, Node& node);
  // Sets this sentinel's promises aside, because an operator is removing the group.
  void suspend(const MonitoredPrimary& p);

 private:
  void resume(Step& step, MonitoredPrimary& p, const StrictInfo& node);
  void report(Step& step, MonitoredPrimary& p, Node& node, const GroupRecord& published);
  void report_gone_keepers(Step& step, MonitoredPrimary& p, Node& node, const GroupRecord& published);

  Connections& connections_;
  DormantKeepers dormant_;
};

}  // namespace holdfast::sentinel
