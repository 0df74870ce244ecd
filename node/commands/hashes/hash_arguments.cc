#include "node/commands/hashes/hash_arguments.h"

#include "common/base/text.h"

namespace holdfast::node {
namespace {

std::nullopt_t refuse_arguments(Call& call, std::string_view error) {
  call.reply.error(error);
  return std::nullopt;
}

enum class OptionRead : uint8_t { taken, unknown, refused };

// Reads the arguments from `first` on: the clause with the fields, each of which takes `step` arguments, and the options
// around it. `read_option(at)` reads one option and leaves `at` on its last argument.
template <class ReadOption>
std::optional<FieldWords> read_fields_and_options(Call& call, size_t first, size_t step, std::string_view bad_count,
                                                  const ReadOption& read_option) {
  constexpr std::string_view kTooFew = "ERR wrong number of arguments";
  std::optional<FieldWords> fields;
  for (size_t at = first; at < call.argc(); ++at) {
    if (!iequals(call.args[at], "FIELDS")) {
      const OptionRead read = read_option(at);
      if (read == OptionRead::taken) continue;
      if (read == OptionRead::unknown) call.reply.error(fmt::format("ERR unknown argument: {}", call.args[at]));
      return std::nullopt;
    }
    if (fields) return refuse_arguments(call, "ERR FIELDS keyword specified multiple times");
    if (at + 1 == call.argc()) return refuse_arguments(call, kTooFew);
    const auto count = read_integer_in(call, call.args[at + 1], 1, INT32_MAX, bad_count);
    if (!count) return std::nullopt;
    fields = FieldWords{.first = at + 2, .count = static_cast<size_t>(*count), .step = step};
    if (fields->count * step > call.argc() - fields->first) return refuse_arguments(call, kTooFew);
    at += 1 + fields->count * step;
  }
  if (!fields) return refuse_arguments(call, "ERR missing FIELDS argument");
  return fields;
}

// Reads the arguments of HSETEX if `sets`, and otherwise those of HGETEX.
std::optional<FieldOptions> read_field_options(Call& call, bool sets) {
  const std::string_view keep_word = sets ? "KEEPTTL" : "PERSIST";
  FieldOptions options;
  std::string_view time;
  const auto refuse = [&](std::string_view error) {
    call.reply.error(error);
    return OptionRead::refused;
  };
  const auto refuse_second_expiry = [&] {
    return refuse(fmt::format("ERR Only one of EX, PX, EXAT, PXAT or {} arguments can be specified", keep_word));
  };
  const auto read_option = [&](size_t& at) {
    const std::string_view word = call.args[at];
    if (const auto unit = expiry_unit(word)) {
      if (options.keep || !may_replace_expiry(call, options.unit, *unit)) return refuse_second_expiry();
      if (at + 1 == call.argc()) return refuse("ERR missing expire time");
      options.unit = unit;
      time = call.args[++at];
    } else if (iequals(word, keep_word)) {
      if (options.unit) return refuse_second_expiry();
      options.keep = true;
    } else if (sets && (iequals(word, "FNX") || iequals(word, "FXX"))) {
      (iequals(word, "FNX") ? options.fnx : options.fxx) = true;
      if (options.fnx && options.fxx) return refuse("ERR Only one of FXX or FNX arguments can be specified");
    } else if (sets && (iequals(word, "NX") || iequals(word, "XX"))) {
      (iequals(word, "NX") ? options.nx : options.xx) = true;
      if (options.nx && options.xx) return refuse(kSyntaxError);
    } else {
      return OptionRead::unknown;
    }
    return OptionRead::taken;
  };
  const auto fields = read_fields_and_options(call, 2, sets ? 2 : 1, "ERR invalid number of fields", read_option);
  if (!fields) return std::nullopt;
  options.fields = *fields;
  if (options.unit) {
    const auto expires_ms = read_field_expiry(call, time, *options.unit);
    if (!expires_ms) return std::nullopt;
    options.expires_ms = *expires_ms;
  }
  return options;
}

}  // namespace

std::optional<int64_t> read_field_expiry(Call& call, std::string_view text, ExpiryUnit unit) {
  constexpr int64_t kMax = (int64_t{1} << 46) - 1;
  const auto given = read_integer_in(call, text, INT64_MIN, INT64_MAX, kNotInteger);
  if (!given) return std::nullopt;
  if (*given < 0) {
    call.reply.error("ERR invalid expire time, must be >= 0");
    return std::nullopt;
  }
  const bool seconds = unit == ExpiryUnit::ex || unit == ExpiryUnit::exat;
  const bool relative = unit == ExpiryUnit::ex || unit == ExpiryUnit::px;
  const int64_t base = relative ? call.now_ms() : 0;
  if (*given <= (seconds ? kMax / 1000 : kMax)) {
    const int64_t milliseconds = seconds ? *given * 1000 : *given;
    if (milliseconds <= kMax - base) return base + milliseconds;
  }
  if (call.origin != Origin::client) return kMax;  // a primary or log of Valkey, which takes later times
  call.reply.error(fmt::format("ERR invalid expire time in '{}' command", call.command.name));
  return std::nullopt;
}

std::optional<FieldWords> read_fields(Call& call) {
  // Valkey accepts and propagates any argument in the place of FIELDS.
  if (call.origin == Origin::client && !iequals(call.args[2], "FIELDS")) {
    return refuse_arguments(call, "ERR Mandatory argument FIELDS is missing or not at the right position");
  }
  const auto count =
      read_integer_in(call, call.args[3], 1, INT64_MAX, "ERR Number of fields must be a positive integer");
  if (!count) return std::nullopt;
  if (static_cast<size_t>(*count) != call.argc() - 4) {
    return refuse_arguments(call, "ERR The `numfields` parameter must match the number of arguments");
  }
  return FieldWords{.first = 4, .count = call.argc() - 4, .step = 1};
}

std::optional<FieldWords> read_expire_arguments(Call& call, ExpiryConditions& conditions) {
  const auto fields = read_fields_and_options(
      call, 3, 1, "ERR Parameter `numFields` should be greater than 0",
      [&](size_t at) { return conditions.add(call.args[at]) ? OptionRead::taken : OptionRead::unknown; });
  if (fields && conditions.conflict()) return refuse_arguments(call, "ERR Multiple condition flags specified");
  return fields;
}

std::optional<FieldOptions> read_hgetex_arguments(Call& call) { return read_field_options(call, false); }

std::optional<FieldOptions> read_hsetex_arguments(Call& call) { return read_field_options(call, true); }

}  // namespace holdfast::node
