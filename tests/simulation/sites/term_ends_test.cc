// A strict site's replaced primary returns with an uncommitted increment that its successor has repeated.
#include <gtest/gtest.h>

#include "tests/simulation/sites/scenario.h"

namespace holdfast::simulation::sites {
namespace {

// Returns the data of the replaced primary. Its successor has `committed`, or else the replica's data.
Dataset fail_over_and_repeat(Scenario& s, const std::optional<Dataset>& committed = {}) {
  s.at(a).begin_transaction();
  increment(s.at(a));
  s.at(a).end_transaction();
  Dataset replaced = s.at(a).data;
  s.restart(a, committed.value_or(s.at(a).replica), Takeover::complete);
  s.at(a).begin_transaction();
  increment(s.at(a));
  s.at(a).end_transaction();
  return replaced;
}

void expect_one_increment(Scenario& s) {
  s.settle();
  s.expect(s.outcome.joins > 0 && s.get(b, kCounterKey) == "1");
}

// The isolated third site stalls the rounds, so the old data does not become stale.
void play_with_stalled_rounds(const std::function<void(Scenario&)>& script) {
  play_linked({.sites = 3, .strict = true}, [&](Scenario& s) {
    s.partition(a, c);
    s.partition(b, c);
    script(s);
  });
}

TEST(SitesScenario, AReplacedPrimaryDivergesFromItsSuccessorsWrites) {
  play_with_stalled_rounds([](Scenario& s) {
    const Dataset replaced = fail_over_and_repeat(s);
    s.run_until([&] { return s.get(b, kCounterKey) != "missing"; });
    s.restart(a, replaced);
    s.restart(a, s.at(a).data, Takeover::complete);  // A later failover does not hide the conflict.
    s.run_until([&] { return s.both_are(PeerState::diverged); });
    s.expect(s.says(a, b, "count twice") && s.says(b, a, "SITE JOIN"));
    expect_one_increment(s);
  });
}

// The first successor's term is as uncommitted as its increment, so both successors continue data without any writes.
TEST(SitesScenario, ASuccessorThatCommittedNothingDivergesToo) {
  play_with_stalled_rounds([](Scenario& s) {
    const Dataset committed = s.at(a).data;
    s.restart(a, committed, Takeover::complete);
    const Dataset replaced = fail_over_and_repeat(s, committed);
    s.run_until([&] { return s.get(b, kCounterKey) != "missing"; });
    s.restart(a, replaced);
    expect_one_increment(s);
  });
}

TEST(SitesScenario, FilesWithoutUnsettledWritesLinkAfterAFailover) {
  play_with_stalled_rounds([](Scenario& s) {
    const Dataset files = s.at(a).data;
    s.restart(a, files, Takeover::complete);
    s.run_until([&] { return !s.state(b).term_ends.empty(); });
    s.restart(a, files, Takeover::complete);
    s.at(a).begin_transaction();
    increment(s.at(a));
    s.at(a).end_transaction();
    s.settle();
    s.expect(s.outcome.joins == 0 && s.get(b, kCounterKey) == "1");
  });
}

TEST(SitesScenario, AThirdSiteDoesNotRelayARepeatedWrite) {
  play_linked({.sites = 3, .strict = true}, [](Scenario& s) {
    s.partition(a, c);
    s.paths[b][c] = Path::blocked;
    const Dataset replaced = fail_over_and_repeat(s);
    s.run_until([&] { return s.get(b, kCounterKey) != "missing"; });
    s.heal();
    s.partition(a, b);
    s.partition(b, c);
    s.restart(a, replaced);
    s.run_until([&] { return s.get(c, kCounterKey) != "missing"; });
    s.expect(s.at(b).peer(c).state == PeerState::linked);  // No handshake will compare these two.
    expect_one_increment(s);
  });
}

TEST(SitesScenario, AReplacedPrimaryLinksIfItsSuccessorReachedNoPeer) {
  play_with_stalled_rounds([](Scenario& s) {
    s.restart(a, fail_over_and_repeat(s));
    s.settle();
    s.expect(s.outcome.joins == 0 && s.outcome.syncs == 0 && s.get(b, kCounterKey) == "1");
    s.expect(s.state(a).term_ends.empty() && s.state(b).term_ends.empty());
  });
}

TEST(SitesScenario, AnyNumberOfFailoversInAPartitionStillLinks) {
  play_with_stalled_rounds([](Scenario& s) {
    for (size_t i = 0; i < 2 * TermEnds::kMaxCount; ++i) s.restart(a, s.at(a).data, Takeover::complete);
    s.settle();
    s.expect(s.outcome.joins == 0 && s.outcome.syncs == 0);
  });
}

}  // namespace
}  // namespace holdfast::simulation::sites
