#include "common/command/built_in_modules.h"

namespace holdfast::command {

std::string_view module_name(const CommandSpec& spec) {
  for (const BuiltInModule& one : kBuiltInModules) {
    if ((spec.categories & one.category) != 0) return one.name;
  }
  return {};
}

std::vector<BuiltInModule> modules_of(std::span<CommandInfo* const> commands) {
  uint32_t categories = 0;
  for (const CommandInfo* info : commands) categories |= info->spec->categories;
  std::vector<BuiltInModule> modules;
  for (const BuiltInModule& one : kBuiltInModules) {
    if ((categories & one.category) != 0) modules.push_back(one);
  }
  return modules;
}

void reply_modules(std::span<CommandInfo* const> commands, resp::Writer& reply) {
  const auto modules = modules_of(commands);
  reply.array(modules.size());
  for (const BuiltInModule& one : modules) {
    reply.map(4);
    reply.bulk("name");
    reply.bulk(one.name);
    reply.bulk("ver");
    reply.integer(one.version);
    reply.bulk("path");
    reply.bulk("");  // Redis also reports an empty path for its built-in module.
    reply.bulk("args");
    reply.array(0);
  }
}

}  // namespace holdfast::command
