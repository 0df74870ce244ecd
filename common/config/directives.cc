#include "common/config/directives.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <unordered_set>

#include "common/base/text.h"
#include "common/config/overruled.h"
#include "common/config/text_file.h"

namespace holdfast::config {

namespace {

constexpr int kMaxIncludeDepth = 16;

bool is_pattern(std::string_view path) { return path.find_first_of("*?[") != std::string_view::npos; }

bool is_missing(const Error& error) { return error.code == ENOENT || error.code == ENOTDIR; }

// Returns the existing paths that match, in alphabetical order, as glob(3) does: a pattern does not cross '/', nor
// match a leading dot. A folder that the pattern names and nobody may read stands there too, for the files that it may
// hold: whoever opens it gets the reason. One that a pattern has found (lost+found) is passed over.
std::vector<std::string> expand(FileSystem& fs, const std::string& pattern) {
  std::vector<std::string> found = {pattern.starts_with('/') ? "/" : ""};
  bool searched = false;  // some of the folders have been found by a pattern
  const auto parts = split(pattern, '/');
  for (size_t i = 0; i < parts.size(); ++i) {
    if (parts[i].empty()) continue;
    std::vector<std::string> next;
    for (const std::string& base : found) {
      const std::string prefix = base.empty() || base.ends_with('/') ? base : base + '/';
      const std::string folder = base.empty() ? "." : base;
      if (!is_pattern(parts[i])) {
        const std::string path = prefix + std::string(parts[i]);
        if (i + 1 < parts.size()) {
          next.push_back(path);
          continue;
        }
        const auto file = fs.open(path, FileSystem::Mode::read);
        if (file || (!is_missing(file.error()) && (!searched || fs.list(folder)))) next.push_back(path);
        continue;
      }
      const auto names = fs.list(folder);
      if (!names && !is_missing(names.error()) && !searched) return {folder};
      if (!names) continue;
      for (const std::string& name : *names) {
        if (name.starts_with('.') && !parts[i].starts_with('.')) continue;
        if (glob_match(parts[i], name)) next.push_back(prefix + name);
      }
    }
    searched = searched || is_pattern(parts[i]);
    found = std::move(next);
  }
  return found;
}

class Reader {
 public:
  Reader(FileSystem& fs, DirectiveList& list) : fs_(fs), list_(list) {}

  void read(const Sources& sources) {
    folder_ = start_ = sources.folder;
    read(sources.file, "", 0);
    origin_ = Origin::given;
    in_variable_ = true;
    for (const Variable& variable : sources.variables) read(variable.lines, variable.name, 0);
    in_variable_ = false;
    lines_before_ = sources.file.empty() ? 0 : static_cast<int>(std::ranges::count(sources.file, '\n')) + 1;
    read(sources.given, "", 0);
  }

  // Makes `path` begin where the server started if it is not found in the folder of the last `dir`: the server may have
  // left its first folder since.
  void find_from_start(std::string& path) {
    const std::string there = join_path(folder_, path);
    if (is_pattern(path) ? expand(fs_, there).empty() : !fs_.exists(there)) path = join_path(start_, path);
  }

  // Reads the directives of `text`, which for an included file is as the disk has it.
  void read(std::string_view text, const std::string& file, int depth) {
    const std::string plain = depth == 0 ? std::string(text) : plain_text(std::string(text));
    const Origin origin = depth != 0 && origin_ == Origin::own ? Origin::included : origin_;
    int number = depth == 0 ? lines_before_ : 0;
    for (const std::string_view raw : split_lines(plain)) {
      number = in_variable_ ? kVariableLine : number + 1;
      generated_ |= origin == Origin::own && trim(raw) == kRewriteSignature;
      auto words = split_line(raw);
      if (words && words->empty()) continue;
      const std::string line(trim(raw));
      if (!words) {
        error({file, number, line, "Unbalanced quotes in configuration line", {}});
        continue;
      }
      if (raw.contains('\0')) {
        error({file, number, line, "The line holds zero bytes. Is the file saved as plain text, in UTF-8?", {}});
        continue;
      }
      Directive directive{to_lower((*words)[0]), {words->begin() + 1, words->end()}, file, number, line, origin};
      directive.generated = generated_ && origin == Origin::own;
      if (directive.name == "include" && directive.words.size() == 1) {
        include(directive, depth);
      } else {
        if (directive.name == "dir" && directive.words.size() == 1) folder_ = join_path(folder_, directive.words[0]);
        list_.directives.push_back(std::move(directive));
      }
    }
  }

 private:
  // Returns the files that an `include` names: from the folder of the last `dir`, as in Redis, else from the working
  // directory.
  std::vector<std::string> included(const std::string& path) {
    const std::string there = join_path(folder_, path);
    if (is_pattern(path)) {
      auto found = expand(fs_, there);
      return found.empty() ? expand(fs_, path) : found;
    }
    return {fs_.exists(there) ? there : path};
  }

  void include(const Directive& directive, int depth) {
    const std::string& pattern = directive.words[0];
    if (depth == kMaxIncludeDepth) {
      error({directive.file, directive.line, directive.text, "too many nested includes", {}});
      return;
    }
    list_.has_includes = true;
    std::string path = pattern;
    find_from_start(path);
    for (const std::string& one : included(path)) {
      const auto text = read_whole_file(fs_, one);
      if (text) {
        read(*text, one, depth + 1);
      } else {
        error({directive.file,
               0,
               directive.text,
               fmt::format("Fatal error, can't open config file '{}': {}", one,
                           text.error().code != 0 ? std::strerror(text.error().code) : text.error().text),
               {}});
      }
    }
  }

  void error(ConfigError what) { list_.errors.emplace_back(list_.directives.size(), std::move(what)); }

  std::string start_;            // where relative paths begin before the first `dir`
  Origin origin_ = Origin::own;  // of the text that is read, whatever it includes
  int lines_before_ = 0;         // of the texts before it, which errors count too
  bool in_variable_ = false;     // the text that is read is a variable's
  bool generated_ = false;       // the config file's kRewriteSignature has been read
  FileSystem& fs_;
  DirectiveList& list_;
  std::string folder_;  // "": the working directory
};

// Finds the lines elsewhere that the config file overrules, and makes those count again that were edited since.
//
// An included option needs no overruling, because the file's own line follows it. Once it is edited, it moves after the
// file's lines instead. A user may have one line only, so an edited one replaces the file's own.
void apply_marks(std::string_view file, const Registry& registry, std::vector<Directive>& directives) {
  std::unordered_set<std::string_view> digests, subjects;
  for (const std::string_view line : split_lines(file)) {
    if (const auto mark = read_mark(line)) {
      digests.insert(mark->digest);
      subjects.insert(mark->subject);
    }
  }
  if (digests.empty()) return;
  const auto included_option = [&](const Directive& directive) {
    const Option* option = directive.origin == Origin::included ? registry.find(directive.name) : nullptr;
    return option != nullptr && !option->has(kPreserve) ? option : nullptr;
  };
  std::unordered_set<std::string_view> changed_users;
  std::unordered_set<const Option*> changed_options;
  for (Directive& directive : directives) {
    if (directive.origin == Origin::own) continue;
    const bool marked = digests.contains(line_digest(directive));
    const bool edited = !marked && subjects.contains(mark_subject(directive));
    if (const Option* option = included_option(directive)) {
      if (edited) changed_options.insert(option);
      continue;
    }
    directive.overruled = marked;
    if (edited && directive.name == "user" && !directive.words.empty()) changed_users.insert(directive.words[0]);
  }
  for (Directive& directive : directives) {
    if (directive.origin != Origin::own || directive.name != "user" || directive.words.empty()) continue;
    directive.overruled = changed_users.contains(directive.words[0]);
  }
  std::ranges::stable_partition(directives, [&](const Directive& directive) {
    return directive.origin != Origin::given && !changed_options.contains(included_option(directive));
  });
}

}  // namespace

Words Directive::whole() const {
  Words whole{name};
  whole.insert(whole.end(), words.begin(), words.end());
  return whole;
}

DirectiveList read_directives(const Sources& sources, const Registry& registry, FileSystem& fs, Marks marks) {
  DirectiveList list;
  Reader(fs, list).read(sources);
  for (Directive& directive : list.directives) {
    const Option* option = registry.find(directive.name);
    directive.secret = option != nullptr && option->has(kSensitive);
  }
  if (marks == Marks::apply) apply_marks(sources.file, registry, list.directives);
  return list;
}

std::vector<std::string_view> split_lines(std::string_view text) {
  auto lines = split(text, '\n');
  if (lines.back().empty()) lines.pop_back();
  return lines;
}

}  // namespace holdfast::config
