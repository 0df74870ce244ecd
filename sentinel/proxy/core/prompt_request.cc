#include "sentinel/proxy/core/prompt_request.h"

#include <algorithm>

#include "common/base/text.h"
#include "common/resp/request_parser.h"

namespace holdfast::sentinel::proxy {

bool expects_prompt_reply(std::string_view input) {
  static constexpr std::string_view kBlocking[] = {"blmove",   "blmpop",   "blpop", "brpop", "brpoplpush", "bzmpop",
                                                   "bzpopmax", "bzpopmin", "site",  "wait",  "waitaof"};
  resp::RequestParser parser;
  if (parser.parse(input, {}) != resp::RequestParser::Status::request || parser.args().empty()) return false;
  const auto args = parser.args();
  if (iequals(args[0], "xread") || iequals(args[0], "xreadgroup")) {
    return std::ranges::none_of(args, [](std::string_view argument) { return iequals(argument, "block"); });
  }
  return std::ranges::none_of(kBlocking, [&](std::string_view name) { return iequals(args[0], name); });
}

bool begins_with_site_hello(std::string_view input) {
  constexpr size_t kLongestLogin = 16 * 1024;
  input = input.substr(0, kLongestLogin);
  while (true) {
    resp::RequestParser parser;
    if (parser.parse(input, {}) != resp::RequestParser::Status::request || parser.args().size() < 2) return false;
    const auto args = parser.args();
    if (!iequals(args[0], "auth")) return iequals(args[0], "site") && iequals(args[1], "hello");
    input.remove_prefix(parser.consumed());
  }
}

}  // namespace holdfast::sentinel::proxy
