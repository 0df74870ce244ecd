#include "common/config/edits.h"

#include <fmt/ranges.h>

#include "common/access/users.h"
#include "common/base/text.h"
#include "common/config/text_file.h"
#include "common/log/log.h"

namespace holdfast::config {

std::string user_key(std::string_view name) { return fmt::format("user {}", name); }

LineParts parts_of_line(const Directive& line, const Registry& registry) {
  if (line.name == "user" && !line.words.empty()) return {{user_key(line.words[0]), line.words}};
  const Option* option = registry.find(line.name);
  if (option == nullptr) return {};  // the name may be a misplaced password, which must not be logged
  const std::string& name = option->name();
  LineParts parts{{name, line.words}};
  // A line with the old password would override the new one, or conflict with a password file.
  if (name == "requirepass-file" || name == "masterauth-file" || name == "site-password-file") {
    parts.emplace_back(name.substr(0, name.rfind('-')), line.whole());
  }
  if (name.starts_with("requirepass")) parts.emplace_back(user_key(access::kDefaultUser), line.whole());
  return parts;
}

EditTracker::EditTracker(Sources sources, const Registry& registry, FileSystem& fs, Split split)
    : sources_(std::move(sources)), registry_(registry), fs_(fs), split_(std::move(split)) {
  const std::string text = sources_.file;
  known_ = read(text);
  if (!has_includes_) unedited_ = text;
}

EditTracker::Statements EditTracker::read(const std::string& text) {
  sources_.file = text;
  const DirectiveList list = read_directives(sources_, registry_, fs_);
  has_includes_ = list.has_includes;
  Statements found;
  for (const Directive& line : list.directives) {
    for (auto& [subject, words] : split_(line, registry_)) {
      found[subject].push_back({std::move(words), line.origin, line.overruled});
    }
  }
  return found;
}

Edits EditTracker::find(const std::string& text) {
  if (text == unedited_) return {};
  if (unedited_) known_ = read(*std::exchange(unedited_, std::nullopt));
  Edits edits;
  for (const auto& [subject, statements] : known_) edits[subject].before = statements;
  for (auto& [subject, statements] : read(text)) edits[subject].now = std::move(statements);
  // The command line may still include other files.
  const bool is_lost = trim(text).empty();
  std::erase_if(edits, [&](const auto& each) {
    const auto& [before, now] = each.second;
    return before == now || (is_lost && !before.empty() && before.front().origin != Origin::given);
  });
  return edits;
}

void EditTracker::supersede(const std::string& path, const Subjects& subjects) {
  const auto text = read_text_file(fs_, path);
  if (!text) return;
  for (auto& [subject, edit] : find(*text)) {
    if (subjects.contains(subject)) known_[subject] = std::move(edit.now);
  }
}

void EditTracker::wrote(const std::string& text, const Subjects& kept) {
  if (std::exchange(logged_, kept) != kept && !kept.empty()) {
    log::notice("The configuration has edits that take effect at the next start, and the rewrite has kept them: {}",
                fmt::join(kept, ", "));
  }
  if (kept.empty() && !has_includes_) {
    unedited_ = text;
    return;
  }
  Statements written = read(text);
  for (const std::string& subject : kept) written[subject] = std::move(known_[subject]);
  known_ = std::move(written);
}

}  // namespace holdfast::config
