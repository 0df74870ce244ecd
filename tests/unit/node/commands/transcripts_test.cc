// Commands of later versions answer as the server that a transcript names (tests/integration/support/transcripts.py).
#include <filesystem>
#include <fstream>
#include <string>

#include "tests/unit/node/commands/node_fixture.h"

namespace holdfast::node {
namespace {

class Transcript : public testing::NodeTest, public ::testing::WithParamInterface<std::string> {};

TEST_P(Transcript, AnswersAreTheServers) {
  std::ifstream file(std::string(HOLDFAST_SOURCE_DIR) + "/tests/unit/node/commands/transcripts/" + GetParam() + ".txt");
  size_t compared = 0;
  for (std::string line, expected; std::getline(file, line);) {
    if (!line.starts_with("> ")) continue;
    ASSERT_TRUE(std::getline(file, expected));
    EXPECT_EQ(run(line == "> NEW" ? "FLUSHALL" : line.substr(2)), expected) << line;
    ++compared;
  }
  EXPECT_GT(compared, 20u);
}

INSTANTIATE_TEST_SUITE_P(, Transcript,
                         ::testing::Values("strings", "valkey", "streams", "claims", "sorted_sets", "producers",
                                           "answers", "operators", "encodings", "hashes"));

}  // namespace
}  // namespace holdfast::node
