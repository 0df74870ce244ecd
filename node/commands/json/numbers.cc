// The commands for JSON numbers: JSON.NUMINCRBY, JSON.NUMMULTBY and JSON.NUMPOWBY.
#include <algorithm>
#include <cmath>
#include <string>

#include "node/commands/json/dialect.h"
#include "node/commands/json/limits.h"
#include "node/commands/json/replies.h"
#include "node/commands/json/rows.h"
#include "node/commands/json/targets.h"

namespace holdfast::node::json_commands {
namespace {

using json::Integer;

enum class Operation : uint8_t { add, multiply, power };

constexpr ReplyRules kNumberWrite = {.accepts = [](View value) { return value.is_number(); },
                                     .no_match = "ERR Path does not exist or does not contains a number",
                                     .valkey_wrong_type = kValkeyNoNumber,
                                     .valkey_reports_last = true};

// Returns nothing if the result is not an integer of 128 bits.
std::optional<Integer> integer_result(Operation operation, Integer a, Integer b) {
  if (operation == Operation::add) return a + b;
  Integer result = 1;
  if (operation == Operation::multiply) {
    if (__builtin_mul_overflow(a, b, &result)) return std::nullopt;
    return result;
  }
  if (b < 0) return std::nullopt;
  for (; b > 0; b /= 2) {
    if (b % 2 == 1 && __builtin_mul_overflow(result, a, &result)) return std::nullopt;
    if (b > 1 && __builtin_mul_overflow(a, a, &a)) return std::nullopt;
  }
  return result;
}

// Two integers give an integer. It must fit into 64 bits with a sign, unless an operand is already beyond that range.
// Otherwise RedisJSON fails, and valkey-json calculates with doubles.
Result<Document> calculate(const Call& call, Operation operation, View a, View b) {
  if (a.kind() == Kind::integer && b.kind() == Kind::integer) {
    const Integer highest = std::max(a.integer(), b.integer()) > INT64_MAX ? Integer{UINT64_MAX} : Integer{INT64_MAX};
    const auto result = integer_result(operation, a.integer(), b.integer());
    if (result && *result >= INT64_MIN && *result <= highest) return Document::integer(*result);
    if (!answers_like_valkey(call)) return refuse("ERR numeric overflow");
  }
  const double x = a.real(), y = b.real();
  const double result = operation == Operation::add ? x + y : operation == Operation::multiply ? x * y : std::pow(x, y);
  if (!std::isfinite(result)) return refuse("ERR result is not a number");
  return Document::real(result);
}

// In RESP3, RedisJSON has an array of numbers for both kinds of path. All other replies are JSON text.
template <class ResultOf>
Result<> reply_with_numbers(Call& call, Selection& selection, const ResultOf& result_of) {
  const bool resp3 = call.reply.protocol() == 3 && !answers_like_valkey(call);
  if (resp3 || selection.legacy) {
    selection.legacy = !resp3;
    const auto write = resp3 ? write_resp : write_text;
    return reply_to_matches(call, selection, kNumberWrite, [&](View old) { write(call.reply, result_of(old).root()); });
  }
  std::string text = "[";
  for (size_t i = 0; i < selection.matches.size(); ++i) {
    const View old = selection.matches.value(i);
    if (i > 0) text += ',';
    json::append_text(text, old.is_number() ? result_of(old).root() : View());
  }
  text += ']';
  call.reply.own_bulk(std::move(text));
  return {};
}

Result<> change_numbers(Call& call, Operation operation) {
  auto selection = select_to_write(call, call.args[2]);
  if (!selection) return std::unexpected(selection.error());
  const Targets targets = targets_of(selection->matches, kNumberWrite.accepts);
  const auto operand = parse_value(call, call.args[3]);
  size_t memory = 0;
  bool needs_results = false;  // A replica's pow() may round differently, and it would refuse an overflow.
  for (const Target& target : targets) {
    if (!operand) return std::unexpected(operand.error());
    if (!operand->root().is_number()) return refuse("bad input number");
    const auto result = calculate(call, operation, target.value, operand->root());
    if (!result) return std::unexpected(result.error());
    memory += result->root().memory_bytes();
    const bool of_integers = target.value.kind() == Kind::integer && operand->root().kind() == Kind::integer;
    needs_results |= result->root().kind() == Kind::real && (of_integers || operation == Operation::power);
  }
  const auto result_of = [&](View old) { return *calculate(call, operation, old, operand->root()); };
  const auto growth = [&] {
    int64_t bytes = 0;
    for (const Target& target : targets) bytes += text_bytes(result_of(target.value).root()) - text_bytes(target.value);
    return bytes;
  };
  if (auto fits = check_growth(call, *selection->root, memory, growth); !fits) return fits;
  if (auto replied = reply_with_numbers(call, *selection, result_of); !replied) return replied;
  edit_targets(call, selection->place, targets, [&](Document& document, json::Location location) {
    document.replace(location, result_of(document.at(location)).root());
    return true;
  });
  if (needs_results) propagate_as_sets(call, call.args[1], targets);
  if (!targets.empty()) notify_write(call, call.args[1]);
  return {};
}

Result<> json_numincrby(Call& call) { return change_numbers(call, Operation::add); }
Result<> json_nummultby(Call& call) { return change_numbers(call, Operation::multiply); }
Result<> json_numpowby(Call& call) { return change_numbers(call, Operation::power); }

constexpr CommandRow kNumberRows[] = {
    write_row<json_numincrby>("json.numincrby", 4, kGrows, kUpdates),
    write_row<json_nummultby>("json.nummultby", 4, kGrows, kUpdates),
    write_row<json_numpowby>("json.numpowby", 4, kGrows, kUpdates),
};

constexpr std::string_view kNumberReference = R"(
json.numincrby key path value:double
  Adds a number to the numbers at a path
  O(N), where N is the number of values that the path visits
json.nummultby key path value:double
  Multiplies the numbers at a path by a number
  O(N), where N is the number of values that the path visits
json.numpowby key path value:double
  Raises the numbers at a path to a power
  O(N), where N is the number of values that the path visits
)";

}  // namespace

void add_number_commands(CommandTable& table) { table.add(kNumberRows, kNumberReference); }

}  // namespace holdfast::node::json_commands
