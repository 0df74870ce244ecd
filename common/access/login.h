// One attempt to log in to another server, with any number of passwords. Pure.
//
// While a password is being changed, the other server may know only the old or only the new one. So an AUTH is sent for
// each, without waiting for replies. One success is enough, because a failed AUTH does not log a connection out.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast::access {

using Passwords = std::vector<std::string>;

class Login {
 public:
  Login() = default;  // sends nothing
  // Uses `password`, or `from_file` if that is empty. Without a `user`, AUTH gets only the password.
  Login(std::string user, const std::string& password, const Passwords* from_file = nullptr);

  // Returns the commands to send. `name` replaces AUTH on a server that has renamed it.
  std::vector<std::vector<std::string>> commands(const std::string& name = "AUTH") const;
  // Takes the reply to the next of these commands: its error without the '-', or "" if it succeeded. Returns true if
  // the login has failed for that reason.
  bool fails_with(std::string_view error);

 private:
  std::string user_;
  Passwords passwords_;
  size_t replies_ = 0;
  bool accepted_ = false;
};

}  // namespace holdfast::access
