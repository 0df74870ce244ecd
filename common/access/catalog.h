// The commands that access rules can name, by their original names: rename-command changes what clients type, not what
// rules say. Copied from a binary's command table. Immutable after construction; safe from any thread.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "common/access/database_rule.h"
#include "common/command/command_table.h"

namespace holdfast::access {

// A set of commands and subcommands, by CommandInfo::id.
class CommandSet {
 public:
  CommandSet() = default;
  explicit CommandSet(size_t ids) : words_((ids + 63) / 64) {}

  bool has(int id) const { return (words_[static_cast<size_t>(id) / 64] >> (id % 64) & 1) != 0; }
  void put(int id, bool present) {
    uint64_t& word = words_[static_cast<size_t>(id) / 64];
    const uint64_t bit = uint64_t{1} << (id % 64);
    word = present ? word | bit : word & ~bit;
  }
  bool operator==(const CommandSet&) const = default;

 private:
  std::vector<uint64_t> words_;
};

class Catalog {
 public:
  struct Command {
    std::string name;  // "get", "config|get"
    const command::CommandSpec* spec = nullptr;
    int id = 0;
    std::vector<const Command*> subcommands;
    const Command* container = nullptr;
    DatabaseUse databases = DatabaseUse::none;
  };

  explicit Catalog(const std::vector<command::CommandInfo*>& commands);
  Catalog(const Catalog&) = delete;
  Catalog& operator=(const Catalog&) = delete;

  // Finds a command by its full name, ignoring case. Returns null if there is none.
  const Command* find(std::string_view name) const;
  // All commands and subcommands; a container comes before its subcommands.
  const std::deque<Command>& commands() const { return commands_; }
  const Command& of(int id) const { return *by_id_[static_cast<size_t>(id)]; }
  size_t id_count() const { return by_id_.size(); }

  // Category names without '@', in Redis's order.
  static const std::vector<std::string_view>& categories();
  // Returns the commands of a category, ignoring the case of its name, or null if there is no such category.
  const std::vector<const Command*>* category(std::string_view name) const;

 private:
  const Command& add(const command::CommandInfo& info, const Command* container);

  std::deque<Command> commands_;
  std::vector<const Command*> by_id_;
  std::unordered_map<std::string, const Command*> by_name_;
  std::unordered_map<std::string_view, std::vector<const Command*>> by_category_;
};

}  // namespace holdfast::access
