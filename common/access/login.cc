#include "common/access/login.h"

#include <utility>

namespace holdfast::access {

Login::Login(std::string user, const std::string& password, const Passwords* from_file) : user_(std::move(user)) {
  if (!password.empty()) {
    passwords_.push_back(password);
  } else if (from_file != nullptr) {
    passwords_ = *from_file;
  }
}

std::vector<std::vector<std::string>> Login::commands(const std::string& name) const {
  std::vector<std::vector<std::string>> all;
  for (const std::string& password : passwords_) {
    std::vector<std::string>& command = all.emplace_back(1, name);
    if (!user_.empty()) command.push_back(user_);
    command.push_back(password);
  }
  return all;
}

// Any error but WRONGPASS is final, because a server in protected mode closes the connection after its first reply.
bool Login::fails_with(std::string_view error) {
  ++replies_;
  accepted_ |= error.empty();
  return !accepted_ && (replies_ >= passwords_.size() || !error.starts_with("WRONGPASS"));
}

}  // namespace holdfast::access
