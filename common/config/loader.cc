#include "common/config/loader.h"

#include <algorithm>
#include <boost/any.hpp>
#include <boost/program_options/options_description.hpp>
#include <boost/program_options/parsers.hpp>
#include <boost/program_options/value_semantic.hpp>
#include <boost/program_options/variables_map.hpp>
#include <boost/shared_ptr.hpp>
#include <cerrno>
#include <cstring>
#include <iterator>
#include <map>
#include <set>

#include "common/base/text.h"
#include "common/base/version.h"
#include "common/config/directives.h"
#include "common/config/mistakes.h"

namespace holdfast::config {

namespace {

namespace po = boost::program_options;

// Errors, each with its place in reading order.
using Placed = std::vector<std::pair<size_t, ConfigError>>;

bool is_sensitive(const Registry& registry, std::string_view name) {
  const Option* option = registry.find(name);
  return option != nullptr && option->has(kSensitive);
}

// Guesses whether a name that the registry does not know has a secret value: another binary's options, `sentinel
// auth-pass`.
bool looks_secret(std::string_view word) {
  const std::string lower = to_lower(word);
  return lower.contains("pass") || lower.contains("auth");
}

bool may_be_secret(const Registry& registry, std::string_view name) {
  if (registry.find(name) != nullptr) return is_sensitive(registry, name);
  const auto meant = registry.did_you_mean(name);
  return looks_secret(name) || (meant && is_sensitive(registry, *meant));
}

// Returns the line, or only its beginning up to the secret's name.
std::string shown_text(const Registry& registry, std::string_view text) {
  constexpr std::string_view kEnds = " \t\"";
  const std::string_view first = text.substr(0, text.find_first_of(kEnds));
  std::string_view name = first;
  bool secret = may_be_secret(registry, first);
  if (iequals(first, "sentinel")) {
    const size_t begin = std::min(text.find_first_not_of(kEnds, first.size()), text.size());
    name = text.substr(0, text.find_first_of(kEnds, begin));
    secret = looks_secret(name);
  }
  return secret ? std::string(name) + " (value not shown)" : std::string(text);
}

ConfigError error_at(const Registry& registry, const Directive& directive, std::string reason) {
  return {directive.file, directive.line, shown_line(registry, directive), std::move(reason), {}};
}

// The state of one load.
struct Loading {
  const Registry& registry;
  FileSystem& fs;
  std::vector<Directive> directives;
  Placed errors, warnings;
};

// Presents an option to Boost.Program_options: as a value that gathers the indexes of its directives, and passes the
// directives to the option's row at notify().
class RowSemantic final : public po::value_semantic {
 public:
  RowSemantic(Option& option, Loading& loading) : option_(option), loading_(loading) {}

  std::string name() const override { return "value"; }
  unsigned min_tokens() const override { return 0; }
  unsigned max_tokens() const override { return 1; }
  bool is_composing() const override { return true; }
  bool is_required() const override { return false; }
  bool apply_default(boost::any&) const override { return false; }

  void parse(boost::any& store, const std::vector<std::string>& tokens, bool) const override {
    if (store.empty()) store = std::vector<size_t>();
    boost::any_cast<std::vector<size_t>&>(store).push_back(parse_uint64(tokens.at(0)).value());
  }

  void notify(const boost::any& store) const override {
    const auto& indexes = boost::any_cast<const std::vector<size_t>&>(store);
    std::vector<Occurrence> occurrences;
    for (const size_t index : indexes) {
      const Directive& directive = loading_.directives[index];
      occurrences.push_back({directive.words, directive.line});
    }
    const auto failures = option_.load(occurrences);
    for (const auto& [failed, error] : failures) {
      add(loading_.errors, indexes[failed], explained(error.text, loading_.directives[indexes[failed]]));
    }
    if (option_.has(kDirectory) && failures.empty()) check_directory(indexes.back());
    // A default value needs no warning. (Options that are only accepted have no known default.)
    if (option_.has(kNoEffect) && (option_.has(kNoCommand) || !option_.is_default())) {
      add(loading_.warnings, indexes.back(), "accepted, but without effect here");
      loading_.warnings.back().second.without_effect = loading_.directives[indexes.back()].name;
    }
    for (size_t i = 0; i < indexes.size(); ++i) {
      std::string caveat = option_.caveat_of(occurrences[i].words);
      if (caveat.empty() || std::ranges::any_of(failures, [i](const auto& failure) { return failure.first == i; }))
        continue;
      add(loading_.warnings, indexes[i], std::move(caveat));
    }
    if (option_.has(kNoCommand) && !option_.has(kSensitive)) return;
    for (const size_t index : indexes) {
      if (auto doubt = suspicion(loading_.directives[index]); !doubt.empty())
        add(loading_.warnings, index, std::move(doubt));
    }
  }

 private:
  void add(Placed& to, size_t index, std::string reason) const {
    to.emplace_back(index, error_at(loading_.registry, loading_.directives[index], std::move(reason)));
  }

  void check_directory(size_t index) const {
    const std::string path = option_.get();
    const auto names =
        path.empty() ? Result<std::vector<std::string>>(std::unexpected(Error{"", ENOENT})) : loading_.fs.list(path);
    if (!names) add(loading_.errors, index, std::strerror(names.error().code));
  }

  Option& option_;
  Loading& loading_;
};

// Returns the directives as Boost's parsed options: each known one under its row's name, with the directive's index as
// its value. Reports unknown ones.
po::parsed_options to_parsed_options(const po::options_description& rows, Loading& loading) {
  po::parsed_options parsed(&rows);
  for (size_t i = 0; i < loading.directives.size(); ++i) {
    const Directive& directive = loading.directives[i];
    const Option* option = loading.registry.find(directive.name);
    if (directive.overruled) continue;
    if (option == nullptr) {
      std::string reason = why_unknown(loading.registry, directive);
      const bool explained = !reason.empty();
      if (!explained) {
        reason = directive.name.empty() ? "an empty argument: is a variable empty?"
                                        : "Bad directive or wrong number of arguments";
      }
      auto error = error_at(loading.registry, directive, std::move(reason));
      if (!explained) error.suggestion = loading.registry.did_you_mean(directive.name);
      if (!explained && !error.suggestion && !directive.name.empty() && directive.name != "include")
        error.reason += "; if this is an option of a newer Redis or Valkey that you do not rely on, delete the line";
      loading.errors.emplace_back(i, std::move(error));
      continue;
    }
    po::option one;
    one.string_key = option->name();
    one.value = {fmt::format("{}", i)};
    one.original_tokens = {directive.text};
    parsed.options.push_back(std::move(one));
  }
  return parsed;
}

// Returns whether lines that CONFIG REWRITE has appended follow this one and give its option another value.
bool is_superseded(const Registry& registry, std::span<const Directive> directives, size_t index) {
  const Directive& line = directives[index];
  const Option* option = registry.find(line.name);
  if (line.origin != Origin::included || option == nullptr || option->has(kPreserve)) return false;
  bool superseded = false;
  for (const Directive& later : directives.subspan(index + 1)) {
    if (!later.generated || registry.find(later.name) != option) continue;
    if (later.words == line.words) return false;
    superseded |= option->key(later.words) == option->key(line.words);
  }
  return superseded;
}

// Warns of each line that has no effect because of an earlier CONFIG REWRITE. A sentinel reports its own lines itself.
void warn_of_ignored_lines(Loading& loading) {
  for (size_t i = 0; i < loading.directives.size(); ++i) {
    const Directive& line = loading.directives[i];
    if (line.name == "sentinel") continue;
    if (!line.overruled && !is_superseded(loading.registry, loading.directives, i)) continue;
    const char* reason =
        line.origin == Origin::own
            ? "ignored, because this user's line in an included file or on the command line has been edited"
            : "ignored, because CONFIG REWRITE has saved another value in the config file; remove that value and its "
              "'overrules' comment to use this line";
    loading.warnings.emplace_back(i, error_at(loading.registry, line, reason));
  }
}

// Only the last group-members line counts. A line that comes from another source, or that repeats a member, is meant to
// replace the list. Any other was probably meant to extend it.
void warn_of_split_member_lists(Loading& loading) {
  const Directive* previous = nullptr;
  for (size_t i = 0; i < loading.directives.size(); ++i) {
    const Directive& line = loading.directives[i];
    if (line.name != "group-members" || line.overruled) continue;
    if (previous != nullptr && previous->origin == line.origin && previous->file == line.file &&
        std::ranges::find_first_of(line.words, previous->words) == line.words.end()) {
      loading.warnings.emplace_back(
          i, error_at(loading.registry, *previous,
                      "ignored, because only the last group-members line counts. List all members on one line"));
    }
    previous = &line;
  }
}

std::vector<ConfigError> in_order(Placed& placed) {
  std::ranges::stable_sort(placed, {}, [](const auto& one) { return one.first; });
  std::vector<ConfigError> out;
  for (auto& [place, error] : placed) out.push_back(std::move(error));
  return out;
}

std::string suggestion_of(const ConfigError& error) {
  return error.suggestion ? fmt::format("; did you mean '{}'?", *error.suggestion) : std::string();
}

}  // namespace

void LoadReport::add(LoadReport&& later) {
  std::ranges::move(later.errors, std::back_inserter(errors));
  std::ranges::move(later.warnings, std::back_inserter(warnings));
}

LoadReport load(std::string_view text, Registry& registry, FileSystem& fs) {
  return load(Sources{std::string(text), "", ""}, registry, fs);
}

LoadReport load(const Sources& sources, Registry& registry, FileSystem& fs) {
  DirectiveList list = read_directives(sources, registry, fs);
  Loading loading{registry, fs, std::move(list.directives), {}, {}};
  for (auto& [place, error] : list.errors) {
    error.text = shown_text(registry, error.text);
    if (!error.text.ends_with("(value not shown)")) error.text = shown_name(registry, error.text);
    loading.errors.emplace_back(place, std::move(error));
  }
  po::options_description rows;
  for (const auto& option : registry.options()) {
    rows.add(boost::shared_ptr<po::option_description>(
        new po::option_description(option->name().c_str(), new RowSemantic(*option, loading), option->help().c_str())));
  }
  po::variables_map values;
  po::store(to_parsed_options(rows, loading), values);
  po::notify(values);
  warn_of_ignored_lines(loading);
  warn_of_split_member_lists(loading);
  for (const std::string& warning : sources.warnings) loading.warnings.emplace_back(0, ConfigError{.reason = warning});
  return {in_order(loading.errors), in_order(loading.warnings)};
}

ConfigError error_of(const LateMistake& mistake, const Sources& sources, const Registry& registry, FileSystem& fs) {
  const DirectiveList list = read_directives(sources, registry, fs);
  for (const std::string& option : mistake.options) {
    const auto last = std::find_if(list.directives.rbegin(), list.directives.rend(), [&](const Directive& directive) {
      return directive.name == option && !directive.overruled &&
             (mistake.words.empty() || directive.words == mistake.words);
    });
    if (last != list.directives.rend()) return error_at(registry, *last, explained(mistake.reason, *last));
  }
  return {"", 0, "", mistake.reason, {}};
}

void add_later(LoadReport& report, LoadReport found, const Sources& sources, const Registry& registry, FileSystem& fs) {
  using Place = std::pair<std::string, int>;
  const auto place_of = [](const ConfigError& error) { return Place(error.file, error.line); };
  std::set<Place> known;
  for (const ConfigError& error : report.errors) known.insert(place_of(error));
  std::erase_if(found.errors,
                [&](const ConfigError& error) { return error.line != 0 && known.contains(place_of(error)); });
  report.add(std::move(found));
  const DirectiveList list = read_directives(sources, registry, fs);
  std::map<Place, size_t> order;
  auto unread = list.errors.begin();
  for (size_t i = 0; i <= list.directives.size(); ++i) {
    for (; unread != list.errors.end() && unread->first <= i; ++unread)
      order.emplace(place_of(unread->second), order.size());
    if (i == list.directives.size()) break;
    order.emplace(Place(list.directives[i].file, list.directives[i].line), order.size());
  }
  std::ranges::stable_sort(report.errors, {}, [&](const ConfigError& error) {
    const auto place = order.find(place_of(error));
    return place == order.end() ? order.size() : place->second;
  });
}

std::string fatal_block(const ConfigError& error) {
  if (error.line == 0) return error.reason + '\n';
  const std::string place = error.line == kVariableLine ? fmt::format("environment variable {}", error.file)
                                                        : fmt::format("configuration file, at line {}", error.line);
  return fmt::format("\n*** FATAL CONFIG FILE ERROR (Redis {}) ***\nReading the {}\n>>> '{}'\n{}{}\n", kRedisVersion,
                     place, error.text, error.reason, suggestion_of(error));
}

std::string check_report(const LoadReport& report, std::string_view config_file) {
  std::string out;
  const auto add = [&](const ConfigError& error, std::string_view kind) {
    if (error.line == 0) {
      out += fmt::format("{}: {}\n", kind, error.reason);
      return;
    }
    const std::string_view file = error.file.empty() ? config_file : std::string_view(error.file);
    out += file.empty() ? "options" : file;
    if (error.line != kVariableLine) out += fmt::format(":{}", error.line);
    out += fmt::format(": {}: {} ('{}')", kind, error.reason, error.text);
    out += suggestion_of(error) + '\n';
  };
  for (const ConfigError& error : report.errors) add(error, "error");
  for (const ConfigError& warning : report.warnings) add(warning, "warning");
  out += report.ok() ? "The configuration is valid.\n"
                     : fmt::format("The configuration has {} error{}.\n", report.errors.size(),
                                   report.errors.size() == 1 ? "" : "s");
  return out;
}

std::vector<std::string> start_warnings(const LoadReport& report) {
  std::string names;
  std::vector<std::string> lines;
  for (const ConfigError& warning : report.warnings) {
    if (!warning.without_effect.empty()) {
      names += (names.empty() ? "" : ", ") + warning.without_effect;
    } else if (warning.line == 0) {
      lines.push_back("WARNING: " + warning.reason);
    } else if (warning.line == kVariableLine) {
      lines.push_back(fmt::format("WARNING: {}: {} ('{}')", warning.file, warning.reason, warning.text));
    } else {
      lines.push_back(fmt::format("WARNING: line {} of {}: {} ('{}')", warning.line,
                                  warning.file.empty() ? "the configuration" : warning.file, warning.reason,
                                  warning.text));
    }
  }
  if (!names.empty())
    lines.insert(lines.begin(), "WARNING: options of the configuration without effect here: " + names);
  return lines;
}

std::string print_config(const Registry& registry) {
  std::string out;
  for (const auto& option : registry.options()) {
    if (option->has(kHidden)) continue;
    if (option->has(kSensitive)) {
      if (!option->is_default()) out += fmt::format("# {} is set; its value is not shown.\n", option->name());
      continue;
    }
    for (const Option::Line& line : option->lines()) {
      Words words = line.words;
      words.insert(words.begin(), option->name());
      out += fmt::format("{}{}\n", option->is_default() ? "# " : "", write_line(words));
    }
  }
  return out;
}

}  // namespace holdfast::config
