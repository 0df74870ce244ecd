// Asks the other sentinels for their configuration of a primary: after a start, before clients are answered, and before
// a node that reports to be a primary is told to step down.
#pragma once

#include <optional>
#include <span>

#include "sentinel/core/links/connections.h"
#include "sentinel/core/monitored/step.h"
#include "sentinel/core/peers/new_configuration.h"

namespace holdfast::sentinel {

class ConfigurationSurvey {
 public:
  explicit ConfigurationSurvey(Connections& connections) : connections_(connections) {}

  // To be called at the start. MonitoredPrimary::catching_up() is true until all have answered or failed to, or time is
  // up.
  static void begin_catching_up(Step& step, MonitoredPrimary& p);
  // Makes questions to all of them due at once.
  static void want(Step& step, MonitoredPrimary& p);
  void ask(Step& step, MonitoredPrimary& p);

  // Processes an answer. Returns the configuration in it if that is newer than ours.
  std::optional<NewConfiguration> answered(Step& step, const Peer& peer, const PendingRequest& request,
                                           std::span<const Reply> replies);
  // Stops waiting for the answer of a sentinel that cannot be reached.
  static void give_up_on(Step& step, const Peer& peer);

  // Returns whether the peer has replied with our configuration to a request that was sent after `since`.
  static bool confirms(const MonitoredPrimary& p, const PeerView& view, Instant since);
  // Returns whether a majority has.
  static bool is_confirmed(const MonitoredPrimary& p, Instant since);
  // Returns whether the answers to questions sent after `since` prove that no newer configuration than ours was made
  // before.
  static bool is_newest_by_answers(const MonitoredPrimary& p, Instant since);
  // Returns whether a majority has announced the same configuration as ours by hellos sent well after `since`, so that
  // no newer one is about to arrive from behind a healed partition.
  static bool is_newest_by_hellos(const Step& step, const MonitoredPrimary& p, Instant since);

 private:
  Connections& connections_;
};

}  // namespace holdfast::sentinel
