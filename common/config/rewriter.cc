#include "common/config/rewriter.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <deque>
#include <unordered_map>
#include <unordered_set>

#include "common/base/text.h"
#include "common/config/overruled.h"
#include "common/config/rewrite_plan.h"
#include "common/config/text_file.h"
#include "common/log/log.h"

namespace holdfast::config {

namespace {

constexpr std::string_view kRoleOption = "replicaof";

std::optional<Words> words_of(std::string_view raw) {
  auto words = split_line(raw);
  if (!words || words->empty()) return std::nullopt;
  (*words)[0] = to_lower((*words)[0]);
  return words;
}

std::unexpected<Error> rewriting_failed(const Error& error) {
  return std::unexpected(
      Error{fmt::format("ERR Rewriting config file: {}", error.code != 0 ? std::strerror(error.code) : error.text),
            error.code});
}

// Returns the directive's words in the form of the present value: `dir` holds the full path, but a file or a command
// line may name it by a link or, on the command line, relative to the folder where the server starts.
Words comparable(const Option& option, const Directive& directive, const std::string& folder, FileSystem& fs) {
  if (!option.has(kDirectory) || directive.words.size() != 1) return directive.words;
  const std::string& path = directive.words[0];
  if (directive.origin != Origin::given && !path.starts_with('/')) return directive.words;
  return {fs.real_path(join_path(folder, path)).value_or(path)};
}

using AllMentions = std::unordered_map<const Option*, Mentions>;

AllMentions mentions_in(std::span<const Directive> directives, const Registry& registry, const std::string& folder,
                        FileSystem& fs) {
  AllMentions found;
  for (const Directive& directive : directives) {
    const Option* option = registry.find(directive.name);
    if (option == nullptr || option->has(kPreserve) || directive.overruled) continue;
    Mentions& mentions = found[option];
    Occurrence occurrence{comparable(*option, directive, folder, fs), directive.line};
    if (directive.origin == Origin::given) {
      mentions.given.push_back(std::move(occurrence));
      mentions.given_lines.push_back(&directive);
      continue;
    }
    const bool own = directive.origin == Origin::own;
    mentions.own_before_included |= mentions.own && !own;
    (own ? mentions.own : mentions.included) = true;
    if (!own) mentions.included_lines.push_back(&directive);
    mentions.in_file.push_back(std::move(occurrence));
  }
  return found;
}

const Mentions& of(const AllMentions& all, const Option& option) {
  static const Mentions kNone{};
  const auto found = all.find(&option);
  return found == all.end() ? kNone : found->second;
}

void note_marks(std::string_view file, AllMentions& all) {
  std::unordered_set<std::string_view> subjects;
  for (const std::string_view line : split_lines(file)) {
    if (const auto mark = read_mark(line)) subjects.insert(mark->subject);
  }
  for (auto& [option, mentions] : all) {
    mentions.marked = std::ranges::any_of(
        mentions.included_lines, [&](const Directive* line) { return subjects.contains(mark_subject(*line)); });
  }
}

std::vector<Directive> users_elsewhere(std::vector<Directive> directives) {
  std::erase_if(directives, [](const Directive& line) {
    return line.origin == Origin::own || line.name != "user" || line.words.empty();
  });
  return directives;
}

// Returns the option or user that a line sets, or whose line elsewhere it overrules.
std::string subject_of_line(std::string_view line, const Registry& registry) {
  if (const auto mark = read_mark(line)) line = mark->subject.substr(mark->subject.find(':') + 1);
  const auto words = words_of(line);
  if (!words) return {};
  const LineParts parts =
      parts_of_line({.name = words->front(), .words = {words->begin() + 1, words->end()}}, registry);
  return parts.empty() ? std::string() : parts.front().first;
}

}  // namespace

OwnedLine overruling_line(const Directive& line) {
  std::string text = overruling_mark(line);
  return {text, text};
}

std::string rewrite_text(std::string_view original, const KeyOf& key_of, std::span<const OwnedLine> wanted) {
  std::unordered_map<std::string, std::deque<const OwnedLine*>> open;
  for (const OwnedLine& line : wanted) open[line.key].push_back(&line);
  const std::string_view end = original.substr(0, original.find('\n')).ends_with('\r') ? "\r\n" : "\n";
  std::string out;
  bool signed_before = false;
  for (const std::string_view raw : split_lines(original)) {
    signed_before |= trim(raw) == kRewriteSignature;
    const auto words = words_of(raw);
    auto key = words ? key_of(*words) : std::nullopt;
    if (read_mark(raw)) key = trim(raw);
    if (!key) {
      out += raw;
      out += '\n';
      continue;
    }
    const auto lines = open.find(*key);
    if (lines == open.end() || lines->second.empty()) continue;  // fewer values than before: the line goes
    const OwnedLine& line = *lines->second.front();
    lines->second.pop_front();
    const bool same = words_of(line.text) == words;
    out += same ? raw : std::string_view(line.text);
    out += same ? "\n" : end;
  }
  for (const OwnedLine& line : wanted) {
    auto& lines = open[line.key];
    if (lines.empty() || lines.front() != &line) continue;
    lines.pop_front();
    if (!line.append) continue;
    if (!signed_before) {
      if (!out.empty()) out += end;
      out += kRewriteSignature;
      out += end;
      signed_before = true;
    }
    out += line.text;
    out += end;
  }
  return out;
}

Result<std::string> rewrite_config(const Sources& sources, const Registry& registry, FileSystem& fs, RewriteScope scope,
                                   const UserLines& users, const Subjects& edited, const IsExempt& exempt) {
  const auto is_saved = [&](const std::string& subject) {
    // The next start would refuse `replicaof` in cluster mode, and `user` lines beside an ACL file.
    if (subject == kRoleOption) return !edited.contains("cluster-enabled");
    if (subject.starts_with(user_key("")) && edited.contains("aclfile")) return false;
    return !edited.contains(subject) && !(exempt && exempt(subject));
  };
  const std::vector<Directive> directives = read_directives(sources, registry, fs, Marks::ignore).directives;
  AllMentions before = mentions_in(directives, registry, sources.folder, fs);
  note_marks(sources.file, before);
  std::vector<OwnedLine> wanted;
  std::unordered_set<const Option*> replaced;
  for (const auto& option : registry.options()) {
    if (option->has(kPreserve) || !is_saved(option->name())) continue;
    OptionPlan plan = plan_option(*option, of(before, *option), scope);
    if (!plan.keep) replaced.insert(option.get());
    for (OwnedLine& line : plan.lines) wanted.push_back(std::move(line));
  }
  if (users) {
    for (OwnedLine& line : users(users_elsewhere(directives))) {
      if (is_saved(subject_of_line(line.text, registry))) wanted.push_back(std::move(line));
    }
  }
  for (const std::string_view line : split_lines(sources.file)) {
    if (!read_mark(line) || is_saved(subject_of_line(line, registry))) continue;
    wanted.push_back({std::string(trim(line)), std::string(trim(line))});
  }
  const auto key_of = [&](const Words& words) -> std::optional<std::string> {
    if (users && words[0] == "user" && words.size() > 1 && is_saved(user_key(words[1]))) return user_key(words[1]);
    const Option* option = registry.find(words[0]);
    if (option == nullptr || !replaced.contains(option)) return std::nullopt;
    return option->key(Words(words.begin() + 1, words.end()));
  };
  Sources next = sources;
  next.file = rewrite_text(sources.file, key_of, wanted);
  const auto again = read_directives(next, registry, fs).directives;
  const AllMentions after = mentions_in(again, registry, sources.folder, fs);
  for (const auto& option : registry.options()) {
    if (option->has(kPreserve) || !is_saved(option->name())) continue;
    const Mentions& mentions = of(after, *option);
    std::vector<Occurrence> all = mentions.in_file;
    all.insert(all.end(), mentions.given.begin(), mentions.given.end());
    if (!option->matches(all)) {
      return fail("ERR Rewriting config file: the new text would not read back '{}'", option->name());
    }
  }
  return std::move(next.file);
}

Result<> write_config_file(FileSystem& fs, const std::string& path, std::string_view text) {
  if (auto written = atomic_replace(fs, path, text); !written) return rewriting_failed(written.error());
  return {};
}

Result<> rewrite_config_file(FileSystem& fs, const std::string& path, const Registry& registry, Sources others,
                             RewriteScope scope, const UserLines& users, EditTracker* tracker, const IsExempt& exempt) {
  if (path.empty()) return fail("ERR The server is running without a config file");
  auto original = read_text_file(fs, path);
  if (!original && original.error().code != ENOENT) return rewriting_failed(original.error());
  others.file = original ? *std::move(original) : std::string();
  Subjects edited;
  for (const auto& [subject, edit] : tracker != nullptr ? tracker->find(others.file) : Edits()) edited.insert(subject);
  const bool role_was_edited = edited.erase(std::string(kRoleOption)) > 0;
  auto text = rewrite_config(others, registry, fs, scope, users, edited, exempt);
  if (!text) return std::unexpected(text.error());
  if (auto written = write_config_file(fs, path, *text); !written) return written;
  if (role_was_edited && *text != others.file) {
    log::warning(
        "The rewrite has saved this node's present role, although `replicaof` was edited. To change the role, use REPLICAOF, or edit the file while the node is stopped.");
  }
  if (tracker != nullptr) tracker->wrote(*text, edited);
  return {};
}

}  // namespace holdfast::config
