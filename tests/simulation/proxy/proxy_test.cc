// Runs the proxy's protocol over many seeds, and checks that the invariants notice each planted mistake.
#include <gtest/gtest.h>

#include "tests/simulation/kit/seeds.h"
#include "tests/simulation/proxy/world.h"

namespace holdfast::simulation::proxy {
namespace {

Settings settings_of(uint64_t seed, Mistake mistake = Mistake::none) {
  return {.strict = seed % 2 == 0,
          .rough = seed % 4 >= 2,
          .deferred = seed % 3 == 0,
          .trunks = seed % 5 < 3,
          .mistake = mistake};
}

Outcome run_seed(uint64_t seed, bool traced) { return run_world(seed, settings_of(seed), traced); }

TEST(Proxy, NoClientIsMisled) {
  Outcome sum;
  const Seeds seeds = chosen_seeds(seed_count(2000));
  run_seeds(seeds, run_seed, [&](const Outcome& outcome) {
    sum.failovers += outcome.failovers;
    sum.resumes += outcome.resumes;
    sum.recorded_frames += outcome.recorded_frames;
    sum.repeated_messages += outcome.repeated_messages;
    sum.rejections += outcome.rejections;
    sum.abridged += outcome.abridged;
    sum.waits += outcome.waits;
    sum.disconnects += outcome.disconnects;
  });
  fmt::print(
      "{} failovers, {} resumes, {} recorded frames, {} repeated messages, {} waits, {} rejections, {} disconnects\n",
      sum.failovers, sum.resumes, sum.recorded_frames, sum.repeated_messages, sum.waits, sum.rejections,
      sum.disconnects);
  for (const uint64_t count : {sum.failovers, sum.resumes, sum.recorded_frames, sum.repeated_messages, sum.waits,
                               sum.rejections, sum.abridged}) {
    EXPECT_GE(count, seeds.count / 20) << "the histories no longer exercise the protocol";
  }
}

TEST(Proxy, ASeedAlwaysProducesTheSameHistory) { expect_deterministic({1, 8}, run_seed); }

struct Plant {
  const char* name;
  Mistake mistake;
  std::vector<std::string_view> signs;
};

void PrintTo(const Plant& plant, std::ostream* to) { *to << plant.name; }

class Planted : public ::testing::TestWithParam<Plant> {};

TEST_P(Planted, IsFound) {
  expect_found({1, 20'000}, GetParam().signs, [](uint64_t seed, bool traced) {
    return run_world(seed, settings_of(seed, GetParam().mistake), traced);
  });
}

const std::vector<std::string_view> kRepeated = {"applied twice", "was not told of"};
const std::vector<std::string_view> kLost = {"did not see an answered write", "missed a message"};

INSTANTIATE_TEST_SUITE_P(
    Proxy, Planted,
    ::testing::Values(
        Plant{"NoReceipts", Mistake::no_receipts, kRepeated}, Plant{"ReceiptApart", Mistake::receipt_apart, kRepeated},
        Plant{"WritesOnly", Mistake::writes_only, {"was not told of"}},
        Plant{"ReadAtResume", Mistake::read_at_resume, {"newer data than the next"}},
        Plant{"NotesLeftOut", Mistake::notes_left_out, {"wrong login, database", "missed a message"}},
        Plant{"TrimWhenSent", Mistake::trim_when_sent, {"without need"}},
        Plant{"NoWindow", Mistake::no_window, {"without need", "without bound"}},
        Plant{"OldLinkLives", Mistake::old_link_lives, kRepeated},
        Plant{"LinksOutliveRole", Mistake::links_outlive_role, {}}, Plant{"NoHorizon", Mistake::no_horizon, kRepeated},
        Plant{"ReleasedEarly", Mistake::released_early, kRepeated},
        Plant{"BareSnapshot", Mistake::bare_snapshot, kRepeated},
        Plant{"LargeIsAbsent", Mistake::large_is_absent, kRepeated}, Plant{"AnyHistory", Mistake::any_history, {}},
        Plant{"LossHidden", Mistake::loss_hidden, kLost},
        Plant{"ResumeSkipsGate", Mistake::resume_skips_gate, {"before it was committed"}},
        Plant{"MultiForgotten", Mistake::multi_forgotten, {"wrong login, database or transaction"}},
        Plant{"AlwaysRefuse", Mistake::always_refuse, {"without need"}},
        Plant{"LoginRecorded", Mistake::login_recorded, {"a password"}}, Plant{"NoAlias", Mistake::no_alias, kRepeated},
        Plant{"NoHandover", Mistake::no_handover, {"without need"}},
        Plant{"NoWithdrawal", Mistake::no_withdrawal, kRepeated},
        Plant{"AlwaysQuiet", Mistake::always_quiet, {"missed a message"}},
        Plant{"MessagesSkipped", Mistake::messages_skipped, {"missed a message"}}),
    [](const auto& info) { return std::string(info.param.name); });

}  // namespace
}  // namespace holdfast::simulation::proxy
