#include "sentinel/cli/diagnosis.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cerrno>

namespace holdfast::sentinel::cli {
namespace {

using testing::ElementsAre;
using testing::Field;
using testing::HasSubstr;
using testing::IsEmpty;

Service configured(Role role, std::string_view instance, std::string_view text) {
  Service service = installed_service(role, instance);
  service.config = ConfigText(text);
  return service;
}

std::vector<std::string> problems(const std::vector<Finding>& findings) {
  std::vector<std::string> texts;
  for (const Finding& finding : findings) {
    if (finding.level == Finding::Level::problem) texts.push_back(finding.text + " " + finding.next_step);
  }
  return texts;
}

Server server_of(const std::string& member, Role role) {
  return {member, role, {member, role == Role::node ? kNodePort : kSentinelPort}};
}

resp::Reply error_reply(std::string text) { return {.type = resp::Reply::Type::error, .text = std::move(text)}; }

Probe sentinel_with_view(const std::string& member, bool isolated) {
  Json view = Json::parse(R"({"groups": [{"name": "shop", "health": "degraded", "summary": "db3 is down.", "members": [
      {"name": "db3", "node": {"ip": "10.0.0.3", "port": 6379}, "sentinel": null,
       "problems": [{"part": "node", "cause": "It is \u001b[2Jsilent.", "next_step": "Start it."}]}]}]})");
  view["groups"][0]["isolated"] = isolated;
  return {server_of(member, Role::sentinel), Fault::none, "", {{.text = view.dump()}}};
}

TEST(CliTarget, AMemberAsksItsOwnSentinelFirst) {
  const std::vector services = {
      configured(Role::node, "6379", "group-name shop\ngroup-members a b:7000:27000\nrequirepass-file pw"),
      configured(Role::sentinel, "26379",
                 "port 0\ntls-port 5000\ntls-cert-file /c\nbind 10.0.0.1\ngroup-name shop\n"
                 "group-members a b:7000:27000 balancer:0\nrequirepass-file pw")};
  const Target target = target_of(services, {}).value();
  EXPECT_EQ(target.group, "shop");
  EXPECT_THAT(target.sentinels,
              ElementsAre(Field(&Server::address, Endpoint{"10.0.0.1", 5000}),
                          Field(&Server::address, Endpoint{"a", 5000}), Field(&Server::address, Endpoint{"b", 27000})));
  EXPECT_EQ(target.nodes.size(), 2);
  EXPECT_EQ(target.for_sentinels.password_file, "/var/lib/holdfast/26379/pw");
  EXPECT_EQ(target.tls.value().cert_file, "/c");
}

TEST(CliTarget, AClassicSentinelHasSeparatePasswordsForItsNodes) {
  const std::vector services = {configured(Role::node, "6379", "requirepass n"),
                                configured(Role::sentinel, "26379",
                                           "sentinel monitor m 10.0.0.1 6379 2\nsentinel auth-pass m n\n"
                                           "sentinel known-sentinel m 10.0.0.2 26379 id")};
  const Target target = target_of(services, {}).value();
  EXPECT_EQ(target.sentinels.size(), 2);
  EXPECT_TRUE(target.for_sentinels.empty());
  EXPECT_EQ(target.for_nodes.password, "n");
}

TEST(CliTarget, OptionsChooseAmongProxiesOrReplaceThem) {
  const std::vector services = {configured(Role::proxy, "1", "proxy-group a\nproxy-sentinel x 1\nsentinel-pass p"),
                                configured(Role::proxy, "2", "proxy-group b\nproxy-sentinel y 2\nsentinel-pass q")};
  EXPECT_THAT(target_of(services, {}).value().sentinels, ElementsAre(Field(&Server::member, "x")));
  EXPECT_EQ(target_of(services, {.group = "b"}).value().for_sentinels.password, "q");
  EXPECT_EQ(target_of(services, {.host = "[::1]"}).value().sentinels.at(0).address, (Endpoint{"::1", 26379}));
  EXPECT_EQ(target_of(services, {.host = "z:6379"}).value().sentinels.at(0).address, (Endpoint{"z", 6379}));
  EXPECT_FALSE(target_of(services, {.host = "z:port"}));
}

TEST(CliTarget, AnArchiverNamesTheGroupOnlyIfNothingElseDoes) {
  const Service archiver = configured(Role::archive, "shop",
                                      "archive-group shop\narchive-sentinel x 1\nsentinel-pass s\nmasteruser u\n"
                                      "masterauth-file pw\ntls-replication yes\ntls-cert-file /c\nhttp-port 9");
  EXPECT_EQ(service_of_unit("holdfast-archive@shop.service").value().config_file, "/etc/holdfast/archive-shop.conf");
  EXPECT_EQ(role_of_config(archiver.config, "sentinel.conf"), Role::archive);
  EXPECT_THAT(archiver.listening_ports(), ElementsAre(9));
  const Target alone = target_of({&archiver, 1}, {}).value();
  EXPECT_EQ(alone.group, "shop");
  EXPECT_THAT(alone.sentinels, ElementsAre(Field(&Server::address, Endpoint{"x", 1})));
  EXPECT_EQ(alone.for_sentinels.password, "s");
  EXPECT_EQ(alone.for_nodes.user, "u");
  EXPECT_EQ(alone.for_nodes.password_file, "/var/lib/holdfast/archive-shop/pw");
  EXPECT_EQ(alone.tls.value().cert_file, "/c");

  const std::vector both = {archiver, configured(Role::proxy, "1", "proxy-group shop\nproxy-sentinel y 2")};
  EXPECT_THAT(target_of(both, {}).value().sentinels, ElementsAre(Field(&Server::member, "y")));

  const Service of_one_node = configured(Role::archive, "mymaster", "archive-node z 7000");
  EXPECT_THAT(target_of({&of_one_node, 1}, {}).value().nodes,
              ElementsAre(Field(&Server::address, Endpoint{"z", 7000})));
}

TEST(CliDiagnosis, FindsAnArchiverThatWasSetUpBeforeTls) {
  std::vector<ServiceFacts> services = {{configured(Role::archive, "g", "archive-group g\narchive-sentinel a 1")},
                                        {configured(Role::node, "6379", "group-name g\ngroup-members a b c")}};
  EXPECT_FALSE(has_problem(diagnose_host(services)));
  services[1].service.config.set("tls-replication", {"yes"});
  EXPECT_THAT(diagnosis_text(diagnose_host(services), false), HasSubstr("holdfast-archive@g does not use TLS"));
}

TEST(CliProbe, TellsAWrongPasswordFromOtherRefusals) {
  const Server server = server_of("db2", Role::sentinel);
  const access::Login login("", "pw");
  const auto fault = [&](const access::Login& used, std::vector<resp::Reply> replies) {
    return answered_probe(server, used, replies).fault;
  };
  EXPECT_EQ(fault(login, {error_reply("WRONGPASS x"), error_reply("NOAUTH x")}), Fault::wrong_password);
  EXPECT_EQ(fault({}, {error_reply("NOAUTH x")}), Fault::needs_password);
  EXPECT_EQ(fault(login, {error_reply("ERR AUTH called without any password configured"), {}}), Fault::none);
}

TEST(CliProbe, AnOlderSentinelMustBeUpgraded) {
  const Probe probe = answered_probe(server_of("db2", Role::sentinel), {},
                                     std::vector{error_reply("ERR no such path: /api/v1/status")});
  EXPECT_EQ(explain(probe, "").cause, "The sentinel of db2 runs Holdfast 0.5.0 or earlier.");
  EXPECT_EQ(explain(probe, "").next_step, "Upgrade every process of the group to 0.6.0 first.");
  EXPECT_TRUE(status_failure(probe).ends_with("upgrade it to 0.6.0 first"));
}

TEST(CliProbe, PrefersASentinelThatReachesAMajority) {
  std::vector probes = {Probe{server_of("db1", Role::sentinel)}, sentinel_with_view("db2", true),
                        sentinel_with_view("db3", false)};
  EXPECT_EQ(best_view(probes), &probes[2]);
  probes[2].replies[0].text = "not JSON";
  EXPECT_EQ(best_view(probes), &probes[1]);
}

TEST(CliProbe, CombinesTheHistoriesOfAllSentinels) {
  const auto failover = [](int epoch, const char* role) {
    return Json{{"master", "shop"}, {"epoch", epoch}, {"role", role}, {"to", "db2"}, {"started_unix_ms", epoch}};
  };
  const auto sentinel_with = [](const std::vector<Json>& failovers) {
    Probe probe = sentinel_with_view("db1", false);
    probe.replies[0].text = Json::object({{"failovers", failovers}}).dump();
    return probe;
  };
  const std::vector probes = {Probe{server_of("db4", Role::sentinel), Fault::wrong_password}, sentinel_with({}),
                              sentinel_with({failover(2, "observer"), failover(1, "leader")}),
                              sentinel_with({failover(3, "observer"), failover(2, "leader"), failover(1, "observer")})};
  const Json merged = merged_history(probes).value().at("failovers");
  EXPECT_EQ(merged, Json::array({failover(3, "observer"), failover(2, "leader"), failover(1, "leader")}));
  EXPECT_EQ(merged_history(std::span(probes).first(1)).error().fault, Fault::wrong_password);
}

TEST(CliProbe, PrefersASentinelThatReachesThePrimary) {
  std::vector probes = {sentinel_with_view("db1", false), sentinel_with_view("db2", false)};
  Json view = *view_of(probes[0]);
  view["groups"][0]["members"][0]["role"] = "primary";
  view["groups"][0]["members"][0]["node"]["health"] = "down";
  probes[0].replies[0].text = view.dump();
  EXPECT_EQ(best_view(probes), &probes[1]);
  probes[1].replies[0].text = view.dump();
  EXPECT_EQ(best_view(probes), &probes[0]);
}

TEST(CliDoctor, EachFaultNamesTheMemberAndANextStep) {
  ConnectionFacts facts;
  facts.target.for_sentinels.password_file = "/pw";
  facts.sentinels = {failed_probe(server_of("bd1", Role::sentinel), {}, true),
                     failed_probe(server_of("db2", Role::sentinel), {"", ECONNREFUSED}, false),
                     failed_probe(server_of("db3", Role::sentinel), {"", EHOSTUNREACH}, false),
                     {server_of("db4", Role::sentinel), Fault::wrong_password}};
  facts.nodes = {failed_probe(server_of("bd1", Role::node), {}, true),
                 {server_of("db2", Role::node), Fault::needs_password}};
  EXPECT_THAT(problems(diagnose_group(facts)),
              ElementsAre(HasSubstr("bd1 does not resolve. If it is mistyped"),
                          HasSubstr("db2 refuses connections on port 26379. Run 'holdfast doctor' on db2"),
                          HasSubstr("db3 does not reply on port 26379. Check that db3 is up"),
                          HasSubstr("db4 rejects the password in /pw. All hosts")));
}

TEST(CliDoctor, OneCauseIsOneProblem) {
  ConnectionFacts facts{.sentinels = {{server_of("db2", Role::sentinel), Fault::refused}},
                        .nodes = {{server_of("db2", Role::node), Fault::refused}}};
  EXPECT_THAT(problems(diagnose_group(facts)),
              ElementsAre(HasSubstr("db2 refuses connections on ports 6379 and 26379")));
  facts.stopped_here = {facts.sentinels[0].server, facts.nodes[0].server};
  EXPECT_THAT(problems(diagnose_group(facts)), IsEmpty());
}

TEST(CliDoctor, TheViewAddsOnlyWhatThisHostHasNotSeenItself) {
  ConnectionFacts facts{.sentinels = {sentinel_with_view("db1", false)}};
  EXPECT_THAT(problems(diagnose_group(facts)),
              ElementsAre("db3: It is \\x1b[2Jsilent. Start it.", HasSubstr("shop is degraded")));
  const std::vector<Server> further = further_servers(facts.target, *view_of(facts.sentinels[0]));
  EXPECT_THAT(further, ElementsAre(Server{"db3", Role::node, {"10.0.0.3", 6379}}));
  facts.nodes = {Probe{further.at(0), Fault::refused}};
  EXPECT_THAT(problems(diagnose_group(facts)), ElementsAre(HasSubstr("db3 refuses"), HasSubstr("shop is degraded")));
}

TEST(CliDoctor, WarnsOfAStaleArchive) {
  ConnectionFacts facts{.sentinels = {sentinel_with_view("db1", false)}};
  const auto text_with = [&](bool stale) {
    Json view = *view_of(facts.sentinels[0]);
    view["groups"][0]["archive"] = {{"stale", stale}, {"summary", "It is old."}, {"next_step", "Start the archiver."}};
    facts.sentinels[0].replies[0].text = view.dump();
    return diagnosis_text(diagnose_group(facts), false);
  };
  EXPECT_THAT(text_with(true), HasSubstr("warning  It is old.\n         Start the archiver."));
  EXPECT_THAT(text_with(false), testing::Not(HasSubstr("It is old.")));
}

TEST(CliDoctor, MembersMustShareAPasswordForApplications) {
  const auto node = [](const std::string& member, std::vector<resp::Reply> hashes) {
    const resp::Reply user{.items = {{.text = "passwords"}, {.items = std::move(hashes)}}};
    return Probe{server_of(member, Role::node), Fault::none, "", {{}, user}};
  };
  ConnectionFacts facts{.nodes = {node("db1", {{.text = "a"}}), node("db2", {{.text = "a"}, {.text = "b"}})}};
  EXPECT_THAT(problems(diagnose_group(facts)), IsEmpty());
  facts.nodes.push_back(node("db3", {{.text = "b"}}));
  EXPECT_THAT(problems(diagnose_group(facts)), ElementsAre(HasSubstr("different passwords on db1 and db3")));
  facts.nodes.back().replies[1] = {};
  EXPECT_THAT(problems(diagnose_group(facts)), ElementsAre(HasSubstr("db3 has no user 'app'")));
}

TEST(CliDoctor, AProxyMustServeWhileTheGroupDoes) {
  const Service proxy = configured(Role::proxy, "7379", "port 7379");
  ConnectionFacts facts{.sentinels = {sentinel_with_view("db1", false)},
                        .proxies = {{proxy, {proxy_server(proxy), Fault::needs_password}}}};
  EXPECT_THAT(diagnosis_text(diagnose_group(facts), false), HasSubstr("proxy on port 7379 reaches the primary"));
  facts.proxies[0].ping.fault = Fault::silent;
  EXPECT_THAT(problems(diagnose_group(facts)).back(), HasSubstr("serves no clients: it does not reply. Read"));
  facts.target.tls.emplace();
  EXPECT_THAT(problems(diagnose_group(facts)).back(), HasSubstr("The members use TLS, but the proxy does not"));
}

TEST(CliDoctor, FindsAProxyOnTheNodesPort) {
  std::vector<ServiceFacts> services = {
      {configured(Role::node, "6379", "bind *")},
      {.service = configured(Role::proxy, "6379", "bind 127.0.0.1"), .active = false, .used_ports = {6379}}};
  EXPECT_THAT(problems(diagnose_host(services)),
              ElementsAre(HasSubstr("both use port 6379. Change the port in /etc/holdfast/proxy-6379.conf to 7379"),
                          HasSubstr("holdfast-proxy@6379 is not running")));
  services[0].service.config.set("bind", {"10.0.0.1"});
  services[1].active = true;
  EXPECT_THAT(problems(diagnose_host(services)), IsEmpty());
}

TEST(CliDoctor, FindsAFullDiskAndAnUnreadableFile) {
  std::vector<ServiceFacts> services = {
      {.service = configured(Role::node, "6379", ""), .space = FileSystem::Space{1 << 28, 1ULL << 33}}};
  EXPECT_THAT(problems(diagnose_host(services)), IsEmpty());
  EXPECT_THAT(diagnosis_text(diagnose_host(services), false), HasSubstr("is nearly full: 256 MB of 8192 MB"));
  services[0].space->available = 0;
  services[0].valid = false;
  services[0].check_output =
      "/etc/holdfast/6379.conf:3: error: Cannot use it: /pw: Permission denied ('x')\nThe configuration has 1 error.\n";
  EXPECT_THAT(problems(diagnose_host(services)),
              ElementsAre(HasSubstr("chown holdfast: /pw'"), HasSubstr("/var/lib/holdfast/6379 is full")));
}

}  // namespace
}  // namespace holdfast::sentinel::cli
