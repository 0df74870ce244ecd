#include "node/json/path/regexes.h"

#include <re2/re2.h>

#include <algorithm>

#include "node/json/path/regex_syntax.h"
#include "node/json/text.h"

namespace holdfast::node::json {
namespace {

constexpr size_t kMaxRegexBytes = 8192, kMaxRegexStates = 8192, kMaxRegexInstructions = 400'000;
constexpr const char* kRegexTooLarge = "a regular expression in the JSON path is too large";
constexpr const char* kRegexUnsupported = "a regular expression in the JSON path has unsupported syntax";

// After any other error, the pattern may be valid in RedisJSON.
bool is_invalid_everywhere(RE2::ErrorCode code) {
  return code == RE2::ErrorMissingBracket || code == RE2::ErrorTrailingBackslash || code == RE2::ErrorRepeatArgument;
}

}  // namespace

Regexes::Compiled Regexes::compile(std::string pattern, bool i_regexp) {
  if (pattern.size() > kMaxRegexBytes) return {.refusal = kRegexTooLarge};
  Compiled result{.steps = 500 + 4 * pattern.size(), .memory = 512 << 10};
  if (!i_regexp) rewrite_word_search(pattern);
  const std::optional<RegexSize> size = measure_regex(pattern);
  if (!size) return result;
  if (size->states > kMaxRegexStates || size->instructions > kMaxRegexInstructions) return {.refusal = kRegexTooLarge};
  result.states = size->states;
  // RE2 takes quadratic time to compile a sequence of optional items, such as a{0,999}a{0,999}.
  result.steps += 20 * size->instructions + size->states * size->states / 24;
  // RE2 needs the first amount to compile at all, and the second for its fast matcher, which very large patterns go without.
  result.memory += 64 * size->instructions + std::min<size_t>(600 * size->instructions, 6 << 20);
  const std::optional<Re2Pattern> translated = i_regexp ? translate_i_regexp(pattern) : translate_rust_regex(pattern);
  if (!translated) return i_regexp ? result : Compiled{.refusal = kRegexUnsupported};
  result.needs_ascii = translated->needs_ascii;

  RE2::Options options;
  options.set_log_errors(false);
  options.set_never_capture(true);
  options.set_max_mem(static_cast<int64_t>(result.memory));
  auto regex = std::make_shared<const RE2>(translated->text, options);
  if (regex->ok()) {
    result.regex = std::move(regex);
  } else if (regex->error_code() == RE2::ErrorPatternTooLarge || regex->error_code() == RE2::ErrorRepeatSize) {
    result.refusal = kRegexTooLarge;
  } else if (!i_regexp && !is_invalid_everywhere(regex->error_code())) {
    result.refusal = kRegexUnsupported;
  }
  return result;
}

// Compiling a Unicode class such as \w takes about a millisecond, so each thread caches up to 128 patterns.
struct Regexes::Cache {
  std::map<std::pair<std::string, bool>, Compiled> patterns;
  size_t memory = 0;

  static Cache& of_thread() {
    thread_local Cache cache;
    return cache;
  }
};

bool Regexes::drop_cache() {
  Cache& cache = Cache::of_thread();
  if (cache.patterns.empty()) return false;
  cache = {};
  return true;
}

Regexes::Compiled Regexes::load(PathParts::Operator op, std::string_view pattern, PathBudget& budget) {
  constexpr size_t kMaxCachedMemory = 64 << 20;
  auto& [cache, cached_memory] = Cache::of_thread();
  if (budget.refusal() != nullptr) return {};
  std::pair key(std::string(unescape(pattern, scratch_)), op != PathParts::Operator::regex);
  if (const auto entry = cache.find(key); entry != cache.end()) return entry->second;
  Compiled compiled = compile(key.first, key.second);
  if (compiled.refusal != nullptr) {
    budget.refuse(compiled.refusal);
    return {};
  }
  cached_memory += compiled.memory;
  if (cached_memory > kMaxCachedMemory) {
    cache.clear();
    cached_memory = compiled.memory;
  }
  cache.emplace(std::move(key), compiled);
  return compiled;
}

void Regexes::prepare(const PathParts& parts, PathBudget& budget) {
  constexpr size_t kMaxPatterns = 256, kMaxSteps = 12'000'000;
  size_t steps = 0;
  bool reads_patterns = false;
  for (const PathParts::Expression& call : parts.regex_tests) {
    const PathParts::Expression& operand = parts.expressions[call.right];
    if (operand.op != PathParts::Operator::literal) {
      reads_patterns = true;
    } else if (const View pattern = parts.literals[operand.left].root(); pattern.kind() == Kind::string) {
      const Compiled& compiled = from_path_[call.right] = load(call.op, pattern.escaped(), budget);
      matching_.allow_per_byte(1 + compiled.states / 8);
      steps += compiled.steps;
    }
    if (from_path_.size() > kMaxPatterns || steps > kMaxSteps) {
      budget.refuse("the JSON path has too many regular expressions of this size");
    }
  }
  if (reads_patterns) matching_.allow_per_byte(kMaxRegexStates / 8);
}

const Regexes::Compiled& Regexes::find(const PathParts::Expression& call, std::string_view pattern,
                                       PathBudget& budget) {
  constexpr size_t kMaxKept = 32;
  if (const auto entry = from_path_.find(call.right); entry != from_path_.end()) return entry->second;
  budget.spend_on_bytes(pattern.size());
  const std::pair key(call.op, pattern);
  if (const auto entry = from_document_.find(key); entry != from_document_.end()) return entry->second;
  if (from_document_.size() == kMaxKept) from_document_.erase(from_document_.begin());
  const Compiled& compiled = from_document_[key] = load(call.op, pattern, budget);
  if (!matching_.spend(compiled.steps)) budget.refuse(matching_.refusal());
  return compiled;
}

bool Regexes::test(const PathParts::Expression& call, std::string_view subject, std::string_view pattern,
                   PathBudget& budget) {
  const Compiled& compiled = find(call, pattern, budget);
  if (!compiled.regex || !budget.spend(4)) return false;
  // In the worst case, RE2 advances every state for every byte.
  if (!matching_.spend_on_bytes((subject.size() + 1) * (compiled.states + 1)))
    return budget.refuse(matching_.refusal());
  if (compiled.needs_ascii && std::ranges::any_of(subject, [](char c) { return (c & 0x80) != 0; })) {
    return budget.refuse(R"(this use of \b or \B in the JSON path is not supported for text that is not ASCII)");
  }
  const std::string_view text = unescape(subject, scratch_);
  const RE2::Anchor anchor = call.op == PathParts::Operator::match ? RE2::ANCHOR_BOTH : RE2::UNANCHORED;
  return compiled.regex->Match({text.data(), text.size()}, 0, text.size(), anchor, nullptr, 0);
}

}  // namespace holdfast::node::json
