#include "sentinel/cli/init_plan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/access/password.h"
#include "common/base/split_args.h"
#include "common/base/text.h"
#include "sentinel/cli/recommended.h"

namespace holdfast::sentinel::cli {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

constexpr const char* kNodeConf = "/etc/holdfast/6379.conf";
constexpr const char* kArchiveConf = "/etc/holdfast/archive-shop.conf";
constexpr const char* kSentinelConf = "/etc/holdfast/26379.conf";

// The host db1, just after the package has been installed. It has the derived passwords, which are slow to compute.
class CliInit : public testing::Test {
 protected:
  CliInit() {
    facts.package_samples = {{Role::node, "bind 127.0.0.1\n"},
                             {Role::sentinel, "sentinel monitor mymaster 127.0.0.1 6379 2\n"},
                             {Role::proxy, "proxy-group mymaster\n"}};
    facts.files = {{kNodeConf, "# A comment\nbind 127.0.0.1\n"},
                   {kSentinelConf, facts.package_samples[Role::sentinel]},
                   {"/etc/holdfast/proxy-6379.conf", facts.package_samples[Role::proxy]}};
    facts.passwords = {{kAppPasswordFile, {"app"}}, {kHttpPasswordFile, {"http"}}};
    facts.own_names = {"db1", "10.0.0.1"};
    facts.new_password = {"secret"};
  }

  Result<InitPlan> attempt(std::string_view line) const {
    const Request request = parse_request(*split_args(line)).value();
    InitFacts known = facts;
    known.archive.location = request.location;
    return plan_init(request, known);
  }
  InitPlan plan(std::string_view line) const { return attempt(line).value(); }
  std::string refusal(std::string_view line) const {
    const auto planned = attempt(line);
    return planned ? "" : planned.error().text;
  }

  void apply(std::string_view line) {
    const InitPlan planned = plan(line);
    for (const auto& [path, text] : planned.files) {
      facts.files[path] = text;
      if (path.ends_with("password")) facts.passwords[path] = {std::string(trim(text))};
    }
    facts.archive.drop_in = planned.archive.drop_in.value_or(facts.archive.drop_in);
    for (const auto& [kind, service] : planned.actions) {
      const bool runs = kind != UnitAction::Kind::disable;
      facts.units[service.unit] = {runs, runs};
      for (const uint16_t port : service.listening_ports()) facts.used_ports.insert(port);
    }
  }

  static std::vector<std::string> actions(const InitPlan& planned) {
    constexpr const char* kVerbs[] = {"start ", "restart ", "reload ", "disable "};
    std::vector<std::string> texts;
    for (const auto& [kind, service] : planned.actions) texts.push_back(kVerbs[static_cast<int>(kind)] + service.unit);
    return texts;
  }

  static Probe other_node(Fault fault, std::string info = "strict_state:on") {
    return {{"db2", Role::node, {"db2", 6379}}, fault, "", {{.text = std::move(info)}}};
  }

  static Probe node_with_app_password(const std::string& password) {
    Probe node = other_node(Fault::none);
    node.replies.push_back({.items = {{.text = "passwords"}, {.items = {{.text = access::hash_of(password)}}}}});
    return node;
  }

  InitFacts facts;
};

TEST_F(CliInit, ANewMemberIsSetUpWithoutQuestions) {
  const InitPlan first = plan("init member db1 db2 db3");
  EXPECT_THAT(first.concerns, IsEmpty());
  EXPECT_THAT(actions(first), ElementsAre("start holdfast-sentinel@26379", "start holdfast-node@6379"));
  EXPECT_EQ(first.files.at(kPasswordFile), "secret\n");
  EXPECT_THAT(first.files.at(kNodeConf), HasSubstr("\ngroup-members db1 db2 db3\ngroup-size 3\n"));
  EXPECT_THAT(first.files.at(kNodeConf), HasSubstr("#" + access::hash_of("app")));
  EXPECT_THAT(first.files.at(kNodeConf), Not(HasSubstr("secret")));
}

TEST_F(CliInit, ASecondRunChangesNothingEvenAfterAnEditorHasSavedTheFiles) {
  apply("init member db1 db2 db3");
  apply("init proxy db1 db2 db3");
  for (auto& [path, text] : facts.files) {
    std::string saved = "\xEF\xBB\xBF";
    for (const std::string_view line : split(text, '\n')) saved.append(line).append(" \r\n");
    text = saved + "maxclients 50";
  }
  for (const char* line : {"init member db1 db2 db3", "init member db3 db1 db2", "init proxy db1 db2 db3"}) {
    EXPECT_THAT(plan(line).files, IsEmpty()) << line;
    EXPECT_THAT(actions(plan(line)), IsEmpty()) << line;
  }
}

TEST_F(CliInit, AnArchiverOnAMemberTakesItsGroupPasswordAndTls) {
  apply("init member db1 db2 db3 --group shop --tls-cert c --tls-key k --tls-ca a");
  const InitPlan first = plan("init archive /mnt/b db1 db2 db3 --keep-days 0");
  EXPECT_THAT(first.concerns, IsEmpty());
  EXPECT_THAT(actions(first), ElementsAre("start holdfast-archive@shop"));
  ASSERT_EQ(first.files.size(), 1);
  for (const char* line :
       {"archive-to /mnt/b", "archive-keep-days 0", "archive-group shop", "archive-sentinel db3 26379",
        "masterauth-file /etc/holdfast/password", "tls-replication yes"}) {
    EXPECT_THAT(first.files.at(kArchiveConf), HasSubstr(fmt::format("\n{}\n", line)));
  }
  EXPECT_THAT(first.files.at(kArchiveConf), Not(HasSubstr("tls-port")));

  apply("init archive /mnt/b db1 db2 db3 --keep-days 0");
  EXPECT_THAT(plan("init archive /mnt/b db3 db2 db1").files, IsEmpty());
  EXPECT_THAT(actions(plan("init archive /mnt/b db3 db2 db1")), IsEmpty());
  EXPECT_THAT(plan("init archive /mnt/c db1 db2 db3").concerns,
              ElementsAre(HasSubstr("The archive is now in /mnt/b.")));
  facts.archive.mounted = {"/mnt"};
  EXPECT_THAT(actions(plan("init archive /mnt/b db1 db2 db3")), ElementsAre("restart holdfast-archive@shop"));
}

TEST_F(CliInit, TheArchiverFollowsChangesOfItsHostsMemberOrProxy) {
  apply("init member db1 db2 db3 --group shop");
  apply("init archive /mnt/b db1 db2 db3");
  EXPECT_THAT(actions(plan("init member db1 db2 db3")), IsEmpty());
  const InitPlan replaced = plan("init member db1 db2 db4");
  EXPECT_THAT(actions(replaced), ElementsAre("restart holdfast-sentinel@26379", "restart holdfast-archive@shop"));
  EXPECT_THAT(replaced.files.at(kArchiveConf), HasSubstr("\narchive-sentinel db4 26379\n"));
  EXPECT_EQ(replaced.services.size(), 2);
  EXPECT_THAT(plan("init proxy db1 db2 db4").files.at(kArchiveConf), HasSubstr("db4"));
  EXPECT_THAT(plan("init member db1 db2 db3 --tls-cert c --tls-key k --tls-ca a").files.at(kArchiveConf),
              HasSubstr("\ntls-replication yes\n"));
  const InitPlan retired = plan("init member db2 db3 db4");
  EXPECT_EQ(actions(retired).back(), "restart holdfast-archive@shop");
  EXPECT_THAT(retired.warnings, ElementsAre(HasSubstr("holdfast-archive@shop keeps running here")));

  facts.units["holdfast-archive@shop"] = {};
  EXPECT_THAT(actions(plan("init member db1 db2 db4")), ElementsAre("restart holdfast-sentinel@26379"));
}

TEST_F(CliInit, TheArchiverOfAnotherGroupHasItsOwnPasswordAndIsLeftAlone) {
  apply("init member db1 db2 db3");
  facts.new_password = {"other"};
  facts.passwords["/etc/holdfast/archive-shop.http-password"] = {"http"};
  const InitPlan other = plan("init archive /mnt/b c1 c2 c3 --group shop");
  EXPECT_EQ(other.files.size(), 2);
  EXPECT_EQ(other.files.at("/etc/holdfast/archive-shop.password"), "other\n");
  apply("init archive /mnt/b c1 c2 c3 --group shop");
  EXPECT_THAT(plan("init archive /mnt/b d1 d2 d3 --group shop").concerns,
              ElementsAre(HasSubstr("no longer have a backup")));
  facts.new_password = {};
  EXPECT_FALSE(plan("init member db1 db2 c3").files.contains(kArchiveConf));
  facts.new_password = {"secret"};
  EXPECT_THAT(refusal("init archive /mnt/b db1 db2 db3 --group a/b"), Not(IsEmpty()));
}

TEST_F(CliInit, NewNamesKeepEditsAndRestartOnlyTheSentinel) {
  apply("init member db1 db2 db3 --group shop");
  facts.files[kNodeConf] += "maxclients 50\n";
  facts.group_serves = true;
  facts.stop_obstacle = "db3 is down.";
  const InitPlan next = plan("init member db1 db2 db4 db5 db6");
  EXPECT_THAT(next.concerns, IsEmpty());
  EXPECT_THAT(actions(next), ElementsAre("restart holdfast-sentinel@26379"));
  EXPECT_THAT(next.files.at(kNodeConf),
              HasSubstr("group-name shop\ngroup-members db1 db2 db4 db5 db6\ngroup-size 5\n"));
  EXPECT_THAT(next.files.at(kNodeConf), HasSubstr("maxclients 50"));
}

TEST_F(CliInit, AWhollyNewListRestartsTheNodeTooAndNeedsConsent) {
  apply("init member db1 db2 db3");
  facts.group_serves = true;
  const InitPlan next = plan("init member 10.0.0.1 10.0.0.2 10.0.0.3");
  EXPECT_THAT(actions(next), ElementsAre("restart holdfast-sentinel@26379", "restart holdfast-node@6379"));
  EXPECT_THAT(next.concerns, ElementsAre(HasSubstr("keeps only 0 of 3")));
}

TEST_F(CliInit, AHostThatIsLeftOutRetiresAndKeepsItsFiles) {
  apply("init member db1 db2 db3");
  const InitPlan next = plan("init member db2 db3 db4");
  EXPECT_THAT(actions(next), ElementsAre("disable holdfast-node@6379", "disable holdfast-sentinel@26379"));
  EXPECT_THAT(next.concerns, ElementsAre(HasSubstr("leaves the group")));
  EXPECT_THAT(next.files, IsEmpty());
  apply("init member db2 db3 db4");
  EXPECT_THAT(actions(plan("init member db2 db3 db4")), IsEmpty());
}

TEST_F(CliInit, AnInterruptedRunIsCompleted) {
  apply("init member db1 db2 db3");
  facts.units["holdfast-sentinel@26379"].outdated = true;
  facts.units["holdfast-node@6379"].active = false;
  facts.used_ports.clear();
  EXPECT_THAT(actions(plan("init member db1 db2 db3")),
              ElementsAre("restart holdfast-sentinel@26379", "start holdfast-node@6379"));
}

TEST_F(CliInit, AnEditedFileIsSavedAndReplacedOnlyWithConsent) {
  facts.files[kNodeConf] += "maxmemory 1gb\n";
  const InitPlan first = plan("init member db1 db2 db3");
  EXPECT_THAT(first.concerns, ElementsAre(HasSubstr("6379.conf has been edited")));
  EXPECT_EQ(first.files.at("/etc/holdfast/6379.conf.before-init"), facts.files[kNodeConf]);
}

TEST_F(CliInit, AGroupThatWasJoinedByHandIsLeftAlone) {
  facts.files[kNodeConf] = "group-name shop\nrequirepass x\n";
  EXPECT_THAT(refusal("init member db1 db2 db3"), HasSubstr("cannot maintain it"));
}

TEST_F(CliInit, ExistingDataNeedsConsentAndMustStillLoad) {
  facts.data_files = {"dump.rdb"};
  EXPECT_THAT(refusal("init member db1 db2 db3"), HasSubstr("would not load"));
  facts.data_files.insert("appendonlydir");
  EXPECT_THAT(refusal("init member db1 db2 db3 --cache"), HasSubstr("would not load"));
  facts.units["holdfast-node@6379"] = {true, true};
  facts.used_ports = {6379};
  const InitPlan first = plan("init member db1 db2 db3");
  EXPECT_THAT(first.concerns, ElementsAre(HasSubstr("already has a node with data")));
  EXPECT_THAT(actions(first), testing::Contains("restart holdfast-node@6379"));
}

TEST_F(CliInit, TheNameAndKindOfAGroupStay) {
  apply("init member db1 db2 db3");
  EXPECT_THAT(refusal("init member db1 db2 db3 --group shop"), HasSubstr("belongs to the group mymaster"));
  EXPECT_THAT(refusal("init member db1 db2 db3 --cache"), HasSubstr("already runs in strict mode"));
}

TEST_F(CliInit, DoubtfulNamesNeedConsent) {
  facts.unresolved_names = {"bd3"};
  EXPECT_THAT(plan("init member db1 db2 bd3").concerns, ElementsAre(HasSubstr("bd3 does not resolve")));
  EXPECT_THAT(plan("init member db2 db3 db4").concerns, ElementsAre(HasSubstr("None of the members")));
  EXPECT_THAT(plan("init member db1 db2 10.0.0.1").concerns, ElementsAre(HasSubstr("are the same host")));
}

TEST_F(CliInit, TheRunningMembersRevealAWrongPasswordOrAMissingCacheOption) {
  facts.other_nodes = {other_node(Fault::wrong_password), other_node(Fault::refused)};
  EXPECT_THAT(plan("init member db1 db2 db3").concerns, ElementsAre(HasSubstr("db2 rejects the password")));
  facts.other_nodes.push_back(other_node(Fault::none));
  EXPECT_THAT(plan("init member db1 db2 db3").concerns, IsEmpty());
  EXPECT_THAT(plan("init member db1 db2 db3").warnings, ElementsAre(HasSubstr("db2 rejects the password")));
  facts.other_nodes = {other_node(Fault::none, "role:master")};
  EXPECT_THAT(plan("init member db1 db2 db3").concerns, ElementsAre(HasSubstr("Add --cache")));
}

TEST_F(CliInit, DerivedPasswordsFollowACorrectionButNotARotation) {
  facts.passwords.erase(kAppPasswordFile);
  apply("init member db1 db2 db3");
  facts.new_password = {"secret", "next"};
  EXPECT_THAT(plan("init member db1 db2 db3").files, ElementsAre(testing::Key(kPasswordFile)));
  facts.new_password = {"corrected"};
  const InitPlan next = plan("init member db1 db2 db3");
  EXPECT_THAT(next.concerns, ElementsAre(HasSubstr("replaces the one in"), HasSubstr("app-password is derived")));
  EXPECT_NE(next.files.at(kAppPasswordFile), facts.files.at(kAppPasswordFile));
  EXPECT_FALSE(next.files.contains(kHttpPasswordFile)) << "the user has chosen that one";
}

TEST_F(CliInit, ANewMemberMustAcceptThePasswordThatApplicationsUse) {
  facts.other_nodes = {node_with_app_password("app")};
  EXPECT_THAT(plan("init member db1 db2 db3").concerns, IsEmpty());
  facts.passwords[kAppPasswordFile] = {"chosen"};
  EXPECT_THAT(plan("init member db1 db2 db3").concerns, ElementsAre(HasSubstr("another password on db2")));
  facts.passwords.erase(kAppPasswordFile);
  EXPECT_THAT(refusal("init member db1 db2 db3 --yes"), HasSubstr("Copy /etc/holdfast/app-password"));
  EXPECT_THAT(plan("init proxy db2 db3 db4").warnings, ElementsAre(HasSubstr("Copy /etc/holdfast/app-password")));
}

TEST_F(CliInit, AMemberThatReturnsAfterAPasswordChangeKeepsItsDerivedPasswords) {
  facts.passwords.erase(kAppPasswordFile);
  apply("init member db1 db2 db3");
  facts.other_nodes = {node_with_app_password(facts.passwords[kAppPasswordFile].at(0))};
  facts.new_password = {"changed"};
  EXPECT_THAT(plan("init member db1 db2 db3").files, ElementsAre(testing::Key(kPasswordFile)));
}

TEST_F(CliInit, ReplacingTheAppPasswordInOneStepNeedsConsent) {
  apply("init member db1 db2 db3");
  facts.other_nodes = {node_with_app_password("app")};
  facts.passwords[kAppPasswordFile] = {"app", "next"};
  EXPECT_THAT(plan("init member db1 db2 db3").concerns, IsEmpty());
  facts.passwords[kAppPasswordFile] = {"next"};
  EXPECT_THAT(plan("init member db1 db2 db3").concerns, ElementsAre(HasSubstr("only some of the members")));
}

TEST_F(CliInit, ANewAppPasswordRestartsTheNodeOnlyIfThatIsSafe) {
  apply("init member db1 db2 db3");
  facts.passwords[kAppPasswordFile] = {"app", "next"};
  const InitPlan next = plan("init member db1 db2 db3");
  EXPECT_THAT(actions(next), ElementsAre("restart holdfast-node@6379"));
  EXPECT_THAT(next.concerns, IsEmpty());
  EXPECT_THAT(next.files.at(kNodeConf),
              testing::AllOf(HasSubstr(access::hash_of("app")), HasSubstr(access::hash_of("next"))));
  facts.stop_obstacle = "db3 is down.";
  EXPECT_THAT(plan("init member db1 db2 db3").concerns, ElementsAre(HasSubstr("db3 is down")));
}

TEST_F(CliInit, AProxyAvoidsTheNodesPortAndIsReloadedForNewNames) {
  EXPECT_THAT(actions(plan("init proxy db2 db3 db4")), ElementsAre("start holdfast-proxy@6379"));
  EXPECT_THAT(refusal("init proxy db1 db2 db3 --port 6379"), HasSubstr("its node needs port 6379"));
  apply("init proxy db1 db2 db3");
  EXPECT_EQ(ConfigText(facts.files.at("/etc/holdfast/proxy-7379.conf")).port("port"), 7379);
  EXPECT_THAT(actions(plan("init proxy db2 db3 db4")), ElementsAre("reload holdfast-proxy@7379"));
}

TEST_F(CliInit, TheProxyOfASecondGroupLeavesTheFirstAlone) {
  apply("init proxy db2 db3 db4");
  EXPECT_THAT(plan("init proxy c1 c2 c3").concerns, ElementsAre(HasSubstr("another --port")));
  EXPECT_THAT(refusal("init proxy c1 c2 c3 --group cache"), HasSubstr("another --port"));
  facts.new_password = {"other"};
  EXPECT_THAT(refusal("init member db1 c2 c3"), HasSubstr("holdfast-proxy@6379 serves other members"));
  const InitPlan second = plan("init proxy c1 c2 c3 --port 6380");
  EXPECT_THAT(second.concerns, IsEmpty());
  EXPECT_THAT(second.files, testing::Each(testing::Key(testing::StartsWith("/etc/holdfast/proxy-6380."))));
  EXPECT_EQ(second.files.at("/etc/holdfast/proxy-6380.password"), "other\n");
  apply("init proxy c1 c2 c3 --port 6380");
  EXPECT_THAT(plan("init proxy c1 c2 c3").files, IsEmpty());
  EXPECT_THAT(actions(plan("init proxy c1 c2 c4")), ElementsAre("reload holdfast-proxy@6380"));
}

TEST_F(CliInit, AnOlderMemberGetsTheAppUserButNotWhileMembersChange) {
  apply("init member db1 db2 db3");
  ConfigText older(facts.files[kNodeConf]);
  older.remove("user");
  facts.files[kNodeConf] = older.text();
  EXPECT_THAT(plan("init member db1 db2 db3").files, IsEmpty()) << "no member has that user";
  facts.other_nodes = {node_with_app_password("app")};
  EXPECT_THAT(plan("init member db1 db2 db3").files.at(kNodeConf), HasSubstr(access::hash_of("app")));
  const InitPlan replacing = plan("init member db1 db2 db4");
  EXPECT_THAT(actions(replacing), ElementsAre("restart holdfast-sentinel@26379"));
  EXPECT_THAT(replacing.warnings, ElementsAre(HasSubstr("has no user 'app'")));
}

TEST_F(CliInit, APortInUseIsAnError) {
  facts.used_ports = {6379};
  EXPECT_THAT(refusal("init member db1 db2 db3"), HasSubstr("The node needs port 6379"));
  EXPECT_THAT(refusal("init proxy db2 db3 db4"), HasSubstr("use --port"));
}

TEST_F(CliInit, TlsStaysOnAndNewCertificatesNeedNoRestart) {
  const std::string with_tls = "init member db1 db2 db3 --tls-cert c --tls-key k --tls-ca a";
  facts.tls_files = {{kCertificateFile, "c"}, {kKeyFile, "k"}, {kAuthorityFile, "a"}};
  apply(with_tls);
  const ConfigText sentinel(facts.files.at(kSentinelConf));
  EXPECT_EQ(sentinel.value("port"), "0");
  EXPECT_EQ(sentinel.value("tls-port"), "26379");
  facts.tls_files[kCertificateFile] = "renewed";
  EXPECT_THAT(plan(with_tls).files, ElementsAre(testing::Key(kCertificateFile)));
  EXPECT_THAT(actions(plan(with_tls)), IsEmpty());
  facts.tls_files.clear();
  EXPECT_THAT(plan("init member db1 db2 db3").files, IsEmpty());
  EXPECT_TRUE(plan("init proxy db1 db2 db3").services.at(0).config.enables("tls-replication"));
}

TEST_F(CliInit, ACertificateThatTheMembersRejectNeedsConsentAndTheOldOneIsSaved) {
  const std::string with_tls = "init member db1 db2 db3 --tls-cert c --tls-key k --tls-ca a";
  facts.tls_files = {{kCertificateFile, "c"}, {kKeyFile, "k"}, {kAuthorityFile, "a"}};
  apply(with_tls);
  facts.tls_files[kCertificateFile] = "foreign";
  facts.other_nodes = {other_node(Fault::closed)};
  EXPECT_THAT(plan(with_tls).concerns, ElementsAre(HasSubstr("db2 has ended"), HasSubstr("node.crt will be replaced")));
  EXPECT_EQ(plan(with_tls).files.at("/etc/holdfast/node.crt.before-init"), "c");
  facts.other_nodes.push_back(other_node(Fault::none));
  EXPECT_THAT(plan(with_tls).concerns, ElementsAre(HasSubstr("db2 has ended"), HasSubstr("node.crt will be replaced")));
  facts.other_nodes = {other_node(Fault::none), other_node(Fault::refused)};
  EXPECT_THAT(plan(with_tls).concerns, IsEmpty());
}

TEST_F(CliInit, AProxyAsksIfOneMemberRejectsItsRenewedCertificate) {
  const std::string with_tls = "init proxy db2 db3 db4 --tls-cert c --tls-key k --tls-ca a";
  facts.tls_files = {{kCertificateFile, "c"}, {kKeyFile, "k"}, {kAuthorityFile, "a"}};
  facts.other_nodes = {other_node(Fault::closed), other_node(Fault::none)};
  EXPECT_THAT(plan(with_tls).concerns, IsEmpty()) << "a member may be without TLS so far";
  apply(with_tls);
  facts.tls_files[kCertificateFile] = "renewed";
  EXPECT_THAT(plan(with_tls).concerns, ElementsAre(HasSubstr("db2 has ended"), HasSubstr("node.crt will be replaced")));
  EXPECT_EQ(plan(with_tls).files.at("/etc/holdfast/node.crt.before-init"), "c");
  facts.other_nodes = {other_node(Fault::none)};
  EXPECT_THAT(plan(with_tls).concerns, IsEmpty());
}

TEST_F(CliInit, AProxyAsksBeforeItReplacesTheTlsFilesOfAMember) {
  const std::string options = " db1 db2 db3 --tls-cert c --tls-key k --tls-ca a";
  facts.tls_files = {{kCertificateFile, "c"}, {kKeyFile, "k"}, {kAuthorityFile, "a"}};
  EXPECT_FALSE(node_uses_tls_files(facts));
  apply("init member" + options);
  EXPECT_TRUE(node_uses_tls_files(facts));
  EXPECT_THAT(plan("init proxy" + options).concerns, IsEmpty());
  facts.tls_files[kCertificateFile] = "another";
  const InitPlan next = plan("init proxy" + options);
  EXPECT_THAT(next.concerns,
              ElementsAre(HasSubstr("also apply to holdfast-node@6379"), HasSubstr("node.crt will be replaced")));
  EXPECT_EQ(next.files.at("/etc/holdfast/node.crt.before-init"), "c");
}

TEST_F(CliInit, AnOlderMemberGetsTheAppUserAlthoughItsPasswordFileExists) {
  apply("init member db1 db2 db3");
  std::string& text = facts.files[kNodeConf];
  text.erase(text.find("# The user for applications"));
  EXPECT_THAT(plan("init member db1 db2 db3").files.at(kNodeConf), HasSubstr(access::hash_of("app")));
  EXPECT_THAT(plan("init member db1 db2 db3").concerns, IsEmpty());
}

TEST_F(CliInit, WideningAnExistingAppUserNeedsConsent) {
  const auto node_with = [](const char* keys, const char* commands) {
    Probe node = node_with_app_password("app");
    for (const char* word : {"keys", keys, "commands", commands}) node.replies[1].items.push_back({.text = word});
    return node;
  };
  const std::string line = "init member db1 db2 db3";
  const auto asks = ElementsAre(HasSubstr("has its own permissions on db2"));
  facts.other_nodes = {node_with("~shop:*", kAppCommands)};
  EXPECT_THAT(plan(line).concerns, asks);
  apply(line);
  std::string& text = facts.files[kNodeConf];
  text.erase(text.find("# The user for applications"));
  EXPECT_THAT(plan(line).concerns, asks);
  facts.other_nodes = {node_with(kAppKeys, kAppCommands)};
  EXPECT_THAT(plan(line).concerns, IsEmpty());
  facts.own_node = node_with(kAppKeys, "-@all +@read");
  EXPECT_THAT(plan(line).concerns, asks);
  text += "user app on ~* +@read\n";
  EXPECT_THAT(plan(line).concerns, IsEmpty());
  EXPECT_THAT(plan(line).files.at(kNodeConf), HasSubstr("user app on ~* +@read "));
}

TEST_F(CliInit, TheProxyOfASecondGroupIsToldWhereToPutThePasswordFiles) {
  apply("init proxy db2 db3 db4");
  facts.other_nodes = {node_with_app_password("chosen")};
  EXPECT_THAT(plan("init proxy c1 c2 c3 --port 6380").warnings,
              testing::Contains(testing::AllOf(
                  HasSubstr("/etc/holdfast/http-password from there to /etc/holdfast/proxy-6380.app-password"),
                  HasSubstr("put its password in /etc/holdfast/proxy-6380.app-password"))));
}

TEST_F(CliInit, TheBackupsAndTheProxyOfAMemberFollowItToTls) {
  const std::string with_tls = "init member db1 db2 db3 --tls-cert c --tls-key k --tls-ca a";
  apply("init member db1 db2 db3");
  apply("init proxy db1 db2 db3");
  facts.tls_files = {{kCertificateFile, "c"}, {kKeyFile, "k"}, {kAuthorityFile, "a"}};
  EXPECT_THAT(plan(with_tls).files.at(kBackupSettingsFile), HasSubstr("--tls --cacert /etc/holdfast/ca.crt"));
  EXPECT_THAT(plan(with_tls).warnings, ElementsAre(HasSubstr("holdfast init proxy db1 db2 db3")));
  facts.files[kBackupSettingsFile] = "";
  EXPECT_FALSE(plan(with_tls).files.contains(kBackupSettingsFile));
  EXPECT_THAT(plan(with_tls).warnings, testing::Contains(HasSubstr("Backups now need TLS")));
  apply(with_tls);
  facts.tls_files.clear();
  const InitPlan next = plan("init proxy db1 db2 db3");
  EXPECT_TRUE(next.services.at(0).config.enables("tls-replication"));
  EXPECT_THAT(actions(next), ElementsAre("reload holdfast-proxy@7379"));
}

}  // namespace
}  // namespace holdfast::sentinel::cli
