// The rows of connection_commands.h for a binary's own table: `table.add(connection_rows<MyContext>())`.
// PUBLISH and SPUBLISH are not here: the node propagates them, the sentinel accepts hello messages only.
#pragma once

#include <array>

#include "common/handlers/connection_commands.h"
#include "common/handlers/tracking_commands.h"

namespace holdfast::server {

namespace rows {

using command::CommandRow;
using command::CommandSpec;
using command::Flag;
using command::Secrets;
using command::with_secrets;

inline constexpr uint64_t kQuick = command::kNoScript | command::kLoading | command::kStale | command::kFast;
inline constexpr uint64_t kCalm = command::kLoading | command::kStale;
inline constexpr uint64_t kSubscription = command::kPubsub | command::kNoScript | command::kWhileSubscribed | kCalm;
// QUIT and RESET.
inline constexpr uint32_t kWayOut =
    kQuick | command::kNoAuth | command::kAllowBusy | command::kNeverQueued | command::kWhileSubscribed;
inline constexpr std::array<command::SecretWord, 1> kHelloSecrets = {{{"auth", 2}}};

constexpr CommandSpec connection(std::string_view name, int arity, uint64_t flags, std::string_view since,
                                 std::string_view tips = {}) {
  return {name, arity, flags, {}, command::kConnection, "connection", since, nullptr, {}, tips};
}

constexpr CommandSpec server_info(std::string_view name, int arity, uint64_t flags, std::string_view since,
                                  std::string_view tips = {}) {
  return {name, arity, flags, {}, command::kConnection, "server", since, nullptr, {}, tips};
}

constexpr CommandSpec pubsub(std::string_view name, int arity, uint64_t flags, std::string_view since) {
  return {name, arity, flags, {}, 0, "pubsub", since};
}

template <class C>
inline constexpr std::array<CommandRow<C>, 20> client = {{
    {connection("caching", 3, command::kNoScript | kCalm, "6.0.0"), adapted<C, client_caching_command>},
    {connection("capa", -3, command::kNoScript | command::kAllowBusy | kCalm, "8.0.0"),
     adapted<C, client_capa_command>},
    {connection("getname", 2, command::kNoScript | kCalm, "2.6.9"), adapted<C, client_getname_command>},
    {connection("getredir", 2, command::kNoScript | kCalm, "6.0.0"), adapted<C, client_getredir_command>},
    {connection("help", 2, kCalm, "5.0.0"), adapted<C, help_command>},
    {connection("id", 2, command::kNoScript | kCalm, "5.0.0"), adapted<C, client_id_command>},
    {connection("info", 2, command::kNoScript | kCalm, "6.2.0", "nondeterministic_output"),
     adapted<C, client_info_command>},
    {connection("kill", -3, command::kAdmin | command::kNoScript | kCalm, "2.4.0"), adapted<C, client_kill_command>},
    {connection("list", -2, command::kAdmin | command::kRepeatable | command::kNoScript | kCalm, "2.4.0",
                "nondeterministic_output"),
     adapted<C, client_list_command>},
    {connection("maint_notifications", -3, command::kNoScript | kCalm, "8.4.0"),
     adapted<C, client_maint_notifications_command>},
    {connection("no-evict", 3, command::kAdmin | command::kRepeatable | command::kNoScript | kCalm, "7.0.0"),
     adapted<C, client_no_evict_command>},
    {connection("no-touch", 3, command::kNoScript | kCalm, "7.2.0"), adapted<C, client_no_touch_command>},
    {connection("pause", -3, command::kAdmin | command::kNoScript | kCalm, "2.9.50"), adapted<C, client_pause_command>},
    {connection("reply", 3, command::kNoScript | command::kNoMulti | kCalm, "3.2.0"), adapted<C, client_reply_command>},
    {connection("setinfo", 4, command::kNoScript | kCalm, "7.2.0"), adapted<C, client_setinfo_command>},
    {connection("setname", 3, command::kNoScript | kCalm, "2.6.9"), adapted<C, client_setname_command>},
    {connection("tracking", -3, command::kNoScript | kCalm, "6.0.0"), adapted<C, client_tracking_command>},
    {connection("trackinginfo", 2, command::kNoScript | kCalm, "6.2.0"), adapted<C, client_trackinginfo_command>},
    {connection("unblock", -3, command::kAdmin | command::kNoScript | kCalm, "5.0.0"),
     adapted<C, client_unblock_command>},
    {connection("unpause", 2, command::kAdmin | command::kNoScript | kCalm, "6.2.0"),
     adapted<C, client_unpause_command>},
}};

template <class C>
inline constexpr std::array<CommandRow<C>, 7> command_rows = {{
    {server_info("count", 2, kCalm, "2.8.13"), adapted<C, command_count_command>},
    {server_info("docs", -2, kCalm, "7.0.0", "nondeterministic_output_order"), adapted<C, command_docs_command>},
    {with_secrets(server_info("getkeys", -4, kCalm, "2.8.13"), {.first = 3}), adapted<C, command_getkeys_command>},
    {with_secrets(server_info("getkeysandflags", -4, kCalm, "7.0.0"), {.first = 3}),
     adapted<C, command_getkeysandflags_command>},
    {server_info("help", 2, kCalm, "5.0.0"), adapted<C, help_command>},
    {server_info("info", -2, kCalm, "2.8.13", "nondeterministic_output_order"), adapted<C, command_info_command>},
    {server_info("list", -2, kCalm, "7.0.0", "nondeterministic_output_order"), adapted<C, command_list_command>},
}};

template <class C>
inline constexpr std::array<CommandRow<C>, 6> pubsub_rows = {{
    {pubsub("channels", -2, command::kPubsub | kCalm, "2.8.0"), adapted<C, pubsub_channels_command>},
    {pubsub("help", 2, kCalm, "6.2.0"), adapted<C, help_command>},
    {pubsub("numpat", 2, command::kPubsub | kCalm, "2.8.0"), adapted<C, pubsub_numpat_command>},
    {pubsub("numsub", -2, command::kPubsub | kCalm, "2.8.0"), adapted<C, pubsub_numsub_command>},
    {pubsub("shardchannels", -2, command::kPubsub | kCalm, "7.0.0"), adapted<C, pubsub_shardchannels_command>},
    {pubsub("shardnumsub", -2, command::kPubsub | kCalm, "7.0.0"), adapted<C, pubsub_shardnumsub_command>},
}};

template <class C>
inline constexpr std::array<CommandRow<C>, 15> top = {{
    {with_secrets(connection("auth", -2, kQuick | command::kNoAuth | command::kAllowBusy, "1.0.0"), {.first = 1}),
     adapted<C, auth_command>},
    {{"client", -2, 0, {}, 0, "connection", "2.4.0"}, nullptr, client<C>},
    {server_info("command", -1, kCalm, "2.8.13", "nondeterministic_output_order"), adapted<C, command_command>,
     command_rows<C>},
    {connection("echo", 2, command::kLoading | command::kStale | command::kFast | command::kNodeOnly, "1.0.0"),
     adapted<C, echo_command>},
    {with_secrets(connection("hello", -1, kQuick | command::kNoAuth | command::kAllowBusy, "6.0.0"),
                  {1, Secrets::Which::behind_words, kHelloSecrets}),
     adapted<C, hello_command>},
    {connection("ping", -1,
                command::kFast | command::kWhileSubscribed | command::kFailsWithDisk | command::kWhileRecovering,
                "1.0.0", "request_policy:all_shards response_policy:all_succeeded"),
     adapted<C, ping_command>},
    {pubsub("psubscribe", -2, kSubscription, "2.0.0"), adapted<C, psubscribe_command>},
    {pubsub("pubsub", -2, command::kNodeOnly, "2.8.0"), nullptr, pubsub_rows<C>},
    {pubsub("punsubscribe", -1, kSubscription, "2.0.0"), adapted<C, punsubscribe_command>},
    {connection("quit", -1, kWayOut, "1.0.0"), adapted<C, quit_command>},
    {connection("reset", 1, kWayOut, "6.2.0"), adapted<C, reset_command>},
    {{"ssubscribe", -2, kSubscription | command::kNodeOnly, {1, -1, 1, command::kKeyNotKey}, 0, "pubsub", "7.0.0"},
     adapted<C, ssubscribe_command>},
    {pubsub("subscribe", -2, kSubscription, "2.0.0"), adapted<C, subscribe_command>},
    {{"sunsubscribe", -1, kSubscription | command::kNodeOnly, {1, -1, 1, command::kKeyNotKey}, 0, "pubsub", "7.0.0"},
     adapted<C, sunsubscribe_command>},
    {pubsub("unsubscribe", -1, kSubscription, "2.0.0"), adapted<C, unsubscribe_command>},
}};

}  // namespace rows

template <class Context>
constexpr std::span<const command::CommandRow<Context>> connection_rows() {
  return rows::top<Context>;
}

}  // namespace holdfast::server
