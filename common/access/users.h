// All users of a server by name, loaded from the `user` lines of a conf file or from an ACL file. The default user
// always exists. Sessions share their user object, so a change applies to them at once. Executor thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/access/user.h"
#include "common/access/users_digest.h"

namespace holdfast::access {

inline constexpr std::string_view kDefaultUser = "default";

using Words = std::vector<std::string>;  // a `user` line without the word "user"

using UserFilter = std::function<bool(std::string_view name)>;

std::vector<std::string_view> words_of_file_line(std::string_view line);  // of an ACL file

class Users {
 public:
  using Table = std::map<std::string, std::shared_ptr<User>, std::less<>>;

  Users();

  // Sets the commands that rules can name. Call it before applying any rule; the catalog must outlive this object.
  void use_catalog(const Catalog& catalog);
  const Catalog& catalog() const { return *catalog_; }
  // acl-pubsub-default: sets whether new users may use all channels.
  void set_channels_by_default(bool all) { all_channels_ = all; }

  const Table& table() const { return users_; }
  const std::shared_ptr<User>& default_user() const { return default_; }
  std::shared_ptr<User> find(std::string_view name) const;  // null if there is no such user

  // requirepass: makes this the default user's only password; "" means nopass.
  void set_default_password(std::string_view password);
  // requirepass-file: from now on only these log the default user in, and its rules can have neither passwords nor
  // nopass. They are kept apart from the rules, so that not even their hashes are shown or saved.
  void set_file_passwords(std::span<const std::string> passwords);
  bool has_file_passwords() const { return !file_hashes_.empty(); }
  // Returns the user, or null if the password is wrong, the user does not exist or it is off. Takes as long for an
  // unknown user as for a wrong password, so that timing does not reveal which users exist.
  std::shared_ptr<User> authenticate(std::string_view name, std::string_view password) const;
  // Returns whether clients need no AUTH.
  bool open_to_all() const { return default_->on() && default_->nopass(); }
  // Sets a function that says whether a load is in progress that may still add or change users.
  void expect_more(std::function<bool()> incomplete) { incomplete_ = std::move(incomplete); }
  bool are_incomplete() const { return incomplete_ && incomplete_(); }

  // Return the user that the rules make of a new one, or of the present one if there is one. They change nothing.
  Result<User> new_user(std::string_view name, std::span<const std::string_view> rules) const;
  Result<User> changed_user(std::string_view name, std::span<const std::string_view> rules) const;
  // Adds the user, or replaces the one of that name, whose clients stay logged in.
  void put(User user);
  // ACL SETUSER: applies all rules or none. The error is the reply to the client.
  Result<> set(std::string_view name, std::span<const std::string_view> rules);
  bool remove(std::string_view name);  // returns false for an unknown user and for the default user
  // Sets a function that is called whenever one of these three has succeeded.
  void on_change(std::function<void(std::string_view name)> changed) { changed_ = std::move(changed); }

  // Loads the `user` lines of a conf file (DeclaredUsers). The error is the text for the log.
  Result<> load_lines(std::span<const Words> lines);
  // Returns whether load_lines() would turn this line into the user as it is at present.
  bool says_the_same(const Words& line) const;
  // Replaces all users by those of an ACL file, or changes nothing if it has an error. The default user, and those that
  // stay as they are, keep their objects. Lines that begin with '#' are comments. `path` is used in error texts only.
  // The `exempt` users stay as they are, or absent.
  Result<> load_text(std::string_view text, const std::string& path, const UserFilter& exempt = {});
  // Returns the rules about commands that this server lacks and later versions have, each once.
  std::set<std::string> later_rules() const;
  // Returns all users in the format of an ACL file.
  std::string text() const;
  // Takes the same time however many users there are.
  UsersDigest digest() const;

 private:
  User fresh(std::string_view name) const;
  Result<User> with_rules(User user, std::span<const std::string_view> rules) const;
  // Removes nopass from a user whose passwords come from the file. Fails if its rules have passwords.
  Result<> defer_to_file(User& user) const;

  const Catalog* catalog_ = nullptr;
  bool all_channels_ = false;
  std::shared_ptr<User> default_;
  Table users_;
  UsersDigest others_digest_;  // of all users but the default one
  std::vector<std::string> file_hashes_;
  std::function<void(std::string_view)> changed_;
  std::function<bool()> incomplete_;
};

}  // namespace holdfast::access
