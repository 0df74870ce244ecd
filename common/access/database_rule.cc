#include "common/access/database_rule.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>

#include "common/base/text.h"

namespace holdfast::access {

DatabaseUse database_use(const command::CommandSpec& spec) {
  if (spec.name == "select" || spec.name == "swapdb") return DatabaseUse::arguments;
  if (spec.name == "flushall") return DatabaseUse::all;
  if (spec.name == "move") return DatabaseUse::move;
  if (spec.name == "copy") return DatabaseUse::copy;
  if (spec.has(command::kPubsub)) return DatabaseUse::none;  // shard channels are declared as keys
  const bool has_keys = spec.keys.first != 0 || spec.find_keys != nullptr;
  const bool uses_data = std::ranges::any_of(command::category_names(spec), [](std::string_view category) {
    return category == "@keyspace" || category == "@read" || category == "@write";
  });
  return has_keys || uses_data ? DatabaseUse::selected : DatabaseUse::none;
}

Result<> DatabaseRule::apply(std::string_view word) {
  std::set<int64_t> named;
  if (word.starts_with("db=")) {
    for (const std::string_view text : split(word.substr(3), ',')) {
      const auto db = parse_int64(text);
      if (!db) return fail("Syntax error");
      if (*db < 0 || *db > INT32_MAX) return fail("The provided database ID is out of range");
      named.insert(*db);
    }
  }
  all_ = word == "alldbs";
  allowed_.assign(named.begin(), named.end());
  return {};
}

bool DatabaseRule::allows(int64_t db) const { return std::ranges::binary_search(allowed_, db); }

std::optional<size_t> DatabaseRule::denied(DatabaseUse use, std::span<const std::string_view> args, int db) const {
  if (all_ || use == DatabaseUse::none) return std::nullopt;
  if (use == DatabaseUse::all || (use != DatabaseUse::arguments && !allows(db))) return 0;
  if (use == DatabaseUse::selected) return std::nullopt;
  for (size_t at = 1; at < args.size(); ++at) {
    const bool names_one = use == DatabaseUse::arguments || (use == DatabaseUse::move && at == 2) ||
                           (use == DatabaseUse::copy && at > 3 && iequals(args[at - 1], "db"));
    // The command itself refuses anything that is not a number.
    if (const auto named = parse_int64(args[at]); names_one && named && !allows(*named)) return at;
  }
  return std::nullopt;
}

std::string DatabaseRule::text() const {
  if (all_) return "";
  return allowed_.empty() ? "resetdbs" : fmt::format("db={}", fmt::join(allowed_, ","));
}

}  // namespace holdfast::access
