#include "node/settings/settings_machine.h"

#include <gtest/gtest.h>

#include "tests/unit/node/settings/fake_host.h"

namespace holdfast::node::settings {
namespace {

const Subject kLimit{Kind::option, "maxmemory"}, kAlice{Kind::user, "alice"};

Change change_to(const Subject& subject, const Value& value, const Value& in_files = {}) {
  return {subject, Entry{value, from_unix_ms(200), "admin", digest_of(in_files), from_unix_ms(200)}};
}

class Settings : public testing::Test {
 protected:
  Settings() { machine_.set_enabled(true); }
  Changes command(const Subject& subject, const Value& value) {
    host_.values[subject] = value;
    return machine_.record({&subject, 1}, "admin", from_unix_ms(200));
  }

  Disk disk_{{{kLimit, value_named("1gb")}}, from_unix_ms(100)};
  FakeHost host_{disk_};
  SettingsMachine machine_{host_};
};

TEST_F(Settings, ADeletedUserLeavesAnEntryOnlyIfTheFilesDeclareIt) {
  command(kAlice, value_named("on"));
  EXPECT_EQ(command(kAlice, {}), (Changes{{kAlice, std::nullopt}}));
  EXPECT_TRUE(machine_.table().empty());
  disk_.files[kAlice] = value_named("on");
  EXPECT_EQ(command(kAlice, {}), Changes{change_to(kAlice, {}, value_named("on"))});
}

TEST_F(Settings, OnlyFilesThatWereWrittenAfterTheChangeCountAsEdited) {
  machine_.apply({change_to(kLimit, value_named("8gb"), value_named("2gb"))});
  EXPECT_TRUE(machine_.is_settled());
  host_.as_loaded.written_at = from_unix_ms(300);
  machine_.users_reloaded();
  EXPECT_EQ(machine_.edited(), SettingsMachine::Subjects{kLimit});
  EXPECT_EQ(host_.running(kLimit), value_named("8gb"));
  EXPECT_EQ(machine_.settle(from_unix_ms(400)).at(0).entry->value, value_named("1gb"));
  EXPECT_EQ(host_.running(kLimit), value_named("1gb"));
  EXPECT_TRUE(machine_.is_settled());
}

TEST_F(Settings, AChangeThatWasCopiedIntoTheFilesGetsANewBaseOnce) {
  command(kLimit, value_named("8gb"));
  disk_.files[kLimit] = value_named("8gb");
  EXPECT_EQ(machine_.review_files().at(0).entry->base, digest_of(value_named("8gb")));
  EXPECT_EQ(machine_.table().at(kLimit).time, from_unix_ms(200));
  EXPECT_TRUE(machine_.review_files().empty());
}

TEST_F(Settings, AUserThatAFormerPrimaryHadInItsFilesIsMarkedAsDeleted) {
  machine_.apply({change_to(kAlice, value_named("on"), value_named("on"))});
  EXPECT_EQ(command(kAlice, {}), Changes{change_to(kAlice, {})});
}

TEST_F(Settings, DeletingAUserAgainKeepsItsMark) {
  machine_.apply({change_to(kAlice, {})});
  EXPECT_EQ(command(kAlice, {}), Changes{change_to(kAlice, {})});
}

TEST_F(Settings, ACommandLeavesAPendingEditOfAnotherPartInForce) {
  using Words = std::vector<std::string>;
  host_.as_loaded.files[kAlice] = Words{"on", "#leaked", "+@all"};
  disk_.files[kAlice] = Words{"on", "#new", "+@all"};
  disk_.written_at = from_unix_ms(150);
  command(kAlice, Words{"on", "#leaked", "+get"});
  EXPECT_TRUE(machine_.is_settled());
  host_.as_loaded = disk_;
  machine_.users_reloaded();
  machine_.settle(from_unix_ms(300));
  EXPECT_EQ(host_.running(kAlice), (Words{"on", "#new", "+get"}));
}

TEST_F(Settings, APostponedChangeSurvivesALoadAndIsRecordedLater) {
  host_.values[kLimit] = value_named("8gb");
  machine_.postpone({&kLimit, 1}, "admin");
  machine_.apply({change_to(kLimit, value_named("2gb"), value_named("1gb"))});
  EXPECT_EQ(machine_.settle(from_unix_ms(200)), Changes{change_to(kLimit, value_named("8gb"), value_named("1gb"))});
  EXPECT_TRUE(machine_.is_settled() && machine_.local().empty());
}

TEST_F(Settings, APostponedChangeIsUndoneWhenThePrimaryIsReplaced) {
  host_.values[kLimit] = value_named("8gb");
  machine_.postpone({&kLimit, 1}, "admin");
  machine_.drop_postponed();
  EXPECT_EQ(host_.running(kLimit), value_named("1gb"));
  EXPECT_TRUE(machine_.is_settled() && machine_.local().empty());
}

TEST_F(Settings, AnEntryThatCannotBeAppliedIsStoredAndReported) {
  machine_.apply({change_to(kLimit, value_named("too much"))});
  EXPECT_EQ(host_.running(kLimit), value_named("1gb"));
  EXPECT_EQ(machine_.not_applied(), SettingsMachine::Subjects{kLimit});
  EXPECT_EQ(machine_.table().size(), 1U);
  machine_.apply({change_to(kLimit, value_named("2gb"))});
  EXPECT_TRUE(machine_.not_applied().empty());
}

TEST_F(Settings, LocalSubjectsAreIgnoredAndCounted) {
  const Subject port{Kind::option, "port"}, administrator{Kind::user, "default"};
  machine_.apply({change_to(port, value_named("1")), change_to(administrator, value_named("nopass"))});
  EXPECT_EQ(host_.values, disk_.files);
  EXPECT_EQ(machine_.ignored_count(), 2U);
}

TEST_F(Settings, WithoutTheOptionOnlyKeyspaceEventsAreApplied) {
  machine_.set_enabled(false);
  EXPECT_TRUE(machine_.records(kKeyspaceEvents, true));
  EXPECT_FALSE(machine_.records(kKeyspaceEvents, false) || machine_.records(kLimit, true));
  machine_.apply({change_to(kAlice, value_named("on")), change_to(kKeyspaceEvents, value_named("Ex"))});
  EXPECT_EQ(host_.running(kAlice), Value());
  EXPECT_EQ(host_.running(kKeyspaceEvents), value_named("Ex"));
  EXPECT_TRUE(machine_.records(kKeyspaceEvents, false));
  machine_.set_enabled(true);
  EXPECT_EQ(host_.running(kAlice), value_named("on"));
  machine_.set_enabled(false);
  EXPECT_EQ(host_.running(kAlice), value_named("on"));
}

TEST_F(Settings, AFullTableHasRoomOnlyForEntriesThatDoNotGrow) {
  command(kAlice, value_named(std::string(SettingsMachine::kMaxTableBytes, 'x')));
  EXPECT_FALSE(machine_.has_room_for({Kind::user, "bob"}, value_named("on")));
  EXPECT_TRUE(machine_.has_room_for(kAlice, value_named(std::string(SettingsMachine::kMaxTableBytes, 'y'))));
  command(kAlice, {});
  EXPECT_TRUE(machine_.has_room_for({Kind::user, "bob"}, value_named("on")));
}

TEST(SettingTable, AnEditReplacesOnlyTheCredentialsOrThePermissionsThatItChanges) {
  using Words = std::vector<std::string>;
  const Words declared{"on", "#old", "~*", "+@all"};
  const Entry changed = *change_to(kAlice, Words{"on", "#new", "~app:*", "+@all"}, declared).entry;
  const Words restricted{"on", "#old", "~*", "+get"}, rotated{"on", "#newer", "~*", "+@all"};
  EXPECT_EQ(with_edits(changed, restricted), (Words{"on", "#new", "~*", "+get"}));
  EXPECT_EQ(with_edits(changed, rotated), (Words{"on", "#newer", "~app:*", "+@all"}));
  EXPECT_EQ(with_edits(changed, {}), Value());
  const Entry disabled = *change_to(kAlice, Words{"off", "#old", "~*", "+@all"}, declared).entry;
  EXPECT_EQ(with_edits(disabled, rotated), (Words{"off", "#newer", "~*", "+@all"}));
  EXPECT_EQ(with_edits(changed, Words{"off", "#old", "~*", "+@all"}), (Words{"off", "#new", "~app:*", "+@all"}));
  const Entry deleted = *change_to(kAlice, {}, declared).entry;
  EXPECT_EQ(with_edits(deleted, restricted), Value());
  EXPECT_EQ(with_edits(deleted, rotated), rotated);
}

TEST(SettingTable, ChangesAreReadBackAndEveryTruncationWithinOneIsRefused) {
  const Changes changes{change_to(kAlice, {}), {kLimit, std::nullopt}, change_to(kLimit, value_named("75%"))};
  EXPECT_EQ(parse_changes(encode(changes)).value(), changes);
  const std::string one = encode(std::span(changes).last(1));
  for (size_t size = 1; size < one.size(); ++size) {
    EXPECT_FALSE(parse_changes(one.substr(0, size)));
    EXPECT_FALSE(parse_changes(static_cast<char>(size - 1) + one.substr(1, size - 1)));
  }
}

TEST(SettingTable, ATableHasOneEntryForEachSubjectAndOneWordForEachOption) {
  const Change change = change_to(kLimit, value_named("75%"));
  EXPECT_TRUE(parse_table(encode(Changes{change})));
  EXPECT_FALSE(parse_table(encode(Changes{change, change})));
  EXPECT_FALSE(parse_table(encode(Changes{{kLimit, std::nullopt}})));
  EXPECT_FALSE(parse_table(encode(Changes{change_to(kLimit, {})})));
  EXPECT_FALSE(parse_table(encode(Changes{change_to(kLimit, std::vector<std::string>())})));
}

TEST(SettingTable, KindsAndFieldsOfLaterVersionsAreAccepted) {
  const Change change = change_to({static_cast<Kind>(9), "later"}, value_named("x"));
  std::string text = encode(Changes{change}) + "more";
  text[0] = static_cast<char>(text.size() - 1);
  EXPECT_EQ(parse_changes(text).value(), Changes{change});
}

}  // namespace
}  // namespace holdfast::node::settings
