// Implements ACL and its subcommands, for a binary's own table: `table.add(acl_rows<MyContext>())`. The binary must
// call refusal_by_user() before it runs a command. Executor thread only. Replies: Redis 7.0's documentation of each.
#pragma once

#include <array>

#include "common/handlers/connection_commands.h"

namespace holdfast::server {

void acl_cat_command(CommandContext& context);
void acl_deluser_command(CommandContext& context);
void acl_dryrun_command(CommandContext& context);
void acl_genpass_command(CommandContext& context);
void acl_getuser_command(CommandContext& context);
void acl_list_command(CommandContext& context);
void acl_load_command(CommandContext& context);
void acl_log_command(CommandContext& context);
void acl_save_command(CommandContext& context);
void acl_setuser_command(CommandContext& context);
void acl_users_command(CommandContext& context);
void acl_whoami_command(CommandContext& context);

namespace rows {

constexpr command::CommandSpec acl(std::string_view name, int arity, uint64_t flags, std::string_view since = "6.0.0") {
  return {name, arity, flags, {}, 0, "server", since};
}

inline constexpr uint64_t kAclAny = command::kNoScript | command::kLoading | command::kStale;
inline constexpr uint64_t kAclAdmin = kAclAny | command::kAdmin;
inline constexpr uint64_t kAclQuery = kAclAdmin | command::kRepeatable;

template <class C>
inline constexpr std::array<command::CommandRow<C>, 13> acl_subcommands = {{
    {acl("cat", -2, kAclAny), adapted<C, acl_cat_command>},
    {command::with_secrets(acl("deluser", -3, kAclAdmin), {.first = 2}), adapted<C, acl_deluser_command>},
    {command::with_secrets(acl("dryrun", -4, kAclQuery, "7.0.0"), {.first = 4}), adapted<C, acl_dryrun_command>},
    {acl("genpass", -2, kAclAny), adapted<C, acl_genpass_command>},
    {command::with_secrets(acl("getuser", 3, kAclQuery), {.first = 2}), adapted<C, acl_getuser_command>},
    {acl("help", 2, command::kLoading | command::kStale), adapted<C, help_command>},
    {acl("list", 2, kAclQuery), adapted<C, acl_list_command>},
    {acl("load", 2, kAclAdmin), adapted<C, acl_load_command>},
    {acl("log", -2, kAclQuery), adapted<C, acl_log_command>},
    {acl("save", 2, kAclAdmin), adapted<C, acl_save_command>},
    {command::with_secrets(acl("setuser", -3, kAclAdmin), {.first = 2}), adapted<C, acl_setuser_command>},
    {acl("users", 2, kAclQuery), adapted<C, acl_users_command>},
    {acl("whoami", 2, kAclAny), adapted<C, acl_whoami_command>},
}};

template <class C>
inline constexpr std::array<command::CommandRow<C>, 1> acl_top = {{
    {acl("acl", -2, 0), nullptr, acl_subcommands<C>},
}};

}  // namespace rows

template <class Context>
constexpr std::span<const command::CommandRow<Context>> acl_rows() {
  return rows::acl_top<Context>;
}

}  // namespace holdfast::server
