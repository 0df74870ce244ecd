// Builds the rows of the JSON commands. Their handlers either reply, or return an error without having changed anything.
#pragma once

#include "common/base/result.h"
#include "node/commands/json/dialect.h"
#include "node/commands/json/valkey_errors.h"
#include "node/engine/call.h"

namespace holdfast::node::json_commands {

using Handler = Result<> (*)(Call& call);

template <Handler handler>
void run_handler(Call& call) {
  const Result<> done = handler(call);
  if (!done) call.reply.error(answers_like_valkey(call) ? valkey_error(done.error().text) : done.error().text);
}

// `since` is a version of RedisJSON.
constexpr command::CommandSpec json_spec(std::string_view name, int arity, uint64_t flags, command::KeyRange keys = {},
                                         std::string_view since = "1.0.0") {
  return {name, arity, flags | command::kModule, keys, command::kJson, "json", since};
}

template <Handler handler>
constexpr CommandRow read_row(std::string_view name, int arity, int first_key = 1, int last_key = 1) {
  return {json_spec(name, arity, command::kReadonly, {first_key, last_key, 1, command::kKeyRO | command::kKeyAccess}),
          run_handler<handler>};
}

inline constexpr uint64_t kShrinks = command::kWrite | command::kRecent, kGrows = kShrinks | command::kDenyOom;
// Every write needs the permission to read its key, because a filter in its path can reveal the document.
inline constexpr command::KeyRange kUpdates = {1, 1, 1, command::kKeyRW | command::kKeyAccess | command::kKeyUpdate};
inline constexpr command::KeyRange kInserts = {1, 1, 1, command::kKeyRW | command::kKeyAccess | command::kKeyInsert};
inline constexpr command::KeyRange kDeletes = {1, 1, 1, command::kKeyRW | command::kKeyAccess | command::kKeyDelete};

template <Handler handler>
constexpr CommandRow write_row(std::string_view name, int arity, uint64_t flags, command::KeyRange keys,
                               std::string_view since = "1.0.0") {
  return {json_spec(name, arity, flags, keys, since), run_handler<handler>};
}

}  // namespace holdfast::node::json_commands
