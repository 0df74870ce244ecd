// Observes data nodes: keeps them connected, asks them for INFO, and notes what they reply.
#pragma once

#include "sentinel/core/links/connections.h"
#include "sentinel/core/monitored/step.h"

namespace holdfast::sentinel {

class NodeObserver {
 public:
  explicit NodeObserver(Connections& connections) : connections_(connections) {}

  // Keeps the node connected, and requests INFO when it is due.
  void watch(Step& step, MonitoredPrimary& p, Node& node);
  // Sends the PINGs that are due. Must be the last call in a look, because an INFO request or a hello can replace a
  // PING.
  void ping(Step& step, MonitoredPrimary& p);
  // Requests INFO at once instead of at the next period.
  static void want_info(Step& step, Node& node);
  // Announces this replica (+slave) once it has said who it is, or has not answered in time.
  static void introduce(const Step& step, const MonitoredPrimary& p, Node& replica);

  void connected(Step& step, MonitoredPrimary& p, Node& node, const Link& link);
  void disconnected(Step& step, MonitoredPrimary& p, Node& node, Link& link, LinkEnd how);

  void on_ping(Step& step, MonitoredPrimary& p, Node& node, const PendingRequest& request, const Reply& reply);
  // Notes the reply to a hello.
  void on_published(Step& step, MonitoredPrimary& p, Node& node, const Reply& reply);
  enum class Info : uint8_t { none, of_same_process, of_new_process };
  // Notes what INFO says. Returns `none` if the reply is not INFO.
  Info on_info(Step& step, MonitoredPrimary& p, Node& node, const PendingRequest& request, const Reply& reply);
  // Notes the primary's kRestoredNotice or kStoppedNotice.
  static void on_last_write(Step& step, MonitoredPrimary& p, std::string_view notice);

  // Reads the addresses in the node's last INFO. To be called again when names have other addresses.
  static void read_addresses(Step& step, Node& node);

  // Returns false if the node may belong to another group, so that hellos heard there must be ignored.
  static bool speaks_for_group(const MonitoredPrimary& p, const Node& node);

  static ConnectLink target_of(Step& step, const MonitoredPrimary& p, const Node& node, LinkKind kind);

 private:
  void ask_info(Step& step, MonitoredPrimary& p, Node& node);
  static Millis usual_info_period(const Step& step, const MonitoredPrimary& p, const Node& node);
  static Millis info_period(const Step& step, const MonitoredPrimary& p, const Node& node);
  static void note_refusal(Step& step, MonitoredPrimary& p, Node& node, bool was_up, LinkEnd how);
  static void note_alive(Step& step, MonitoredPrimary& p, Node& node, bool serving);
  static void note_answer(Step& step, MonitoredPrimary& p, Node& node);
  static bool note_run_id(Step& step, MonitoredPrimary& p, Node& node, const RunId& run_id);
  static void note_role(Step& step, MonitoredPrimary& p, Node& node, Role role);
  static void look_for_primary(Step& step, MonitoredPrimary& p);
  void note_replicas(Step& step, MonitoredPrimary& p);
  static void note_promotion_by_hand(const MonitoredPrimary& p, Node& node, const NodeInfo& before, bool new_process);
  static void learn_lineage(MonitoredPrimary& p, const Node& node);
  static void judge_guard(Step& step, MonitoredPrimary& p);

  Connections& connections_;
};

}  // namespace holdfast::sentinel
