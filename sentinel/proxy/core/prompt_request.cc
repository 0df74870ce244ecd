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

bool has_only_reads(std::string_view input) {
  constexpr size_t kLongestChecked = 1024 * 1024;
  static constexpr std::string_view kReads =
      " bitcount bitfield_ro bitpos dbsize dump echo eval_ro evalsha_ro exec exists expiretime fcall_ro geodist geohash geopos "
      "georadius_ro georadiusbymember_ro geosearch get getbit getrange hexists hget hgetall hkeys hlen hmget hrandfield "
      "hscan hstrlen hvals info json.arrindex json.arrlen json.get json.mget json.objkeys json.objlen json.resp "
      "json.strlen json.type keys lcs lindex llen lpos lrange mget multi object pexpiretime ping pttl randomkey scan "
      "scard sdiff select sinter sintercard sismember smembers smismember sort_ro srandmember sscan strlen substr sunion "
      "time touch ttl type zcard zcount zdiff zinter zintercard zlexcount zmscore zrandmember zrange zrangebylex "
      "zrangebyscore zrank zrevrange zrevrangebylex zrevrangebyscore zrevrank zscan zscore zunion ";
  if (input.size() > kLongestChecked) return false;
  while (!input.empty()) {
    resp::RequestParser parser;
    if (parser.parse(input, {}) != resp::RequestParser::Status::request || parser.args().empty()) return false;
    const std::string name = to_lower(parser.args()[0]);
    if (name.contains(' ') || !kReads.contains(' ' + name + ' ')) return false;
    input.remove_prefix(parser.consumed());
  }
  return true;
}

}  // namespace holdfast::sentinel::proxy
