#!/usr/bin/env python3
"""Checks that the simulators find faults in the shipped state machines.

Each mutation is a small change to one source file. This script compiles the changed file in a temporary directory,
links it into a temporary copy of a simulator, and expects some seed to fail. It changes neither the checkout nor the
build, in which the simulators must be up to date. The exit status is 1 if a mutation is not found or no longer applies.
"""

import argparse
import concurrent.futures
import dataclasses
import json
import os
import pathlib
import re
import shlex
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
STRICT_MACHINE = "node/strict/strict_machine.cc"
RECOVERY = "sentinel/core/failover/recovery.cc"
ROLE_MACHINE = "node/role/role_machine.cc"
ROLE_STARTUP = "node/role/role_startup.cc"
MEMBERSHIP = "node/role/membership.cc"
SOURCE_GUARD = "node/role/source_guard.cc"
CELL_MERGE = "node/sites/cell_merge.cc"
KEY_EDITOR = "node/sites/key_editor.cc"
KEY_MERGE = "node/sites/key_merge.cc"
PRUNING = "node/sites/pruning.cc"
ROUNDS = "node/sites/rounds.cc"
SITE_EXCHANGE = "node/sites/exchange.cc"
SITE_MACHINE = "node/sites/site_machine.cc"
SITE_ROLE = "node/role/site_role.cc"
SITE_VERDICT = "node/sites/verdict.cc"


@dataclasses.dataclass(frozen=True)
class Simulator:
    target: str
    tests: str  # a gtest filter for the tests that run seeds without planted faults
    event: str = ""  # limits the group simulator to the events whose names begin with this
    fsync: bool = False  # limits it to groups with appendfsync always


PROXY = Simulator("test_proxy_simulation", "Proxy.NoClientIsMisled")
SITES = Simulator("test_sites_simulation", "SitesSimulation.EveryHistory*")
SITE_GROUPS = Simulator("test_site_groups_simulation", "SiteGroupsSimulation.EveryHistory*")
SITE_SCENARIOS = Simulator("test_sites_simulation", "SitesScenario.*")


def group(event: str) -> Simulator:
    return Simulator("test_group_simulation", "GroupSimulation.EveryGroup*", event)


STRICT = group("strict_storm")
DURABLE = dataclasses.replace(STRICT, fsync=True)
REPLICATION = group("unsupervised")


@dataclasses.dataclass(frozen=True)
class Mutation:
    name: str
    simulator: Simulator  # the one that must find it
    path: str
    old: str  # must occur exactly once in the file
    new: str


MUTATIONS = [
    Mutation("busy-has-no-timeout", group("lose_busy_primary"), "sentinel/core/observation/pulse_watch.cc",
             "std::min(link.busy_at, last_excuse)", "std::min(link.busy_at, last_excuse + Seconds(60))"),
    Mutation("every-pulse-is-progress", group("lose_busy_primary"), "sentinel/core/observation/pulse_watch.cc",
             "!= pulse->progress)", ">= pulse->progress)"),
    Mutation("busy-is-excused-past-the-timeout", group("lose_busy_primary"), "sentinel/core/observation/pulse_watch.cc",
             "*node.busy_stamp - overdrawn", "*node.busy_stamp - 0 * overdrawn"),
    Mutation("one-sentinel-excuses-for-all", group("lose_busy_primary"), "node/role/isolation_guard.cc",
             "by->heard = std::max(by->heard, excused);",
             "for (Sentinel& each : sentinels_) each.excused = each.heard = std::max(each.heard, excused);"),
    Mutation("named-request-is-resent", PROXY, "sentinel/proxy/core/blame.cc", "blamed_.push_back(position);", ""),
    Mutation("one-failover-blames-bystanders", PROXY, "sentinel/proxy/core/blame.cc", "std::exchange(resent_, sent)", "sent"),
    Mutation("resume-ignores-later-forks", PROXY, "node/proxy/resume_verdict.cc", "std::min(shared, branch.from)", "branch.from"),
    Mutation("fence-keeps-the-link", STRICT, ROLE_MACHINE,
             "site_.fenced();\n      env_.links.stop_link();", "site_.fenced();"),
    Mutation("promotion-cannot-be-refused", DURABLE, ROLE_MACHINE,
             "if (auto promoted = strict_.promote(order); !promoted) return std::unexpected(promoted.error());",
             "(void)strict_.promote(order);"),
    Mutation("stalled-disk-promises-in-memory", DURABLE, STRICT_MACHINE,
             'return fail("TRYAGAIN The promise cannot be saved, because the disk is not responding");',
             "return promise_ = next, role_changed(), Result<>();"),
    Mutation("fenced-before-applying", STRICT, STRICT_MACHINE,
             'if (traces_.is_behind()) return fail("TRYAGAIN', 'if (false) return fail("TRYAGAIN'),
    Mutation("countable-ignores-the-sync", DURABLE, STRICT_MACHINE,
             "return synced_from_ ? std::min(executed, env_.host.durable_replication_offset().value_or(0)) : executed;",
             "return executed;"),
    Mutation("promise-is-not-saved", DURABLE, STRICT_MACHINE,
             "auto saved = state_file_.save(next.kept());", "auto saved = Result<>();"),
    Mutation("new-voter-keeps-its-id", STRICT, STRICT_MACHINE,
             "EpochPromise::Kept{.copy = RunId::random(env_.random)}",
             "EpochPromise::Kept{.copy = *RunId::parse(fmt::format(\"{:040}\", std::hash<std::string>()(env_.config.announce_ip)))}"),
    Mutation("whole-stream-counts-as-committed", STRICT, STRICT_MACHINE,
             "env_.host.copies_have(list_->committed());", "env_.host.copies_have(env_.stream.offset());"),
    Mutation("markers-report-the-whole-stream", STRICT, STRICT_MACHINE,
             "return all ? env_.stream.offset() : list_->committed();", "return env_.stream.offset();"),
    Mutation("replies-do-not-wait", STRICT, STRICT_MACHINE,
             "env_.host.wait_for_copies(gated);", "env_.host.wait_for_copies(false);"),
    Mutation("refused-record-counts-as-saved", STRICT, STRICT_MACHINE,
             "} else if (!news.promised) {", "} else {"),
    Mutation("state-file-is-never-removed", STRICT, STRICT_MACHINE,
             "if (!wanted && !stays && now >= forget_again_ && !state_file_.forget()) forget_again_ = now + Seconds(1);",
             "if (!wanted && !stays) synced_from_.reset();\n  if (!wanted && !stays && !list_) return;"),
    Mutation("short-aof-keeps-its-vote", STRICT, "node/strict/voter_traces.cc", " && offset >= record->number", ""),
    Mutation("recovery-fences-only-a-majority", STRICT, "sentinel/core/failover/founding.cc",
             "return void(awaited = true);", "return;"),
    Mutation("recovery-names-outdated-voters", STRICT, "sentinel/core/failover/founding.cc",
             "if (has_same_data(p, *node, **newest)) voters", "voters"),
    Mutation("majority-does-not-wait", STRICT, RECOVERY, " + p.settings.waits_for_data();", ";"),
    Mutation("loss-is-not-reported", STRICT, STRICT_MACHINE, "traces_.fenced(epoch);", ""),
    Mutation("promotion-is-repeated-to-a-stranger", group("strict_storm_and_strangers"),
             "sentinel/core/failover/fencing.cc",
             "node.affiliation.is_stranger() || step.due(failover.order_at", "step.due(failover.order_at"),

    Mutation("promotion-keeps-the-replicas", REPLICATION, ROLE_MACHINE,
             'env_.links.disconnect_replicas("the replication ID changed");', ""),
    Mutation("promotion-keeps-the-id", REPLICATION, ROLE_MACHINE,
             "stream.become_primary(RunId::random(env_.random));", "stream.become_primary(RunId(stream.id()));"),
    Mutation("restart-keeps-the-id", REPLICATION, ROLE_STARTUP,
             "position.offset}, RunId::random(env_.random));", "position.offset}, position.id);"),
    Mutation("restart-forgets-the-database", REPLICATION, ROLE_STARTUP,
             "begin_primary_stream(std::max(0, position.stream_db));", "begin_primary_stream(0);"),
    Mutation("role-changes-during-a-load", REPLICATION, ROLE_MACHINE,
             'if (!promised && !env_.links.abandon_load()) return fail("{}", kLoading);', ""),
    Mutation("handover-does-not-pause-writes", REPLICATION, ROLE_MACHINE, "pause_writes(Instant::max());", ""),
    Mutation("handover-never-ends-its-pause", REPLICATION, ROLE_MACHINE, "pause_writes(std::nullopt);", ""),
    Mutation("handover-does-not-wait", REPLICATION, ROLE_MACHINE,
             "handover_.asked(first, env_.stream.offset());", "handover_.asked(0, env_.stream.offset());"),
    Mutation("crash-is-not-recovered", REPLICATION, ROLE_STARTUP,
             "const bool may_be_behind = crashed ||", "const bool may_be_behind = false &&"),
    Mutation("recovery-accepts-writes", REPLICATION, ROLE_MACHINE,
             "return status.add(Obstacle::recovering, recovering());", "return status;"),
    Mutation("group-id-is-ignored", group("reuse_address"), SOURCE_GUARD,
             "if (own.group && other.group && own.group != other.group) return Hold::unrelated;", ""),
    Mutation("any-relative-is-followed", group("resume_behind_replicas"), SOURCE_GUARD,
             "other.history.descends_from(own.history)", "other.history.related_to(own.history)"),
    Mutation("descendant-is-refused", group("dataset_restore"), SOURCE_GUARD,
             "if (other.history.descends_from(own.history)) return Hold::none;", ""),
    Mutation("stale-replica-of-a-cache-wins", group("crash_cache"), MEMBERSHIP, "note_stale_replicas(rows);", "(void)rows;"),
    Mutation("planted-file-is-old-data", group("restore"), MEMBERSHIP, "origin != DataOrigin::planted", "true"),
    Mutation("restore-is-no-descendant", group("dataset_restore"), ROLE_STARTUP, "env_.stream.history(), 0);", "History(), 0);"),

    # The configuration says where a process belongs.
    Mutation("remembered-address-proves-membership", group("reuse_member"), "sentinel/core/observation/hearsay.cc",
             "return has_our_name && !is_supervised_by_others(step, p, member) && !has_parted_from_us(step, p, node);",
             "return true;"),
    Mutation("foreign-replica-is-listed-again", group("found_again"), "sentinel/core/observation/hearsay.cc",
             "GroupIdentity::Rejection& rejection = p.group.rejected[node.address];", "GroupIdentity::Rejection rejection;"),
    Mutation("retired-hosts-take-a-member", group("boot_retired_majority"), "sentinel/core/joining/member_search.cc",
             "return Roster(p).speak_for_group(others.size());", "return false;"),
    Mutation("nodes-inherit-no-entries", group("link_drill"), "node/role/membership.cc",
             ".inherits = inherits_entries(),", ".inherits = false,"),
    # An ID belongs to one running process.
    Mutation("twin-keeps-the-voter-id", group("clone_replica"), "node/strict/voter_owners.cc",
             "if (found == owners_.end()) return Verdict::owner;", "return Verdict::owner;"),
    Mutation("twin-is-fenced-as-the-voter", group("start_clone_in_outage"), "sentinel/core/rules/voter_claims.cc",
             "if (found == claims_.end() || found->second.owner == address) return std::nullopt;", "return std::nullopt;"),
    # A handover from a sick primary loses nothing, and is not repeated in vain.
    Mutation("one-healthy-voter-suffices", group("hang_successor_disk"), "sentinel/core/failover/fencing.cc",
             "return healthy.size() >= fences_needed(succession.record->voters.size());", "return !healthy.empty();"),
    Mutation("sick-primary-is-elected-again", group("block_replication"), "sentinel/core/failover/fencing.cc",
             "(can_avoid && is_avoided(p, *node))", "(can_avoid && false)"),
    Mutation("handovers-are-forgotten", group("share_slowness"), "sentinel/core/rules/sick_watch.cc",
             "std::max(min_wait(), group.peers_min_wait);", "Millis(0);"),
    Mutation("any-replica-is-healthier", group("share_slowness"), "sentinel/core/rules/sick_watch.cc",
             "kHealthierBy = 4;", "kHealthierBy = 0;"),
    Mutation("hung-replica-is-not-copied", group("hang_successor_disk"), "sentinel/core/rules/primary_choice.cc",
             "(counts_as_newest && !source->info->waits.disk_is_sick())", "(counts_as_newest)"),
    # Only a majority of sentinels that have looked for the members may discard data.
    Mutation("one-new-sentinel-decides", group("cut_power"), "sentinel/core/peers/backing.cc",
             "if (!step.due(end_of_search(p))) return false;", "return true;"),
    Mutation("stranger-decides-the-mode", group("rebuild_hosts"), "sentinel/core/monitored/monitored_primary.cc",
             "if (node->info.role && !node->affiliation.is_stranger()) return", "if (node->info.role) return"),

    # Sites merge their writes.
    Mutation("wall-clock", SITES, KEY_EDITOR, "Stamp{issue_time(),", "Stamp{to_hybrid(wall_) + issue_time() % 4096,"),
    Mutation("same-writer", SITES, KEY_EDITOR, "tally(context_.state.round, context_.writer)",
             "tally(context_.state.round, context_.state.name[0])"),
    Mutation("no-clear-at-creation", SITES, KEY_EDITOR, "!= 0) discard();", "!= 0) {}"),
    Mutation("creation-deletes", SITES, KEY_EDITOR, "!= 0) discard();", "!= 0) clear();"),
    Mutation("new-type-reuses-a-clear", SITE_SCENARIOS, KEY_EDITOR, "header_.types_written & ~bit_of(type)", "0"),
    Mutation("expiry-dies-with-key", SITES, KEY_EDITOR, "if (!changed_) return;",
             "if (!changed_) return;\nif (!store_.type()) header_.expiry.reset();"),
    Mutation("no-cancel", SITES, "node/sites/metadata.cc", "tally.cancelled = tally.made;", "(void)tally;"),
    Mutation("cancel-all", SITES, CELL_MERGE, "merged.push_back(tally);",
             "if (tally.cancelled.count > 0) tally.cancelled = tally.made;\nmerged.push_back(tally);"),
    Mutation("float-order", SITES, KEY_EDITOR, "*total(metadata.base, metadata.tallies);",
             "*total(store_.value(cell), std::vector{Tally{.made = {1, amount}}});"),
    Mutation("split-clear", SITE_SCENARIOS, KEY_EDITOR, "changed_ = parts_.whole = true;", "changed_ = true;"),
    Mutation("evicted-cell-is-sent-late", SITE_SCENARIOS, "node/sites/outbox.cc", "metadata.cleared ||", ""),
    Mutation("eviction-is-not-relayed", SITE_SCENARIOS, CELL_MERGE, " || theirs_.cleared", ""),
    Mutation("stale-clear-index", SITES, KEY_EDITOR, "context_.clears.changed(key_, cell);", ""),
    Mutation("no-relay", SITES, KEY_EDITOR, "if (outbox != source_)", "if (source_ == nullptr)"),
    Mutation("no-resend", SITES, "node/sites/outbox.cc", "std::exchange(needs_scan_, false);", "needs_scan_ = false;"),
    # A removal takes only what its site has seen, and a concurrent write cancels an eviction.
    Mutation("read-key-is-evicted", SITES, KEY_MERGE, " || context_.reads.keeps(key_)", ""),
    Mutation("del-removes-unseen-elements", SITES, KEY_EDITOR, "Clear{previous.time, std::max(stamp().time,",
             "Clear{stamp().time - 1, std::max(stamp().time,"),
    Mutation("removal-wins-by-the-clock", SITES, CELL_MERGE, "!each.removes || input_.type <= CellType::json", "true"),
    Mutation("write-does-not-cancel-an-eviction", SITES, KEY_MERGE, "written_cells > ended_cells || ", ""),
    Mutation("old-values-are-not-restored", SITES, KEY_MERGE, "? restore_old_values() :", "? void() :"),
    Mutation("old-put-outlives-its-removal", SITE_SCENARIOS, KEY_EDITOR, "kRoundsOnTheWay = 3;", "kRoundsOnTheWay = 30;"),
    Mutation("restoration-undoes-a-removal", SITE_SCENARIOS, CELL_MERGE, "if (put.restores() || !is_news", "if (true || !is_news"),
    Mutation("restoration-undoes-a-clear", SITE_SCENARIOS, CELL_MERGE, " || may_be_cleared(own, input)", " || (false && may_be_cleared(own, input))"),
    Mutation("restoration-counts-as-a-write", SITE_SCENARIOS, CELL_MERGE, "must_not_return = !put.implied && ", "must_not_return = "),
    Mutation("removed-put-shields-a-restoration", SITE_SCENARIOS, CELL_MERGE, "is_later(other) && other.fate == Fate::evicted", "is_later(other)"),
    Mutation("restored-type-wins", SITE_SCENARIOS, KEY_EDITOR, "return type ? bit_of(*type) :", "return type ? 0 :"),
    Mutation("pruned-type-wins", SITE_SCENARIOS, KEY_MERGE, "  end_replaced_types(merge);", ""),
    Mutation("pruned-type-of-another-writer-wins", SITE_SCENARIOS, KEY_MERGE, "merge.received = received;", "(void)received;"),
    Mutation("second-sync-skips-the-purge", SITE_SCENARIOS, "node/sites/site_purge.cc", " || continuity_.must_purge;", ";"),
    # Survivors prune their metadata, and nothing that they have removed returns.
    Mutation("survivor-never-prunes", SITE_SCENARIOS, PRUNING, "prunes ? Verdict::prune : Verdict::keep", "Verdict::keep"),
    Mutation("old-removals-are-pruned", SITES, PRUNING, "metadata.changed_at < site_.edits.prunable_since ||", ""),
    Mutation("unconfirmed-removal-is-pruned", SITE_SCENARIOS, PRUNING, "std::min(durable_, peers_.confirmed)", "durable_"),
    Mutation("confirmation-is-not-durable", SITE_SCENARIOS, SITE_EXCHANGE, " && unconfirmed_->saves <= site_.durable_saves", ""),
    Mutation("other-circle-is-ignored", SITE_SCENARIOS, SITE_EXCHANGE, "site_.prune_afresh();", ""),
    Mutation("invalidations-are-pruned", SITE_SCENARIOS, PRUNING, "if (!header.expiry_stamp) return true;", ""),
    Mutation("pruned-put-returns", SITE_SCENARIOS, CELL_MERGE, "input_.state.has_received(put.stamp.writer, put.stamp.time)", "false"),
    Mutation("pruned-increment-returns", SITE_SCENARIOS, CELL_MERGE, "input_.state.has_received(tally.writer, tally.made.count)", "false"),
    # A flush is whole, and needs no metadata for settled keys.
    Mutation("flush-clears-each-key", SITES, "node/sites/site_flush.cc", "has_flush = members_apply_flushes();", "has_flush = false;"),
    Mutation("flush-is-not-relayed", SITES, SITE_EXCHANGE, "if (site_.edits.relays) ++site_.flushes_version;", ""),
    Mutation("flush-loses-the-expiry", SITE_SCENARIOS, KEY_MERGE, "header_.expiry && known.round < clear.round", "false"),
    Mutation("rounds-outrun-a-flush", SITE_SCENARIOS, "node/sites/site_upkeep.cc", "abilities, site_.state.has_unapplied_flush()", "abilities, false"),
    # Sites relay only around a failed site link.
    Mutation("relaying-does-not-resend", SITES, "node/sites/site_upkeep.cc", "peer.link->exchange->resend();", "{}"),
    Mutation("direct-writes-overtake", SITES, SITE_EXCHANGE, "if (waits_for_earlier_writes(packet)) return {false};", ""),
    # Sites drop metadata once nothing concurrent can arrive.
    Mutation("forget-early", SITES, "node/sites/site_state.cc", "highest_round - kRoundsKept;", "highest_round - 2;"),
    Mutation("never-forget", SITES, "node/sites/metadata_sweep.cc", "store.open(key).set_header({});",
             "if (store.open(key).type()) store.open(key).set_header({});"),
    Mutation("merge-forgotten", SITES, CELL_MERGE, "if (tally.round <= horizon_) continue;", ""),
    Mutation("own-horizon", SITES, SITE_EXCHANGE, "site_.rounds.learn_round(packet.highest_round);",
             "const std::shared_ptr<void> at_return(nullptr, [&](void*) { site_.rounds.learn_round(packet.highest_round); });"),
    Mutation("take-stale-packets", SITE_SCENARIOS, SITE_EXCHANGE, "if (overtaken) return {};", ""),
    Mutation("report-first", SITES, SITE_EXCHANGE,
             "if (packet.ends_batch) {\n    packet.reports = std::exchange(batch_reports_, {});",
             "packet.reports = site_.rounds.published_reports();\nif (packet.ends_batch) {"),
    Mutation("report-unreplicated", SITES, ROUNDS, " || !is_durable(unpublished_->offset)", ""),
    Mutation("no-view", SITE_SCENARIOS, ROUNDS, " && report.view == view_", ""),
    Mutation("idle-rounds", SITE_SCENARIOS, ROUNDS, "if (!needs_next_round()) {", "if (false) {"),
    Mutation("expire-at-once", SITES, SITE_MACHINE, "expiry < to_wall(site_.state.settled_time)", "expiry < now()"),
    # Only the current primaries of members with a common history exchange writes.
    Mutation("no-fence", SITES, SITE_MACHINE, "if (!packet->reports.empty()) close_outdated_links();", ""),
    Mutation("admit-stale", SITES, SITE_VERDICT, "if (c.own.round < c.theirs.round - 1) return judge_stale_site(c);",
             "if (std::abs(c.own.round - c.theirs.round) > 1) return {Stance::link};"),
    Mutation("admit-stranger", SITES, SITE_VERDICT,
             "!known.standing.is_member_as(c.theirs.incarnation) || !c.theirs.receiver.is_member_as(incarnation)", "false"),
    Mutation("replace-written", SITES, SITE_VERDICT, "if (c.own.unshared)", "if (false)"),
    Mutation("flag-in-memory", SITE_SCENARIOS, ROUNDS, "void Rounds::take_term() {", "void Rounds::take_term() { state_.unshared = false;"),
    Mutation("separate-histories-link", SITE_SCENARIOS, SITE_VERDICT, "!shares_recent_round(c.own, c.theirs)", "false"),
    Mutation("abandoned-history-wins", SITE_SCENARIOS, SITE_VERDICT, "c.theirs.receiver.term < c.own.advanced_in", "false"),
    Mutation("any-caller-is-the-peer", SITES, "node/sites/pairing.cc", "caller.rank->term == dialed_->rank->term", "true"),
    Mutation("epochs-are-ignored", SITE_SCENARIOS, "node/sites/pairing.cc",
             "std::tie(epoch, term) > std::tie(other.epoch, other.term)", "term > other.term"),
    Mutation("site-wait-takes-two-rounds", SITES, SITE_MACHINE, "round + kRoundsUntilDelivered;", "round + 2;"),
    Mutation("handover-ends-the-start-wait", SITE_SCENARIOS, "node/sites/start_wait.cc", " || !previous_wait_has_ended", ""),
    Mutation("pause-ends-the-start-wait", SITE_SCENARIOS, "node/sites/start_wait.cc", "Millis(250)", "Seconds(250)"),
    Mutation("serves-while-catching-up", SITES, "node/sites/peer.cc", "goal == StartWait::Goal::compared && site_", "site_"),
    Mutation("long-catch-up-times-out", SITE_SCENARIOS, "node/sites/start_wait.cc", " || advances);", ");"),
    Mutation("any-eviction-links", SITES, "node/sites/peer.cc", "theirs->traits); !checked)", "theirs->traits); false)"),
    Mutation("new-eviction-is-not-compared", SITES, SITE_MACHINE, "options.eviction != site_.options.eviction || ", ""),
    Mutation("caches-stay-apart", SITES, SITE_VERDICT, "if (!(loses ? c.own_traits.relinks : peer_relinks))", "if (true)"),
    Mutation("relink-revives-keys", SITE_SCENARIOS, "node/sites/site_purge.cc", "(donor.link->relinks || loses", "(loses"),
    Mutation("sync-undoes-a-caches-writes", SITES, "node/sites/site_purge.cc", " || loses_writes)", ")"),
    Mutation("relink-purges-refreshed-keys", SITE_SCENARIOS, SITE_MACHINE, "if (!continuity_.undelivered || ", "if (true || "),
    Mutation("failover-loses-changed-keys", SITE_SCENARIOS, SITE_MACHINE,
             "site_.env.share_undelivered_keys(keys->take_update());", "keys->take_update();"),
    Mutation("relayed-catch-up-ends-early", SITE_SCENARIOS, "node/sites/handshake.cc",
             "peer.link->relayed.set_", "(peer.link->relayed = {}).set_"),
    Mutation("time-is-not-announced", SITE_SCENARIOS, SITE_MACHINE, "  announce_time();", ""),
    Mutation("time-is-always-announced", SITE_SCENARIOS, SITE_MACHINE, "false) || outdated)", "true) || outdated)"),
    Mutation("clock-jump-is-not-announced", SITE_SCENARIOS, SITE_MACHINE, "|| outdated)", "|| (outdated && !announced))"),
    Mutation("term-from-the-wall-clock", SITE_SCENARIOS, ROUNDS, "now(clock_.now()), known", "now(env_.wall_now()), known"),
    # A site link survives delays.
    Mutation("heartbeat-waits-for-its-clock", SITE_SCENARIOS, SITE_EXCHANGE, "return {is_heartbeat,", "return {false,"),
    Mutation("long-batch-is-a-stall", SITE_SCENARIOS, SITE_EXCHANGE, "site_.rounds.batch_progressed();", "{}"),
    Mutation("join-ignores-the-limit", SITE_SCENARIOS, "node/sites/handshake.cc", "(joins || !known.is_member())", "false"),
    # A site's group and its proxy keep their guarantees.
    Mutation("send-uncommitted", SITE_GROUPS, STRICT_MACHINE,
             "env_.host.wait_for_copies(gated);", "env_.host.wait_for_copies(false);"),
    Mutation("resume-after-crash", SITE_GROUPS, "node/proxy/resume_verdict.cc", "claim.in_flight && !has_sent_writes", "false"),
    Mutation("replaced-primary-merges", SITE_GROUPS, SITE_ROLE, "strict_.on() && !whole_branches_.empty()", "false"),
    Mutation("repeated-write-is-relayed", SITE_SCENARIOS, SITE_EXCHANGE, "site_.rounds.conflicts_with(packet.term_ends)", "false"),
    Mutation("future-time-blames-the-peer", SITE_SCENARIOS, SITE_EXCHANGE, "if (is_far_ahead(site_.state",
             "if (reception.obstacle.empty() && is_far_ahead(site_.state"),
    Mutation("fixed-silence-timeout", SITE_SCENARIOS, "node/sites/peer.cc", "2 * silence_timeout_", "silence_timeout_"),
    Mutation("every-takeover-is-complete", SITE_GROUPS, SITE_ROLE, "start_site(complete);", "start_site(true);"),
    Mutation("handover-disconnects-clients", SITE_GROUPS, SITE_ROLE, "if (whole)", "if (false)"),
    Mutation("site-outlives-the-role", SITE_GROUPS, SITE_ROLE, "env_.host.stop_site();", "{}"),
    Mutation("linked-primary-has-no-epoch", SITE_GROUPS, "node/sites/peer.cc", "rank.epoch = packet.epoch;", "rank.epoch = 0;"),
    Mutation("reports-ignore-the-replicas", SITE_GROUPS, "node/role/site_durability.cc",
             "return check_replicas(wanted.stream);", "return Durability::reached;"),
]


class Failure(Exception):
    pass


def run(command: list[str], directory: pathlib.Path) -> str:
    done = subprocess.run(command, cwd=directory, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise Failure(f"{command[0]} failed:\n{done.stdout}{done.stderr}")
    return done.stdout


def mutated_source(mutation: Mutation) -> str:
    text = (ROOT / mutation.path).read_text()
    if (count := text.count(mutation.old)) != 1:
        raise Failure(f"its text occurs {count} times in {mutation.path} instead of once; update the mutation")
    return text.replace(mutation.old, mutation.new)


def compile_command(build: pathlib.Path, path: str) -> tuple[list[str], str]:
    """Returns the command that compiles this file, or the unity file that includes it, and the name of its input."""
    for entry in json.loads((build / "compile_commands.json").read_text()):
        source = pathlib.Path(entry["file"])
        in_unity_file = source.parent.name == "Unity" and f'/{path}"' in source.read_text()
        if in_unity_file or entry["file"].endswith(f"/{path}"):
            return shlex.split(entry["command"]), entry["file"]
    raise Failure(f"{build}/compile_commands.json has no command for {path}")


def with_output(command: list[str], output: pathlib.Path) -> list[str]:
    at = command.index("-o") + 1
    return [*command[:at], str(output), *command[at + 1:]]


def build_mutant(mutation: Mutation, build: pathlib.Path, scratch: pathlib.Path) -> pathlib.Path:
    source, compiled, binary = scratch / "mutant.cc", scratch / "mutant.o", scratch / "simulator"
    command, original = compile_command(build, mutation.path)
    text = mutated_source(mutation)
    # The other files of a unity build are compiled again too, because they may have inlined the original. The merged units of
    # the development build take too long for that. Their calls are hardly ever inlined, which could only hide a mutation.
    if not original.endswith(f"/{mutation.path}") and "/CMakeFiles/unit_" not in original:
        lines = pathlib.Path(original).read_text().splitlines()
        text = "\n".join(text if line.endswith(f'/{mutation.path}"') else line for line in lines)
    source.write_text(text)
    command[command.index(original)] = str(source)
    run([*with_output(command, compiled), "-w", "-Og", "-g0"], build)

    steps = run(["ninja", "-t", "commands", "-s", f"bin/{mutation.simulator.target}"], build).split("&&")
    linker, *arguments = with_output(shlex.split(next(step for step in steps if " -o " in step)), binary)
    # If the linker also takes the library's object file, the first definition wins.
    run([linker, str(compiled), "-Wl,--allow-multiple-definition", "-s", *arguments], build)
    return binary


def first_failure(binary: pathlib.Path, chosen: Simulator, seeds: int) -> str:
    environment = {**os.environ, "HOLDFAST_SIM_SEEDS": str(seeds), "HOLDFAST_SIM_TRACE": "0",
                   "HOLDFAST_SIM_EVENT": chosen.event} | ({"HOLDFAST_SIM_FSYNC": "1"} if chosen.fsync else {})
    with subprocess.Popen([binary, f"--gtest_filter={chosen.tests}"], env=environment, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True) as simulator:
        output = []
        for line in simulator.stdout:
            if match := re.match(r"(seed \d+) of commit \w+(: .*)", line):
                simulator.kill()
                return match[1] + match[2]
            output.append(line)
    raise Failure(f"none of {seeds} seeds failed (exit status {simulator.returncode}):\n{''.join(output[-10:])}")


def is_found(mutation: Mutation, build: pathlib.Path, seeds: int) -> bool:
    try:
        with tempfile.TemporaryDirectory() as scratch:
            binary = build_mutant(mutation, build, pathlib.Path(scratch))
            print(f"{mutation.name}: found by {first_failure(binary, mutation.simulator, seeds)}", flush=True)
        return True
    except Failure as failure:
        print(f"{mutation.name}: FAILED: {failure}", flush=True)
        return False


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", help="the mutations to run (default: all)")
    parser.add_argument("--build", type=pathlib.Path, default=ROOT / "build/release")
    parser.add_argument("--seeds", type=int, default=10000)
    options = parser.parse_args()
    if unknown := set(options.names) - {mutation.name for mutation in MUTATIONS}:
        parser.error(f"unknown mutations: {', '.join(sorted(unknown))}")

    chosen = [mutation for mutation in MUTATIONS if not options.names or mutation.name in options.names]
    with concurrent.futures.ThreadPoolExecutor(int(os.environ.get("JOBS", len(os.sched_getaffinity(0))))) as pool:
        found = sum(pool.map(lambda mutation: is_found(mutation, options.build.resolve(), options.seeds), chosen))
    print(f"{found} of {len(chosen)} mutations were found.")
    return 0 if found == len(chosen) else 1


if __name__ == "__main__":
    sys.exit(main())
