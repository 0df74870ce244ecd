#include "sentinel/proxy/core/known_passwords.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <vector>

#include "common/resp/writer.h"

namespace holdfast::sentinel::proxy {
namespace {

std::string note_of(const std::vector<std::string_view>& words) {
  std::string text;
  resp::Writer(text).command(words);
  return text;
}

TEST(KnownPasswords, AFormerPasswordIsReplayedWithTheCurrentOnes) {
  KnownPasswords known;
  known.use({"first"});
  known.use({"second", "third"});
  EXPECT_EQ(known.replay_of(note_of({"AUTH", "default", "first"})),
            note_of({"PROXY", "LOGIN", "first", "second", "third"}));
  EXPECT_EQ(known.replay_of(note_of({"AUTH", "default", "third"})), note_of({"PROXY", "LOGIN", "third", "second"}));
}

TEST(KnownPasswords, NoOtherClientGetsThePasswordsOfTheFile) {
  KnownPasswords known;
  known.use({"secret"});
  for (const std::string& note : {note_of({"AUTH", "default", ""}), note_of({"AUTH", "default", "other"}),
                                  note_of({"AUTH", "alice", "secret"}), note_of({"SELECT", "3"})}) {
    EXPECT_EQ(known.replay_of(note), note);
  }
}

}  // namespace
}  // namespace holdfast::sentinel::proxy
