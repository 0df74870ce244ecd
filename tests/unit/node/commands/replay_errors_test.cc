#include "node/engine/replay_errors.h"

#include <gtest/gtest.h>

#include "common/base/text.h"

namespace holdfast::node {
namespace {

TEST(ReplayErrors, FindsTheCommandsThatDifferInValkey) {
  for (const std::string_view command :
       {"json.clear k", "JSON.ARRTRIM k . 0 -1", "JSON.ARRTRIM k . -2 5", "JSON.ARRINSERT k $ -1 0", "JSON.DEL k $.*",
        "JSON.SET k $['a'][?(@.b)] 1", "JSON.MSET k $ 1 l $[*] 2"}) {
    EXPECT_TRUE(differs_in_valkey(split(command, ' '))) << command;
  }
  for (const std::string_view command :
       {"SET k *", "JSON.DEL *", R"(JSON.SET k $ "*?")", "JSON.ARRINSERT k $ 0 -1", "JSON.ARRPOP k $ -1",
        R"(JSON.STRAPPEND k "?")", R"(JSON.DEL k $["a\"*"]['?'])", R"(JSON.ARRAPPEND k $ 1 2 "*")", "JSON.ARRTRIM"}) {
    EXPECT_FALSE(differs_in_valkey(split(command, ' '))) << command;
  }
}

TEST(ReplayErrors, AFailedJsonOrBloomCommandStopsTheLoadUnlessTheDataExplainsIt) {
  EXPECT_TRUE(is_not_understood("JSON.SET", "-any text\r\n"));
  EXPECT_TRUE(is_not_understood("bf.insert", "-Unknown argument received\r\n"));
  EXPECT_FALSE(is_not_understood("BF.ADD", "-ERR non scaling filter is full\r\n"));
  EXPECT_FALSE(is_not_understood("JSON.SET", "-Existing key has wrong Redis type\r\n"));
  EXPECT_FALSE(is_not_understood("BF.ADD", "-WRONGTYPE Operation against a key\r\n"));
}

}  // namespace
}  // namespace holdfast::node
