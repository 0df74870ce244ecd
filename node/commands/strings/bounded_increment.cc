// INCREX: adds to a number within bounds, and sets its expiry with the same command.
#include <algorithm>
#include <cmath>
#include <limits>
#include <utility>

#include "common/base/text.h"
#include "node/commands/support/arguments.h"
#include "node/commands/support/at_site.h"
#include "node/commands/support/expiry_options.h"
#include "node/engine/node.h"

namespace holdfast::node {
namespace {

struct IncrexOptions {
  std::optional<std::string_view> by, low, high;
  bool floating = false, saturate = false, persist = false, only_without_expiry = false;
  std::optional<ExpiryUnit> unit;
  std::string_view expiry;
};

// Returns false if the syntax is wrong.
bool parse_increx(std::span<const std::string_view> args, IncrexOptions& options) {
  for (size_t i = 0; i < args.size(); ++i) {
    const std::string_view word = args[i];
    const auto once = [](bool& flag) { return !std::exchange(flag, true); };
    const auto operand = [&](std::optional<std::string_view>& to) {
      if (to || i + 1 == args.size()) return false;
      to = args[++i];
      return true;
    };
    if (iequals(word, "BYINT") || iequals(word, "BYFLOAT")) {
      options.floating = iequals(word, "BYFLOAT");
      if (!operand(options.by)) return false;
    } else if (iequals(word, "LBOUND")) {
      if (!operand(options.low)) return false;
    } else if (iequals(word, "UBOUND")) {
      if (!operand(options.high)) return false;
    } else if (iequals(word, "SATURATE")) {
      if (!once(options.saturate)) return false;
    } else if (iequals(word, "ENX")) {
      if (!once(options.only_without_expiry)) return false;
    } else if (iequals(word, "PERSIST")) {
      if (options.unit || !once(options.persist)) return false;
    } else if (const auto unit = expiry_unit(word)) {
      if (options.unit || options.persist || i + 1 == args.size()) return false;
      options.unit = unit;
      options.expiry = args[++i];
    } else {
      return false;
    }
  }
  return !options.persist || !options.only_without_expiry;
}

template <class Number>
struct Increase {
  Number least, most, amount, result;
  std::string text;  // of the result
};

// What INCREX does with integers and with decimal numbers, which the two structures describe.
struct Integers {
  using Number = int64_t;
  static constexpr std::string_view kEvent = "incrby", kWrong = kNotInteger, kKind = "an integer or out of range";
  static constexpr Number kMin = std::numeric_limits<int64_t>::min(), kMax = std::numeric_limits<int64_t>::max();
  static std::optional<Number> parse(std::string_view text) { return parse_int64(text); }
  static __int128 sum(Number a, Number b) { return static_cast<__int128>(a) + b; }
  // Wraps around, as the difference of the ends of the range does.
  static Number difference(Number a, Number b) {
    return static_cast<Number>(static_cast<uint64_t>(a) - static_cast<uint64_t>(b));
  }
  static Value value(Number number, std::string_view) { return Value::integer(number); }
  static std::string text(Number number) { return fmt::format_int(number).str(); }
  static void reply(Call& call, Number number, std::string_view) { call.reply.integer(number); }
  static void record(Call& call, Increase<Number>& increase) {
    call.cells->add_integer(call.args[1], sites::kStringCell, increase.amount, increase.result);
  }
};

struct Decimals {
  using Number = long double;
  static constexpr std::string_view kEvent = "incrbyfloat", kWrong = kNotFloat, kKind = "a valid float";
  static constexpr Number kMin = std::numeric_limits<Number>::lowest(), kMax = std::numeric_limits<Number>::max();
  static std::optional<Number> parse(std::string_view text) { return parse_long_double(text); }
  static Number sum(Number a, Number b) { return a + b; }
  static Number difference(Number a, Number b) { return a - b; }
  static Value value(Number, const std::string& text) { return Value::raw_string(text); }
  static std::string text(Number number) { return format_long_double(number); }
  static void reply(Call& call, Number, std::string_view text) {
    if (call.reply.protocol() != 3) return call.reply.bulk(text);
    call.reply.raw(fmt::format(",{}\r\n", text));  // with more digits than a double has
  }
  // A site rounds differently, which must not take the result beyond a bound.
  static void record(Call& call, Increase<Number>& increase) {
    const auto total = call.cells->add_real(call.args[1], sites::kStringCell, increase.amount, increase.result);
    const auto number = total ? parse(*total) : std::nullopt;
    if (number && *number >= increase.least && *number <= increase.most) {
      increase.text = *total;
    } else {
      call.cells->put_value(call.args[1], CellType::string);
    }
  }
};

template <class Kind>
std::optional<typename Kind::Number> read_number(Call& call, std::optional<std::string_view> given,
                                                 typename Kind::Number fallback, std::string_view name) {
  if (!given) return fallback;
  const auto number = Kind::parse(*given);
  if (!number) call.reply.error(fmt::format("ERR {} is not {}", name, Kind::kKind));
  return number;
}

// Writes a number that is within the bounds, with its expiry.
template <class Kind>
void store(Call& call, const Entry* entry, Increase<typename Kind::Number>& increase, const IncrexOptions& options,
           int64_t expires_ms) {
  const std::string_view key = call.args[1];
  const bool expires = entry != nullptr && entry->expires_at().has_value();
  const bool set_expiry = options.unit && !(options.only_without_expiry && expires);
  if (set_expiry && already_expired(call, expires_ms)) {
    if (entry == nullptr) return;
    const bool lazily = call.node.config().lazyfree_expire;
    call.keys.erase(call.db(), key, free_mode(lazily));
    call.notify(kNotifyGeneric, "del", key);
    return call.rewrite({delete_command(lazily), key});
  }
  if (call.cells != nullptr) {
    Kind::record(call, increase);
    if (set_expiry) call.cells->set_expiry(key, from_unix_ms(expires_ms));
    if (options.persist) call.cells->set_expiry(key, std::nullopt);
  }
  const std::string& text = increase.text;
  if (set_expiry) {
    call.keys.set(call.db(), key, Kind::value(increase.result, text), from_unix_ms(expires_ms));
    call.rewrite({"SET", key, text, "PXAT", fmt::format_int(expires_ms).c_str()});
  } else {
    call.keys.set(call.db(), key, Kind::value(increase.result, text),
                  options.persist ? Keyspace::Expiry::clear : Keyspace::Expiry::keep);
    options.persist ? call.rewrite({"SET", key, text}) : call.rewrite({"SET", key, text, "KEEPTTL"});
  }
  call.notify(kNotifyString, Kind::kEvent, key);
  if (set_expiry) call.notify(kNotifyGeneric, "expire", key);
  if (options.persist && expires) call.notify(kNotifyGeneric, "persist", key);
}

template <class Kind>
void increase(Call& call, const IncrexOptions& options) {
  using Number = typename Kind::Number;
  const auto by = read_number<Kind>(call, options.by, 1, "Increment");
  if (!by) return;
  if (options.floating && std::isinf(static_cast<long double>(*by))) {
    return call.reply.error("ERR BYFLOAT increment cannot be Infinity");
  }
  const auto low = read_number<Kind>(call, options.low, Kind::kMin, "LBOUND");
  if (!low) return;
  const auto high = read_number<Kind>(call, options.high, Kind::kMax, "UBOUND");
  if (!high) return;
  if (*low > *high) return call.reply.error("ERR LBOUND can't be greater than UBOUND");
  if (options.only_without_expiry && !options.unit) return call.reply.error("ERR ENX flag requires an expiration");
  int64_t expires_ms = 0;
  if (options.unit) {
    const auto expiry = read_expiry(call, options.expiry, *options.unit);
    if (!expiry) return;
    expires_ms = *expiry;
  }
  const Entry* entry = call.keys.find(call.db(), call.args[1]);
  if (!string_or_none(call, entry)) return;
  Number old = 0;
  if (entry != nullptr) {
    Value::Scratch scratch;
    const auto parsed = Kind::parse(entry->bytes(scratch));
    if (!parsed) return call.reply.error(Kind::kWrong);
    if (std::isinf(static_cast<long double>(*parsed))) return call.reply.error("ERR value cannot be Infinity");
    old = *parsed;
  }
  const auto sum = Kind::sum(old, *by);
  const Number least = std::max(*low, Kind::kMin), most = std::min(*high, Kind::kMax);
  Number result = old;
  if (sum >= least && sum <= most) {
    result = static_cast<Number>(sum);
  } else if (options.saturate) {
    result = sum < least ? least : most;
  }
  const bool stored = options.saturate || (sum >= least && sum <= most);
  Increase<Number> made{least, most, Kind::difference(result, old), result, Kind::text(result)};
  if (stored) store<Kind>(call, entry, made, options, expires_ms);
  call.reply.array(2);
  Kind::reply(call, result, made.text);
  Kind::reply(call, made.amount, Kind::text(made.amount));
}

void increx(Call& call) {
  IncrexOptions options;
  if (!parse_increx(call.args.subspan(2), options)) return call.reply.error(kSyntaxError);
  options.floating ? increase<Decimals>(call, options) : increase<Integers>(call, options);
}

using namespace command;  // flags

constexpr CommandRow kBoundedIncrementRows[] = {
    {{.name = "increx",
      .arity = -2,
      .flags = kWrite | kDenyOom | kFast | kRecent,
      .keys = {1, 1, 1, kKeyRW | kKeyAccess | kKeyUpdate},
      .categories = kString,
      .group = "string",
      .since = "8.8.0"},
     increx},
};

constexpr std::string_view kBoundedIncrementReference = R"(
increx key [increment=(BYINT byint:integer | BYFLOAT byfloat:double)] [LBOUND lbound] [UBOUND ubound] [SATURATE] [expiration=(EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST)] [ENX]
  Increments a number within bounds, and optionally sets its expiry. Returns the new value and the increment applied
)";

}  // namespace

void add_bounded_increment_commands(CommandTable& table) {
  table.add(kBoundedIncrementRows, kBoundedIncrementReference);
}

}  // namespace holdfast::node
