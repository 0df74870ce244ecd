#include "sentinel/model/actions.h"

#include <fmt/format.h>

#include "common/hello/hello.h"

namespace holdfast::sentinel {

namespace {

std::string renamed(const Request& request, const char* name) {
  if (request.renames) {
    if (const auto found = request.renames->find(name); found != request.renames->end()) return found->second;
  }
  return name;
}

std::vector<std::vector<std::string>> close_clients_commands(const Request& request) {
  const std::string client = renamed(request, "CLIENT");
  return {{client, "KILL", "TYPE", "normal"}, {client, "KILL", "TYPE", "pubsub"}};
}

using Words = std::vector<std::string>;

std::string text_of(Epoch epoch) { return fmt::format("{}", epoch.value); }

Words with_scope(Words words, const StrictTerms& terms) {
  const StrictScope& scope = terms.scope;
  words.insert(words.end(), {"IN", scope.group ? scope.group->str() : "-", fmt::format("{}", scope.generation)});
  return words;
}

Words slaveof_command(const Request& request) {
  const bool no_one = request.target.host.empty();
  Words words{renamed(request, "SLAVEOF"), no_one ? "NO" : request.target.host,
              no_one ? "ONE" : fmt::format("{}", request.target.port)};
  if (!request.strict) return words;
  const StrictTerms& terms = *request.strict;
  words.push_back(text_of(terms.epoch));
  if (no_one) words.insert(words.end(), {terms.sentinel.str(), holdfast::text_of(terms.position), terms.record});
  return with_scope(std::move(words), terms);
}

Words group_command(const Request& request) {
  const GroupTerms& terms = *request.group;
  std::string members;
  for (const Endpoint& member : terms.members) {
    const std::string host = member.host.contains(':') ? fmt::format("[{}]", member.host) : member.host;
    members += fmt::format("{}{}:{}", members.empty() ? "" : ",", host, member.port);
  }
  Words words{renamed(request, "SLAVEOF"), "GROUP",    terms.id ? terms.id->str() : "-", text_of(terms.epoch),
              terms.branch.str(),          terms.name, members.empty() ? "-" : members};
  if (!terms.entries.empty()) words.push_back(entries_text(terms.entries));
  return words;
}

std::vector<Words> catch_up_commands(const Request& request) {
  std::vector<Words> commands;
  if (request.demotes) commands.push_back(slaveof_command(request));
  commands.push_back(
      {renamed(request, "SLAVEOF"), "CATCHUP", request.target.host, fmt::format("{}", request.target.port)});
  return commands;
}

Words fence_command(const Request& request) {
  const StrictTerms& terms = *request.strict;
  Words words{renamed(request, "SLAVEOF"), "FENCE", text_of(terms.epoch), terms.sentinel.str()};
  if (request.kind == Request::Kind::drain) words.emplace_back("DRAIN");
  if (terms.recovery) words.emplace_back("RECOVERY");
  return with_scope(std::move(words), terms);
}

Words report_command(const Request& request) {
  const StrictTerms& terms = *request.strict;
  Words words{renamed(request, "SLAVEOF"), "RECORD", text_of(terms.epoch), fmt::format("{}", terms.version),
              terms.sentinel.str()};
  if (terms.promised) words.push_back(text_of(*terms.promised));
  if (terms.forgotten) words.insert(words.end(), {"FORGET", terms.forgotten->str()});
  return with_scope(std::move(words), terms);
}

Words master_down_command(const Request& request) {
  Words words{"SENTINEL",
              "IS-MASTER-DOWN-BY-ADDR",
              request.target.host,
              fmt::format("{}", request.target.port),
              text_of(request.epoch),
              request.candidate ? request.candidate->str() : "*"};
  if (!request.strict) return words;
  words.emplace_back("RECORD");
  if (!request.strict->record.empty()) words.push_back(request.strict->record);
  return words;
}

// The extras may fail when they are executed (no config file); the EXEC's other results still count.
std::vector<Words> change_role_commands(const Request& request) {
  std::vector<Words> commands{{renamed(request, "MULTI")}};
  if (!request.already_primary) commands.push_back(slaveof_command(request));
  if (request.group) commands.push_back(group_command(request));
  if (request.extras.rewrite) commands.push_back({renamed(request, "CONFIG"), "REWRITE"});
  if (request.extras.close_clients) {
    for (auto& command : close_clients_commands(request)) commands.push_back(std::move(command));
  }
  commands.push_back({renamed(request, "EXEC")});
  commands.push_back({renamed(request, "ROLE")});
  return commands;
}

}  // namespace

std::vector<std::vector<std::string>> commands_of(const Request& request) {
  switch (request.kind) {
    case Request::Kind::ping:
      return {{renamed(request, "PING")}};
    case Request::Kind::info:
      return {{renamed(request, "INFO")}};
    case Request::Kind::identify:
      return {{"SENTINEL", "MYID"}};
    case Request::Kind::publish_hello:
      return {{renamed(request, "PUBLISH"), std::string(kHelloChannel), request.text}};
    case Request::Kind::ask_master_down:
      return {master_down_command(request)};
    case Request::Kind::ask_configuration:
      return {{"SENTINEL", "MASTER", request.text},
              {"SENTINEL", "GET-MASTER-ADDR-BY-NAME", request.text},
              {"SENTINEL", "IS-MASTER-DOWN-BY-ADDR", request.target.host, fmt::format("{}", request.target.port), "0",
               request.candidate ? request.candidate->str() : "*"}};
    case Request::Kind::ask_member:
      return {{"SENTINEL", "MEMBER", request.text, request.target.host, fmt::format("{}", request.target.port)}};
    case Request::Kind::script_kill:
      return {{renamed(request, "SCRIPT"), "KILL"}, {renamed(request, "FUNCTION"), "KILL"}};
    case Request::Kind::change_role:
      return change_role_commands(request);
    case Request::Kind::role:
      return {{renamed(request, "ROLE")}};
    case Request::Kind::hand_over:
      return {{renamed(request, "FAILOVER"), "TO", request.target.host, fmt::format("{}", request.target.port),
               "TIMEOUT", fmt::format("{}", request.time_limit.count())}};
    case Request::Kind::keep_role:
      return {{renamed(request, "FAILOVER"), "ABORT"}};
    case Request::Kind::close_clients:
      return close_clients_commands(request);
    case Request::Kind::pulse:
      return {{renamed(request, "SLAVEOF"), "PULSE", request.candidate->str(), request.text}};
    case Request::Kind::name_group:
      return {group_command(request)};
    case Request::Kind::catch_up:
      return catch_up_commands(request);
    case Request::Kind::fence:
    case Request::Kind::drain:
      return {fence_command(request)};
    case Request::Kind::report_record:
      return {report_command(request)};
  }
  return {};
}

RoleExtras extras_taken(const RoleExtras& asked, std::span<const Reply> replies) {
  const size_t usual = 4 + (asked.rewrite ? 1 : 0) + (asked.close_clients ? 2 : 0);
  if (replies.size() != usual && replies.size() != usual + 1) return asked;  // one more with SLAVEOF GROUP
  const size_t exec = replies.size() - 2;
  const size_t kill = asked.close_clients ? exec - 2 : exec;
  if (!replies[exec].is_error() || replies[1].is_error()) return asked;
  RoleExtras taken = asked;
  if (asked.rewrite) taken.rewrite = !replies[kill - 1].is_error();
  if (asked.close_clients) taken.close_clients = !replies[kill].is_error() && !replies[kill + 1].is_error();
  return taken;
}

}  // namespace holdfast::sentinel
