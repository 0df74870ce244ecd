#include "node/io/role/own_address.h"

#include <gtest/gtest.h>

#include <vector>

namespace holdfast::node {
namespace {

bool is_bound(std::string_view host, const std::vector<std::string>& bind) { return is_bound_address(host, bind); }

TEST(OwnAddress, AnotherAddressOfThisMachineIsNotThisNode) {
  EXPECT_TRUE(is_own_address("127.0.0.2"));
  EXPECT_FALSE(is_bound("127.0.0.2", {"127.0.0.1", "-::1"}));
  EXPECT_FALSE(is_bound("localhost", {"127.0.0.2"}));
  EXPECT_FALSE(is_bound("127.0.0.2", {"localhost"}));
}

TEST(OwnAddress, ABoundAddressIsRecognizedInAnySpelling) {
  EXPECT_TRUE(is_bound("127.1", {"127.0.0.2", "-127.0.0.1"}));
  EXPECT_TRUE(is_bound("0:0:0:0:0:0:0:1", {"::1"}));
  EXPECT_TRUE(is_bound("LOCALHOST", {"127.0.0.1"}));
  EXPECT_TRUE(is_bound("127.0.0.1", {"localhost"}));
  EXPECT_TRUE(is_bound("node.example", {"node.example"}));
}

TEST(OwnAddress, AWildcardCoversThisMachinesAddressesOfItsFamily) {
  EXPECT_TRUE(is_bound("127.0.0.2", {"*"}));
  EXPECT_TRUE(is_bound("localhost", {"0.0.0.0"}));
  EXPECT_TRUE(is_bound("::1", {"-::*"}));
  EXPECT_FALSE(is_bound("::1", {"*"}));
  EXPECT_FALSE(is_bound("127.0.0.1", {"::"}));
  EXPECT_FALSE(is_bound("203.0.113.77", {"*", "-::*"}));
}

}  // namespace
}  // namespace holdfast::node
