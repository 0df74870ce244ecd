#include "common/config/environment.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

#include "common/base/text.h"
#include "common/config/option.h"
#include "common/config/tokenizer.h"

namespace holdfast::config {

namespace {

constexpr std::string_view kEmptyValue = "\"\"";

// Kubernetes and Docker define NAME_PORT=tcp://address:port for each Service or link, such as holdfast or holdfast-http.
bool is_service_link(std::string_view name, std::string_view value) {
  return name.ends_with("_PORT") && (value.starts_with("tcp://") || value.starts_with("udp://"));
}

// Unlike Registry::find(), this passes over the rows that stand for a whole family of names.
const Option* option_named(const Registry& registry, const std::string& name) {
  const Option* option = registry.find(name);
  return option != nullptr && !option->name().ends_with('*') ? option : nullptr;
}

// Returns whether two names differ by at most one letter or one swap, apart from their dashes. This is stricter than
// Registry::did_you_mean(), because most unknown variables are not meant to be options.
bool is_misspelling(std::string a, std::string b) {
  constexpr size_t kMinLength = 6;
  std::erase(a, '-');
  std::erase(b, '-');
  if (a.size() < kMinLength) return false;
  const auto [in_a, in_b] = std::ranges::mismatch(a, b);
  a.erase(a.begin(), in_a);
  b.erase(b.begin(), in_b);
  while (!a.empty() && !b.empty() && a.back() == b.back()) {
    a.pop_back();
    b.pop_back();
  }
  return (a.size() <= 1 && b.size() <= 1) || (a.size() == 2 && b == std::string{a[1], a[0]});
}

// An option with one argument takes the value literally, so that a password needs no quotes.
std::string line_of_one_word(const Option& option, std::string_view value) {
  value = option.has(kSensitive) ? value.substr(0, value.find_last_not_of("\r\n") + 1) : trim(value);
  return fmt::format("{} {}\n", option.name(), write_word(value == kEmptyValue ? "" : value));
}

std::string lines_of_words(std::string_view directive, std::string_view value) {
  std::string lines;
  for (const std::string_view line : split(value, '\n')) {
    if (!trim(line).empty()) lines += fmt::format("{} {}\n", directive, trim(line));
  }
  return lines;
}

// Returns nothing if the program has no such option.
std::optional<std::string> lines_of_variable(const std::string& name, std::string_view value,
                                             const VariableNames& names, const Registry& registry) {
  const Option* option = option_named(registry, names.program + '-' + name);
  if (option == nullptr) option = option_named(registry, name);
  if (option != nullptr) {
    return option->has(kMultiArgument | kRaw) ? lines_of_words(option->name(), value)
                                              : line_of_one_word(*option, value);
  }
  if (names.is_subdirective && names.is_subdirective(name)) return lines_of_words(names.program + ' ' + name, value);
  return std::nullopt;
}

}  // namespace

void add_variables(Sources& sources, std::span<const std::string> environment, const VariableNames& names,
                   const Registry& registry) {
  const std::string prefix = names.program.empty() ? "HOLDFAST_" : fmt::format("HOLDFAST_{}_", to_upper(names.program));
  std::vector<std::string_view> entries(environment.begin(), environment.end());
  std::ranges::sort(entries);
  for (const std::string_view entry : entries) {
    const size_t sign = entry.find('=');
    if (!entry.starts_with(prefix) || sign == std::string_view::npos) continue;
    const std::string_view variable = entry.substr(0, sign), value = entry.substr(sign + 1);
    if (is_service_link(variable, value)) continue;
    std::string name = to_lower(variable.substr(prefix.size()));
    std::ranges::replace(name, '_', '-');
    auto lines = lines_of_variable(name, value, names, registry);
    if (lines && trim(value).empty()) {
      // An unset variable in a compose file must not remove a password or turn persistence off.
      sources.warnings.push_back(fmt::format(
          "The environment variable {} is empty and is ignored. For an empty value, set it to two quotation marks.",
          variable));
    } else if (lines) {
      sources.variables.push_back({std::string(variable), std::move(*lines)});
    } else if (auto meant = registry.did_you_mean(name); meant && is_misspelling(name, *meant)) {
      std::ranges::replace(*meant, '-', '_');
      sources.warnings.push_back(
          fmt::format("The environment variable {} names no option and is ignored. Did you mean {}{}?", variable,
                      prefix, to_upper(*meant)));
    }
  }
}

}  // namespace holdfast::config
