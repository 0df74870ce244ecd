#include "common/server/acl_file.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <cstring>
#include <unordered_set>

#include "common/base/text.h"
#include "common/config/exit_code.h"
#include "common/config/mistakes.h"
#include "common/config/text_file.h"
#include "common/log/log.h"

namespace holdfast::server {

namespace {

// Returns all users as an ACL file. Comments of `present` keep their places before the users that they describe, and so do
// the lines of the `exempt` users.
std::string with_comments_of(std::string_view present, const access::Users& users, const access::UserFilter& exempt) {
  std::string text;
  std::unordered_set<std::string_view> written;
  bool keeps_lines = false;
  const auto is_exempt = [&](std::string_view name) { return exempt && exempt(name); };
  const auto write = [&](const access::User& user) {
    if (written.insert(user.name()).second) text += fmt::format("user {}\n", user.text());
  };
  for (const std::string_view raw : split(present, '\n')) {
    const std::string plain = config::with_plain_spaces(raw);
    const std::vector<std::string_view> words = access::words_of_file_line(plain);
    const bool declares = words.size() > 1 && words[0] == "user";
    if (trim(raw).starts_with('#') || (declares && is_exempt(words[1]))) {
      keeps_lines = true;
      text += fmt::format("{}\n", trim(raw));
    } else if (const auto user = declares ? users.find(words[1]) : nullptr) {
      write(*user);
    }
  }
  if (!keeps_lines) {
    text.clear();
    written.clear();
  }
  for (const auto& [name, user] : users.table()) {
    if (!is_exempt(name)) write(*user);
  }
  return text;
}

}  // namespace

Result<> AclFile::load(access::Users& users) const {
  const auto text = config::read_text_file(fs_, path_);
  if (!text) {
    const int code = text.error().code;
    return fail("Error loading ACLs, opening file '{}': {}", path_,
                code != 0 ? std::strerror(code) : text.error().text.c_str());
  }
  const std::string plain = config::with_plain_spaces(*text);
  int number = 0;
  for (const std::string_view line : split(plain, '\n')) {
    ++number;
    const auto is_unset = [](std::string_view rule) { return rule.starts_with('>') && config::has_placeholder(rule); };
    if (!std::ranges::any_of(split(line, ' '), is_unset)) continue;
    log::warning("WARNING: line {} of {}: a password looks like a placeholder that was never replaced", number, path_);
  }
  return users.load_text(plain, path_, exempt_.from_loading);
}

Result<> AclFile::save(const access::Users& users) const {
  const std::string present = config::read_text_file(fs_, path_).value_or("");
  return atomic_replace(fs_, path_, with_comments_of(present, users, exempt_.from_saving));
}

namespace {

void warn_of_later_rules(const access::Users& users) {
  const auto rules = users.later_rules();
  if (rules.empty()) return;
  log::warning("WARNING: these ACL rules have no effect, because only later Redis versions have the commands: {}",
               fmt::join(rules, " "));
}

}  // namespace

std::vector<config::LateMistake> load_users(access::Users& users, std::span<const access::Words> lines,
                                            const AclFile& file, std::string_view password) {
  std::vector<config::LateMistake> mistakes;
  if (!lines.empty() && file.configured()) {
    mistakes.push_back(
        {{"aclfile"},
         "Configuring Redis with users defined in redis.conf and at the same setting an ACL file path is invalid. This "
         "setup is very likely to lead to configuration errors and security holes, please define either an ACL file or "
         "declare users directly in your redis.conf, but not both."});
  }
  if (!password.empty()) users.set_default_password(password);
  if (file.configured()) {
    if (auto done = file.load(users); !done) {
      mistakes.push_back({{"aclfile"}, "Aborting Redis startup because of ACL errors: " + done.error().text});
    }
    warn_of_later_rules(users);
    return mistakes;
  }
  for (const access::Words& line : lines) {
    if (auto done = users.load_lines({&line, 1}); !done) mistakes.push_back({{"user"}, done.error().text, line});
  }
  warn_of_later_rules(users);
  return mistakes;
}

Result<> check_none(std::span<const config::LateMistake> mistakes) {
  // Monitoring must not keep the data from being served.
  const auto is_fatal = [](const config::LateMistake& mistake) {
    return mistake.options.front() != "http-password-file";
  };
  for (const config::LateMistake& mistake : mistakes) {
    log::warning("{}{}", mistake.reason,
                 is_fatal(mistake) ? "" : ". HTTP serves only the health checks until the file is fixed.");
  }
  const auto fatal = std::ranges::find_if(mistakes, is_fatal);
  if (fatal == mistakes.end()) return {};
  if (fatal->options.front() == "user") log::warning("Critical error while loading ACLs. Exiting.");
  const std::string& reason = fatal->reason;
  return std::unexpected(Error{reason, config::may_come_yet(reason) ? 0 : config::kMistake});
}

}  // namespace holdfast::server
