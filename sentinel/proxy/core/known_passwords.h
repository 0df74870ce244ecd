// Lets clients that logged in with a password of masterauth-file be resumed after that password has been replaced. A
// direct connection also stays logged in when its password changes. Pure.
//
// Only the proxy can vouch for such a client. A node that accepted former passwords in a resume would accept them from
// anyone, because PROXY RESUME needs no login.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast::sentinel::proxy {

class Fields;

class KnownPasswords {
 public:
  // Takes the passwords that the file has now.
  void use(const std::vector<std::string>& passwords);
  // Returns the command to replay for a note. That is the note's own, unless it logs in with a password that the file has
  // or once had.
  std::string_view replay_of(std::string_view note) const;

  void describe(Fields& field);  // see saved_state.cc; use() must follow a restore

 private:
  struct Known {
    std::string password;
    std::string replay;
  };
  std::map<std::string, Known, std::less<>> by_note_;
};

}  // namespace holdfast::sentinel::proxy
