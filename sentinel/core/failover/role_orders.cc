#include "sentinel/core/failover/role_orders.h"

#include "sentinel/core/failover/group_orders.h"
#include "sentinel/core/monitored/strict_copies.h"
#include "sentinel/core/rules/adapter.h"

namespace holdfast::sentinel {

RequestId RoleOrders::send(Step& step, const MonitoredPrimary& p, Node& node, Endpoint target,
                           std::shared_ptr<const StrictTerms> strict, bool already_primary) {
  const RoleExtras extras = extras_for(p, node);
  if (extras.close_clients) node.command.closed_by_order = step.now;
  // A plain SLAVEOF NO ONE drops the group ID, and a plain SLAVEOF lets a replica sync from whatever is at that address.
  std::shared_ptr<const GroupTerms> group;
  if (node.info.member && !strict) {
    GroupTerms terms = GroupOrders::terms_for(step, p, node);
    const bool promotes = target.host.empty();
    if (promotes) {
      terms.id = GroupOrders::id_for_primary(step, p);
      terms.epoch = p.failover->epoch;
      terms.branch = branch_of(node.info);
    }
    if (!terms.branch.is_zero() && (terms.id || promotes)) group = std::make_shared<const GroupTerms>(std::move(terms));
  }
  // An epoch has one primary whatever this sentinel remembers, and writes are waiting for the voters to follow it.
  const bool is_urgent = strict && !target.host.empty();
  Request request{.kind = Request::Kind::change_role,
                  .target = std::move(target),
                  .extras = extras,
                  .renames = p.settings.renames,
                  .strict = std::move(strict),
                  .group = std::move(group),
                  .already_primary = already_primary};
  return is_urgent ? connections_.send(step, node.command, std::move(request), p.id)
                   : connections_.send_after_save(step, node.command, std::move(request), p.id);
}

RequestId RoleOrders::promote(Step& step, const MonitoredPrimary& p, Node& node) {
  return send(step, p, node, Endpoint{});
}

void RoleOrders::confirm_takeover(Step& step, const MonitoredPrimary& p, Node& node) {
  send(step, p, node, Endpoint{}, nullptr, !is_unconfirmed(node.info));  // A restarted node still needs the promotion.
}

RequestId RoleOrders::follow_primary(Step& step, const MonitoredPrimary& p, Node& node) {
  std::shared_ptr<const StrictTerms> terms;
  if (p.is_strict() && node.info.strict) {
    // The generation is that of the primary to follow: our record may be of a later one.
    const auto published = record_published_by(*p.node);
    const uint64_t generation = p.failover->succession ? p.failover->succession->generation
                                : published            ? published->generation
                                                       : 0;
    terms =
        std::make_shared<const StrictTerms>(StrictTerms{.epoch = *p.config_epoch, .scope = {p.group.id, generation}});
  }
  return send(step, p, node, step.names.with_zone(step.shown(p.node->address)), std::move(terms));
}

void RoleOrders::catch_up(Step& step, const MonitoredPrimary& p, Node& node, const Node& source) {
  connections_.send_after_save(step, node.command,
                               Request{.kind = Request::Kind::catch_up,
                                       .target = step.names.with_zone(step.shown(source.address)),
                                       .renames = p.settings.renames,
                                       .demotes = is_serving(node.info)},
                               p.id);
}

RequestId RoleOrders::promote_in_epoch(Step& step, const MonitoredPrimary& p, Node& node,
                                       const DataPosition& position) {
  const GroupRecord& record = *p.failover->succession->record;
  StrictTerms terms{.epoch = p.failover->epoch,
                    .sentinel = step.setup.run_id,
                    .position = position,
                    .record = text_of(record),
                    .scope = {p.group.id, record.generation}};
  return send(step, p, node, Endpoint{}, std::make_shared<const StrictTerms>(std::move(terms)));
}

RoleExtras RoleOrders::extras_for(const MonitoredPrimary& p, const Node& node) {
  RoleExtras extras = node.role_change->extras;
  if (p.failover->promoted == p.node.get() && &node == p.node.get()) extras.close_clients = false;
  return extras;
}

void RoleOrders::close_clients(Step& step, const MonitoredPrimary& p, Node& node) {
  node.command.closed_by_order = step.now;
  connections_.send(step, node.command, Request{.kind = Request::Kind::close_clients, .renames = p.settings.renames},
                    p.id);
}

// Only the result of SLAVEOF counts. CONFIG REWRITE fails on a node without a conf file, and CLIENT KILL without
// permission.
RoleOrders::Answer RoleOrders::read(std::span<const Reply> replies) {
  if (replies.size() < 2) return {};
  const Reply& exec = replies[replies.size() - 2];
  const Reply& role = replies[replies.size() - 1];
  const auto has_elements = [](const Reply& reply) {
    return reply.type == Reply::Type::array && !reply.elements.empty();
  };
  Answer answer{.accepted = has_elements(exec) && exec.elements[0].type == Reply::Type::status,
                .is_primary = has_elements(role) && role.elements[0].text == "master"};
  if (!answer.accepted) answer.refusal = has_elements(exec) ? exec.elements[0].text : exec.text;
  return answer;
}

}  // namespace holdfast::sentinel
