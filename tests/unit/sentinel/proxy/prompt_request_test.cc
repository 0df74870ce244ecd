#include "sentinel/proxy/core/prompt_request.h"

#include <gtest/gtest.h>

namespace holdfast::sentinel::proxy {
namespace {

TEST(PromptRequest, OnlyWholeKnownReadsAreSafeToRepeat) {
  EXPECT_TRUE(has_only_reads("*2\r\n$3\r\nGet\r\n$1\r\nk\r\nPING\r\n"));
  EXPECT_TRUE(has_only_reads("MULTI\r\nHGETALL k\r\nEXEC\r\n"));
  EXPECT_FALSE(has_only_reads("MULTI\r\nINCR k\r\nEXEC\r\n"));
  EXPECT_FALSE(has_only_reads("GET k\r\nGETDEL k\r\n"));
  EXPECT_FALSE(has_only_reads("GET k\r\n*2\r\n$3\r\nGE"));
  EXPECT_FALSE(has_only_reads("\"get getbit\" k\r\n"));
}

}  // namespace
}  // namespace holdfast::sentinel::proxy
