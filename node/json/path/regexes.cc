#include "node/json/path/regexes.h"

#include <re2/re2.h>

#include <utility>

#include "node/json/path/regex_syntax.h"
#include "node/json/text.h"

namespace holdfast::node::json {

Regexes::Compiled Regexes::compile(std::string_view pattern, bool i_regexp, PathBudget& budget) {
  constexpr size_t kMaxBytes = 8192, kMaxStates = 8192, kMaxInstructions = 100'000;
  const auto too_large = [&] {
    budget.refuse("a regular expression in the JSON path is too large");
    return Compiled();
  };
  if (pattern.size() > kMaxBytes) return too_large();
  if (!budget.spend(500 + 4 * pattern.size())) return {};
  const std::optional<RegexSize> size = measure_regex(pattern);
  if (!size) return {};
  if (size->states > kMaxStates || size->instructions > kMaxInstructions) return too_large();
  // RE2 takes quadratic time to compile a sequence of optional items, such as a{0,999}a{0,999}.
  if (!budget.spend(20 * size->instructions + size->states * size->states / 24)) return {};
  const std::optional<std::string> text = i_regexp ? translate_i_regexp(pattern) : std::string(pattern);
  if (!text) return {};

  RE2::Options options;
  options.set_log_errors(false);
  options.set_never_capture(true);
  options.set_max_mem(4 << 20);
  auto regex = std::make_shared<const RE2>(*text, options);
  if (regex->error_code() == RE2::ErrorPatternTooLarge || regex->error_code() == RE2::ErrorRepeatSize)
    return too_large();
  if (!regex->ok()) return {};
  return {std::move(regex), size->states};
}

bool Regexes::test(PathParts::Operator op, std::string_view subject, std::string_view pattern, PathBudget& budget) {
  constexpr size_t kMaxCached = 32;
  if (!budget.spend_on_bytes(pattern.size())) return false;
  const bool i_regexp = op != PathParts::Operator::regex;
  auto& cache = i_regexp ? i_regexps_ : others_;
  auto entry = cache.find(pattern);
  if (entry == cache.end()) {
    if (cache.size() == kMaxCached) cache.erase(cache.begin());
    entry = cache.emplace(pattern, compile(unescape(pattern, scratch_), i_regexp, budget)).first;
  }
  const auto& [regex, states] = entry->second;
  // In the worst case, RE2 advances every state for every byte.
  if (!regex || !budget.spend(4) || !budget.spend_on_bytes((subject.size() + 1) * (states + 1))) return false;
  const std::string_view text = unescape(subject, scratch_);
  const RE2::Anchor anchor = op == PathParts::Operator::match ? RE2::ANCHOR_BOTH : RE2::UNANCHORED;
  return regex->Match({text.data(), text.size()}, 0, text.size(), anchor, nullptr, 0);
}

}  // namespace holdfast::node::json
