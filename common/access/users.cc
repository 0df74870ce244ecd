#include "common/access/users.h"

#include <algorithm>
#include <set>

#include "common/access/password.h"
#include "common/access/shown_rule.h"
#include "common/base/text.h"

namespace holdfast::access {

using namespace std::string_view_literals;

namespace {

constexpr std::string_view kPasswordsAreInFile =
    "The default user's passwords come from requirepass-file, so its ACL rules must not set any";

bool bad_name(std::string_view name) {
  return name.empty() || name.find_first_of(" \t\r\n\v\f\0"sv) != std::string_view::npos;
}

std::vector<std::string_view> views(std::span<const std::string> words) { return {words.begin(), words.end()}; }

// Applies a line of a conf file to `user`. The error is the text for the log.
Result<> apply_line(std::span<const std::string> rules, User& user) {
  const auto joined = join_selectors(views(rules));
  if (!joined) {
    return fail("Unmatched parenthesis in acl selector starting at '{}'", shown_rule(joined.error().text));
  }
  if (user.name() == kDefaultUser) (void)user.apply("reset");
  for (const std::string& rule : *joined) {
    if (auto done = user.apply(rule); !done) {
      return fail("Error loading ACL rule '{}' for the user named '{}': {}", shown_rule(rule), user.name(),
                  done.error().text);
    }
  }
  return {};
}

// Applies one line of an ACL file to `user`. Returns the error in Redis's words, or "".
std::string apply_file_line(std::span<const std::string_view> rules, User& user, const std::string& where) {
  const auto joined = join_selectors(rules);
  if (!joined) return fmt::format("{}: Unmatched parenthesis in selector definition.", where);
  for (const std::string& rule : *joined) {
    const auto done = user.apply(rule);
    if (done) continue;
    // Redis does not say which word has the syntax error.
    if (done.error().text == kSyntaxError) return fmt::format("{}: Syntax error. ", where);
    return fmt::format("{}: Error in applying operation '{}': {}. ", where, shown_rule(rule), done.error().text);
  }
  return "";
}

}  // namespace

std::vector<std::string_view> words_of_file_line(std::string_view line) {
  std::vector<std::string_view> words;
  for (const std::string_view part : split(trim(line), ' ')) {
    for (const std::string_view word : split(part, '\t')) {
      if (!word.empty()) words.push_back(word);
    }
  }
  return words;
}

Users::Users() : default_(std::make_shared<User>(User::open(std::string(kDefaultUser), nullptr))) {
  users_.emplace(kDefaultUser, default_);
}

void Users::use_catalog(const Catalog& catalog) {
  catalog_ = &catalog;
  const User before = *default_;
  *default_ = User::open(std::string(kDefaultUser), catalog_);
  if (before.nopass()) return;
  (void)default_->apply("resetpass");
  for (const std::string& hash : before.passwords()) (void)default_->apply("#" + hash);
}

std::shared_ptr<User> Users::find(std::string_view name) const {
  const auto found = users_.find(name);
  return found == users_.end() ? nullptr : found->second;
}

User Users::fresh(std::string_view name) const { return {std::string(name), catalog_, all_channels_}; }

void Users::set_default_password(std::string_view password) {
  (void)default_->apply(password.empty() ? "nopass" : "resetpass");
  if (!password.empty()) (void)default_->apply(fmt::format(">{}", password));
}

void Users::set_file_passwords(std::span<const std::string> passwords) {
  (void)default_->apply("resetpass");
  file_hashes_.clear();
  for (const std::string& password : passwords) file_hashes_.push_back(hash_of(password));
}

Result<> Users::defer_to_file(User& user) const {
  if (!has_file_passwords() || user.name() != kDefaultUser) return {};
  if (!user.passwords().empty()) return fail("{}", kPasswordsAreInFile);
  return user.apply("resetpass");
}

std::shared_ptr<User> Users::authenticate(std::string_view name, std::string_view password) const {
  auto user = find(name);
  if (user == nullptr) {
    (void)hash_of(password);  // timing must not reveal which users exist
    return nullptr;
  }
  const bool accepted =
      user == default_ && has_file_passwords() ? matches_any(file_hashes_, password) : user->accepts(password);
  return accepted && user->on() ? user : nullptr;
}

Result<User> Users::with_rules(User user, std::span<const std::string_view> rules) const {
  if (bad_name(user.name())) return fail("ERR Usernames can't contain spaces or null characters");
  const auto joined = join_selectors(rules);
  if (!joined) return fail("ERR Unmatched parenthesis in acl selector starting at '{}'.", joined.error().text);
  user.set_channels_by_default(all_channels_);
  for (const std::string& rule : *joined) {
    if (auto done = user.apply(rule); !done) {
      return fail("ERR Error in ACL SETUSER modifier '{}': {}", rule, done.error().text);
    }
  }
  if (user.name() == kDefaultUser && has_file_passwords() && (user.nopass() || !user.passwords().empty())) {
    return fail("ERR {}", kPasswordsAreInFile);
  }
  return user;
}

Result<User> Users::new_user(std::string_view name, std::span<const std::string_view> rules) const {
  return with_rules(fresh(name), rules);
}

Result<User> Users::changed_user(std::string_view name, std::span<const std::string_view> rules) const {
  const auto existing = find(name);
  return with_rules(existing == nullptr ? fresh(name) : *existing, rules);
}

void Users::put(User user) {
  std::shared_ptr<User>& place = users_[user.name()];
  if (place != default_) {
    if (place != nullptr) others_digest_.remove(*place);
    others_digest_.add(user);
  }
  if (place != nullptr) {
    *place = std::move(user);
  } else {
    place = std::make_shared<User>(std::move(user));
  }
  if (changed_) changed_(place->name());
}

Result<> Users::set(std::string_view name, std::span<const std::string_view> rules) {
  auto user = changed_user(name, rules);
  if (!user) return std::unexpected(user.error());
  put(*std::move(user));
  return {};
}

bool Users::remove(std::string_view name) {
  const auto found = users_.find(name);
  if (found == users_.end() || found->second == default_) return false;
  if (changed_) changed_(name);
  others_digest_.remove(*found->second);
  users_.erase(found);
  return true;
}

Result<> Users::load_lines(std::span<const Words> lines) {
  for (const Words& line : lines) {
    if (bad_name(line[0])) return fail("Spaces not allowed in ACL usernames");
    User user = fresh(line[0]);
    if (auto done = apply_line(std::span(line).subspan(1), user); !done) return done;
    if (auto done = defer_to_file(user); !done) return done;
    if (line[0] == kDefaultUser) {
      *default_ = std::move(user);
    } else {
      if (const auto replaced = find(line[0])) others_digest_.remove(*replaced);
      others_digest_.add(user);
      users_[line[0]] = std::make_shared<User>(std::move(user));
    }
  }
  return {};
}

bool Users::says_the_same(const Words& line) const {
  if (line.empty()) return false;
  const auto present = find(line[0]);
  User user = fresh(line[0]);
  return present != nullptr && apply_line(std::span(line).subspan(1), user) && defer_to_file(user) &&
         user.text() == present->text();
}

Result<> Users::load_text(std::string_view text, const std::string& path, const UserFilter& exempt) {
  std::map<std::string, User, std::less<>> loaded;
  std::string errors;
  int number = 0;
  for (const std::string_view line : split(text, '\n')) {
    ++number;
    const auto words = words_of_file_line(line);
    if (words.empty() || words[0].starts_with('#')) continue;
    const std::string where = fmt::format("{}:{}", path, number);
    if (words[0] != "user" || words.size() < 2) {
      errors += fmt::format("{} should start with user keyword followed by the username. ", where);
      continue;
    }
    const std::string_view name = words[1];
    if (loaded.contains(name)) {
      errors += fmt::format("WARNING: Duplicate user '{}' found on line {}. ", shown_user(name), number);
      continue;
    }
    User& user = loaded.emplace(name, fresh(name)).first->second;
    errors += apply_file_line(std::span(words).subspan(2), user, where);
  }
  // The file's own default user stays, if it has one.
  User& default_user = loaded.emplace(kDefaultUser, User::open(std::string(kDefaultUser), catalog_)).first->second;
  if (auto done = defer_to_file(default_user); !done) errors += fmt::format("{}: {}. ", path, done.error().text);
  if (!errors.empty()) {
    return fail("{}WARNING: ACL errors detected, no change to the previously active ACL rules was performed", errors);
  }
  if (exempt) {
    std::erase_if(loaded, [&](const auto& one) { return exempt(one.first); });
    for (const auto& [name, user] : users_) {
      if (exempt(name)) loaded.emplace(name, *user);
    }
  }
  std::erase_if(users_, [&](const auto& one) { return !loaded.contains(one.first); });
  others_digest_ = {};
  for (auto& [name, user] : loaded) {
    auto& place = users_[name];
    if (place == default_) {
      *place = std::move(user);
    } else if (place == nullptr || place->text() != user.text()) {
      place = std::make_shared<User>(std::move(user));
    }
    if (place != default_) others_digest_.add(*place);
  }
  return {};
}

std::set<std::string> Users::later_rules() const {
  std::set<std::string> found;
  for (const auto& [name, user] : users_) {
    for (const Selector& selector : user->selectors()) {
      for (std::string& rule : selector.later_rules()) found.insert(std::move(rule));
    }
  }
  return found;
}

UsersDigest Users::digest() const {
  UsersDigest all = others_digest_;
  all.add(*default_);
  return all;
}

std::string Users::text() const {
  std::string text;
  for (const auto& [name, user] : users_) text += fmt::format("user {}\n", user->text());
  return text;
}

}  // namespace holdfast::access
