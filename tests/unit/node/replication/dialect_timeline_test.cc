#include "node/replication/dialect_timeline.h"

#include <gtest/gtest.h>

#include "node/replication/replication_log.h"
#include "tests/unit/node/replication/test_util.h"

namespace holdfast::node {
namespace {

TEST(DialectTimeline, APromotionEndsTheFormerPrimarysDialect) {
  ReplicationLog log(id_of('a'), 1024);
  log.restore_as_replica({id_of('b'), 100}, CommandDialect::valkey);
  log.forward("12345");
  log.become_primary(id_of('c'));
  EXPECT_EQ(log.dialects().text_from(104), "104:valkey,105:common");
  EXPECT_EQ(log.dialects().text_from(105), "105:common");
}

TEST(DialectTimeline, AReportReplacesOnlyWhatIsStillToCome) {
  DialectTimeline timeline = *DialectTimeline::parse("0:redis-8,70:common");
  SourceDialect{.reported = DialectTimeline::parse("50:valkey,90:common")}.after_partial_sync(timeline, 50, false);
  EXPECT_EQ(timeline.text_from(0), "0:redis-8,50:valkey,90:common");
}

TEST(DialectTimeline, AnUnspecificHandshakeCountsOnlyAfterAFailover) {
  DialectTimeline timeline;
  const SourceDialect source{.inferred = CommandDialect::common};
  source.after_full_sync(timeline, 10, CommandDialect::redis_8);
  source.after_partial_sync(timeline, 20, false);
  source.after_partial_sync(timeline, 30, true);
  EXPECT_EQ(timeline.text_from(10), "10:redis-8,30:common");
}

TEST(DialectTimeline, RefusesOtherText) {
  for (const std::string_view text : {"", "7", "x:valkey", "7:other", "7:valkey,8", "7:valkey:8"}) {
    EXPECT_FALSE(DialectTimeline::parse(text)) << text;
  }
}

}  // namespace
}  // namespace holdfast::node
