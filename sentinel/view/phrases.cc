#include "sentinel/view/phrases.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>

#include "common/page/words.h"

namespace holdfast::sentinel {

namespace {

struct Phrase {
  std::string_view word, says;
};

constexpr Phrase kVerdicts[] = {
    {"chosen", "would take over"},
    {"suitable", "is eligible, but no failover is possible now"},
    {"down", "is down"},
    {"disconnected", "is not connected to this sentinel"},
    {"stale-ping", "has not replied to PING recently"},
    {"stale-info", "has not replied to INFO recently"},
    {"follower", "is never promoted (not in group-members)"},
    {"priority-zero", "is never promoted (replica-priority 0)"},
    {"missing-modules", "does not support the JSON documents or Bloom filters that the primary has"},
    {"link-down-too-long", "has been disconnected from the primary for too long"},
    {"loading", "is still loading its data"},
    {"refused", "refused to be promoted"},
    {"disk-fails", "has disk errors"},
    {"foreign-lineage", "has the data of another group"},
    {"older-lineage", "has data from before the last failover"},
    {"unknown-lineage", "was restarted, and the origin of its data is unknown"},
    {"no-data", "has no data yet"},
    {"promoted-by-hand", "is eligible, but another replica was promoted manually"},
    {"lacks-data", "is missing data that another node has"},
    {"lower-priority", "is eligible, but another replica is preferred (replica-priority)"},
    {"lower-offset", "is eligible, but is further behind"},
    {"other-site-name", "does not have the primary's site-name"},
    {"higher-runid", "is equally eligible"},
    {"lost-vote", "may have lost unsynced writes in a crash, and votes again once it has synced"},
    {"no-voter", "is not a voter yet: the primary must record that it has been in sync for a second"},
};

constexpr Phrase kInstanceEvents[] = {
    {"+monitor", "is now monitored"},
    {"+sdown", "seems down to this sentinel"},
    {"-sdown", "responds again"},
    {"+odown", "is down according to a quorum of sentinels"},
    {"-odown", "is no longer down according to a quorum"},
    {"+selected-slave", "is chosen as the new primary"},
    {"+failover-state-send-failover", "is catching up for a handover"},
    {"+failover-state-wait-promotion", "is being promoted"},
    {"+promoted-slave", "is the new primary"},
    {"+switch-master", "is now announced to clients as the primary"},
    {"+slave-reconf-sent", "was told to replicate the new primary"},
    {"+slave-reconf-inprog", "is syncing with the new primary"},
    {"+slave-reconf-done", "now replicates the new primary"},
    {"+config-update-from", "announced a new primary"},
    {"+slave", "is a new replica"},
    {"-slave", "is no longer a replica"},
    {"+sentinel", "is a new sentinel"},
    {"-sentinel", "is no longer a sentinel of this group"},
    {"+convert-to-slave", "came back as a primary and is being demoted"},
    {"+fix-slave-config", "replicates the wrong primary and is being reconfigured"},
    {"-role-change", "reports an unexpected role"},
    {"+role-change", "reports the expected role"},
    {"+reboot", "was restarted"},
    {"+reboot-empty", "came back without its data"},
    {"+leaving", "is shutting down and handing over"},
    {"+busy", "is busy with a long command"},
    {"-busy", "is no longer busy"},
    {"+sick", "is sick: its writes are slow"},
    {"-sick", "is no longer sick"},
    {"+sick-handover", "is sick and is being replaced by a healthier replica"},
    {"+config-differs", "has other users or settings than the primary"},
    {"-config-differs", "is no longer a candidate with other users or settings"},
    {"+address-reused", "is gone, and a node of another group has its address"},
    {"+data-wait", "is down and has newer data than the reachable replicas, so the failover waits for it"},
    {"-data-wait", "is back with the newest data"},
    {"+catch-up", "copies newer data from another member before its promotion"},
    {"+late-guard", "would refuse writes too late in a partition"},
    {"+strict-record", "has a new set of voters or member sentinels"},
    {"-strict-record", "has left strict mode"},
    {"+duplicate-voter", "has the voter ID of another node, and does not vote"},
    {"+possible-loss", "has recovered from a crash of several nodes, and their last writes may have been lost"},
    {"+strict-wait", "cannot fail over or start strict mode: too few members are reachable"},
};

constexpr Phrase kOtherEvents[] = {
    {"+new-epoch", "a new election epoch began"},
    {"+try-failover", "this sentinel started an election"},
    {"+vote-for-leader", "this sentinel voted"},
    {"+elected-leader", "this sentinel is elected and leads the failover"},
    {"+failover-state-select-slave", "this sentinel is choosing a replica"},
    {"+failover-state-reconf-slaves", "the other replicas are being reconfigured"},
    {"+failover-end", "the failover is over"},
    {"+failover-end-for-timeout", "the failover is over, but not all replicas were reconfigured"},
    {"-failover-abort-not-elected", "no majority of votes"},
    {"-failover-abort-no-good-slave", "no replica can take over"},
    {"-failover-abort-slave-timeout", "the chosen replica did not become a primary"},
    {"-failover-abort-coordinated", "the primary did not hand over"},
    {"+tilt", "this sentinel stalled or its clock jumped: it starts no failovers for now"},
    {"-tilt", "this sentinel left TILT mode"},
    {"+duplicate-myid", "another sentinel has this sentinel's ID"},
};

constexpr Phrase kMemberships[] = {
    {"unconfirmed", "unconfirmed"},
    {"holding", "holding its data"},
    {"other_group", "in another group"},
};

constexpr Phrase kPhasePhrases[] = {
    {"wait_start", "asking the other sentinels for their votes"},
    {"select_slave", "choosing a replica"},
    {"send_failover", "the primary is handing over"},
    {"send_slaveof_noone", "promoting the chosen replica"},
    {"wait_promotion", "waiting for the replica to become a primary"},
    {"reconf_slaves", "reconfiguring the other replicas"},
};

constexpr Phrase kResults[] = {
    {"success", ""},
    {"timeout", "not all replicas were reconfigured in time"},
    {"not_elected", "no majority of votes"},
    {"no_good_replica", "no replica could take over"},
    {"replica_timeout", "the chosen replica did not become a primary"},
    {"not_coordinated", "the primary did not hand over"},
    {"superseded", "superseded by another sentinel's failover"},
};

constexpr Phrase kTriggers[] = {
    {"crash", "the primary was down"},
    {"emptied", "the primary came back without its data"},
    {"settled", "the nodes disagreed about the newest data"},
    {"sick", "the primary was sick"},
    {"forced", "manual"},
    {"coordinated", "planned"},
    {"strict", "strict mode started, or an interrupted election was completed"},
    {"initial", "the group had no primary yet"},
    {"unknown", "led by another sentinel"},
};

constexpr Phrase kStrictStates[] = {
    {"alone", "Acknowledged writes are on the disk of only one node, so start a second one"},
    {"unguarded", "Writes are replicated, but too few sentinels keep the membership record for a failover"},
    {"waiting", "Writes are refused because too few voters can confirm them. See INFO on the primary for the reason"},
    {"fenced", "Writes are waiting for a failover to complete"},
    {"starting", "The primary has restarted, and is waiting for the sentinels"},
};

std::string_view find(std::span<const Phrase> phrases, std::string_view word, std::string_view otherwise) {
  const auto found = std::ranges::find(phrases, word, &Phrase::word);
  return found == phrases.end() ? otherwise : found->says;
}

}  // namespace

std::string_view verdict_phrase(std::string_view verdict) { return find(kVerdicts, verdict, verdict); }
EventPhrase event_phrase(std::string_view name) {
  const std::string_view of_instance = find(kInstanceEvents, name, "");
  if (!of_instance.empty()) return {of_instance, true};
  return {find(kOtherEvents, name, ""), false};
}
std::string_view membership_phrase(std::string_view word) { return find(kMemberships, word, word); }
std::string_view phase_phrase(std::string_view phase) { return find(kPhasePhrases, phase, phase); }
std::string_view result_phrase(std::string_view result) { return find(kResults, result, result); }
std::string_view trigger_phrase(std::string_view trigger) { return find(kTriggers, trigger, trigger); }

std::string strict_phrase(const StrictView& strict) {
  if (strict.state == "on") return fmt::format("Every acknowledged write is on {} nodes", strict.copies_of_write);
  if (strict.state == "starting" && strict.voters == 0) return "";
  return std::string(find(kStrictStates, strict.state, ""));
}

RefusalPhrase refusal_phrase(std::string_view refusal) {
  if (refusal.starts_with("MISCONF")) return {"disk error", "Disk error at"};
  return {"no access", "No access to"};
}

std::string lack_phrase(const AwaitedFacts& awaited) {
  return fmt::format("{} is missing {}, written within {}; it has {}, while {} had {}", address_text(awaited.next),
                     awaited.bytes ? page::size_words(*awaited.bytes) : "data", page::span_words(awaited.time),
                     page::count_words(awaited.keys, "key"), address_text(awaited.holder), awaited.newest_keys);
}

}  // namespace holdfast::sentinel
