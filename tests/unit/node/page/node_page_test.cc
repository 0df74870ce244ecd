#include "node/page/node_page.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace holdfast::node {
namespace {

using ::testing::HasSubstr;

std::string page_of(const NodeFacts& facts) {
  http::Snapshot snapshot;
  add_page(snapshot, std::make_shared<const NodeFacts>(facts));
  return snapshot.answer(*http::parse_target("/")).body;
}

TEST(NodePage, TellsWhetherAPrimaryTakesWrites) {
  NodeFacts facts;
  facts.info = "tcp_port:6379\r\nmaster_repl_offset:9\r\nslave0:ip=10.0.0.2,port=6379,state=online,offset=9,lag=0\r\n";
  EXPECT_THAT(page_of(facts), HasSubstr("<span>Primary</span> <strong>writable</strong>"));
  EXPECT_THAT(page_of(facts), HasSubstr("<b>10.0.0.2:6379</b> is in sync."));
  facts.health.writes.add(Obstacle::disk);
  EXPECT_THAT(page_of(facts), HasSubstr("<strong>NOT WRITABLE</strong>"));
  EXPECT_THAT(page_of(facts), HasSubstr("its last save or AOF write failed"));
}

TEST(NodePage, TellsAReplicasLink) {
  NodeFacts facts;
  facts.health.role = NodeHealth::Role::replica;
  facts.info = "master_host:<b>\r\nmaster_port:6379\r\nmaster_link_status:down\r\n";
  EXPECT_THAT(page_of(facts), HasSubstr("<strong>DISCONNECTED</strong>"));
  EXPECT_THAT(page_of(facts), HasSubstr("<b>&lt;b&gt;:6379</b> is disconnected."));
}

TEST(NodePage, ShowsSiteLinksOnlyAtASite) {
  NodeFacts facts;
  EXPECT_THAT(page_of(facts), HasSubstr("<div id=\"sites\"></div>"));
  facts.info =
      "site_name:paris\r\nsite_rounds_stalled:1\r\nsite_waiting_for:tokyo\r\n"
      "site_peer0:name=tokyo,state=connecting,lag_ms=12000,reason=<i>no</i>\r\n";
  EXPECT_THAT(page_of(facts), HasSubstr("The rounds are waiting for <b>tokyo</b>"));
  EXPECT_THAT(page_of(facts), HasSubstr("connecting</b> &lt;i&gt;no&lt;/i&gt;</td><td>12 s</td>"));
  facts.info += "site_peer1:name=oslo,state=diverged\r\n";
  EXPECT_THAT(page_of(facts), HasSubstr("<code>SITE JOIN</code>"));
}

}  // namespace
}  // namespace holdfast::node
