// The simulator in tests/simulation/proxy checks that a restored client equals the saved one.
#include "sentinel/proxy/core/saved_state.h"

#include <gtest/gtest.h>

#include "sentinel/proxy/core/outage.h"
#include "sentinel/proxy/core/primary_locator.h"
#include "sentinel/proxy/core/proxied_client.h"

namespace holdfast::sentinel::proxy {
namespace {

std::string list_of(std::initializer_list<std::string_view> items) {
  std::string text;
  for (const std::string_view item : items) {
    link::put_word(text, item.size());
    text += item;
  }
  return text;
}

bool restore_from(std::string_view text, auto& object) {
  Fields fields(text);
  object.describe(fields);
  return fields.result().has_value();
}

void pass_on(auto& from, auto& to) {
  Fields fields;
  from.describe(fields);
  ASSERT_TRUE(restore_from(fields.take_text(), to));
}

TEST(SavedState, FieldsMayBeUnknownMissingOrInAnotherOrder) {
  ProxiedClient client{Instant()};
  ASSERT_TRUE(restore_from(list_of({"input", "PING\r\n", "from_a_later_release", "x", "received", "6"}), client));
  EXPECT_TRUE(client.awaits_prompt_reply());
}

TEST(SavedState, AnInconsistentClientIsRefused) {
  for (const std::string& text :
       {list_of({"state", "9"}), list_of({"state", "2"}), list_of({"answered", "1"}), list_of({"tag", "-1"}),
        list_of({"raw", "2"}), list_of({"notes", list_of({"key"})}), list_of({"claim", "x"}), list_of({"tag"})}) {
    ProxiedClient client{Instant()};
    EXPECT_FALSE(restore_from(text, client)) << text;
  }
}

TEST(SavedState, TheQuarantineKeepsItsDeadline) {
  const link::RunningNotice notice{.tag = 1, .crashed = true};
  const RunId successor = RunId::parse(std::string(RunId::kLength, '1')).value_or(RunId());
  Quarantine old, restored;
  old.suspect(notice, UINT64_MAX, RunId());
  old.take_notice(notice, Millis(0), Instant());
  old.enforce(successor, Instant());
  pass_on(old, restored);
  EXPECT_EQ(restored.enforce(successor, Instant(Seconds(1))), std::vector<link::Fingerprint>{UINT64_MAX});
  EXPECT_TRUE(restored.enforce(successor, Instant(Quarantine::kDuration)).empty());
}

TEST(SavedState, FormerPasswordsAreRemembered) {
  KnownPasswords old, restored;
  old.use({"one"});
  old.use({"two"});
  pass_on(old, restored);
  restored.use({"three"});
  const std::string_view replay = restored.replay_of("*3\r\n$4\r\nAUTH\r\n$7\r\ndefault\r\n$3\r\none\r\n");
  EXPECT_TRUE(replay.contains("three") && !replay.contains("two"));
}

TEST(SavedState, LearnedSentinelsAreKeptUnlessTheConfiguredOnesChange) {
  const Endpoint removed{"a", 1}, learned{"b", 1}, added{"c", 1}, primary{"p", 1};
  PrimaryLocator old({removed}), unchanged({removed}), restored({added});
  old.heard(removed, {.id = "a", .epoch = 7, .primary = primary, .others = {{learned, "b"}}}, Instant());
  pass_on(old, restored);
  pass_on(old, unchanged);
  EXPECT_EQ(unchanged.sentinels(), (std::vector{removed, learned}));
  EXPECT_EQ(restored.sentinels(), std::vector{added});
  EXPECT_EQ(restored.primary(), primary);
  EXPECT_EQ(restored.epoch(), 7U);
}

TEST(SavedState, AnOutageKeepsItsAge) {
  Outage old(Seconds(30)), restored(Seconds(30));
  old.observe({.waiting = true}, Instant());
  old.observe({.waiting = true, .unreachable = true}, Instant(Seconds(100)));
  pass_on(old, restored);
  restored.observe({}, Instant(Seconds(101)));
  EXPECT_TRUE(restored.refuses_clients());
  EXPECT_FALSE(restored.ends_wait(Instant(), true, Instant(Seconds(101))));
}

}  // namespace
}  // namespace holdfast::sentinel::proxy
