#include "common/config/mistakes.h"

#include <algorithm>
#include <optional>

#include "common/access/password.h"
#include "common/base/text.h"
#include "common/config/text_file.h"

namespace holdfast::config {

namespace {

constexpr std::string_view kNotShown = "(value not shown)";

// Returns a directive's name, or "(not shown)" if the word may be a secret itself.
std::string shown_name(const Registry& registry, const std::string& name, bool has_value) {
  // Anything but a word, or an unknown word alone on its line, may be the value of the line before.
  const bool word = std::ranges::all_of(name, [](char c) {
    return (to_lower(c) >= 'a' && to_lower(c) <= 'z') || (c >= '0' && c <= '9') || c == '-' || c == '_';
  });
  const bool shown = word && (has_value || registry.find(name) != nullptr || registry.did_you_mean(name));
  return shown ? fmt::format("{} {}", name, kNotShown) : std::string("(not shown)");
}

bool looks_like_comment(const std::string& word) {
  return word == "#" || (word.starts_with('#') && !access::is_hash(std::string_view(word).substr(1)));
}

// Returns whether the line has a password of more than one word. redis-sentinel writes those that it was given in quotes
// without them.
bool splits_password(const Directive& directive) {
  const auto& words = directive.words;
  if (directive.name != "sentinel") {
    return directive.secret && directive.name != "user" && directive.name != "rename-command" && words.size() > 1;
  }
  return !words.empty() && words[0].ends_with("-pass") && words.size() > (words[0] == "auth-pass" ? 3 : 2);
}

// Returns whether the next option, with a value of its own, is in the place of the value: an unset variable leaves that.
bool lacks_a_value(const std::vector<std::string>& words) { return words.size() > 1 && words[0].starts_with("--"); }

bool has_unit(const std::string& word) {
  const size_t end = word.find_first_not_of("0123456789");
  return end != 0 && end != std::string::npos &&
         std::ranges::all_of(word.substr(end), [](char c) { return to_lower(c) >= 'a' && to_lower(c) <= 'z'; });
}

// Returns whether a comment or a separator sticks to a number: "5000#ms", "2;".
bool has_tail(const std::string& word) {
  const size_t end = word.find_first_not_of("0123456789");
  return end != 0 && end != std::string::npos && std::string_view("#;,").contains(word[end]);
}

// Returns whether there are only short numbers, such as ports, and command line options without secret values.
bool harmless(const Registry& registry, const std::vector<std::string>& words) {
  for (size_t i = 0; i < words.size(); ++i) {
    const std::string& word = words[i];
    if (word.starts_with("--")) {
      const Option* option = registry.find(word.substr(2));
      if (option == nullptr || option->has(kSensitive)) return false;
      ++i;  // its value
    } else if (word.size() > 5 || word.find_first_not_of("0123456789") != std::string::npos) {
      return false;
    }
  }
  return true;
}

// Returns the line that "port=6379" or "port: 6379" means; nothing if it begins with no option.
std::optional<Directive> without_sign(const Registry& registry, const Directive& directive) {
  const size_t sign = directive.name.find_first_of("=:");
  if (sign == std::string::npos || registry.find(directive.name.substr(0, sign)) == nullptr) return std::nullopt;
  Directive meant = directive;
  meant.name = directive.name.substr(0, sign);
  if (sign + 1 < directive.name.size()) meant.words.insert(meant.words.begin(), directive.name.substr(sign + 1));
  return meant;
}

bool begins_with_sign(const std::string& word) { return word.starts_with('=') || word == ":"; }

// In a `user` line, the quotation marks of a password come after its '>'.
bool quoted_by_a_word_processor(std::string_view word) {
  if (word.starts_with('>')) word.remove_prefix(1);
  return begins_with_typographic_quote(word);
}

}  // namespace

std::string shown_line(const Registry& registry, const Directive& directive) {
  if (const auto meant = without_sign(registry, directive)) return shown_line(registry, *meant);
  const Option* option = registry.find(directive.name);
  const auto& words = directive.words;
  const auto names_option = [&](const std::string& word) {
    return registry.find(word) != nullptr || registry.did_you_mean(word);
  };
  const bool open = option != nullptr && !option->has(kSensitive);
  if (open && harmless(registry, words)) return directive.text;
  const bool counted = open && (words.size() < 2 || option->has(kMultiArgument));
  // The second of two directives in one line may be anything, also a secret.
  if (counted && std::none_of(words.begin() + (words.empty() ? 0 : 1), words.end(), names_option))
    return directive.text;
  return shown_name(registry, directive.name, !words.empty());
}

std::string shown_name(const Registry& registry, std::string_view line) {
  const size_t end = line.find_first_of(" \t\"'");
  return shown_name(registry, std::string(line.substr(0, end)), end != std::string_view::npos);
}

std::string explained(std::string reason, const Directive& directive) {
  const auto& words = directive.words;
  std::string_view cause;
  if (!words.empty() && begins_with_sign(words[0])) {
    cause = "write only a space between the option and its value";
  } else if (std::ranges::any_of(words, [](const std::string& word) { return word == "{{" || word == "<%="; })) {
    cause = "is that a placeholder that was never replaced?";
  } else if (lacks_a_value(words)) {
    cause = "the option got no value: is a variable empty?";
  } else if (splits_password(directive)) {
    cause = "a password with spaces or # needs \"quotes\" around it, and a comment a line of its own";
  } else if (std::ranges::any_of(words, looks_like_comment)) {
    cause = "a comment needs a line of its own";
  } else if (std::ranges::any_of(words, quoted_by_a_word_processor)) {
    cause = "typographic quotation marks count as part of the value: write \" instead";
  } else if (reason.contains("integer") && std::ranges::any_of(words, has_unit)) {
    cause = "write the number without a unit";
  }
  if (cause.empty() && std::ranges::any_of(words, has_tail)) cause = "remove the characters after the number";
  if (cause.empty()) return reason;
  if (reason.ends_with('.')) reason.pop_back();
  return fmt::format("{}; {}", reason, cause);
}

std::string why_unknown(const Registry& registry, const Directive& directive) {
  const std::string& name = directive.name;
  if (name == "proxy-trunks" || name == "site-merge-version")
    return "Holdfast no longer has this option; delete the line";
  if (without_sign(registry, directive)) return "write only a space between the option and its value";
  if (name.starts_with('[') && directive.text.ends_with(']')) return "a config file has no sections";
  if (name.starts_with(';') || name.starts_with("//")) return "a comment begins with #";
  return "";
}

// "${REDIS_PASSWORD}", "$REDIS_PASSWORD", "{{ redis_password }}", "<%= password %>".
bool has_placeholder(std::string_view word) {
  const auto encloses = [&](std::string_view begin, std::string_view end) {
    const size_t at = word.find(begin);
    return at != std::string_view::npos && word.find(end, at + begin.size()) != std::string_view::npos;
  };
  if (encloses("${", "}") || encloses("{{", "}}") || encloses("<%", "%>")) return true;
  const size_t dollar = word.starts_with('>') ? 1 : 0;  // a password in a `user` line
  return word.size() > dollar + 2 && word[dollar] == '$' && std::ranges::all_of(word.substr(dollar + 1), [](char c) {
           return (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_';
         });
}

std::string suspicion(const Directive& directive) {
  if (std::ranges::any_of(directive.words, has_placeholder)) {
    return "this looks like a placeholder that was never replaced, and is used literally";
  }
  if (!std::ranges::any_of(directive.words, quoted_by_a_word_processor)) return "";
  return "the value begins with a typographic quotation mark, which is taken as a part of it: write \" for quotes";
}

}  // namespace holdfast::config
