#include "sentinel/proxy/core/known_passwords.h"

#include <span>

#include "common/resp/writer.h"

namespace holdfast::sentinel::proxy {

namespace {

std::string encoded_note(const std::vector<std::string_view>& words) {
  std::string text;
  resp::Writer(text).command(std::span(words));
  return text;
}

}  // namespace

// The new primary's file may be older or newer than ours, so it gets the client's password and the current ones.
void KnownPasswords::use(const std::vector<std::string>& passwords) {
  for (const std::string& password : passwords) {
    by_note_[encoded_note({"AUTH", "default", password})].password = password;
  }
  for (auto& [note, known] : by_note_) {
    std::vector<std::string_view> words{"PROXY", "LOGIN", known.password};
    for (const std::string& password : passwords) {
      if (password != known.password) words.emplace_back(password);
    }
    known.replay = encoded_note(words);
  }
}

std::string_view KnownPasswords::replay_of(std::string_view note) const {
  const auto found = by_note_.find(note);
  return found == by_note_.end() ? note : std::string_view(found->second.replay);
}

}  // namespace holdfast::sentinel::proxy
