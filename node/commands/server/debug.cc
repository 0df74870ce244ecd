// DEBUG: tools for tests. enable-debug-command allows it; SLEEP is always allowed from loopback (Admission).
#include "node/commands/server/debug.h"

#include <cmath>
#include <vector>

#include "common/base/random.h"
#include "common/command/command_replies.h"
#include "common/config/values.h"
#include "common/log/log.h"
#include "node/commands/support/arguments.h"
#include "node/engine/active_expiry.h"
#include "node/engine/cluster_control.h"
#include "node/engine/debug_switches.h"
#include "node/engine/node.h"
#include "node/engine/persistence_control.h"
#include "node/engine/process_control.h"

namespace holdfast::node {
namespace {

void debug_sleep(Call& call) {
  const auto seconds = parse_double(call.args[2]);
  // Redis reads a bad number as 0.
  const double micros = seconds && *seconds > 0 ? std::min(*seconds * 1e6, 1e12) : 0;
  call.node.process().block_for(Micros(static_cast<int64_t>(micros)));
  call.reply.ok();
}

// Reads a switch as Redis does, with atoi: anything but a number is 0.
bool is_on(std::string_view text) { return parse_int64(text).value_or(0) != 0; }

void debug_set_active_expire(Call& call) {
  call.node.active_expiry().enable(is_on(call.args[2]));
  call.reply.ok();
}

void debug_pause_cron(Call& call) {
  call.node.debug().cron_paused = is_on(call.args[2]);
  call.reply.ok();
}

void debug_skip_checksums(Call& call) {
  call.node.debug().payload_checksums = !is_on(call.args[2]);
  call.reply.ok();
}

void debug_disable_deny_scripts(Call& call) {
  call.node.debug().deny_scripts = !is_on(call.args[2]);
  call.reply.ok();
}

void debug_dict_resizing(Call& call) {
  call.node.debug().dict_resizing = is_on(call.args[2]);
  call.keys.set_shrinking(call.node.debug().dict_resizing);
  call.reply.ok();
}

void debug_packed_threshold(Call& call) {
  constexpr uint64_t kMax = (uint64_t{1} << 32) - 1;
  const auto bytes = config::parse_memory(call.args[2]);
  if (!bytes || *bytes >= kMax) {
    return call.reply.error("ERR argument must be a memory value bigger than 1 and smaller than 4gb");
  }
  call.node.debug().packed_threshold = *bytes == 0 ? DebugSwitches::kPackedThreshold : *bytes;
  call.reply.ok();
}

void debug_change_repl_id(Call& call) {
  log::notice("Changing replication IDs after receiving change-repl-id");
  call.node.replication().change_id();
  call.reply.ok();
}

void debug_config_rewrite_all(Call& call) {
  const Result<> rewritten = call.node.config_control().rewrite_all();
  rewritten ? call.reply.ok() : call.reply.error(rewritten.error().text);
}

// MALLCTL <key> [<value>]: reads or sets a number of the allocator.
void debug_mallctl(Call& call) {
  std::optional<int64_t> value;
  if (call.argc() == 4 && !(value = read_integer(call, call.args[3]))) return;
  const auto found = call.node.process().allocator_control(std::string(call.args[2]), value);
  if (!found) return call.reply.error(fmt::format("ERR the allocator has no numeric setting named '{}'", call.args[2]));
  call.reply.integer(*found);
}

// MALLCTL-STR <key> VOID: runs an action of the allocator. Texts are not shown: the allocator does not say which
// controls are texts, and a number would be read as an address.
void debug_mallctl_str(Call& call) {
  if (!iequals(call.args[3], "void")) return call.reply.error("ERR syntax error");
  if (!call.node.process().allocator_act(std::string(call.args[2]))) {
    return call.reply.error(fmt::format("ERR the allocator has no operation named '{}'", call.args[2]));
  }
  call.reply.ok();
}

// STRINGMATCH-LEN <pattern> <string>: matches as KEYS, SCAN and PSUBSCRIBE do.
void debug_stringmatch(Call& call) { call.reply.integer(glob_match(call.args[2], call.args[3]) ? 1 : 0); }

// Matches random patterns with random texts, for sanitizers to find bad accesses and for tests to find endless loops.
void debug_stringmatch_test(Call& call) {
  constexpr std::string_view kLetters = "[]\\?*-^ab0";
  constexpr int kRounds = 100'000;
  constexpr size_t kLongest = 16;
  RandomSource& random = call.node.random();
  const auto text = [&] {
    std::string made(random.next() % kLongest, ' ');
    for (char& c : made) c = kLetters[random.next() % kLetters.size()];
    return made;
  };
  for (int i = 0; i < kRounds; ++i) (void)glob_match(text(), text(), i % 2 == 0);
  call.reply.simple("Apparently Redis did not crash: test passed");
}

void debug_reply_buffer(Call& call) {
  server::ReplyBufferSettings& settings = call.server.settings.reply_buffer;
  const std::string_view what = call.args[2], value = call.args[3];
  if (iequals(what, "peak-reset-time")) {
    if (iequals(value, "never")) {
      settings.peak_reset = Nanos(-1);
    } else if (iequals(value, "reset")) {
      settings.peak_reset = server::ReplyBufferSettings::kPeakReset;
    } else {
      const auto milliseconds = parse_int64(value);
      if (!milliseconds || *milliseconds < 0 || *milliseconds > INT64_MAX / 1'000'000) {
        return call.reply.error(kNotInteger);
      }
      settings.peak_reset = Millis(*milliseconds);
    }
  } else if (iequals(what, "resizing")) {
    settings.resizing = value != "0";
  } else {
    return call.reply.error(kSyntaxError);
  }
  call.reply.ok();
}

void debug_reload(Call& call) {
  PersistenceControl::ReloadOptions options;
  for (const std::string_view word : call.args.subspan(2)) {
    if (iequals(word, "MERGE")) {
      options.merge = true;
    } else if (iequals(word, "NOFLUSH")) {
      options.flush = false;
    } else if (iequals(word, "NOSAVE")) {
      options.save = false;
    } else {
      return call.reply.error("ERR DEBUG RELOAD only supports the MERGE, NOFLUSH and NOSAVE options.");
    }
  }
  call.no_propagation();
  const Result<> reloaded = call.node.persistence().reload(options);
  reloaded ? call.reply.ok() : call.reply.error(reloaded.error().text);
}

void debug_loadaof(Call& call) {
  call.no_propagation();
  const Result<> loaded = call.node.persistence().reload_aof();
  loaded ? call.reply.ok() : call.reply.error(loaded.error().text);
}

// Returns null after replying an error.
ClusterControl* cluster_of(Call& call) {
  if (call.node.cluster() == nullptr) call.reply.error("ERR This is for cluster mode only");
  return call.node.cluster();
}

void debug_clusterlink(Call& call) {
  ClusterControl* control = cluster_of(call);
  if (control == nullptr) return;
  const bool all = iequals(call.args[3], "all");
  const bool to = all || iequals(call.args[3], "to"), from = all || iequals(call.args[3], "from");
  if (!iequals(call.args[2], "kill") || (!to && !from)) return call.reply.error(kSyntaxError);
  const auto id = cluster::NodeId::parse(call.args[4]);
  if (!id || control->table().find(*id) == nullptr) {
    return call.reply.error(fmt::format("ERR Unknown node {}", call.args[4]));
  }
  control->kill_links(*id, to, from);
  call.reply.ok();
}

void debug_drop_packets(Call& call) {
  ClusterControl* control = cluster_of(call);
  if (control == nullptr) return;
  const auto type = read_integer_in(call, call.args[2], -1, INT32_MAX, kNotInteger);
  if (!type) return;
  control->drop_messages(static_cast<int>(*type));
  call.reply.ok();
}

void debug_error(Call& call) { call.reply.error(call.args[2]); }

void debug_log(Call& call) {
  log::warning("DEBUG LOG: {}", call.args[2]);
  call.reply.ok();
}

// The subcommands' reference, which DEBUG HELP shows (common/command/reference.h).
constexpr std::string_view kSubcommandReference = R"(
sleep seconds:double
  Stops the server for a while
object key
  Shows how a value is stored
set-active-expire (0 | 1)
  Turns the deletion of expired keys that nobody asks for off or on
reload [option...]
  Saves and reloads the data; NOSAVE only loads, NOFLUSH keeps existing keys, MERGE lets the RDB file overwrite them
loadaof
  Reloads the data from the AOF
populate count [prefix] [size]
  Makes string keys named key:0, key:1 and so on, here only
digest
  Shows a checksum of all data
digest-value key...
  Shows a checksum of each value
protocol type
  Replies with an example of a type: string, integer, double, null, array, set, map, attrib, push, verbatim, true, false, bignum
error message
  Replies with the given error
log message
  Writes a line to the server log
replybuffer (PEAK-RESET-TIME time | RESIZING (0 | 1))
  Sets when the peak size of reply buffers is reset (NEVER, RESET or milliseconds), and whether they are resized
htstats dbid
  Shows how the table of a database is filled
htstats-key key
  Shows how the table of a value is filled
listpack key
  Shows the listpack of a value
quicklist key [detail]
  Shows the nodes of a list, with their elements if the detail is 1
quicklist-packed-threshold bytes
  Says from which size on an element has a node of its own; 0 is the default, 1 GB
pause-cron (0 | 1)
  Stops the periodic work
dict-resizing (0 | 1)
  Turns shrinking sparse tables off or on
set-disable-deny-scripts (0 | 1)
  Lets scripts run commands that are denied to them
set-skip-checksum-validation (0 | 1)
  Lets RESTORE take payloads with a wrong checksum
change-repl-id
  Makes up new replication ids
clusterlink KILL (TO | FROM | ALL) node-id
  Closes the links to another node of the cluster, from it, or both
drop-cluster-packet-filter type
  Drops the cluster's messages of this type as they come; -1 drops none
config-rewrite-force-all
  Rewrites the config file with every option
structsize
  Shows the sizes of the program's main structures
mallctl control [value]
  Reads or sets a number of the allocator
mallctl-str control VOID
  Lets the allocator do what a control is for
stringmatch-len pattern text
  Returns 1 if the pattern matches the whole text, otherwise 0
stringmatch-test
  Tries random patterns on random texts
help
  Lists the subcommands
)";

void debug_help(Call& call);

struct Subcommand {
  std::string_view name;
  size_t least, most;  // arguments, DEBUG itself included
  void (*handler)(Call&);
  bool changes_data = false;  // not allowed during a load, as the others are
};

constexpr Subcommand kSubcommands[] = {
    {"sleep", 3, 3, debug_sleep},
    {"object", 3, 3, debug_object},
    {"set-active-expire", 3, 3, debug_set_active_expire},
    {"reload", 2, SIZE_MAX, debug_reload, true},
    {"loadaof", 2, 2, debug_loadaof, true},
    {"populate", 3, 5, debug_populate, true},
    {"digest", 2, 2, debug_digest},
    {"digest-value", 2, SIZE_MAX, debug_digest_value},
    {"protocol", 3, 3, debug_protocol},
    {"error", 3, 3, debug_error},
    {"log", 3, 3, debug_log},
    {"replybuffer", 4, 4, debug_reply_buffer},
    {"htstats", 3, 3, debug_htstats},
    {"htstats-key", 3, 3, debug_htstats_key},
    {"listpack", 3, 3, debug_listpack},
    {"quicklist", 3, 4, debug_quicklist},
    {"quicklist-packed-threshold", 3, 3, debug_packed_threshold},
    {"pause-cron", 3, 3, debug_pause_cron},
    {"dict-resizing", 3, 3, debug_dict_resizing},
    {"set-disable-deny-scripts", 3, 3, debug_disable_deny_scripts},
    {"set-skip-checksum-validation", 3, 3, debug_skip_checksums},
    {"change-repl-id", 2, 2, debug_change_repl_id},
    {"clusterlink", 5, 5, debug_clusterlink},
    {"drop-cluster-packet-filter", 3, 3, debug_drop_packets},
    {"config-rewrite-force-all", 2, 2, debug_config_rewrite_all},
    {"structsize", 2, 2, debug_structsize},
    {"mallctl", 3, 4, debug_mallctl},
    {"mallctl-str", 4, 4, debug_mallctl_str},
    {"stringmatch-len", 4, 4, debug_stringmatch},
    {"stringmatch-test", 2, 2, debug_stringmatch_test},
    {"help", 2, 2, debug_help},
};

void debug_help(Call& call) {
  std::vector<command::Subcommand> told;
  for (const Subcommand& subcommand : kSubcommands) {
    told.push_back({subcommand.name, command::find_reference(kSubcommandReference, subcommand.name)});
  }
  command::reply_help("DEBUG", told, call.reply);
}

void debug(Call& call) {
  for (const Subcommand& subcommand : kSubcommands) {
    if (!iequals(subcommand.name, call.args[1])) continue;
    if (subcommand.changes_data && call.node.loading()) {
      return call.reply.error("LOADING Redis is loading the dataset in memory");
    }
    if (call.argc() >= subcommand.least && call.argc() <= subcommand.most) return subcommand.handler(call);
  }
  call.reply.error(fmt::format("ERR unknown subcommand or wrong number of arguments for '{}'. Try DEBUG HELP.",
                               call.args[1].substr(0, call.args[1].find('\0')).substr(0, 128)));
}

using namespace command;  // flags

constexpr CommandRow kDebugRows[] = {
    {{.name = "debug",
      .arity = -2,
      .flags = kAdmin | kNoScript | kLoading | kStale | kProtected,
      .group = "server",
      .since = "1.0.0"},
     debug},
};

constexpr std::string_view kDebugReference = R"(
debug
  Tools for tests and for looking inside
  that of the subcommand
)";

}  // namespace

void add_debug_commands(CommandTable& table) { table.add(kDebugRows, kDebugReference); }

}  // namespace holdfast::node
