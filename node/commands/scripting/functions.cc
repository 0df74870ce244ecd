// FCALL and its kin, and FUNCTION.
#include "common/base/text.h"
#include "common/handlers/connection_commands.h"
#include "node/commands/scripting/invocation.h"
#include "node/commands/support/arguments.h"
#include "node/engine/libraries.h"
#include "node/engine/running_script.h"
#include "node/engine/unsynced_keys.h"

namespace holdfast::node {
namespace {

using scripting::Function;

void refuse_arguments(Call& call) {
  call.reply.error(
      fmt::format("ERR unknown subcommand or wrong number of arguments for '{}'. Try FUNCTION HELP.", call.args[1]));
}

template <bool read_only>
void fcall(Call& call) {
  const Function* function = call.node.libraries().find(call.args[1]);
  if (function == nullptr) return call.reply.error("ERR Function not found");
  const auto keys = read_key_count(call, "ERR Bad number of keys provided");
  if (!keys || refuse_inside_script(call)) return;
  run_program(call, call.node.libraries().interpreter(), *function, *keys, read_only);
}

void note_change(Call& call) {
  call.keys.add_dirty(1);
  call.node.unsynced().changed_functions();
}

void function_load(Call& call) {
  bool replace = false;
  for (const std::string_view option : call.args.subspan(2, call.argc() - 3)) {
    if (!iequals(option, "REPLACE")) return call.reply.error(fmt::format("ERR Unknown option given: {}", option));
    replace = true;
  }
  if (refuse_inside_script(call)) return;
  const std::string_view code = call.args.back();
  if (call.origin != Origin::client) {
    call.node.libraries().add({std::string(code)});
    call.reply.ok();
  } else {
    const auto name = call.node.libraries().load(code, replace);
    if (!name) return call.reply.error(name.error().text);
    call.reply.bulk(*name);
  }
  note_change(call);
}

void function_restore(Call& call) {
  using Restore = Libraries::Restore;
  if (call.argc() > 4) return refuse_arguments(call);
  const std::string_view policy = call.argc() == 4 ? call.args[3] : "APPEND";
  Restore how = Restore::append;
  if (iequals(policy, "FLUSH")) {
    how = Restore::flush;
  } else if (iequals(policy, "REPLACE")) {
    how = Restore::replace;
  } else if (!iequals(policy, "APPEND")) {
    return call.reply.error("ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.");
  }
  if (refuse_inside_script(call)) return;
  Libraries& libraries = call.node.libraries();
  const auto restored =
      call.origin == Origin::client ? libraries.restore(call.args[2], how) : libraries.add_payload(call.args[2], how);
  if (!restored) return call.reply.error(restored.error().text);
  note_change(call);
  call.reply.ok();
}

void function_delete(Call& call) {
  if (refuse_inside_script(call)) return;
  if (!call.node.libraries().remove(call.args[2])) return call.reply.error("ERR Library not found");
  note_change(call);
  call.reply.ok();
}

void function_flush(Call& call) {
  if (call.argc() > 3) return refuse_arguments(call);
  const auto how = read_free_mode(call);
  if (!how) return call.reply.error("ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
  if (refuse_inside_script(call)) return;
  call.node.libraries().clear(*how == Keyspace::Free::lazily ? call.keys.reclaimer() : nullptr);
  note_change(call);
  call.reply.ok();
}

void function_dump(Call& call) { call.reply.bulk(call.node.libraries().dump(call.node.config().rdb_compression)); }

void write_function(resp::Writer& reply, const Function& function) {
  reply.map(3);
  reply.bulk("name");
  reply.bulk(function.name);
  reply.bulk("description");
  function.description ? reply.bulk(*function.description) : reply.null();
  reply.bulk("flags");
  const auto flags = function.flags.names();
  reply.set(flags.size());
  for (const std::string_view flag : flags) reply.simple(flag);
}

void function_list(Call& call) {
  std::optional<std::string_view> pattern;
  bool with_code = false;
  for (size_t i = 2; i < call.argc(); ++i) {
    if (!with_code && iequals(call.args[i], "WITHCODE")) {
      with_code = true;
    } else if (!pattern && iequals(call.args[i], "LIBRARYNAME")) {
      if (++i == call.argc()) return call.reply.error("ERR library name argument was not given");
      pattern = call.args[i];
    } else {
      return call.reply.error(fmt::format("ERR Unknown argument {}", call.args[i]));
    }
  }
  std::vector<const scripting::FunctionLibrary*> shown;
  for (const auto& [name, library] : call.node.libraries().set().libraries()) {
    if (!pattern || glob_match(*pattern, name, true)) shown.push_back(library.get());
  }
  resp::Writer& reply = call.reply;
  reply.array(shown.size());
  for (const auto* library : shown) {
    reply.map(with_code ? 4 : 3);
    reply.bulk("library_name");
    reply.bulk(library->name);
    reply.bulk("engine");
    reply.bulk("LUA");
    reply.bulk("functions");
    reply.array(library->functions.size());
    for (const Function& function : library->functions) write_function(reply, function);
    if (!with_code) continue;
    reply.bulk("library_code");
    reply.bulk(library->code);
  }
}

void function_stats(Call& call) {
  const RunningScript* running = call.node.running_script();
  resp::Writer& reply = call.reply;
  if (running != nullptr && !running->is_function()) return reply.error(running->busy_error());
  reply.map(2);
  reply.bulk("running_script");
  if (running == nullptr) {
    reply.null();
  } else {
    reply.map(3);
    reply.bulk("name");
    reply.bulk(running->program().title());
    reply.bulk("command");
    reply.array(running->command().size());
    for (const std::string_view word : running->command()) reply.bulk(word);
    reply.bulk("duration_ms");
    reply.integer(count_ms(call.node.clock().now() - running->started()));
  }
  const scripting::LibrarySet& libraries = call.node.libraries().set();
  reply.bulk("engines");
  reply.map(1);
  reply.bulk("LUA");
  reply.map(2);
  reply.bulk("libraries_count");
  reply.integer(static_cast<int64_t>(libraries.libraries().size()));
  reply.bulk("functions_count");
  reply.integer(static_cast<int64_t>(libraries.function_count()));
}

void function_kill(Call& call) { end_program(call, ProgramKind::function); }

using namespace command;  // the flags

constexpr CommandSpec row(std::string_view name, int arity, uint64_t flags, std::string_view tips = {}) {
  return {.name = name,
          .arity = arity,
          .flags = flags,
          .categories = kScripting | ((flags & kWrite) != 0 ? uint32_t{kWriteCategory} : 0),
          .group = "scripting",
          .since = "7.0.0",
          .tips = tips};
}

constexpr std::string_view kOnAllShards = "request_policy:all_shards response_policy:all_succeeded";

constexpr CommandRow kFunctionSubcommands[] = {
    {row("delete", 3, kWrite | kNoScript, kOnAllShards), function_delete},
    {row("dump", 2, kNoScript), function_dump},
    {row("flush", -2, kWrite | kNoScript, kOnAllShards), function_flush},
    {row("help", 2, kLoading | kStale), server::adapted<Call, server::help_command>},
    {row("kill", 2, kNoScript | kAllowBusy, "request_policy:all_shards response_policy:one_succeeded"), function_kill},
    {row("list", -2, kNoScript, "nondeterministic_output_order"), function_list},
    {row("load", -3, kWrite | kDenyOom | kNoScript, kOnAllShards), function_load},
    {row("restore", -3, kWrite | kDenyOom | kNoScript, kOnAllShards), function_restore},
    {row("stats", 2, kNoScript | kAllowBusy,
         "nondeterministic_output request_policy:all_shards response_policy:special"),
     function_stats},
};

constexpr CommandRow kFunctionRows[] = {
    {invocation_spec("fcall", false, kRunsFunction, "7.0.0", "Which keys are written is known only when it runs"),
     fcall<false>},
    {invocation_spec("fcall_ro", true, kRunsFunction, "7.0.0", "Which keys are read is known only when it runs"),
     fcall<true>},
    {{.name = "function", .arity = -2, .group = "scripting", .since = "7.0.0"}, nullptr, kFunctionSubcommands},
};

constexpr std::string_view kFunctionReference = R"(
fcall function numkeys [key...] [arg...]
  Calls a function of a library
  What the function costs
fcall_ro function numkeys [key...] [arg...]
  Calls a function of a library that may not write
  What the function costs
function
  Keeps libraries of functions
function|delete library-name
  Deletes a library and its functions
function|dump
  Gives all libraries as one value for FUNCTION RESTORE
  O(N), N the functions
function|flush [async=(ASYNC | SYNC)]
  Deletes all libraries
  O(N), N the functions
function|help
  Lists the subcommands
function|kill
  Ends the running function, if it has written nothing
function|list [LIBRARYNAME library-name-pattern] [WITHCODE]
  Lists the libraries and their functions
  O(N), N the functions
function|load [REPLACE] function-code
  Loads a library from its code
function|restore serialized-value [policy=(FLUSH | APPEND | REPLACE)]
  Adds the libraries that FUNCTION DUMP gave
  O(N), N the functions of the value
function|stats
  Returns which function is running, and how many there are
)";

}  // namespace

void add_function_commands(CommandTable& table) { table.add(kFunctionRows, kFunctionReference); }

}  // namespace holdfast::node
