#include "tests/simulation/sentinel/membership.h"

#include <fmt/format.h>

namespace holdfast::simulation {

namespace {

std::string list_of(const std::vector<Endpoint>& addresses) {
  std::string text;
  for (const Endpoint& each : addresses) text += fmt::format("{}{}:{}", text.empty() ? "" : ",", each.host, each.port);
  return text;
}

}  // namespace

std::string Membership::info(const RunId& run, bool is_primary, uint64_t offset) const {
  const Identity identity{.run = run,
                          .role = is_primary ? Identity::Role::primary : Identity::Role::replica,
                          .group = group,
                          .name = name,
                          .joined = joined,
                          .epoch = epoch,
                          .history = history(offset),
                          .cache = is_cache,
                          .restore_claim = restore_claim,
                          .named = named};
  const char* as_primary = unconfirmed_since ? "unconfirmed" : "primary";
  const char* as_replica = holding_since ? "holding" : "replica";
  return fmt::format("role_state:{}\r\nidentity:{}\r\ngroup_members:{}\r\nholding_replicas:{}\r\nlast_role:{}\r\n",
                     is_primary ? as_primary : as_replica, text_of(identity), list_of(members),
                     list_of(holding_replicas), was_primary ? "master" : "slave");
}

sentinel::Reply Membership::obey(const sentinel::GroupTerms& terms, bool is_primary, RandomSource& random) {
  using sentinel::Reply;
  const bool other_id = group && terms.id && group != terms.id;
  if (joined ? name != terms.name : other_id) return Reply::error("WRONGGROUP");
  if (!other_id && terms.epoch.value < epoch) return Reply::error(fmt::format("STALEEPOCH {}", epoch));
  if (is_primary && !terms.branch.is_zero() && !history(0).has(terms.branch))
    return Reply::error("ERR The branch is not in this node's history");
  if (terms.id) group = terms.id;
  if (!group && is_primary) group = RunId::random(random);
  epoch = terms.epoch.value;
  name = terms.name;
  members = terms.members;
  may_sync_once = false;
  if (!is_primary) named = terms.branch;
  return Reply::status("OK");
}

bool Membership::accepts(const History& own, const History& source, const std::optional<RunId>& source_group,
                         Instant now) {
  const bool is_stranger = group && source_group && group != source_group;
  const bool is_named = named && source.has(*named) && !own.has(*named);
  const bool descends = source.descends_from(own) && !restore_claim;
  const bool expired = !joined && holding_since && now - *holding_since >= kHoldTimeout;
  if (!group || may_sync_once || catching_up || expired || (!is_stranger && (is_named || descends))) return true;
  if (!holding_since) holding_since = now;
  return false;
}

void Membership::stop() {
  named.reset();
  may_sync_once = catching_up = false;
  unconfirmed_since.reset();
  holding_since.reset();
  holding_replicas.clear();
}

}  // namespace holdfast::simulation
