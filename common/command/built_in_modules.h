// The Redis modules whose commands are built in here. Clients detect these types by the modules' names, so the server
// reports a module whenever it offers one of its commands. Pure.
#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "common/command/command_table.h"
#include "common/resp/writer.h"

namespace holdfast::command {

struct BuiltInModule {
  std::string_view name;  // as Redis reports it
  int version;
  Category category;      // All of its commands have this ACL category.
  std::string_view type;  // the name of that category
};

inline constexpr BuiltInModule kBuiltInModules[] = {{"ReJSON", 80800, kJson, "json"}, {"bf", 80800, kBloom, "bloom"}};

// Returns the name of the module that provides this command in Redis, or an empty string.
std::string_view module_name(const CommandSpec& spec);
// Returns the modules that provide at least one of these commands.
std::vector<BuiltInModule> modules_of(std::span<CommandInfo* const> commands);
// Writes those modules in the format of MODULE LIST and HELLO.
void reply_modules(std::span<CommandInfo* const> commands, resp::Writer& reply);

}  // namespace holdfast::command
