#include "common/config/read_sources.h"

#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <iostream>
#include <iterator>
#include <vector>

#include "common/config/directives.h"
#include "common/config/text_file.h"

namespace holdfast::config {

namespace {

std::vector<std::string> process_environment() {
  std::vector<std::string> entries;
  for (char** entry = environ; *entry != nullptr; ++entry) entries.emplace_back(*entry);
  return entries;
}

bool sets_state_dir(const Sources& sources, const Registry& registry, FileSystem& fs) {
  bool set = false;
  for (const Directive& line : read_directives(sources, registry, fs).directives) {
    if (line.name == "state-dir") set = !line.words.empty() && !line.words[0].empty();
  }
  return set;
}

}  // namespace

Result<Sources> read_sources(const CommandLine& line, const std::string& working_directory, const VariableNames& names,
                             const Registry& registry, FileSystem& fs) {
  const Result<std::string> file = line.config_file.empty() ? std::string() : read_text_file(fs, line.config_file);
  const std::string input =
      line.from_stdin ? plain_text(std::string(std::istreambuf_iterator<char>(std::cin), {})) : std::string();
  Sources sources = sources_of(file.value_or(""), input, line, working_directory);
  add_variables(sources, process_environment(), names, registry);
  if (file) return sources;
  const Error& error = file.error();
  if (error.code != ENOENT || !sets_state_dir(sources, registry, fs)) {
    return fail("Fatal error, can't open config file '{}': {}", line.config_file,
                error.code != 0 ? std::strerror(error.code) : error.text.c_str());
  }
  sources.warnings.push_back(fmt::format(
      "The config file '{}' does not exist, so only the command line and the environment apply.", line.config_file));
  return sources;
}

}  // namespace holdfast::config
