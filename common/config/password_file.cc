#include "common/config/password_file.h"

#include <algorithm>
#include <cstddef>
#include <filesystem>
#include <span>
#include <system_error>
#include <utility>

#include "common/base/random.h"
#include "common/base/text.h"
#include "common/config/text_file.h"
#include "common/log/log.h"

namespace holdfast::config {

namespace {

constexpr size_t kMaxPasswordFileBytes = 4096;
constexpr size_t kMaxPasswords = 2;

// Opens the file by name each time, because Kubernetes updates a Secret by replacing a symbolic link on its path.
Result<std::string> read_password_bytes(FileSystem& fs, const std::string& path) {
  const auto file = fs.open(path, FileSystem::Mode::read);
  if (!file) return std::unexpected(file.error());
  std::string bytes(kMaxPasswordFileBytes + 1, '\0');
  for (size_t size = 0; size < bytes.size();) {
    const auto count = (*file)->read_at(size, std::span(bytes).subspan(size));
    if (!count) return std::unexpected(count.error());
    if (*count == 0) return bytes.substr(0, size);
    size += *count;
  }
  return fail("{} is larger than {} bytes, but should contain only one or two passwords", path, kMaxPasswordFileBytes);
}

// Like trim(), but also removes typographic spaces.
std::string_view without_outer_blanks(std::string_view line) {
  size_t begin = line.size(), end = 0;
  for (size_t at = 0; at < line.size();) {
    const size_t blank = trim(line.substr(at, 1)).empty() ? 1 : typographic_space(line.substr(at));
    if (blank == 0) {
      begin = std::min(begin, at);
      end = at + 1;
    }
    at += std::max<size_t>(blank, 1);
  }
  return line.substr(begin, end > begin ? end - begin : 0);
}

bool is_control_character(char c) { return static_cast<unsigned char>(c) < ' ' && c != '\t'; }

}  // namespace

Result<access::Passwords> read_passwords(FileSystem& fs, const std::string& path) {
  auto bytes = read_password_bytes(fs, path);
  if (!bytes) return std::unexpected(bytes.error());
  const std::string text = plain_text(*std::move(bytes));
  access::Passwords passwords;
  int number = 0;
  for (const std::string_view line : split(text, '\n')) {
    ++number;
    const std::string_view password = without_outer_blanks(line);
    if (std::ranges::any_of(password, is_control_character)) {
      return fail("{} has a control character in line {}, but a password must be text", path, number);
    }
    if (!password.empty()) passwords.emplace_back(password);
  }
  if (passwords.empty()) return fail("{} is empty, but must contain a password", path);
  if (passwords.size() > kMaxPasswords) {
    return fail("{} has {} lines, but may contain only one or two passwords, and no comments", path, passwords.size());
  }
  if (passwords.front() == passwords.back()) passwords.resize(1);
  return passwords;
}

std::optional<std::string> comment_warning(std::string_view option, std::string_view path,
                                           const access::Passwords& passwords) {
  const auto looks_like_comment = [&](std::string_view line) {
    // A generated password may begin with any character, but has no spaces.
    const bool begins = line.starts_with('#') || line.starts_with(';') || line.starts_with("//");
    return (begins && (passwords.size() > 1 || line.contains(' '))) || line.contains(" #") || line.contains("\t#");
  };
  if (std::ranges::none_of(passwords, looks_like_comment)) return std::nullopt;
  return fmt::format("{} {} seems to contain a comment, but each whole line counts as a password. Remove the comment.",
                     option, path);
}

PasswordFile::PasswordFile(FileSystem& fs, std::string option, std::string path)
    : fs_(fs), option_(std::move(option)), path_(std::move(path)) {}

void PasswordFile::load(std::string_view given, std::vector<LateMistake>& mistakes) {
  if (!configured()) return;
  const std::string name = option_ + "-file";
  if (const auto allowed = check_given(given); !allowed) mistakes.push_back({{name}, allowed.error().text});
  std::error_code error;  // CONFIG SET dir must not change what a relative path means
  if (const auto absolute = std::filesystem::absolute(path_, error); !error) path_ = absolute;
  if (auto found = read_passwords(fs_, path_)) {
    passwords_ = *std::move(found);
  } else {
    mistakes.push_back({{name}, fmt::format("Cannot use {}: {}", name, found.error().text)});
    // Without any password, a server that starts all the same would admit everyone.
    passwords_ = {fmt::format("{:016x}{:016x}", system_random(), system_random())};
    problem_ = found.error().text;
  }
}

Result<> PasswordFile::change(std::string path, std::string_view given) {
  PasswordFile next(fs_, option_, std::move(path));
  std::vector<LateMistake> mistakes;
  next.load(given, mistakes);
  if (!mistakes.empty()) return fail("{}", mistakes.front().reason);
  path_ = std::move(next.path_);
  passwords_ = std::move(next.passwords_);
  problem_.clear();
  return {};
}

Result<> PasswordFile::check_given(std::string_view given) const {
  if (!configured() || given.empty()) return {};
  return fail("{0} cannot be set together with {0}-file. Put the password in {1} instead", option_, path_);
}

bool PasswordFile::reread() {
  if (!configured()) return false;
  auto found = read_passwords(fs_, path_);
  const std::string before = std::exchange(problem_, found ? "" : found.error().text);
  if (!found) {
    if (problem_ != before) {
      log::warning("Cannot use {}-file: {}. The previous passwords stay in use until the file is fixed.", option_,
                   problem_);
    }
    return false;
  }
  const bool changed = *found != passwords_;
  passwords_ = *std::move(found);
  if (changed || !before.empty()) {
    log::notice("Reloaded {}-file {}, which has {}.", option_, path_,
                passwords_.size() == 1 ? "one password" : "two passwords");
    if (const auto warning = comment_warning(option_ + "-file", path_, passwords_))
      log::warning("WARNING: {}", *warning);
  }
  return changed;
}

}  // namespace holdfast::config
