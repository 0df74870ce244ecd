#include "common/config/module_options.h"

#include <algorithm>
#include <string_view>

namespace holdfast::config {

namespace {

constexpr std::string_view kBundledModules[] = {"redisbloom.so", "redisearch.so", "redistimeseries.so", "rejson.so"};

// The short prefixes are spelt out, so that a misspelt tls-port remains an error.
constexpr const char* kBundledOptions[] = {"bf-error-rate",       "bf-expansion-factor",     "bf-initial-size",
                                           "cf-bucket-size",      "cf-expansion-factor",     "cf-initial-size",
                                           "cf-max-expansions",   "cf-max-iterations",       "search-*",
                                           "ts-chunk-size-bytes", "ts-compaction-policy",    "ts-duplicate-policy",
                                           "ts-encoding",         "ts-ignore-max-time-diff", "ts-ignore-max-val-diff",
                                           "ts-num-threads",      "ts-retention-policy"};

Result<> check_module(const Words& words) {
  if (words.empty()) return fail("wrong number of arguments");
  const std::string_view file = std::string_view(words[0]).substr(words[0].rfind('/') + 1);
  if (std::ranges::find(kBundledModules, file) != std::end(kBundledModules)) return {};
  return fail("loadmodule is not supported: Holdfast loads no modules");
}

// Adds a directive of config files that stores nothing.
Option& add_module_directive(Registry& registry, std::string name, Flags flags, Result<> (*check)(const Words&),
                             std::string help) {
  static std::monostate nothing;
  return registry.custom<std::monostate>(
      std::move(name), nothing,
      {.parse = [check](std::monostate&, const Words& words, size_t) { return check(words); },
       .get = [](const std::monostate&) { return std::string(); },
       .lines = [](const std::monostate&) { return std::vector<Option::Line>(); }},
      flags | kNoCommand | kPreserve | kHidden | kRaw, std::move(help));
}

}  // namespace

void add_module_rows(Registry& registry) {
  add_module_directive(registry, "loadmodule", kMutable, check_module, "Loads a module in Redis.")
      .caveat([](const Words&) {
        return std::string(
            "Holdfast loads no modules, so this module's commands are missing and its keys cannot be loaded");
      });
  for (const char* name : kBundledOptions) {
    add_module_directive(
        registry, name, kNoEffect, [](const Words&) { return Result<>(); },
        "An option of a module that comes with Redis 8.");
  }
}

}  // namespace holdfast::config
