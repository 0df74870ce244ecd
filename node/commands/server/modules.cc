// The MODULE command. Holdfast loads no modules, but lists those whose types are built in, so that clients detect them.
#include "common/base/text.h"
#include "common/command/built_in_modules.h"
#include "common/handlers/connection_commands.h"
#include "node/engine/node.h"

namespace holdfast::node {
namespace {

void module_list(Call& call) { command::reply_modules(call.server.commands(), call.reply); }

void module_refused(Call& call) {
  call.reply.error(fmt::format("ERR MODULE {} is not supported: Holdfast loads no modules", to_upper(call.args[1])));
}

using namespace command;  // flags

constexpr CommandSpec module_row(std::string_view name, int arity, uint64_t flags, std::string_view since,
                                 std::string_view tips = {}) {
  return {.name = name, .arity = arity, .flags = flags, .group = "server", .since = since, .tips = tips};
}

constexpr CommandRow kModuleSubcommands[] = {
    {module_row("help", 2, kLoading | kStale, "5.0.0"), server::adapted<Call, server::help_command>},
    {module_row("list", 2, kAdmin | kRepeatable | kNoScript, "4.0.0", "nondeterministic_output_order"), module_list},
    {module_row("load", -3, kAdmin | kNoScript | kNoAsyncLoading, "4.0.0"), module_refused},
    {module_row("loadex", -3, kAdmin | kNoScript | kNoAsyncLoading, "7.0.0"), module_refused},
    {module_row("unload", 3, kAdmin | kNoScript | kNoAsyncLoading, "4.0.0"), module_refused},
};

constexpr CommandRow kModuleRows[] = {
    {module_row("module", -2, 0, "4.0.0"), nullptr, kModuleSubcommands},
};

constexpr std::string_view kModuleReference = R"(
module
  Holds the commands of modules
module|help
  Lists the subcommands
module|list
  Lists the modules whose types are built in
  O(N), N the modules
module|load path [arg...]
  Loads a module
module|loadex path [CONFIG configs=(name value)+...] [ARGS args=(arg)...]
  Loads a module with options of its own
module|unload name
  Unloads a module
)";

}  // namespace

void add_module_commands(CommandTable& table) { table.add(kModuleRows, kModuleReference); }

}  // namespace holdfast::node
