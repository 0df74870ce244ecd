#include "node/commands/support/scan_options.h"

#include <charconv>
#include <string>
#include <vector>

#include "common/base/text.h"
#include "node/commands/support/arguments.h"
#include "node/commands/support/working_memory.h"
#include "node/engine/node.h"

namespace holdfast::node {

bool ScanOptions::matches(std::string_view name) const { return !pattern || glob_match(*pattern, name); }

bool parse_scan_cursor(Call& call, std::string_view text, ScanOptions& options) {
  // A sign is read as strtoul does, and an empty cursor is 0, as in Redis 7.0.
  constexpr int kRefusesOddCursors = 0x070400;
  const bool empty = text.empty();
  const bool negative = text.starts_with('-');
  if (negative || text.starts_with('+')) text.remove_prefix(1);
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), options.cursor);
  const bool malformed = !empty && (error != std::errc() || end != text.data() + text.size());
  const bool odd = empty || (negative && options.cursor != 0);
  if (malformed || (odd && call.node.config().answers_as >= kRefusesOddCursors)) {
    call.reply.error("ERR invalid cursor");
    return false;
  }
  if (negative) options.cursor = 0 - options.cursor;
  return true;
}

bool parse_scan_options(Call& call, size_t first, ScanOf what, ScanOptions& options) {
  for (size_t i = first; i < call.argc(); ++i) {
    const bool has_value = i + 1 < call.argc();
    if (has_value && iequals(call.args[i], "COUNT")) {
      const auto count = read_integer(call, call.args[++i]);
      if (!count) return false;
      options.count = *count;
    } else if (has_value && iequals(call.args[i], "MATCH")) {
      options.pattern = call.args[++i];
    } else if (has_value && what == ScanOf::keys && iequals(call.args[i], "TYPE")) {
      options.type = call.args[++i];
    } else if ((what == ScanOf::hash && iequals(call.args[i], "NOVALUES")) ||
               (what == ScanOf::sorted_set && iequals(call.args[i], "NOSCORES"))) {
      options.names_only = true;
    } else {
      call.reply.error(iequals(call.args[i], "NOVALUES") ? "ERR NOVALUES option can only be used in HSCAN"
                                                         : kSyntaxError);
      return false;
    }
    if (options.count < 1) {
      call.reply.error(kSyntaxError);
      return false;
    }
  }
  if (options.pattern == "*") options.pattern.reset();
  return true;
}

void reply_empty_scan(Call& call) {
  call.reply.array(2);
  call.reply.bulk("0");
  call.reply.array(0);
}

void reply_scan(Call& call, const ScanOptions& options, bool pairs, const ScanStep& step) {
  std::vector<std::string> found;
  int64_t seen = 0;
  const auto visit = [&](std::string_view element, std::string_view second) {
    ++seen;
    if (!options.matches(element)) return;
    if (claim_element(call, element, found)) found.emplace_back(element);
    if (pairs && !options.names_only && claim_element(call, second, found)) found.emplace_back(second);
  };
  uint64_t cursor = options.cursor;
  for (int64_t buckets = 0; buckets < options.most_buckets(); ++buckets) {
    cursor = step(cursor, visit);
    if (cursor == 0 || seen >= options.count) break;
  }
  call.reply.array(2);
  call.reply.bulk(fmt::format_int(cursor).str());
  call.reply.array(found.size());
  for (const auto& text : found) call.reply.bulk(text);
}

}  // namespace holdfast::node
