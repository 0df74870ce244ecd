// Fuzzes the boundary between Lua and the engine: a script with arguments, run by a node. Beside the sanitizers' findings
// it is one when the reply is not exactly one reply, or when another script finds something changed afterwards: the
// libraries, their options, its own cached text, or the memory that is left.
//
// Input: the script, then its arguments, each after a zero byte.
#include <boost/asio/post.hpp>

#include "common/base/text.h"
#include "common/log/log.h"
#include "common/resp/reply.h"
#include "node/scripting/script_cache.h"
#include "tests/fuzz/fuzz_targets.h"
#include "tests/support/value_reading.h"
#include "tests/unit/node/commands/node_fixture.h"

namespace holdfast::fuzz {
namespace {

using node::test::call;
using node::testing::NodeTest;

constexpr size_t kMaxMemory = 32 << 20;

// Tells all that a script can see of what it shares with others.
constexpr std::string_view kWitness = R"(
collectgarbage()
local seen = {collectgarbage('count') < 16 * 1024, #KEYS, #ARGV, getmetatable('').__index == string, ('x'):rep(3)}
local function see(name, value) seen[#seen + 1] = name .. ' ' .. tostring(value) end
for name in ([[assert error getmetatable ipairs load loadstring next pairs pcall rawequal rawget rawset select setmetatable
    tonumber tostring type unpack xpcall _G _VERSION redis server os string table math coroutine bit cjson cmsgpack struct]]):gmatch('%S+') do
  see(name, _G[name])
end
for library, name in ([[redis.call redis.pcall redis.log redis.sha1hex redis.error_reply redis.setresp redis.REPL_ALL
    string.byte string.char string.dump string.find string.format string.gmatch string.gsub string.len string.lower string.match
    string.rep string.reverse string.sub string.upper table.concat table.insert table.remove table.sort table.getn
    math.abs math.floor math.huge math.random math.randomseed math.pi coroutine.create coroutine.resume coroutine.wrap
    coroutine.yield bit.band bit.tohex cjson.encode cjson.decode cjson.null cmsgpack.pack cmsgpack.unpack struct.pack
    struct.unpack]]):gmatch('(%w+)%.(%w+)') do
  see(name, _G[library][name])
end
for name in ([[io package require module debug jit ffi dofile loadfile newproxy getfenv setfenv t f v i]]):gmatch('%S+') do
  see(name, pcall(function() return _G[name] end))
end
for _, shared in ipairs({_G, redis, server, os, string, table, math, coroutine, bit, cjson, cmsgpack, struct}) do
  see('fields', next(shared))
  see('metatable', type(getmetatable(shared)))
  see('writable', pcall(function() shared.x = 1 end))
end
see('json', cjson.encode({0.123456789012, {{}}, [4] = 1}))
see('depth', cjson.encode_max_depth() .. ' ' .. cjson.decode_max_depth())
see('protocol', type(redis.call('hgetall', KEYS[1] or 'none')))
return seen)";

constexpr std::string_view kOther = "local t = {1, 'a', x = 'b'} t[1] = t[1] + 1 return {t[1], t[2], t.x}";

class Subject final : public NodeTest {
 public:
  Subject() {
    log::set_level(log::Level::nothing);  // each script that ticks is a slow one here
    node::NodeConfig changed = config;
    changed.max_bulk_bytes = 1 << 16;
    changed.busy_reply_threshold = Millis(-1);  // at the first tick, whatever the clock says
    node.configure(changed);
    server.settings.max_bulk_bytes = changed.max_bulk_bytes;
    node.scripts().interpreter().limit_memory(kMaxMemory);
    other_ = call(node, client, {"SCRIPT", "LOAD", std::string(kOther)}).substr(5, 40);
    before_ = witness();
  }
  void TestBody() override {}

  void check(std::string_view input) {
    call(node, client, {"FLUSHALL"});
    call(node, client, {"SET", "text", "10"});
    call(node, client, {"RPUSH", "list", "a", "b"});
    call(node, client, {"HSET", "hash", "a", "1"});
    call(node, client, {"ZADD", "zset", "1.5", "a", "inf", "b"});
    std::vector<std::string> words{"EVAL", "", "4", "text", "list", "hash", "zset"};
    const auto parts = split(input, '\0');
    words[1] = parts.front();
    words.insert(words.end(), parts.begin() + 1, parts.end());

    // The first tick ends the script, as a shutdown would.
    boost::asio::post(io, [this] { io.stop(); });
    client.set_protocol(input.size() % 2 == 0 ? 2 : 3);
    const std::string reply = call(node, client, words);
    client.set_protocol(2);
    io.poll();
    io.restart();

    check_reply(reply);
    log.lines.clear();
    replication.stream.lines.clear();
    if (const std::string after = witness(); after != before_) {
      throw Finding("another script sees a change:\n" + shown(before_) + "\n" + shown(after));
    }
  }

 private:
  std::string witness() {
    return call(node, client, {"EVAL", std::string(kWitness), "0"}) + call(node, client, {"EVALSHA", other_, "0"});
  }
  static void check_reply(std::string_view reply) {
    constexpr size_t kMax = 2 * kMaxMemory;
    resp::ReplyParser parser({.max_bulk = kMax, .max_line = kMax, .max_items = kMax, .max_depth = kMax});
    std::string_view rest = reply;
    const auto parsed = parser.parse(rest);
    if (!parsed || !*parsed || !rest.empty()) throw Finding("no whole reply: " + shown(reply.substr(0, 1000)));
  }

  std::string other_;   // the digest of a script that is there all the time
  std::string before_;  // what witness() returns
};

}  // namespace

void fuzz_scripts(std::string_view input) {
  static Subject subject;
  subject.check(input);
}

}  // namespace holdfast::fuzz
