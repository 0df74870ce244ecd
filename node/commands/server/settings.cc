// SETTINGS, and the ACL subcommands whose changes a primary replicates.
#include "node/commands/server/settings.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "common/base/text.h"
#include "common/command/command_replies.h"
#include "common/handlers/acl_commands.h"
#include "common/handlers/permissions.h"
#include "common/server/client_address.h"
#include "common/server/connection.h"
#include "node/engine/client_state.h"
#include "node/engine/node.h"
#include "node/settings/peer_access.h"

namespace holdfast::node {

// A write would get READONLY. The client must not take a change of one replica for a change of the group.
Result<> check_still_primary(Call& call) {
  if (call.session.data == nullptr || !std::exchange(ClientState::of(call.session).changes_group, false) ||
      !call.node.is_replica()) {
    return {};
  }
  return fail("READONLY This node became a replica while the command was waiting, so nothing was changed");
}

SettingsControl::Subjects recorded_subjects(const Call& call) {
  const SettingsControl* control = call.node.settings();
  if (control == nullptr) return {};
  return control->recorded_by(call.session, call.command.name, call.args);
}

namespace {

// `after` is null if the user is deleted.
Result<> check_peers(Call& call, std::string_view name, const access::User* after) {
  using settings::Peer;
  const auto before = call.server.users.find(name);
  if (before == nullptr || call.node.is_replica()) return {};
  for (const auto& [id, connection] : call.server.connections()) {
    const bool replica = connection->type == server::ClientType::replica;
    if (connection->user != before || connection->closing || !(replica || is_sentinel(*connection))) continue;
    const Peer peer{replica ? Peer::Role::replica : Peer::Role::sentinel, connection->password_tag};
    if (!settings::locks_out(peer, *before, after, call.server.users.catalog())) continue;
    return fail(
        "ERR This change would lock the {} at {} out of all nodes, because it is logged in as this user. Give it other "
        "credentials first, and then make it log in again with CLIENT KILL USER",
        replica ? "replica" : "sentinel", server::client_address(*connection));
  }
  return {};
}

// During a load, the users are not complete, so a change could start from rules that were replaced long ago.
Result<> check_users_may_change(Call& call) {
  if (auto primary = check_still_primary(call); !primary) return primary;
  if (call.node.is_replica() || !call.server.users.are_incomplete()) return {};
  return fail("LOADING Redis is loading the dataset in memory");
}

Result<access::User> changed_user(Call& call, const settings::Subject& subject) {
  if (auto possible = check_users_may_change(call); !possible) return std::unexpected(possible.error());
  auto user = call.server.users.changed_user(subject.name, call.args.subspan(3));
  if (!user || call.node.is_replica()) return user;
  if (auto kept = check_peers(call, subject.name, &*user); !kept) return std::unexpected(kept.error());
  const auto before = call.server.users.find(subject.name);
  const bool disables = before != nullptr && before->on() && !user->on();
  if (disables || call.node.settings()->machine().has_room_for(subject, user->words())) return user;
  return fail(
      "ERR The table of replicated users has reached its limit of 4 MB. Delete users, or declare them in the "
      "config files and use SETTINGS RESET");
}

void set_replicated_user(Call& call) {
  const SettingsControl::Subjects subjects = recorded_subjects(call);
  if (subjects.empty()) return server::acl_setuser_command(call);
  auto user = changed_user(call, subjects.front());
  if (!user) return call.reply.error(user.error().text);
  call.server.users.put(*std::move(user));
  const Result<> replicated = call.node.settings()->changed(call, subjects);
  replicated ? call.reply.ok() : call.reply.error(replicated.error().text);
  server::follow_changed_user(call.server, call.session, *call.server.users.find(call.args[2]));
}

void delete_replicated_users(Call& call) {
  const SettingsControl::Subjects subjects = recorded_subjects(call);
  const auto names = call.args.subspan(2);
  if (subjects.empty() || std::ranges::count(names, access::kDefaultUser) > 0) return server::acl_deluser_command(call);
  Result<> done = check_users_may_change(call);
  for (size_t i = 0; i < subjects.size() && done; ++i) done = check_peers(call, subjects[i].name, nullptr);
  if (!done) return call.reply.error(done.error().text);
  int64_t removed = 0;
  for (const std::string_view name : names) removed += call.server.users.remove(name) ? 1 : 0;
  done = call.node.settings()->changed(call, subjects);  // even for an unknown user, which a replica may have
  done ? call.reply.integer(removed) : call.reply.error(done.error().text);
  server::drop_clients_of_removed(call.server, call.session);
}

void save_acl_file(Call& call) {
  SettingsControl* control = call.node.settings();
  const bool has_file = call.server.acl_file() != nullptr && call.server.acl_file()->configured();
  const Result<> saved = control != nullptr && has_file ? control->check_saved(settings::Kind::user) : Result<>();
  saved ? server::acl_save_command(call) : call.reply.error(saved.error().text);
}

// Returns the users with which sentinels and replicas are logged in.
std::set<std::string> users_of_peers(Call& call) {
  std::set<std::string> names;
  for (const auto& [id, connection] : call.server.connections()) {
    const bool peer = connection->type == server::ClientType::replica || is_sentinel(*connection);
    if (peer && connection->user != nullptr && !check_peers(call, connection->user->name(), nullptr))
      names.insert(connection->user->name());
  }
  return names;
}

// The users of sentinels and replicas change on this node alone, so that a wrong file does not lock them out of all nodes.
void load_acl_file(Call& call) {
  const std::set<std::string> local_users = users_of_peers(call);
  const size_t reply_begin = call.reply.buffer().size();
  const access::Users::Table before = call.server.users.table();
  server::acl_load_command(call);
  SettingsControl* control = call.node.settings();
  if (control == nullptr || std::string_view(call.reply.buffer()).substr(reply_begin).starts_with('-')) return;
  // A user that is the same as before has kept its object.
  access::Users::Table differing;
  std::ranges::set_symmetric_difference(before, call.server.users.table(), std::inserter(differing, differing.end()));
  SettingsControl::Subjects changed;
  for (const auto& [name, user] : differing) {
    if (!local_users.contains(name) && control->machine().follows({settings::Kind::user, name}))
      changed.push_back({settings::Kind::user, name});
  }
  control->users_reloaded(call, changed);
  control->follow_users(call.session);
}

// --- SETTINGS.

std::string_view state_of(const settings::SettingsMachine& machine, const settings::Subject& subject) {
  if (!machine.follows(subject)) return "ignored";
  if (machine.not_applied().contains(subject)) return "not-applied";
  if (machine.local().contains(subject)) return "changed-locally";
  return machine.edited().contains(subject) ? "edited" : "applied";
}

std::string_view kind_name(settings::Kind kind) {
  if (kind == settings::Kind::option) return "option";
  return kind == settings::Kind::user ? "user" : "unknown";
}

void write_setting_value(resp::Writer& reply, const settings::Value& value) {
  if (!value) return reply.null();
  std::vector<std::string> words = *value;
  std::erase_if(words, [](const std::string& word) { return word.starts_with('#'); });  // password hashes
  reply.bulk(fmt::format("{}", fmt::join(words, " ")));
}

void settings_list(Call& call) {
  if (call.node.settings() == nullptr) return call.reply.array(0);
  const settings::SettingsMachine& machine = call.node.settings()->machine();
  call.reply.array(machine.table().size());
  for (const auto& [subject, entry] : machine.table()) {
    call.reply.map(6);
    call.reply.bulk("type");
    call.reply.bulk(kind_name(subject.kind));
    call.reply.bulk("name");
    call.reply.bulk(subject.name);
    call.reply.bulk("value");
    write_setting_value(call.reply, entry.value);
    call.reply.bulk("time");
    call.reply.integer(to_unix_ms(entry.time) / 1000);
    call.reply.bulk("author");
    call.reply.bulk(entry.author);
    call.reply.bulk("state");
    call.reply.bulk(state_of(machine, subject));
  }
}

// Returns the named subjects that a command has changed.
Result<SettingsControl::Subjects> subjects_to_reset(const SettingsControl& control,
                                                    std::span<const std::string_view> args) {
  const settings::SettingsMachine& machine = control.machine();
  settings::SettingsMachine::Subjects named;
  if (args.size() == 1 && iequals(args[0], "all")) {
    named = machine.local();
    for (const auto& [subject, entry] : machine.table()) named.insert(subject);
  } else if (args.size() > 1 && iequals(args[0], "option")) {
    for (const std::string_view name : args.subspan(1)) named.insert(control.subject_of_option(name));
  } else if (args.size() > 1 && iequals(args[0], "user")) {
    for (const std::string_view name : args.subspan(1)) named.insert({settings::Kind::user, std::string(name)});
  } else {
    return fail("ERR syntax error. Use SETTINGS RESET OPTION name, SETTINGS RESET USER name or SETTINGS RESET ALL");
  }
  std::erase_if(named,
                [&](const auto& one) { return !machine.table().contains(one) && !machine.local().contains(one); });
  return SettingsControl::Subjects(named.begin(), named.end());
}

Result<> check_new_value(Call& call, const settings::Subject& subject, const settings::Value& rules) {
  if (subject.kind != settings::Kind::user) return {};
  if (!rules) return check_peers(call, subject.name, nullptr);
  const auto user =
      call.server.users.new_user(subject.name, std::vector<std::string_view>(rules->begin(), rules->end()));
  return user ? check_peers(call, subject.name, &*user) : Result<>();
}

Result<> check_may_record(Call& call) {
  if (call.node.is_replica()) return fail("READONLY Send this command to the primary");
  const std::string_view reason = call.node.settings()->obstacle();
  if (reason.empty()) return {};
  return fail("TRYAGAIN This node cannot replicate a change, because {}", reason);
}

void settings_reset(Call& call) {
  SettingsControl* control = call.node.settings();
  if (control == nullptr) return call.reply.integer(0);
  const auto subjects = subjects_to_reset(*control, call.args.subspan(2));
  if (!subjects) return call.reply.error(subjects.error().text);
  Result<> allowed = check_may_record(call);
  control->reread_files();
  for (const settings::Subject& subject : *subjects) {
    if (allowed && control->machine().follows(subject))
      allowed = check_new_value(call, subject, control->on_disk(subject));
  }
  if (!allowed) return call.reply.error(allowed.error().text);
  if (!subjects->empty()) control->reset(call, *subjects);
  call.reply.integer(static_cast<int64_t>(subjects->size()));
  control->follow_users(call.session);
}

void settings_restore(Call& call) {
  SettingsControl* control = call.node.settings();
  if (control == nullptr) return call.reply.integer(0);
  const settings::Table entries = control->restorable();
  Result<> allowed = check_may_record(call);
  for (const auto& [subject, entry] : entries) {
    if (allowed) allowed = check_new_value(call, subject, entry.value);
  }
  if (!allowed) return call.reply.error(allowed.error().text);
  if (!entries.empty()) control->restore(call, entries);
  call.reply.integer(static_cast<int64_t>(entries.size()));
  control->follow_users(call.session);
}

using namespace command;  // flags

constexpr CommandRow kSettingsSubcommands[] = {
    {{.name = "help", .arity = 2, .flags = kLoading | kStale, .group = "server", .since = "7.4.0"},
     server::adapted<Call, server::help_command>},
    {{.name = "list",
      .arity = 2,
      .flags = kAdmin | kRepeatable | kNoScript | kLoading | kStale,
      .group = "server",
      .since = "7.4.0"},
     settings_list},
    {{.name = "reset",
      .arity = -3,
      .flags = kAdmin | kMayReplicate | kRecent | kNoScript | kStale,
      .group = "server",
      .since = "7.4.0",
      .secrets = {.first = 3}},
     settings_reset},
    {{.name = "restore",
      .arity = 2,
      .flags = kAdmin | kMayReplicate | kRecent | kNoScript | kStale,
      .group = "server",
      .since = "7.4.0"},
     settings_restore},
};

constexpr CommandRow kSettingsRows[] = {
    {{.name = "settings", .arity = -2, .group = "server", .since = "7.4.0"}, nullptr, kSettingsSubcommands},
};

constexpr std::string_view kSettingsReference = R"(
settings
  Manages the users and options that commands have changed for the whole group
settings|help
  Lists the subcommands
settings|list
  Lists each change with its time and its author
  O(N), N the changes
settings|reset what=(OPTION | USER | ALL) [name...]
  Returns options or users to the config files on all nodes
  O(N), N the changes that are reset
settings|restore
  Applies the changes in the file that DATASET RESTORE has just loaded on this primary
  O(N), N the changes in the file
)";

}  // namespace

void add_settings_commands(CommandTable& table) {
  table.add(kSettingsRows, kSettingsReference);
  const auto replace = [&](std::string_view subcommand, void (*handler)(Call&)) {
    table.find("acl")->find_child(subcommand)->handler = handler;
  };
  replace("setuser", set_replicated_user);
  replace("deluser", delete_replicated_users);
  replace("load", load_acl_file);
  replace("save", save_acl_file);
}

}  // namespace holdfast::node
