// EVAL and its kin, and SCRIPT.
#include "common/base/text.h"
#include "common/handlers/command_context.h"
#include "common/handlers/connection_commands.h"
#include "node/commands/scripting/invocation.h"
#include "node/commands/support/arguments.h"
#include "node/engine/link_control.h"
#include "node/engine/node.h"
#include "node/scripting/script_cache.h"

namespace holdfast::node {
namespace {

using scripting::Script;

constexpr std::string_view kUnknownScript = "NOSCRIPT No matching script. Please use EVAL.";

void share(Call& call, const Script& script) {
  if (call.session.link != nullptr) call.node.links()->share_script(call, script);
}

template <bool read_only>
void eval(Call& call) {
  const auto keys = read_key_count(call, kNotInteger);
  if (!keys || refuse_inside_script(call)) return;
  // An old log may name the text by its digest long after.
  scripting::ScriptCache& scripts = call.node.scripts();
  const auto script = call.origin == Origin::client ? scripts.evaluate(call.args[1]) : scripts.load(call.args[1]);
  if (!script) return call.reply.error(script.error().text);
  share(call, **script);
  run_program(call, call.node.scripts().interpreter(), **script, *keys, read_only);
}

template <bool read_only>
void evalsha(Call& call) {
  constexpr size_t kDigestLength = 40;  // what is shorter or longer is refused before the number of keys is read
  if (call.args[1].size() != kDigestLength) return call.reply.error(kUnknownScript);
  const auto keys = read_key_count(call, kNotInteger);
  if (!keys || refuse_inside_script(call)) return;
  const auto digest = scripting::parse_digest(call.args[1]);
  const Script* script = digest ? call.node.scripts().find(*digest) : nullptr;
  if (script == nullptr) return call.reply.error(kUnknownScript);
  share(call, *script);
  run_program(call, call.node.scripts().interpreter(), *script, *keys, read_only);
}

void script_load(Call& call) {
  if (refuse_inside_script(call)) return;
  const auto script = call.node.scripts().load(call.args[2]);
  if (!script) return call.reply.error(script.error().text);
  share(call, **script);
  call.reply.bulk(scripting::to_hex((*script)->digest));
}

void script_exists(Call& call) {
  call.reply.array(call.argc() - 2);
  for (const std::string_view name : call.args.subspan(2)) {
    const auto digest = scripting::parse_digest(name);
    call.reply.integer(digest && call.node.scripts().knows(*digest) ? 1 : 0);
  }
}

void script_show(Call& call) {
  const auto digest = scripting::parse_digest(call.args[2]);
  const Script* script = digest ? call.node.scripts().find(*digest) : nullptr;
  if (script == nullptr) return call.reply.error("NOSCRIPT No matching script.");
  call.reply.bulk(script->text);
}

void script_flush(Call& call) {
  const auto how = read_free_mode(call);
  if (!how) return call.reply.error("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
  if (refuse_inside_script(call)) return;
  call.node.forget_scripts(*how);
  if (call.node.links() != nullptr) call.node.links()->scripts_flushed(call);
  call.reply.ok();
}

void script_kill(Call& call) { end_program(call, ProgramKind::script); }

void script_debug(Call& call) {
  if (iequals(call.args[2], "NO")) return call.reply.ok();
  const bool known = iequals(call.args[2], "YES") || iequals(call.args[2], "SYNC");
  call.reply.error(known ? "ERR The script debugger is not supported" : "ERR Use SCRIPT DEBUG YES/SYNC/NO");
}

using namespace command;  // the flags

constexpr CommandRow kScriptRows[] = {
    {{.name = "debug",
      .arity = 3,
      .flags = kNoScript,
      .categories = kScripting,
      .group = "scripting",
      .since = "3.2.0"},
     script_debug},
    {{.name = "exists",
      .arity = -3,
      .flags = kNoScript,
      .categories = kScripting,
      .group = "scripting",
      .since = "2.6.0",
      .tips = "request_policy:all_shards response_policy:agg_logical_and"},
     script_exists},
    {{.name = "flush",
      .arity = -2,
      .flags = kNoScript,
      .categories = kScripting,
      .group = "scripting",
      .since = "2.6.0",
      .tips = "request_policy:all_nodes response_policy:all_succeeded"},
     script_flush},
    {{.name = "help",
      .arity = 2,
      .flags = kLoading | kStale,
      .categories = kScripting,
      .group = "scripting",
      .since = "5.0.0"},
     server::adapted<Call, server::help_command>},
    {{.name = "kill",
      .arity = 2,
      .flags = kNoScript | kAllowBusy,
      .categories = kScripting,
      .group = "scripting",
      .since = "2.6.0",
      .tips = "request_policy:all_shards response_policy:one_succeeded"},
     script_kill},
    {{.name = "load",
      .arity = 3,
      .flags = kNoScript | kStale,
      .categories = kScripting,
      .group = "scripting",
      .since = "2.6.0",
      .tips = "request_policy:all_nodes response_policy:all_succeeded"},
     script_load},
    {{.name = "show",
      .arity = 3,
      .flags = kNoScript | kStale,
      .categories = kScripting,
      .group = "scripting",
      .since = "8.0.0"},
     script_show},
};

constexpr CommandRow kScriptingRows[] = {
    {invocation_spec("eval", false, kRunsScript, "2.6.0", "Which keys are written is known only when it runs"),
     eval<false>},
    {invocation_spec("eval_ro", true, kRunsScript, "7.0.0", "Which keys are read is known only when it runs"),
     eval<true>},
    {invocation_spec("evalsha", false, kRunsScript, "2.6.0"), evalsha<false>},
    {invocation_spec("evalsha_ro", true, kRunsScript, "7.0.0"), evalsha<true>},
    {{.name = "script", .arity = -2, .group = "scripting", .since = "2.6.0"}, nullptr, kScriptRows},
};

constexpr std::string_view kScriptingReference = R"(
eval script numkeys [key...] [arg...]
  Runs a Lua script
  What the script costs
eval_ro script numkeys [key...] [arg...]
  Runs a Lua script that may not write
  What the script costs
evalsha sha1 numkeys [key...] [arg...]
  Runs a Lua script that the server knows by its SHA1
  What the script costs
evalsha_ro sha1 numkeys [key...] [arg...]
  Runs a Lua script that the server knows by its SHA1, and that may not write
  What the script costs
script
  Keeps and ends Lua scripts
script|debug mode=(YES | SYNC | NO)
  Is accepted for compatibility; there is no script debugger
script|exists sha1...
  Returns which scripts the server knows
  O(N), N the scripts asked for
script|flush [async=(ASYNC | SYNC)@6.2.0]
  Forgets all scripts
  O(N), N the scripts
script|help
  Lists the subcommands
script|kill
  Ends the running script, if it has written nothing
script|load script
  Makes a script known to EVALSHA
  O(N), N the bytes of the script
script|show sha1
  Returns the text of a script
)";

}  // namespace

void add_script_commands(CommandTable& table) { table.add(kScriptingRows, kScriptingReference); }

}  // namespace holdfast::node
