// The databases that a selector may use: the rules `alldbs`, `resetdbs` and `db=0,1` of Valkey 9.1.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/command/command_spec.h"

namespace holdfast::access {

// Which databases a command uses.
enum class DatabaseUse : uint8_t {
  none,
  selected,  // the client's
  all,
  arguments,  // those that its arguments name, but not the client's: SELECT and SWAPDB
  move,       // the client's, and the one after the key
  copy,       // the client's, and the one after DB
};
DatabaseUse database_use(const command::CommandSpec& spec);

class DatabaseRule {
 public:
  // `word` must be in lower case.
  static bool is_one(std::string_view word) {
    return word == "alldbs" || word == "resetdbs" || word.starts_with("db=");
  }
  // Replaces the rule. Requires is_one(word). Fails with the reason in Valkey's words, and then changes nothing.
  Result<> apply(std::string_view word);

  // Returns nothing if a client that has selected `db` may make this request. Otherwise returns the position of the
  // argument that names a forbidden database, or 0 if no argument names it.
  std::optional<size_t> denied(DatabaseUse use, std::span<const std::string_view> args, int db) const;

  bool allows_all() const { return all_; }
  std::string text() const;  // "" if it allows all, because only Valkey 9.1 can load the word `alldbs`
  bool operator==(const DatabaseRule&) const = default;

 private:
  bool allows(int64_t db) const;

  bool all_ = true;
  std::vector<int64_t> allowed_;  // in ascending order
};

}  // namespace holdfast::access
