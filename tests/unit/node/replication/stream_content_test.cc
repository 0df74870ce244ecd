#include "node/replication/stream_content.h"

#include <gtest/gtest.h>

#include "node/proxy/stream_record.h"

namespace holdfast::node {
namespace {

StreamContent content_of_last(std::initializer_list<std::string_view> commands) {
  StreamClassifier classifier;
  StreamContent content = StreamContent::nothing;
  for (const std::string_view& command : commands) content = classifier.next({&command, 1});
  return content;
}

TEST(StreamContent, PingsAndMessagesAreNotWrites) {
  EXPECT_EQ(content_of_last({"SET", "PING"}), StreamContent::nothing);
  EXPECT_EQ(content_of_last({"SET", "publish"}), StreamContent::message);
  EXPECT_EQ(content_of_last({"PUBLISH", "INCR"}), StreamContent::write);
}

TEST(StreamContent, OnlyThePingThatChangesSettingsIsAWrite) {
  const auto content_of = [](StreamRecord::Kind kind) {
    const std::string record = StreamRecord::begin(kind);
    const std::string_view ping[] = {"PING", record};
    return StreamClassifier().next(ping);
  };
  EXPECT_EQ(content_of(StreamRecord::Kind::setting_changes), StreamContent::write);
  EXPECT_EQ(content_of(StreamRecord::Kind::settings_table), StreamContent::nothing);
}

TEST(StreamContent, ATransactionIsAWriteIfItContainsOne) {
  EXPECT_EQ(content_of_last({"SET", "MULTI", "PUBLISH", "PING", "EXEC"}), StreamContent::message);
  EXPECT_EQ(content_of_last({"MULTI", "SET", "PUBLISH", "EXEC"}), StreamContent::write);
}

}  // namespace
}  // namespace holdfast::node
