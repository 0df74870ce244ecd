#include "sentinel/core/failover/record_keeping.h"

#include <fmt/format.h>

#include <algorithm>

#include "sentinel/core/failover/failover_writer.h"
#include "sentinel/core/failover/primary_switch.h"
#include "sentinel/core/failover/transitions.h"
#include "sentinel/core/monitored/roster.h"
#include "sentinel/core/monitored/strict_copies.h"
#include "sentinel/core/monitored/strict_keepers.h"
#include "sentinel/core/peers/hello_exchange.h"
#include "sentinel/core/rules/adapter.h"
#include "sentinel/core/rules/keeper_id.h"

namespace holdfast::sentinel {

namespace {

constexpr Millis kSignOfLife{2500};  // the primary counts a keeper as live for 10 s after its last report

std::string summary(const GroupRecord& record) {
  return fmt::format(" #epoch {}.{}: {} voters, {} member sentinels", record.epoch, record.version,
                     record.voters.size(), record.keepers.size());
}

void keep_record(Step& step, MonitoredPrimary& p, const GroupRecord& record) {
  StrictGroup& strict = FailoverWriter::strict(p);
  strict.record = record;
  strict.changed_at = step.now;
  step.save();
  step.notify(Event::strict_record, p, summary(record));
  step.touch(p);
}

// Returns whether a record that this node reports is the group's, and is not void.
bool is_credible(const MonitoredPrimary& p, const Node& node, const GroupRecord& record) {
  if (record.epoch <= p.node->info.final_strict_epoch) return false;
  if (&node == p.node.get()) return true;
  if (const auto& known = p.strict->record) {
    const auto is_ours = [&](const RunId& voter) { return known->has_voter(voter); };
    return (p.group.id && group_id_of(node.info) == p.group.id) || std::ranges::any_of(record.voters, is_ours);
  }
  // A replica that missed the end of the mode still remembers its record.
  return Epoch{record.epoch} >= *p.config_epoch && (p.speaks_strict() || node.info.strict->serves());
}

bool is_answering(const Node& node) {
  return node.command.up() && node.info_current && !node.info.loading && !node.affiliation.is_stranger();
}

// Returns whether an operator has switched the mode off. A primary that merely restarts without the option is replaced.
bool has_ended(const MonitoredPrimary& p) {
  const Node& primary = *p.node;
  if (!primary.info_current || primary.affiliation.is_stranger()) return false;
  const GroupRecord& record = *p.strict->record;
  if (record.epoch <= primary.info.final_strict_epoch) return true;
  // The primary may have handed over while the mode was off.
  const bool was_switched_off =
      primary.info.final_strict_epoch > 0 || std::ranges::any_of(p.replicas, [&](const auto& entry) {
        return record.epoch <= entry.second->info.final_strict_epoch;
      });
  // The final epoch does not survive a restart, and does not cover a failover that had begun. But no voter is left once
  // every member runs without the option, or has a new voter ID after the primary was switched off.
  bool no_voter_left = 1 + p.replicas.size() >= record.voters.size();
  for_each_member(p, [&](const Node& node) {
    const bool has_left = !node.info.strict || (was_switched_off && !record.has_voter(node.info.strict->copy));
    no_voter_left &= is_answering(node) && has_left;
  });
  return no_voter_left;
}

// A rolling update that disables the mode would leave a joined group waiting forever for its last voter, if that primary
// returns at another address without its volume. Returns whether the group is complete without any node in strict mode.
bool has_ended_without_primary(const MonitoredPrimary& p) {
  if (!p.joined || !p.joined->primary_has_left || reports_voter_id(*p.node)) return false;
  return p.replicas.size() >= p.strict->record->voters.size() && std::ranges::all_of(p.replicas, [](const auto& entry) {
           return is_answering(*entry.second) && !entry.second->info.strict;
         });
}

// The keeper ID ends with the record.
void end_strict_mode(Step& step, MonitoredPrimary& p) {
  if (p.failover->succession && p.failover->before_promotion()) {
    abort_failover(step, p, Event::failover_abort_not_elected, Nanos(0), " #strict mode was switched off");
  }
  Candidacy& candidacy = FailoverWriter::candidacy(p);
  candidacy.vote = {.leader = {}, .epoch = promised_epoch(p)};
  candidacy.candidate_at.reset();
  FailoverWriter::strict(p) = {.ended_generation = p.strict->record->generation};
  step.save();
  step.notify(Event::strict_record_end, p);
}

// The node is the primary of a later epoch than we know: its leader has not told us, or is gone. Each epoch has one primary, so
// this needs no election.
void adopt(Step& step, MonitoredPrimary& p, const Node& node, Epoch epoch) {
  if (epoch <= *p.config_epoch || (p.failover->before_promotion() && p.failover->epoch >= epoch)) return;
  const Endpoint address = node.address;
  adopt_config_epoch(step, p, epoch);
  if (p.failover->before_promotion()) abort_failover(step, p, Event::failover_abort_not_elected, Nanos(0));
  switch_primary(step, p, address, SwitchedBy::peer);
  HelloExchange::want(step, p);
}

// A keeper leaves the record when an operator has it forgotten at any of the sentinels. If it is dead, it must not count against
// the majority here either.
void drop_former_keepers(const Step& step, MonitoredPrimary& p, const GroupRecord& before, const GroupRecord& after) {
  for (auto& [id, view] : p.peers) {
    if (view.s_down && keeper_id_in(before, id) && !keeper_id_in(after, id)) view.confirm_by = step.now;
  }
}

}  // namespace

Epoch promised_epoch(const MonitoredPrimary& p) {
  return std::max(p.candidacy->vote.epoch, Epoch{p.strict->record ? p.strict->record->epoch : 0});
}

const RunId& keeper_id(Step& step, MonitoredPrimary& p) {
  RunId& keeper = FailoverWriter::strict(p).keeper;
  if (keeper.is_zero()) keeper = new_keeper_id(step.setup.run_id, step.random);
  return keeper;
}

// A promise binds only a keeper of the record. Any other sentinel may hold it, and does not report it as saved.
bool save_record(Step& step, MonitoredPrimary& p, const GroupRecord& record) {
  const StrictGroup& strict = *p.strict;
  if (strict.record == record) return true;
  const Epoch epoch{record.epoch}, promised = promised_epoch(p);
  if (epoch > kMaxEpoch || (record.has_keeper(keeper_id(step, p)) && epoch < promised)) return false;
  if (strict.record && !record.newer_than(*strict.record)) return false;
  if (strict.record) drop_former_keepers(step, p, *strict.record, record);
  // A later generation may have a lower epoch than the record that it replaces.
  if (promised > std::max(epoch, p.candidacy->vote.epoch))
    FailoverWriter::candidacy(p).vote = {.leader = {}, .epoch = promised};
  keep_record(step, p, record);
  return true;
}

// A sentinel that keeps records may know a newer one, so it is believed unless the node itself shows that it is wrong.
bool admits_configuration(Step& step, const NewConfiguration& news) {
  MonitoredPrimary& p = *news.of;
  if (!p.is_strict()) return true;
  const GroupRecord& record = *p.strict->record;
  const Node* named = p.node_at(news.primary);
  if (named != nullptr && named->info.strict && record.has_voter(named->info.strict->copy)) return true;
  if (!news.from->keeps_records) return false;  // it has not been asked yet, and will repeat its hello
  const bool primary_serves = reports_voter_id(*p.node) && !p.node->s_down && p.node->info.strict->serves();
  const bool is_seen = named != nullptr && named->command.up() && named->info_current;
  const auto published = is_seen ? record_published_by(*named) : std::nullopt;
  const bool is_outside = is_seen && (!named->info.strict || (published && published->generation < record.generation));
  if (*news.from->keeps_records && !(primary_serves && is_outside)) return true;
  // A new election gives our configuration the higher epoch, so that the other sentinel returns to it.
  FailoverWriter::strict(p).outbid = std::max(p.strict->outbid, news.epoch);
  step.touch(p);
  return false;
}

void RecordKeeping::suspend(const MonitoredPrimary& p) {
  if (!p.is_strict() || !p.strict->record->has_keeper(p.strict->keeper)) return;
  dormant_.add({p.strict->keeper, *p.strict->record, promised_epoch(p)});
}

// To the group, this is a keeper that was unreachable for a while. It is too late for that once the sentinel has saved a
// record under another keeper ID, since the old promises may have forbidden it.
void RecordKeeping::resume(Step& step, MonitoredPrimary& p, const StrictInfo& node) {
  if (p.is_strict() || !p.speaks_strict() || p.failover->before_promotion()) return;
  auto keeper = dormant_.take(node);
  if (!keeper || keeper->record.epoch <= p.node->info.final_strict_epoch) return;
  step.hear_epoch(keeper->promised, p);
  if (keeper->promised > promised_epoch(p))
    FailoverWriter::candidacy(p).vote = {.leader = {}, .epoch = keeper->promised};
  FailoverWriter::strict(p).keeper = keeper->id;
  keep_record(step, p, keeper->record);
}

void RecordKeeping::on_info(Step& step, MonitoredPrimary& p, Node& node) {
  if (node.affiliation.is_stranger()) return;
  step.hear_epoch(Epoch{node.info.final_strict_epoch}, p);
  if (p.is_strict() && has_ended(p)) end_strict_mode(step, p);
  if (p.is_strict() && has_ended_without_primary(p)) {
    p.node->info.strict.reset();  // its last INFO must not prevent a plain failover
    end_strict_mode(step, p);
  }
  const std::optional<StrictInfo>& info = node.info.strict;
  if (!info) return;
  resume(step, p, *info);
  step.hear_epoch(Epoch{info->promised}, p);
  const bool is_primary = &node == p.node.get();
  const std::optional<GroupRecord> published = record_published_by(node);
  if (!published) {
    // This is how a sentinel without files learns the record while no primary serves.
    const auto& last = info->last_records;
    if (last && is_credible(p, node, last->published)) save_record(step, p, last->published);
    return;
  }
  if (!is_credible(p, node, *published)) return;
  save_record(step, p, *published);
  if (!p.is_strict()) return;
  report(step, p, node, *published);
  if (is_primary) report_gone_keepers(step, p, node, *published);
  if (info->serves() && published->generation >= p.strict->record->generation)
    adopt(step, p, node, Epoch{published->epoch});
}

// A sentinel that is no keeper offers to be one by this. It waits until its former keeper ID has left the record.
void RecordKeeping::report(Step& step, MonitoredPrimary& p, Node& node, const GroupRecord& published) {
  StrictTerms terms{.epoch = Epoch{published.epoch},
                    .sentinel = keeper_id(step, p),
                    .version = published.version,
                    .scope = {p.group.id, published.generation}};
  if (promised_epoch(p) > terms.epoch) {
    terms.promised = promised_epoch(p);
  } else if (stored_record(p, step.setup.run_id) != published) {
    return;
  }
  std::string what = fmt::format("{} {} {} {}", node.command.id, published.epoch, published.version,
                                 terms.promised.value_or(Epoch{}).value);
  RoleChange& change = FailoverWriter::role_change(node);
  if (what == change.record_reported && step.now - change.record_reported_at < kSignOfLife) return;
  change.record_reported = std::move(what);
  change.record_reported_at = step.now;
  connections_.send_after_save(step, node.command,
                               Request{.kind = Request::Kind::report_record,
                                       .renames = p.settings.renames,
                                       .strict = std::make_shared<const StrictTerms>(std::move(terms))},
                               p.id);
}

// Without a live majority the change could not be saved, and it might remove a keeper that is about to return.
void RecordKeeping::report_gone_keepers(Step& step, MonitoredPrimary& p, Node& node, const GroupRecord& published) {
  if (p.strict->record != published || !Roster(p).may_save(published)) return;
  for (const RunId& keeper : gone_keepers(step, p, published)) {
    StrictTerms terms{.epoch = Epoch{published.epoch},
                      .sentinel = p.strict->keeper,
                      .version = published.version,
                      .forgotten = keeper,
                      .scope = {p.group.id, published.generation}};
    connections_.send(step, node.command,
                      Request{.kind = Request::Kind::report_record,
                              .renames = p.settings.renames,
                              .strict = std::make_shared<const StrictTerms>(std::move(terms))},
                      p.id);
  }
}

}  // namespace holdfast::sentinel
