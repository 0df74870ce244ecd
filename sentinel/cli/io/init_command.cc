// `holdfast init` gathers the facts for sentinel/cli/init_plan.h, asks the user, and has the plan carried out.
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>

#include "common/base/random.h"
#include "common/config/password_file.h"
#include "sentinel/cli/io/archive_host.h"
#include "sentinel/cli/io/certificate_chain.h"
#include "sentinel/cli/io/commands.h"
#include "sentinel/cli/io/group_client.h"
#include "sentinel/cli/io/host.h"
#include "sentinel/cli/io/installer.h"
#include "sentinel/cli/io/terminal.h"
#include "sentinel/cli/recommended.h"
#include "sentinel/cli/terminal_text.h"

namespace holdfast::sentinel::cli {

namespace {

constexpr Seconds kWaitToStop{10}, kWaitForSentinel{30}, kWaitForNode{120};

enum class PasswordSource : uint8_t { file, typed, generated };

Result<PasswordSource> obtain_password(const Request& request, InitFacts& facts) {
  PosixFileSystem fs;
  if (!request.password_file.empty()) {
    const auto passwords = config::read_passwords(fs, request.password_file);
    if (!passwords) return fail("Cannot use --password-file: {}.", printable(passwords.error().text));
    if (const auto doubt = config::comment_warning("--password-file", request.password_file, *passwords))
      complain(*doubt);
    facts.new_password = *passwords;
    return PasswordSource::file;
  }
  if (facts.passwords.contains(password_files_to_init(request, facts).admin) && !request.ask_password)
    return PasswordSource::file;
  const bool may_generate = request.command == Command::init_member;
  if (!request.generate_password) {
    if (!can_ask()) {
      return fail("There is no terminal to ask for the password. Use --password-file{}.",
                  may_generate ? ", or --generate-password on the first member" : "");
    }
    const auto typed = read_secret(may_generate ? "The group's password (on the first member, Enter generates one): "
                                                : "The group's password: ");
    if (!typed) return std::unexpected(typed.error());
    if (std::ranges::any_of(*typed, [](unsigned char c) { return c < ' '; })) {
      return fail("The password contains a control character, perhaps from an arrow key. Nothing was changed.");
    }
    facts.new_password = {*typed};
    if (!typed->empty()) return PasswordSource::typed;
    if (!may_generate) return fail("This host needs the password that the members have in {}.", kPasswordFile);
  }
  facts.new_password = {fmt::format("{:016x}{:016x}", system_random(), system_random())};
  return PasswordSource::generated;
}

Result<> read_tls_files(const Request& request, InitFacts& facts) {
  PosixFileSystem fs;
  for (const auto& [given, copy] : {std::pair(request.tls_cert, kCertificateFile), std::pair(request.tls_key, kKeyFile),
                                    std::pair(request.tls_ca, kAuthorityFile)}) {
    if (given.empty()) continue;
    const auto text = read_whole_file(fs, given);
    if (!text) return fail("Cannot read a TLS file: {}.", printable(text.error().text));
    facts.tls_files[copy] = *text;
  }
  const bool is_member = request.command == Command::init_member;
  if (!request.has_tls() || (!is_member && !node_uses_tls_files(facts))) return {};
  auto checked = check_member_certificate(target_of({}, request).value().tls.value());
  if (checked || is_member) return checked;
  return fail(
      "This host is a member, and its {} shares the member's TLS files. To keep those, leave out the --tls options.\n{}",
      request.command == Command::init_proxy ? "proxy" : "archiver", checked.error().text);
}

void locate_members(const Request& request, InitFacts& facts) {
  const std::vector<std::string> before = listed_members(services_to_init(request, facts).front().config);
  std::set<std::string> names(before.begin(), before.end());
  names.insert(request.operands.begin(), request.operands.end());
  for (const std::string& name : names) {
    const Whereabouts where = locate_host(name);
    if (where == Whereabouts::here) facts.own_names.insert(name);
    if (where == Whereabouts::unresolved) facts.unresolved_names.insert(name);
  }
}

void find_used_ports(const Request& request, InitFacts& facts) {
  std::vector<uint16_t> ports = {request.port, kSecondProxyPort};
  for (Service service : services_to_init(request, facts)) {
    std::ranges::copy(service.listening_ports(), std::back_inserter(ports));
    service.config = recommended_config(service.role, default_group_name(), false);
    std::ranges::copy(service.listening_ports(), std::back_inserter(ports));
  }
  std::ranges::copy_if(ports, std::inserter(facts.used_ports, facts.used_ports.end()), is_port_in_use);
}

// Only the new list is contacted, because an unused config file may contain the samples' addresses.
Result<> probe_other_nodes(const Request& request, InitFacts& facts) {
  const PasswordFiles files = password_files_to_init(request, facts);
  const auto installed =
      files.are_shared() ? find_services({}).value_or(std::vector<Service>()) : services_to_init(request, facts);
  Target target = target_of(installed, request).value();
  target.nodes.clear();
  for (const std::string& host : request.operands) {
    const bool is_own = request.command == Command::init_member && facts.own_names.contains(host);
    if (!is_own && !facts.unresolved_names.contains(host))
      target.nodes.push_back({host, Role::node, {host, kNodePort}});
  }
  const Service service = services_to_init(request, facts).back();
  if (service.role == Role::archive) target.group = group_to_archive(service);
  const auto client =
      GroupClient::open(target, facts.new_password.empty() ? facts.passwords[files.admin] : facts.new_password);
  if (!client) return std::unexpected(client.error());
  facts.other_nodes = client->probe(target.nodes);
  const auto own = std::ranges::find_first_of(request.operands, facts.own_names);
  if (service.role == Role::archive) {
    std::vector<Server> sentinels;
    for (const Probe& node : facts.other_nodes) {
      const std::string& host = node.server.member;
      if (node.fault != Fault::silent) sentinels.push_back({host, Role::sentinel, {host, kSentinelPort}});
    }
    facts.archive.sentinels = client->probe(sentinels);
    facts.archive.is_on_member = own != request.operands.end();
  }
  if (service.role == Role::node && own != request.operands.end() && facts.units[service.unit].active &&
      service.config.all({"user", kAppUser}).empty()) {
    facts.own_node = client->probe(std::vector<Server>{{*own, Role::node, {*own, kNodePort}}}).at(0);
  }
  return {};
}

// Returns the group as this host's own sentinel sees it, if it has a primary.
std::optional<Json> serving_group(const Service& sentinel) {
  Target target = target_of({&sentinel, 1}, {}).value();
  target.sentinels.resize(1);
  const auto client = GroupClient::open(target);
  auto group = client ? client->try_group() : std::nullopt;
  if (!group || group->at("health") == "down") return std::nullopt;
  return group;
}

void observe_group(const Request& request, InitFacts& facts) {
  const Service sentinel = services_to_init(request, facts).front();
  if (sentinel.role != Role::sentinel || !sentinel.config.has("group-name")) return;
  const auto group = serving_group(sentinel);
  facts.group_serves = group.has_value();
  if (group && !group->value("may_stop_host", false))
    facts.stop_obstacle = printable(group->value("may_stop_reason", ""));
}

// Each sentinel has its own view, so this host's may be a moment behind the one that let the previous host's `init` return.
void wait_for_obstacle_to_pass(const Request& request, InitFacts& facts) {
  complain("Waiting. " + facts.stop_obstacle.value_or(""));
  const Service sentinel = services_to_init(request, facts).front();
  const bool has_passed = wait_until(kWaitToStop, [&] {
    const auto group = serving_group(sentinel);
    return group && group->value("may_stop_host", false);
  });
  if (has_passed) facts.stop_obstacle.reset();
}

// A running member that accepts the password has ruled out a typo.
Result<> confirm_password(const InitFacts& facts) {
  if (std::ranges::find(facts.other_nodes, Fault::none, &Probe::fault) != facts.other_nodes.end()) return {};
  const auto again = read_secret("The same password again: ");
  if (!again) return std::unexpected(again.error());
  if (*again != facts.new_password.front()) return fail("The passwords differ. Nothing was changed.");
  return {};
}

// After a restart, this waits for the group to have this host back, so that the user can go on to the next one.
Result<> perform_actions(const InitPlan& plan, const InitFacts& facts) {
  using Kind = UnitAction::Kind;
  const bool rejoins = facts.group_serves && plan.concerns.empty();
  for (const UnitAction& action : plan.actions) {
    if (auto done = Installer::perform(action); !done) return done;
    say("{} {}",
        action.kind == Kind::start     ? "Started"
        : action.kind == Kind::restart ? "Restarted"
        : action.kind == Kind::reload  ? "Reloaded"
                                       : "Disabled",
        action.service.unit);
    if (action.kind != Kind::restart || !rejoins || action.service.role == Role::archive) continue;
    const bool is_node = action.service.role == Role::node;
    const bool node_follows = std::ranges::any_of(plan.actions, [](const UnitAction& one) {
      return one.kind == Kind::restart && one.service.role == Role::node;
    });
    const bool is_back = wait_until(is_node ? kWaitForNode : kWaitForSentinel, [&] {
      const auto group = serving_group(plan.services.front());
      return group && (!(is_node || node_follows) || group->value("may_stop_host", false));
    });
    if (!is_back) {
      return fail("{} has not rejoined the group yet. Run 'holdfast status --wait', and then this command again.",
                  action.service.unit);
    }
  }
  return {};
}

void report_result(const InitPlan& plan, const InitFacts& facts, PasswordSource source) {
  for (const std::string& warning : plan.warnings) complain("Warning: " + warning);
  if (plan.files.empty() && plan.actions.empty()) return say("Nothing needs to change.");
  if (plan.services.empty()) return say("This host has left the group. Now run the same command on the other members.");
  if (source == PasswordSource::generated) {
    const bool shows = ::isatty(STDOUT_FILENO) != 0;  // A pipe may lead to a log.
    say("\nThe group's password is in {}{}\nYou need it on every other host.", kPasswordFile,
        shows ? ": " + facts.new_password.front() : ".");
  }
  const Service& last = plan.services.back();
  if (last.role == Role::archive) {
    const std::string days = last.config.has("archive-keep-days") ? last.config.value("archive-keep-days") : "7";
    say("\nThis host archives {} in {}, and keeps {}.", last.group(), printable(last.config.value("archive-to")),
        days == "0" ? "everything" : fmt::format("{} day{}", printable(days), days == "1" ? "" : "s"));
    say("Once the first snapshot is stored, 'holdfast backup list' shows the times that you can restore.");
    if (last.config.has("archive-rclone-config")) {
      say("Keep a copy of {} elsewhere, because you need it to restore without this host.", kRcloneConfigFile);
    }
    for (const std::string& advice : plan.archive.advice) say("{}", advice);
  } else if (last.role == Role::proxy) {
    say("\nApplications connect to redis://{}:PASSWORD@127.0.0.1:{}, with the password in {}.", kAppUser,
        last.member_port(), password_files_of(last).app);
  } else {
    say("\nThis host is a member of {} with {}. 'holdfast status --wait' returns once the group is complete.",
        printable(last.config.value("group-name")),
        printable(fmt::format("{}", fmt::join(listed_members(last.config), ", "))));
  }
}

}  // namespace

Result<int> init_command(const Request& request) {
  const auto installer = Installer::open();
  if (!installer) return std::unexpected(installer.error());
  InitFacts facts;
  Result<> step = installer->read_host(request, facts);
  if (step) step = read_tls_files(request, facts);
  if (!step) return std::unexpected(step.error());
  locate_members(request, facts);
  if (request.command == Command::init_archive) {
    step = read_archive_host(request, services_to_init(request, facts).back(), facts.archive);
    if (!step) return std::unexpected(step.error());
  }
  const auto source = obtain_password(request, facts);
  if (!source) return std::unexpected(source.error());
  find_used_ports(request, facts);
  observe_group(request, facts);
  step = probe_other_nodes(request, facts);
  if (!step) return std::unexpected(step.error());

  auto plan = plan_init(request, facts);
  if (plan && !plan->concerns.empty() && facts.stop_obstacle) {
    wait_for_obstacle_to_pass(request, facts);
    plan = plan_init(request, facts);
  }
  if (!plan) return std::unexpected(plan.error());
  for (const std::string& concern : plan->concerns) complain(concern);
  if (!plan->concerns.empty()) step = confirm(request.yes);
  if (step && *source == PasswordSource::typed) step = confirm_password(facts);
  if (step) step = installer->write_files(*plan, facts);
  if (!step) return std::unexpected(step.error());
  for (const auto& [path, text] : plan->files) say("Wrote {}", path);
  if (const auto& text = plan->archive.drop_in) {
    say("{} {}", text->empty() ? "Removed" : "Wrote", drop_in_of(plan->services.back()));
  }
  step = perform_actions(*plan, facts);
  if (!step) return std::unexpected(step.error());
  report_result(*plan, facts, *source);
  return 0;
}

}  // namespace holdfast::sentinel::cli
