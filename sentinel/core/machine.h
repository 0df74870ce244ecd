// The implementation of Sentinel: passes each event through the parts of the core.
//
// It is level-triggered: an event updates what is known and touches the primary concerned. finish() then looks at each
// primary that was touched or is due, and does what its state requires, until there is nothing left to do. So no event
// can be missed, and a timer is merely the next moment at which a look may find something new.
#pragma once

#include <algorithm>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "sentinel/core/failover/failovers.h"
#include "sentinel/core/joining/joining.h"
#include "sentinel/core/links/connections.h"
#include "sentinel/core/monitored/step.h"
#include "sentinel/core/observation/node_observer.h"
#include "sentinel/core/operator_orders.h"
#include "sentinel/core/peers/configuration_survey.h"
#include "sentinel/core/peers/hello_exchange.h"
#include "sentinel/core/peers/peers.h"
#include "sentinel/core/peers/poll.h"
#include "sentinel/core/rules/stall_watch.h"
#include "sentinel/core/save_plan.h"
#include "sentinel/core/sentinel.h"

namespace holdfast::sentinel {

class Machine {
 public:
  Machine(Sentinel::Options options, Instant now);

  // Runs an event: `change` processes it.
  template <class Change>
  Actions event(Instant now, Change&& change) {
    now_ = std::max(now_, now);
    Step step(shared_, now_);
    begin(step);
    change(step);
    return finish(step);
  }
  Instant next_deadline() const { return next_deadline_; }

  void start(Step& step);
  Result<> forget(Step& step, std::string_view name, std::string_view host, std::string_view port);
  void save_failed(Step& step);
  void save_discoveries() { saves_.save_finds_now(); }
  void link_up(Step& step, LinkId id, std::string_view local_ip);
  void link_shakes_hands(LinkId id);
  void link_refused(LinkId id, std::string_view words);
  void link_down(Step& step, LinkId id, LinkEnd how, std::string_view words);
  void replied(Step& step, LinkId id, RequestId request, std::span<const Reply> replies);
  // `through`: the data node that passed it on; empty if its sender told us itself.
  void hello(Step& step, std::string_view text, const Endpoint& through = {});
  void hello_on_link(Step& step, LinkId id, std::string_view text);
  void resolved(Step& step, const std::string& name, const std::vector<std::string>& addresses);
  Result<std::string> member_report(Step& step, std::string_view name, const Endpoint& caller);
  // An operator is about to order a failover to this node.
  void prefer(Step& step, std::string_view name, const Endpoint& node);
  OperatorOrders& orders() { return orders_; }
  StallWatch& stalls() { return stalls_; }

  const SharedState& shared() const { return shared_; }
  const Joining* joining() const { return joining_ ? &*joining_ : nullptr; }
  Instant now() const { return now_; }  // of the last event
  const std::optional<Instant>& tilt_since() const { return tilt_since_; }
  PersistentState state() const;  // what must survive a restart

 private:
  void begin(Step& step);
  Actions finish(Step& step);
  void notice_stall(Step& step, Nanos late);
  bool tilt_is_over(const Step& step) const;
  void look_at(Step& step, MonitoredPrimary& p);
  MonitoredPrimary* joined_group() const;  // null if there is none
  void rejoin(Step& step, const RunId& group_id);
  void adopt(Step& step, const NewConfiguration& news);
  void replied_by_peer(Step& step, Peer& peer, const PendingRequest& request, std::span<const Reply> replies);
  void replied_by_node(Step& step, MonitoredPrimary& p, Node& node, const PendingRequest& request,
                       std::span<const Reply> replies);

  SharedState shared_;
  Connections connections_;
  NodeObserver observer_{connections_};
  Peers peers_{connections_};
  HelloExchange hellos_{connections_, peers_};
  Poll poll_{connections_};
  ConfigurationSurvey survey_{connections_};
  Failovers failovers_{connections_};
  OperatorOrders orders_{shared_, connections_, peers_, failovers_};
  std::optional<Joining> joining_;
  SavePlan saves_;
  StallWatch stalls_;
  std::vector<std::pair<LinkId, RequestId>> after_save_;  // what the last event sends if its save goes well
  Instant now_;
  Instant next_deadline_ = kNever;
  std::optional<Instant> tilt_since_;  // nothing: not in TILT
};

}  // namespace holdfast::sentinel
