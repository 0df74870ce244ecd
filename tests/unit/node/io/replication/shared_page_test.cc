#include "node/io/replication/shared_page.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <string>

namespace holdfast::node {
namespace {

class SharedPageTest : public testing::Test {
 protected:
  void TearDown() override { SharedPage("/", name_, "").erase(); }

  const std::string name_ = "shared-page-test-" + std::to_string(::getpid());
};

TEST_F(SharedPageTest, ARecordOutlivesItsWriterWithinOneBoot) {
  {
    SharedPage page("/", name_, "boot-1\n");
    EXPECT_FALSE(page.read());
    ASSERT_TRUE(page.write("promise", 7));
    page.set_number(8);
  }
  const auto found = SharedPage("/", name_, "boot-1\n").read();
  ASSERT_TRUE(found);
  EXPECT_EQ(found->text, "promise");
  EXPECT_EQ(found->number, 8);
  EXPECT_FALSE(SharedPage("/", name_, "boot-2\n").read());
  EXPECT_FALSE(SharedPage("/", name_ + "-other", "boot-1\n").read());
  SharedPage("/", name_, "boot-1\n").erase();
  EXPECT_FALSE(SharedPage("/", name_, "boot-1\n").read());
}

TEST_F(SharedPageTest, ARecordThatDoesNotFitLeavesNone) {
  SharedPage page("/", name_, "");
  ASSERT_TRUE(page.write("promise", 7));
  EXPECT_FALSE(page.write(std::string(5000, 'x'), 8));
  EXPECT_FALSE(page.read());
}

TEST_F(SharedPageTest, APageHasOneUserAtATime) {
  SharedPage first("/", name_, ""), second("/", name_, "");
  ASSERT_TRUE(first.write("first", 1));
  EXPECT_FALSE(second.write("second", 2));
  second.set_number(2);
  second.erase();
  EXPECT_EQ(first.read()->number, 1);
}

}  // namespace
}  // namespace holdfast::node
