// A set of permissions: commands, databases, keys and channels. A user has one such set and any number of additional ones
// ("selectors"); a request is allowed if one of them allows all of it. Redis's documentation of ACL SETUSER describes
// the rules.
//
// Keeps command rules as they were given, except those that later rules override, so that "everything but @dangerous"
// is still shown that way. Not thread-safe.
#pragma once

#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/access/catalog.h"
#include "common/access/database_rule.h"
#include "common/base/result.h"

namespace holdfast::access {

enum class Denial : uint8_t { none, command, database, key, channel };  // of several denials, the highest is reported

struct Verdict {
  Denial denial = Denial::none;
  size_t at = 0;  // position of the denied argument; 0 if no argument is at fault
};

class Selector {
 public:
  // If `catalog` is null, checks only the syntax of rules and accepts any command or category.
  Selector(const Catalog* catalog, bool all_channels);

  // Applies one rule. Fails with the reason in Redis's words, and then changes nothing.
  Result<> apply(std::string_view rule);

  // Checks whether the request is allowed. `command` is the command or subcommand that it runs, and `db` the
  // selected database.
  Verdict check(const Catalog::Command& command, std::span<const std::string_view> args, int db) const;
  // Returns whether a client may be subscribed to this channel or, if `literal`, to this pattern.
  bool may_listen(std::string_view channel, bool literal) const;

  bool unrestricted() const {
    return all_commands_ && rules_.empty() && all_keys_ && all_channels_ && databases_.allows_all();
  }

  std::string commands_text() const;                                // "+@all -@dangerous"
  std::string keys_text() const;                                    // "~app:* %R~log:*"
  std::string channels_text() const;                                // "&news:*"
  std::string databases_text() const { return databases_.text(); }  // "db=0,1"; "" for all
  std::string text() const;                                         // all permissions, as ACL LIST shows them
  // Returns a text that depends on the resulting permissions, but not on the order or the spelling of the rules.
  std::string canonical_form() const;
  // Returns the rules about commands that this server lacks and later versions have; they allow nothing.
  std::vector<std::string> later_rules() const;
  bool operator==(const Selector&) const = default;

 private:
  enum Right : uint8_t { kRead = 1, kWrite = 2 };
  struct KeyPattern {
    std::string pattern;
    uint8_t rights = 0;
    bool operator==(const KeyPattern&) const = default;
  };
  struct CommandRule {
    bool allow = false;
    std::string target;  // "@category", "command", "command|subcommand" or "command|argument"
    bool operator==(const CommandRule&) const = default;
  };
  struct Allowed {
    CommandSet commands;
    std::map<int, std::vector<std::string>> first_arguments;  // for commands allowed only with certain first arguments
    bool operator==(const Allowed&) const = default;
  };

  Result<> add_key_pattern(std::string_view rule);
  Result<> add_channel(std::string_view pattern);
  Result<> add_command_rule(bool allow, std::string target);
  Result<> known(const CommandRule& rule) const;
  bool lacks_later(const CommandRule& rule) const;
  void set_all_commands(bool allow);
  Allowed allowed_by(const std::vector<CommandRule>& rules) const;
  void apply_to(Allowed& allowed, const CommandRule& rule) const;
  bool may_run(const Catalog::Command& command, std::span<const std::string_view> args) const;
  bool may_use_key(std::string_view key, uint16_t key_flags) const;

  const Catalog* catalog_;
  bool all_commands_ = false;
  std::vector<CommandRule> rules_;
  Allowed allowed_;
  bool all_keys_ = false;
  std::vector<KeyPattern> keys_;
  bool all_channels_ = false;
  std::vector<std::string> channels_;
  DatabaseRule databases_;
};

inline constexpr std::string_view kSyntaxError = "Syntax error";

}  // namespace holdfast::access
