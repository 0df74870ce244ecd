#include "node/io/sites/site_login.h"

#include <utility>
#include <vector>

#include "common/resp/writer.h"

namespace holdfast::node {

namespace {

constexpr size_t kMaxLoginReplyBytes = 4096;
constexpr std::string_view kNotASite =
    "the server does not speak the site protocol. Check the port and tls-replication";

std::unexpected<Error> explain_login_error(std::string_view error) {
  // This error repeats the arguments, which may include the password.
  if (error.starts_with("ERR unknown command"))
    return fail("the server does not support sites. It may be Redis or a sentinel or an earlier release of Holdfast");
  if (error.starts_with("NOAUTH") || error.starts_with("WRONGPASS"))
    return fail("{} Check site-user and site-password", error);
  if (error.starts_with("NOPERM")) return fail("{}. The site-user needs +site|hello", error);
  return fail("{}", error);
}

}  // namespace

SiteLogin::SiteLogin(access::Login login, std::string greeting, bool asks_first)
    : login_(std::move(login)), greeting_(std::move(greeting)), asking_(asks_first) {
  for (const std::vector<std::string>& command : login_.commands()) {
    resp::Writer(output_).command(std::vector<std::string_view>(command.begin(), command.end()));
    ++awaited_logins_;
  }
  // A proxy that saw only AUTH would report an abandoned dial as an application that gave up.
  asking_ |= awaited_logins_ > 0;
  send_hello();
}

Result<bool> SiteLogin::receive(std::string& input) {
  while (!input.empty()) {
    const size_t end = input.find("\r\n");
    const bool complete = end != std::string::npos;
    if ((input[0] != '+' && input[0] != '-') || (complete ? end : input.size()) > kMaxLoginReplyBytes)
      return fail("{}", kNotASite);
    if (!complete) break;
    Result<bool> accepted = take_reply(std::string_view(input).substr(0, end));
    input.erase(0, end + 2);
    if (!accepted || *accepted) return accepted;
  }
  return false;
}

Result<bool> SiteLogin::take_reply(std::string_view line) {
  const std::string_view error = line.starts_with('-') ? line.substr(1) : std::string_view();
  if (error.empty() && line != "+OK") return fail("{}", kNotASite);
  if (awaited_logins_ == 0) {
    if (!error.empty()) return explain_login_error(error);
    if (!std::exchange(asking_, false)) return true;
    send_hello();
    return false;
  }
  if (login_.fails_with(error)) return explain_login_error(error);
  --awaited_logins_;
  return false;
}

void SiteLogin::send_hello() {
  const std::string_view command[] = {"SITE", "HELLO", asking_ ? "" : std::string_view(greeting_)};
  resp::Writer(output_).command(command);
}

}  // namespace holdfast::node
