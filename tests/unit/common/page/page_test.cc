#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/page/frame.h"
#include "common/page/node_words.h"
#include "common/page/words.h"

namespace holdfast::page {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
using ::testing::Not;

TEST(Html, EscapesEveryValueButMarkupOfOurs) {
  const Html inner = html("<b>{}</b>", "a<b");
  EXPECT_EQ(html("<i title=\"{}\">{}{}</i>", "\"'&", inner, 7).text(),
            "<i title=\"&quot;&#39;&amp;\"><b>a&lt;b</b>7</i>");
  EXPECT_EQ(html("{}", std::string("a{}b\x01")).text(), "a{}b ");
}

TEST(Words, SizesAndTimesHaveTheDigitsThatCount) {
  EXPECT_EQ(size_words(0), "0 B");
  EXPECT_EQ(size_words(1536), "1.5 KB");
  EXPECT_EQ(size_words(1023 * 1024 + 1000), "1.0 MB");
  EXPECT_EQ(size_words(uint64_t{12} << 30), "12 GB");
  EXPECT_EQ(size_words(UINT64_MAX), "16 EB");
  EXPECT_EQ(span_words(380us), "0.4 ms");
  EXPECT_EQ(span_words(42ms), "42 ms");
  EXPECT_EQ(span_words(738ms), "0.74 s");
  EXPECT_EQ(span_words(-5s), "0.0 ms");
  EXPECT_EQ(span_words(125min), "2 h 5 min");
  EXPECT_EQ(span_words(75h), "3 days");
  EXPECT_EQ(count_words(1, "replica"), "1 replica");
  EXPECT_EQ(url_text("a b/../é"), "a%20b%2F%2E%2E%2F%C3%A9");
}

TEST(Words, AMomentIsReadableWithoutTheScript) {
  EXPECT_EQ(
      time_since(1'700'000'000'123).text(),
      "<time datetime=\"2023-11-14T22:13:20Z\" data-since=\"1700000000123\">since 2023-11-14 22:13:20 UTC</time>");
  EXPECT_THAT(moment(INT64_MAX).text(), HasSubstr("9999-12-31"));
  EXPECT_THAT(moment(INT64_MIN).text(), HasSubstr("1970-01-01"));
}

TEST(NodeWords, TellWhatIsFullAndWhatFails) {
  metrics::NodeCondition node;
  node.used_memory = 300;
  node.max_memory = 200;
  node.memory_full = true;
  EXPECT_THAT(memory_words(node).text(), HasSubstr("(full)</b>"));
  node.last_save_ok = false;
  EXPECT_THAT(disk_words(node).text(), HasSubstr("The last save failed"));
}

TEST(Frame, TheDocumentNeedsNothingFromElsewhere) {
  const Page page{.title = "<x>", .live = "live", .sections = {{"now", html("<p>{}</p>", "&")}}};
  const http::Response response = document(page);
  EXPECT_THAT(response.body, HasSubstr("<title>&lt;x&gt;</title>"));
  EXPECT_THAT(response.body, HasSubstr("<div id=\"now\"><p>&amp;</p></div>"));
  EXPECT_THAT(response.body, Not(HasSubstr("://")));
  ASSERT_FALSE(response.headers.empty());
  EXPECT_THAT(response.headers[0].second, HasSubstr("default-src 'none'; script-src 'self';"));
  EXPECT_EQ(parts_of(page)[1].html, "<p>&amp;</p>");

  http::Snapshot snapshot;
  add_assets(snapshot);
  for (const char* path : {"/page.css", "/page.js", "/page.svg"}) {
    const http::Response asset = snapshot.answer(*http::parse_target(path));
    EXPECT_EQ(asset.status, 200u);
    EXPECT_GT(asset.body.size(), 100u);
  }
}

}  // namespace
}  // namespace holdfast::page
