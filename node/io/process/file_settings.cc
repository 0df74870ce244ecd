#include "node/io/process/file_settings.h"

#include <fmt/ranges.h>
#include <sys/stat.h>

#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "common/config/directives.h"
#include "common/config/text_file.h"

namespace holdfast::node {

namespace {

// Unlike the modification time, this one also moves when an older file is put back or a symbolic link is replaced.
WallTime change_time(const std::string& path, WallTime now) {
  constexpr Millis kKernelTick{20};  // File systems use a coarse clock.
  struct stat file{}, link{};
  if (::stat(path.c_str(), &file) != 0 || ::lstat(path.c_str(), &link) != 0) return now;
  const auto time_of = [](const timespec& time) { return from_unix_ms(time.tv_sec * 1000 + time.tv_nsec / 1'000'000); };
  return std::min(now, std::max(time_of(file.st_ctim), time_of(link.st_ctim)) + kKernelTick);
}

}  // namespace

// Unlike CONFIG GET, the lines keep a percentage.
settings::Value setting_value(const config::Option& option) {
  config::Words words;
  for (const config::Option::Line& line : option.lines())
    words.insert(words.end(), line.words.begin(), line.words.end());
  return config::Words{fmt::format("{}", fmt::join(words, " "))};
}

settings::Value setting_value(const access::User* user) {
  if (user == nullptr) return std::nullopt;
  config::Words words = user->words();
  words.erase(words.begin());  // the name
  return words;
}

void FileSettings::note_start(WallTime now) {
  read_config(options_.others.file);
  read_acl_file();
  loaded_ = on_disk_;
  options_changed_at_ = changed_on_disk_at(settings::Kind::option, now);
  users_changed_at_ = changed_on_disk_at(settings::Kind::user, now);
}

void FileSettings::note_acl_load(WallTime now) {
  read_acl_file();
  loaded_.users = on_disk_.users;
  users_changed_at_ = now;  // The operator asks for this file, however old it is.
}

// Nothing shows when the environment was changed, or an included file deleted, so that may have been just now.
WallTime FileSettings::changed_on_disk_at(settings::Kind kind, WallTime now) const {
  if (kind == settings::Kind::user && !options_.aclfile.empty()) return change_time(options_.aclfile, now);
  return has_includes_ || has_given_lines_ ? now : change_time(config_file_, now);
}

std::vector<std::string> FileSettings::loaded_users() const {
  std::vector<std::string> names;
  for (const auto& [name, rules] : *loaded_.users) names.push_back(name);
  return names;
}

settings::Value FileSettings::loaded(const settings::Subject& subject) const {
  return value_in(loaded_, subject).value_or(settings::Value());
}

settings::Value FileSettings::on_disk(const settings::Subject& subject) {
  if (subject.kind == settings::Kind::user && !options_.aclfile.empty()) {
    if (!std::exchange(acl_is_current_, true)) read_acl_file();
  } else if (!std::exchange(config_is_current_, true)) {
    // A blank file has been lost, or is being written.
    auto text = config_file_.empty() ? options_.others.file : config::read_text_file(fs_, config_file_).value_or("");
    if (trim(text).empty()) text = config_text_;
    if (text != config_text_ || has_includes_) read_config(text);
  }
  auto value = value_in(on_disk_, subject);
  return value ? *std::move(value) : loaded(subject);
}

void FileSettings::read_config(const std::string& text) {
  config::Sources sources = options_.others;
  sources.file = text;
  config::DirectiveList list = config::read_directives(sources, registry_, fs_);
  if (!list.errors.empty()) return;
  OptionLines options;
  UserRules users;
  for (config::Directive& line : list.directives) {
    if (line.overruled) continue;
    const config::Option* option = registry_.find(line.name);
    if (line.name == "user" && !line.words.empty()) {
      users[line.words[0]] = {line.words.begin() + 1, line.words.end()};
    } else if (option != nullptr && option->has(config::kGroupWide)) {
      options[option->name()].push_back({std::move(line.words), line.line});
    } else {
      continue;
    }
    has_given_lines_ |= line.origin == config::Origin::given;
  }
  config_text_ = text;
  has_includes_ = list.has_includes;
  on_disk_.options = std::make_shared<OptionLines>(std::move(options));
  if (options_.aclfile.empty()) on_disk_.users = std::make_shared<UserRules>(std::move(users));
}

void FileSettings::read_acl_file() {
  if (options_.aclfile.empty()) return;
  auto text = config::read_text_file(fs_, options_.aclfile);
  if (!text || *text == acl_text_) return;
  UserRules users;
  const std::string plain = config::with_plain_spaces(*text);
  for (const std::string_view line : split(plain, '\n')) {
    const std::vector<std::string_view> words = access::words_of_file_line(line);
    if (words.size() >= 2 && words[0] == "user") users[std::string(words[1])] = {words.begin() + 2, words.end()};
  }
  acl_text_ = *std::move(text);
  on_disk_.users = std::make_shared<UserRules>(std::move(users));
}

Result<settings::Value> FileSettings::value_in(const Lines& lines, const settings::Subject& subject) const {
  if (subject.kind == settings::Kind::user) {
    const auto found = lines.users->find(subject.name);
    if (found == lines.users->end()) return settings::Value();
    const std::vector<std::string_view> rules(found->second.begin(), found->second.end());
    const auto user = users_.new_user(subject.name, rules);
    if (!user) return std::unexpected(user.error());
    return setting_value(&*user);
  }
  // Only the option's row can parse its lines, so it has their value for a moment.
  config::Option& option = *registry_.find(subject.name);
  const auto restore = option.saved();
  const auto found = lines.options->find(subject.name);
  const auto failures = found == lines.options->end() ? option.load({}) : option.load(found->second);
  settings::Value value = setting_value(option);
  restore();
  if (!failures.empty()) return std::unexpected(failures.front().second);
  return value;
}

}  // namespace holdfast::node
