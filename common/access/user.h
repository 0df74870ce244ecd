// A user: its passwords, whether it may log in, and its permissions. Redis's documentation of ACL SETUSER and ACL LIST
// describes the rules, their errors and how a user is shown. Not thread-safe.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/access/selector.h"

namespace holdfast::access {

class User {
 public:
  enum class Sanitize : uint8_t { unsaid, yes, no };  // whether to check payloads of RESTORE; only stored and shown

  // Creates a user as ACL SETUSER does: off, without passwords or permissions.
  User(std::string name, const Catalog* catalog, bool all_channels);
  // Creates a user like the default user before any configuration: on, nopass, all permissions.
  static User open(std::string name, const Catalog* catalog);

  // Sets whether `reset` and new selectors start with access to all channels.
  void set_channels_by_default(bool all) { all_channels_ = all; }
  // Applies one rule. Fails with the reason in Redis's words, and then changes nothing.
  Result<> apply(std::string_view rule);

  bool accepts(std::string_view password) const;  // ignores on()
  Verdict check(const Catalog::Command& command, std::span<const std::string_view> args, int db) const;
  bool may_listen(std::string_view channel, bool literal) const;

  const std::string& name() const { return name_; }
  bool on() const { return on_; }
  bool nopass() const { return nopass_; }
  // Returns whether every request is allowed without a check.
  bool unrestricted() const { return unrestricted_; }
  const std::vector<std::string>& passwords() const { return passwords_; }  // hashes
  // The first selector holds the user's own permissions, which are shown without parentheses.
  const std::vector<Selector>& selectors() const { return selectors_; }
  std::vector<std::string_view> flags() const;  // as ACL GETUSER shows them
  std::vector<std::string> words() const;       // a line of a conf file, without "user"; each selector is one word
  std::string text() const;                     // the same words, joined: "alice on nopass ~* &* +@all"
  bool operator==(const User&) const = default;

 private:
  bool apply_word(const std::string& word);  // returns false if the word is not one of these rules
  Result<> apply_password(std::string_view rule);
  Result<> add_selector(std::string_view rule);
  void reset();

  std::string name_;
  const Catalog* catalog_;
  bool all_channels_;
  bool on_ = false;
  bool nopass_ = false;
  bool unrestricted_ = false;
  Sanitize sanitize_ = Sanitize::unsaid;
  std::vector<std::string> passwords_;
  std::vector<Selector> selectors_;
};

// Joins the words of each selector: "(+get" "~a)" becomes "(+get ~a)". If a parenthesis is not closed, fails with the
// word that opens it as the error text.
Result<std::vector<std::string>> join_selectors(std::span<const std::string_view> words);

}  // namespace holdfast::access
