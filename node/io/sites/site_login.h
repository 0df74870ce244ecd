// The requests and replies with which a dialed connection begins: AUTH, and then SITE HELLO. Pure.
#pragma once

#include <string>
#include <string_view>

#include "common/access/login.h"
#include "common/base/result.h"

namespace holdfast::node {

class SiteLogin {
 public:
  // With `asks_first` or a password, an empty greeting first asks whether the server would accept the call.
  SiteLogin(access::Login login, std::string greeting, bool asks_first = false);

  // Returns the unsent requests. The caller removes what it has sent.
  std::string& output() { return output_; }
  // Returns whether the requests have got as far as the real greeting.
  bool sends_greeting() const { return !asking_; }
  // Removes the complete replies from the front of the input, and returns whether the peer has accepted SITE HELLO.
  Result<bool> receive(std::string& input);

 private:
  Result<bool> take_reply(std::string_view line);
  void send_hello();

  access::Login login_;
  std::string greeting_;
  std::string output_;
  size_t awaited_logins_ = 0;
  bool asking_;
};

}  // namespace holdfast::node
