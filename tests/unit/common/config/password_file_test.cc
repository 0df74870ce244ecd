#include "common/config/password_file.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tests/support/faulty_file_system.h"

namespace holdfast::config {
namespace {

using access::Passwords;

class PasswordFileTest : public ::testing::Test {
 protected:
  Result<Passwords> read(std::string content) {
    fs.put(path, std::move(content));
    return read_passwords(fs, path);
  }
  std::string mistakes_at_start(std::string_view given = "") {
    std::vector<LateMistake> mistakes;
    file.load(given, mistakes);
    std::string text;
    for (const LateMistake& mistake : mistakes) text += mistake.reason;
    return text;
  }

  const std::string path = "/secret/password";
  test::FaultyFileSystem fs;
  PasswordFile file{fs, "requirepass", path};
};

TEST_F(PasswordFileTest, EditorsDoNotChangeThePasswords) {
  using namespace std::string_literals;
  for (const std::string& text : {"a b\nc\n"s, "a b\nc"s, "a b\r\nc\r\n"s, "a b\rc\r"s, "\357\273\277a b\nc\n"s,
                                  "\n  a b \t\n\n\tc\302\240\n \n"s, "\377\376a\0 \0b\0\r\0\n\0c\0"s}) {
    EXPECT_EQ(read(text).value_or(Passwords()), (Passwords{"a b", "c"})) << text;
  }
}

TEST_F(PasswordFileTest, ALineHasNoSyntax) {
  EXPECT_EQ(read("#\"a\\n'\n>\303\244\n").value_or(Passwords()), (Passwords{"#\"a\\n'", ">\303\244"}));
  EXPECT_EQ(read("same\nsame\n").value_or(Passwords()), Passwords{"same"});
}

TEST_F(PasswordFileTest, AnErrorNamesTheFileAndTheCauseButNoPassword) {
  const std::pair<std::string, std::string_view> cases[] = {{"", "is empty"},
                                                            {" \r\n\n", "is empty"},
                                                            {"hunter\nb\nc\n", "has 3 lines"},
                                                            {"a\nhunter\x01\n", "control character in line 2"},
                                                            {"hunter" + std::string(4091, 'x'), "larger than 4096"}};
  for (const auto& [text, cause] : cases) {
    const auto found = read(text);
    ASSERT_FALSE(found) << cause;
    const std::string& error = found.error().text;
    EXPECT_TRUE(error.contains(path) && error.contains(cause) && !error.contains("hunter")) << error;
  }
  EXPECT_TRUE(read(std::string(4096, 'x')));
}

TEST_F(PasswordFileTest, AStartNeedsTheFileAndNoOtherPassword) {
  EXPECT_TRUE(mistakes_at_start().contains("No such file"));
  fs.put(path, "a\n");
  EXPECT_TRUE(mistakes_at_start("b").contains("requirepass cannot be set together with requirepass-file"));
  EXPECT_EQ(mistakes_at_start(), "");
}

TEST_F(PasswordFileTest, AnUnusableFileLeavesThePasswordsAsTheyAre) {
  fs.put(path, "old\n");
  ASSERT_EQ(mistakes_at_start(), "");
  EXPECT_FALSE(file.reread());
  fs.put(path, "");
  EXPECT_FALSE(file.reread());
  ASSERT_TRUE(fs.remove(path));
  EXPECT_FALSE(file.reread());
  EXPECT_EQ(file.passwords(), Passwords{"old"});
  fs.put(path, "old\nnew\n");
  EXPECT_TRUE(file.reread());
  EXPECT_EQ(file.passwords(), (Passwords{"old", "new"}));
}

}  // namespace
}  // namespace holdfast::config
