#include "common/config/overruled.h"

#include "common/access/password.h"
#include "common/base/text.h"

namespace holdfast::config {

using namespace std::string_view_literals;

namespace {

constexpr std::string_view kOverrules = "# CONFIG REWRITE overrules ";
constexpr size_t kDigits = 16;
constexpr size_t kSecretDigits = 2;  // the last of these, made of the line's secrets if it has any

std::string_view place(const Directive& line) {
  if (line.in_environment()) return "the environment";
  return line.origin == Origin::given ? "the command line" : "an included file";
}

struct Parts {
  Words open;
  std::vector<std::string> hashes;  // of the secrets
};

// Separates a user's passwords. The signs in front of them ('>', '#') are not secret.
Parts parts_of_user(const Words& line) {
  Parts parts;
  for (size_t i = 0; i < line.size(); ++i) {
    const std::string& word = line[i];
    if (i < 2 || word.empty() || !"><#!"sv.contains(word[0])) {
      parts.open.push_back(word);
      continue;
    }
    const bool hashed = word[0] == '#' || word[0] == '!';
    parts.open.emplace_back(1, word[0]);
    parts.hashes.push_back(hashed ? to_lower(word.substr(1)) : access::hash_of(word.substr(1)));
  }
  return parts;
}

// Returns how many words of a `sentinel` line come before its secret.
size_t open_words_of_sentinel(const Words& line) {
  const std::string option = line.size() < 2 ? std::string() : to_lower(line[1]);
  if (option == "sentinel-pass") return 2;
  if (option == "auth-pass") return 3;
  if (option == "rename-command") return 4;  // the command's new name
  return line.size();
}

Parts parts_of(const Directive& line) {
  const Words words = line.whole();
  if (line.name == "user") return parts_of_user(words);
  const size_t open = line.name == "sentinel" ? open_words_of_sentinel(words) : line.secret ? 1 : words.size();
  Parts parts;
  for (size_t i = 0; i < words.size(); ++i) {
    if (i < open) {
      parts.open.push_back(words[i]);
    } else {
      parts.hashes.push_back(access::hash_of(words[i]));
    }
  }
  return parts;
}

}  // namespace

std::string line_digest(const Directive& line) {
  const Parts parts = parts_of(line);
  std::string digest = access::hash_of(fmt::format("{}: {}", place(line), write_line(parts.open)));
  digest.resize(kDigits);
  if (parts.hashes.empty()) return digest;
  std::string secrets = parts.hashes[0];
  for (size_t i = 1; i < parts.hashes.size(); ++i) secrets = access::hash_of(secrets + parts.hashes[i]);
  return digest.replace(kDigits - kSecretDigits, kSecretDigits, secrets, 0, kSecretDigits);
}

std::string mark_subject(const Directive& line) {
  std::string subject = fmt::format("{}: {}", place(line), write_word(line.name));
  if (line.name == "user" && !line.words.empty()) subject += ' ' + write_word(line.words[0]);
  return subject;
}

std::string overruling_mark(const Directive& line) {
  return fmt::format("{}{} {}", kOverrules, mark_subject(line), line_digest(line));
}

std::optional<OverruledLine> read_mark(std::string_view line) {
  std::string_view text = trim(line);
  if (!text.starts_with(kOverrules)) return std::nullopt;
  text.remove_prefix(kOverrules.size());
  if (text.size() <= kDigits) return std::nullopt;
  const size_t end = text.size() - kDigits;
  return OverruledLine{trim(text.substr(0, end)), text.substr(end)};
}

}  // namespace holdfast::config
