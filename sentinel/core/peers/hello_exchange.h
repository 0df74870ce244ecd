// Publishes and receives hellos, by which sentinels find each other and spread new configurations. They are sent to a
// channel of each data node and to the other sentinels directly.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string_view>

#include "common/hello/hello.h"
#include "sentinel/core/links/connections.h"
#include "sentinel/core/monitored/step.h"
#include "sentinel/core/peers/new_configuration.h"
#include "sentinel/core/peers/peers.h"

namespace holdfast::sentinel {

class HelloExchange {
 public:
  HelloExchange(Connections& connections, Peers& peers) : connections_(connections), peers_(peers) {}

  // Sends the hellos that are due.
  void publish(Step& step, MonitoredPrimary& p);
  // Makes hellos to everybody due at once.
  static void want(Step& step, MonitoredPrimary& p);

  // Processes a received hello, and learns of its sender. `through` is the data node that passed it on; empty if the
  // sender told us itself. Returns the configuration in it if that is newer than ours.
  std::optional<NewConfiguration> hear(Step& step, std::string_view text, const Endpoint& through);

 private:
  bool send_hello(Step& step, MonitoredPrimary& p, Link& link, const std::shared_ptr<const Renames>& renames);
  PeerView& sender_of(Step& step, MonitoredPrimary& p, const Hello& hello);
  void notice_duplicate_id(Step& step, const Hello& hello);

  Connections& connections_;
  Peers& peers_;
  std::set<Endpoint> own_addresses_;  // all that our hellos have announced
  // Addresses of other sentinels with our id, and when each was first heard, or kNever once it was reported.
  std::map<Endpoint, Instant> duplicates_;
};

}  // namespace holdfast::sentinel
