#include "common/config/user_lines.h"

#include <gtest/gtest.h>

#include <ctime>
#include <set>

#include "common/access/password.h"
#include "common/config/loader.h"
#include "common/config/server_options.h"
#include "tests/support/faulty_file_system.h"

namespace holdfast::config {
namespace {

// A server's users, from its configuration at one start to that at the next.
class UserLinesTest : public ::testing::Test {
 protected:
  struct Server {
    Server() : catalog({}) { users.use_catalog(catalog); }
    access::Catalog catalog;
    access::Users users;
    std::string password;
  };

  void start(Server& server) {
    ServerOptions options;
    Registry registry;
    add_server_rows(registry, options);
    const auto report = load(sources, registry, fs);
    ASSERT_TRUE(report.ok()) << check_report(report, "") << sources.file;
    server.password = options.requirepass;
    if (!server.password.empty()) server.users.set_default_password(server.password);
    ASSERT_TRUE(server.users.load_lines(options.users.lines()));
  }
  void rewrite(const Server& server, EditTracker* edits = nullptr) {
    Subjects edited;
    for (const auto& [subject, edit] : edits != nullptr ? edits->find(sources.file) : Edits()) edited.insert(subject);
    ServerOptions options;
    Registry registry;
    add_server_rows(registry, options);
    ASSERT_TRUE(load(sources, registry, fs).ok());
    const auto text = rewrite_config(
        sources, registry, fs, RewriteScope::changed,
        [&](std::span<const Directive> elsewhere) { return user_lines(server.users, server.password, elsewhere); },
        edited);
    ASSERT_TRUE(text) << text.error().text;
    sources.file = *text;
  }
  static void set(Server& server, std::string_view name, std::vector<std::string_view> rules) {
    ASSERT_TRUE(server.users.set(name, rules));
  }

  test::FaultyFileSystem fs;
  Sources sources;
};

TEST_F(UserLinesTest, UsersThatAreEditedOrAddedInAnIncludedFileGetNoSecondLine) {
  fs.put("users.conf", "user edited on >a ~a\n");
  sources = {"include users.conf\n", "", ""};
  const Registry registry;
  EditTracker edits(sources, registry, fs);
  Server first;
  start(first);
  set(first, "added", {"on", ">b", "~b"});
  fs.put("users.conf", "user edited on >new ~a\nuser added on >b ~b\n");
  rewrite(first, &edits);
  EXPECT_EQ(sources.file, "include users.conf\n");
}

TEST_F(UserLinesTest, AnEditLeavesNoOldPasswordOrUserValid) {
  ServerOptions options;
  Registry registry;
  add_server_rows(registry, options);
  for (const char* edited : {"requirepass new\nuser app on >new\nuser added on >c\n", "aclfile users.acl\n"}) {
    sources = {"requirepass old\nuser app on >old\nuser gone on >b\n", "", ""};
    EditTracker edits(sources, registry, fs);
    Server server;
    start(server);
    set(server, "default", {">new"});
    set(server, "added", {"on", ">temporary"});
    sources.file = edited;
    rewrite(server, &edits);
    EXPECT_EQ(sources.file, edited);
  }
}

TEST_F(UserLinesTest, UsersOfAllSourcesComeBackAsTheyAre) {
  fs.put("users.conf", "user kept on >a ~a\nuser changed on >b ~b\nuser gone on >c ~c\n");
  sources = {"# mine\nuser own on >o ~o\ninclude users.conf\nrequirepass x\n",
             "user given on >d ~d\nuser given-changed on >e ~e\n", ""};
  Server first;
  start(first);
  set(first, "changed", {"resetkeys", "~other"});
  set(first, "given-changed", {"off"});
  set(first, "new", {"on", "~new"});
  set(first, "own", {"~more"});
  ASSERT_TRUE(first.users.remove("gone"));
  for (int restart = 0; restart < 3; ++restart) {
    rewrite(first);
    EXPECT_TRUE(sources.file.starts_with("# mine\nuser own on ")) << sources.file;
    EXPECT_EQ(sources.file.find("user kept"), std::string::npos) << "it stays where it is";
    EXPECT_EQ(sources.file.find("user given "), std::string::npos);
    Server next;
    start(next);
    EXPECT_EQ(next.users.text(), first.users.text()) << sources.file;
  }
  ASSERT_TRUE(first.users.remove("changed"));
  set(first, "changed", {"on", ">b", "~b"});  // what the included file says
  rewrite(first);
  EXPECT_EQ(sources.file.find("user changed"), std::string::npos) << sources.file;
}

// Nobody learns from the marks which password was in force before: they tell 256 sorts of passwords apart.
TEST_F(UserLinesTest, MarksTellFewOldPasswordsApart) {
  const auto rewritten = [&](const std::string& password) {
    sources = {"", "user app on >" + password + " ~a\n", ""};
    Server first;
    start(first);
    set(first, "app", {"resetpass", ">new", "~b"});
    rewrite(first);
    return sources.file;
  };
  std::set<std::string> seen;
  for (int i = 0; i < 600; ++i) seen.insert(rewritten(fmt::format("p{}", i)));
  EXPECT_TRUE(seen.begin()->contains("overrules the command line: user")) << *seen.begin();
  EXPECT_GT(seen.size(), 100u);
  EXPECT_LE(seen.size(), 256u);
}

TEST_F(UserLinesTest, AChangedPasswordOfTheCommandLineCounts) {
  sources = {"", "user app on >old ~a\n", ""};
  Server first;
  start(first);
  set(first, "app", {"resetpass", ">new"});
  rewrite(first);
  Server same, other, again;
  start(same);
  EXPECT_EQ(same.users.text(), first.users.text());
  sources.given = "user app on >other ~a\n";
  start(other);
  EXPECT_TRUE(other.users.text().contains('#' + access::hash_of("other"))) << other.users.text();
  EXPECT_FALSE(other.users.text().contains('#' + access::hash_of("new"))) << other.users.text();
  rewrite(other);
  EXPECT_FALSE(sources.file.contains("app")) << sources.file;
  start(again);
  EXPECT_EQ(again.users.text(), other.users.text());
}

// In processor time of this thread, with a hundred times the users: linear work takes a hundred times as long, quadratic
// work ten thousand times.
TEST_F(UserLinesTest, WorkGrowsAsTheNumberOfUsers) {
  const auto used = [] {
    timespec time{};
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
    return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
  };
  const auto work = [&](int count) {
    sources = {};
    for (int i = 0; i < count; ++i) sources.file += fmt::format("user u{} on nopass ~k{}*\n", i, i);
    Server server;
    const auto began = used();
    start(server);
    rewrite(server);
    return used() - began;
  };
  // What a start costs without users is no part of it.
  const auto none = std::min({work(0), work(0), work(0)});
  const auto few = std::min({work(200), work(200), work(200)}) - none;
  EXPECT_LT(work(20000) - none, 1000 * std::max(few, decltype(few)(100'000)));
}

}  // namespace
}  // namespace holdfast::config
