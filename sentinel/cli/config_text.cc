#include "sentinel/cli/config_text.h"

#include <algorithm>
#include <optional>

#include "common/base/text.h"
#include "common/config/directives.h"
#include "common/config/text_file.h"

namespace holdfast::sentinel::cli {

namespace {

std::optional<config::Words> words_after(std::string_view line, const config::Words& prefix) {
  auto words = config::split_line(line);
  if (!words || words->empty() || words->size() < prefix.size()) return std::nullopt;
  words->front() = to_lower(words->front());
  if (!std::equal(prefix.begin(), prefix.end(), words->begin())) return std::nullopt;
  words->erase(words->begin(), words->begin() + std::ssize(prefix));
  return words;
}

}  // namespace

ConfigText::ConfigText(std::string_view text) { append(config::plain_text(std::string(text))); }

std::vector<ConfigText::Words> ConfigText::all(const Words& prefix) const {
  std::vector<Words> found;
  for (const std::string& line : lines_) {
    if (auto rest = words_after(line, prefix)) found.push_back(*std::move(rest));
  }
  return found;
}

ConfigText::Words ConfigText::arguments(const std::string& name) const {
  const std::vector<Words> found = all({name});
  return found.empty() ? Words() : found.back();
}

std::string ConfigText::value(const std::string& name) const {
  const Words words = arguments(name);
  return words.empty() ? "" : words.front();
}

uint16_t ConfigText::port(const std::string& name, uint16_t otherwise) const {
  const auto number = parse_uint64(value(name));
  return number && *number <= UINT16_MAX ? static_cast<uint16_t>(*number) : otherwise;
}

bool ConfigText::enables(const std::string& name) const { return iequals(value(name), "yes"); }

void ConfigText::replace(const Words& prefix, const std::vector<Words>& rests) {
  if (all(prefix) == rests) return;
  const auto matches = [&](const std::string& line) { return words_after(line, prefix).has_value(); };
  auto place = std::ranges::find_if(lines_, matches) - lines_.begin();
  std::erase_if(lines_, matches);
  for (const Words& rest : rests) {
    Words words = prefix;
    words.insert(words.end(), rest.begin(), rest.end());
    lines_.insert(lines_.begin() + place++, config::write_line(words));
  }
}

void ConfigText::append(std::string_view lines) {
  if (lines.empty()) return;
  for (const std::string_view line : config::split_lines(lines)) lines_.emplace_back(line);
}

std::string ConfigText::text() const {
  std::string text;
  for (const std::string& line : lines_) text.append(line).append("\n");
  return text;
}

}  // namespace holdfast::sentinel::cli
