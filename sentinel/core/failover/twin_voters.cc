#include "sentinel/core/failover/twin_voters.h"

#include <fmt/format.h>

#include "sentinel/core/failover/failover_writer.h"
#include "sentinel/core/monitored/strict_copies.h"

namespace holdfast::sentinel {

namespace {

// Each epoch has one primary, which admits one replica for each ID.
bool uses_its_voter_id(const MonitoredPrimary& p, const Node& node) {
  const StrictInfo& info = *node.info.strict;
  if (!p.is_strict() || info.position.epoch < p.strict->record->epoch) return false;
  return info.serves() || (info.votes && node.info.link_up && p.follows_primary(node));
}

}  // namespace

void note_voter_id(Step& step, MonitoredPrimary& p, const Node& node) {
  if (node.info.loading) return;  // the node reads its voter ID after its data
  VoterClaims& claims = FailoverWriter::strict(p).claims;
  if (!node.info.strict || !node.run_id || node.affiliation.is_stranger()) return claims.forget(node.address);
  claims.forget_removed(presence_in(p));
  claims.claimed(node.address, node.info.strict->copy, *node.run_id, step.now);
  if (uses_its_voter_id(p, node)) claims.used(node.address, node.info_asked_at);
  const auto rival = claims.rival_of(node.address, presence_in(p));
  if (!rival || !claims.is_news(node.address)) return;
  step.notify(Event::duplicate_voter, p, node,
              fmt::format(" #it has the voter ID of {}, so it does not vote until it has connected to the primary",
                          address_text(step.shown(*rival))));
}

}  // namespace holdfast::sentinel
