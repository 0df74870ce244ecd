// Feeds WaitMeter with samples, and passes its verdicts to the parts of the node that must keep away from a stalled disk
// (docs/internals/sentinel.md). Executor thread only.
#pragma once

#include <boost/asio/io_context.hpp>

#include "common/net/timer.h"
#include "node/engine/node.h"
#include "node/io/persistence/persistence_driver.h"
#include "node/io/process/config_driver.h"
#include "node/io/role/role_driver.h"
#include "node/role/wait_meter.h"

namespace holdfast::node {

class WaitDriver {
 public:
  struct Parts {
    Node& node;
    RoleDriver& replication;
    RoleHost& host;
    PersistenceDriver& persistence;
    ConfigDriver& config;
  };

  WaitDriver(boost::asio::io_context& io, const Parts& parts) : parts_(parts), timer_(io) {}

  void start();         // once the dataset is loaded
  void role_changed();  // call it from the event loop, after the change

 private:
  struct TimeSpent {
    Nanos on_cpu{}, in_commands{}, in_files{};
  };

  TimeSpent time_spent() const;
  void schedule();
  void measure();
  void apply();
  void log_changes();

  Parts parts_;
  WaitMeter meter_;
  net::Timer timer_;
  Instant due_;
  TimeSpent spent_;       // by the executor, at the last sample
  bool demoted_ = false;  // and the disk has not caught up since
  bool logged_slow_ = false, logged_hang_ = false;
};

}  // namespace holdfast::node
