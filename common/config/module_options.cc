#include "common/config/module_options.h"

#include <algorithm>
#include <string_view>

namespace holdfast::config {

namespace {

struct ModuleLibrary {
  std::string_view file;
  std::string_view missing = {};    // the warning about what is not built in
  std::string_view arguments = {};  // the warning about arguments after the path
};

constexpr std::string_view kMissingModule =
    "Holdfast loads no modules, so this module's commands are missing and its keys cannot be loaded";
constexpr std::string_view kIgnoredJsonArguments = "JSON is built in, and the module's arguments are ignored";

constexpr ModuleLibrary kModuleLibraries[] = {
    {.file = "rejson.so", .arguments = kIgnoredJsonArguments},
    {.file = "librejson.so", .arguments = kIgnoredJsonArguments},
    {.file = "libjson.so", .arguments = kIgnoredJsonArguments},
    {.file = "redisbloom.so",
     .missing = "Bloom filters are built in, but cuckoo filters, count-min sketches, top-k and t-digests are not",
     .arguments =
         "The module's arguments are ignored; set bf-error-rate, bf-initial-size and bf-expansion-factor instead"},
    {.file = "redisearch.so", .missing = kMissingModule},
    {.file = "redistimeseries.so", .missing = kMissingModule},
};

// The short prefixes are spelt out, so that a misspelt tls-port remains an error.
constexpr const char* kBundledOptions[] = {"cf-bucket-size",      "cf-expansion-factor",     "cf-initial-size",
                                           "cf-max-expansions",   "cf-max-iterations",       "search-*",
                                           "ts-chunk-size-bytes", "ts-compaction-policy",    "ts-duplicate-policy",
                                           "ts-encoding",         "ts-ignore-max-time-diff", "ts-ignore-max-val-diff",
                                           "ts-num-threads",      "ts-retention-policy"};

const ModuleLibrary* find_module_library(std::string_view path) {
  const auto* found = std::ranges::find(kModuleLibraries, path.substr(path.rfind('/') + 1), &ModuleLibrary::file);
  return found == std::end(kModuleLibraries) ? nullptr : found;
}

std::string module_caveat(const Words& words) {
  const ModuleLibrary* library = find_module_library(words[0]);
  if (library == nullptr) return {};
  if (words.size() == 1 || library->arguments.empty()) return std::string(library->missing);
  return fmt::format("{}{}{}", library->missing, library->missing.empty() ? "" : ". ", library->arguments);
}

Result<> check_module(const Words& words) {
  if (words.empty()) return fail("wrong number of arguments");
  if (find_module_library(words[0]) != nullptr) return {};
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

void add_valkey_json_rows(Registry& registry) {
  const std::string help = "An option of valkey-json.";
  registry.ignore("json.max-document-size", kMutable, help).caveat([](const Words& words) {
    return std::string(parse_memory(words[0]) == uint64_t{0}
                           ? ""
                           : "Holdfast ignores this limit, so a document's text can grow to proto-max-bulk-len");
  });
  registry.ignore("json.max-path-limit", kMutable, help).caveat([](const Words& words) {
    constexpr std::string_view kValkeyDefault = "128";
    return std::string(words[0] == kValkeyDefault ? ""
                                                  : "Holdfast ignores this limit, and allows 127 levels of nesting");
  });
  add_module_directive(registry, "json.*", kNoEffect, [](const Words&) { return Result<>(); }, help);
}

}  // namespace

void add_module_rows(Registry& registry) {
  add_module_directive(registry, "loadmodule", kMutable, check_module, "Loads a module in Redis.")
      .caveat(module_caveat);
  add_valkey_json_rows(registry);
  for (const char* name : kBundledOptions) {
    add_module_directive(
        registry, name, kNoEffect, [](const Words&) { return Result<>(); },
        "An option of a module that comes with Redis 8.");
  }
}

}  // namespace holdfast::config
