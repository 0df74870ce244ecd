#include "sentinel/core/peers/configuration_survey.h"

#include <algorithm>

#include "common/base/text.h"
#include "sentinel/core/monitored/roster.h"
#include "sentinel/core/peers/peers.h"

namespace holdfast::sentinel {

namespace {

// Returns a field of the reply to SENTINEL MASTER, if it has that.
std::optional<std::string_view> find_field(const Reply& reply, std::string_view name) {
  if (reply.type != Reply::Type::array) return std::nullopt;
  for (size_t i = 0; i + 1 < reply.elements.size(); i += 2) {
    if (reply.elements[i].text == name) return reply.elements[i + 1].text;
  }
  return std::nullopt;
}

std::string_view field_of(const Reply& reply, std::string_view name) { return find_field(reply, name).value_or(""); }

std::optional<Endpoint> address_in(const Reply& reply) {
  if (reply.type != Reply::Type::array || reply.elements.size() != 2) return std::nullopt;
  return parse_endpoint(reply.elements[0].text, reply.elements[1].text);
}

}  // namespace

void ConfigurationSurvey::begin_catching_up(Step& step, MonitoredPrimary& p) {
  p.catch_up_until = step.now + step.timings.catch_up;
  for (auto& [id, view] : p.peers) view.catching_up = view.configuration_wanted = true;
}

void ConfigurationSurvey::want(Step& step, MonitoredPrimary& p) {
  for (auto& [id, view] : p.peers) view.configuration_wanted = true;
  p.configurations_asked = step.now;
  step.look_again();
}

void ConfigurationSurvey::ask(Step& step, MonitoredPrimary& p) {
  if (p.catching_up(step.now)) step.due(p.catch_up_until);
  for (auto& [id, view] : p.peers) {
    if (!view.configuration_wanted || !view.peer->reachable()) continue;
    view.configuration_wanted = false;
    connections_.send(step, view.peer->link,
                      Request{.kind = Request::Kind::ask_configuration,
                              .target = Peers::primary_as_called_by(step, view, p),
                              .candidate = step.setup.run_id,
                              .text = p.name},
                      p.id);
  }
}

// The address is requested separately: until redis-sentinel has finished a failover, SENTINEL MASTER has the new epoch
// but the old address, while GET-MASTER-ADDR-BY-NAME has the new one.
std::optional<NewConfiguration> ConfigurationSurvey::answered(Step& step, const Peer& peer,
                                                              const PendingRequest& request,
                                                              std::span<const Reply> replies) {
  MonitoredPrimary* p = step.primaries.with_id(request.primary);
  if (p == nullptr) return std::nullopt;
  const auto found = p->peers.find(peer.id);
  if (found == p->peers.end()) return std::nullopt;
  PeerView& view = found->second;
  view.catching_up = false;
  step.touch(*p);
  if (replies.size() < 3) return std::nullopt;
  const auto config_epoch = parse_uint64(field_of(replies[0], "config-epoch"));
  auto address = address_in(replies[1]);
  const Reply& vote = replies[2];
  const bool voted = vote.type == Reply::Type::array && vote.elements.size() >= 3 &&
                     vote.elements[2].type == Reply::Type::integer && vote.elements[2].integer >= 0;
  if (!config_epoch || Epoch{*config_epoch} > kMaxEpoch || !voted) return std::nullopt;
  if (!address || !is_usable(*address, step.globals)) return std::nullopt;
  address = Peers::primary_as_meant_by(step, *p, peer.address, *address);
  view.configuration_asked = request.sent;
  view.answered_config_epoch = Epoch{*config_epoch};
  view.answered_primary = *address;
  view.answered_at_work = field_of(replies[0], "flags").find("failover_in_progress") != std::string_view::npos;
  view.answered_vote = Epoch{static_cast<uint64_t>(vote.elements[2].integer)};
  view.sick_min_wait = Millis(parse_int64(field_of(replies[0], "sick-min-wait")).value_or(0));
  const std::optional<std::string_view> newest = find_field(replies[0], "newest-data");
  view.knows_data = newest.has_value();
  const bool same_configuration = view.answered_config_epoch == *p->config_epoch && *address == p->node->address;
  if (const auto mark = parse_newest_data(newest.value_or(""), step.now); mark && same_configuration) {
    p->data.hear(*mark, step.now);
  }
  // A peer without the primary's run ID has not reached it yet.
  view.is_searching = find_field(replies[0], "searching") || find_field(replies[0], "runid") == std::string_view();
  const bool is_up_to_date = same_configuration || view.answered_config_epoch > *p->config_epoch;
  if (is_up_to_date) view.replicas_to_ask = parse_addresses(field_of(replies[0], "group-replicas"));
  const std::optional<RunId> group_id = RunId::parse(field_of(replies[0], "group-id"));
  view.group_id = same_configuration ? group_id : std::nullopt;
  if (!p->group.id && group_id && is_up_to_date && !p->group.joined) {
    p->take_group_id(*group_id);
    step.keep_data(*p);
  }
  if (view.answered_config_epoch <= *p->config_epoch) return std::nullopt;
  return NewConfiguration{.of = p, .from = &peer, .epoch = view.answered_config_epoch, .primary = *address};
}

void ConfigurationSurvey::give_up_on(Step& step, const Peer& peer) {
  for (auto& [name, p] : step.primaries) {
    const auto view = p->peers.find(peer.id);
    if (view == p->peers.end() || !view->second.catching_up) continue;
    view->second.catching_up = false;
    step.touch(*p);
  }
}

bool ConfigurationSurvey::confirms(const MonitoredPrimary& p, const PeerView& view, Instant since) {
  return view.configuration_asked >= since && view.answered_config_epoch == *p.config_epoch &&
         view.answered_primary == p.node->address;
}

bool ConfigurationSurvey::is_confirmed(const MonitoredPrimary& p, Instant since) {
  const auto agrees = [&](const auto& entry) { return confirms(p, entry.second, since); };
  return Roster(p).prevails_with(static_cast<size_t>(std::ranges::count_if(p.peers, agrees)));
}

// A majority must have our configuration and must not have voted in a later epoch. A newer configuration needs an
// election won by a majority, and any two majorities share a member. But redis-sentinel fails over without an election
// if ordered to, so all peers that are up must have answered, and none may be performing a failover.
bool ConfigurationSurvey::is_newest_by_answers(const MonitoredPrimary& p, Instant since) {
  if (p.candidacy->vote.epoch > *p.config_epoch) return false;
  size_t agreeing = 0;
  for (const auto& [id, view] : p.peers) {
    if (view.s_down) continue;
    if (view.configuration_asked < since || view.answered_at_work) return false;
    if (view.answered_config_epoch == *p.config_epoch && view.answered_primary == p.node->address &&
        view.answered_vote <= *p.config_epoch) {
      ++agreeing;
    }
  }
  return Roster(p).prevails_with(agreeing);
}

bool ConfigurationSurvey::is_newest_by_hellos(const Step& step, const MonitoredPrimary& p, Instant since) {
  const Instant after = since + step.timings.publish_period / 2;
  size_t agreeing = 0;
  for (const auto& [id, view] : p.peers) {
    if (view.last_hello >= after && view.hello_config_epoch == *p.config_epoch &&
        view.hello_primary == p.node->address) {
      ++agreeing;
    }
  }
  return Roster(p).prevails_with(agreeing);
}

}  // namespace holdfast::sentinel
