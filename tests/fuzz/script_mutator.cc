#include "tests/fuzz/script_mutator.h"

#include <algorithm>
#include <cctype>
#include <iterator>

namespace holdfast::fuzz {
namespace {

// In these, ? stands for any expression and @ for any statement.
// clang-format off
constexpr std::string_view kStatements[] = {
    "local v = ?", "v = ?", "local t = {?, ?, a = ?}", "t[?] = ?", "t.a = ?", "redis.call(?, ?)", "redis.pcall(?, ?)",
    "redis.call('set', KEYS[1], ?)", "redis.call('rpush', KEYS[2], ?, ?)", "redis.call('hset', KEYS[3], ?, ?)",
    "if ? then @ else @ end", "for i = 1, ? do @ end", "for a, b in pairs(?) do @ end", "for a in (?):gmatch(?) do @ end",
    "while ? do @ end", "repeat @ until ?", "local function f(...) @ return ? end", "f = function(a) @ return ? end",
    "do local g = ? @ end", "pcall(function() @ end)", "xpcall(function() @ end, function(e) @ return ? end)",
    "coroutine.wrap(function() @ end)()", "redis.setresp(3)", "redis.setresp(?)", "redis.set_repl(?)", "redis.log(?, ?)",
    "math.randomseed(?)", "cjson.encode_max_depth(?)", "cjson.decode_max_depth(?)", "cjson.encode_sparse_array(?, ?, ?)",
    "cjson.encode_invalid_numbers(?)", "cjson.encode_number_precision(?)", "collectgarbage(?)", "KEYS[?] = ?",
    // Ways out, if they were open
    "_G.? = ?", "_G[?] = ?", "rawset(?, ?, ?)", "rawset(_G, ?, ?)", "setmetatable(?, {__index = ?, __newindex = ?})",
    "setmetatable(_G, ?)", "getmetatable(?).__index = ?", "getmetatable('').__index = ?", "table.insert(?, ?)",
    "table.insert(?, ?, ?)", "table.remove(?, ?)", "table.sort(?, ?)", "redis.call = ?", "string.rep = ?", "tostring = ?",
    "for k in next, ? do @ end", "f = function() return os.getenv(?) end", "f = function() return debug.getregistry() end", "table.foreach(?, function(a, b) @ end)", "error(?, ?)", "error({err = ?})",
};
constexpr std::string_view kExpressions[] = {
    "{?}", "{?, ?, ?}", "{[?] = ?}", "{err = ?}", "{ok = ?}", "{double = ?}", "{map = {[?] = ?}}", "{set = {[?] = ?}}",
    "{big_number = ?}", "{verbatim_string = {string = ?, format = ?}}", "(?)[?]", "(?).err", "#(?)", "-(?)", "not (?)",
    "(? .. ?)", "(? + ?)", "(? % ?)", "(? < ?)", "(? == ?)", "(? or ?)", "f(?)", "(?)(?)", "(function(...) @ return ... end)",
    "tostring(?)", "tonumber(?, ?)", "type(?)", "select(?, ?, ?)", "unpack(?, ?, ?)", "next(?, ?)", "rawget(?, ?)",
    "rawequal(?, ?)", "getmetatable(?)", "setmetatable({?}, {__index = ?, __tostring = ?, __metatable = ?})",
    "setmetatable({}, {__gc = ?, __len = ?, __call = ?, __eq = ?, __lt = ?, __concat = ?, __mode = 'kv'})",
    "pcall(?, ?)", "load(?)", "loadstring(?, ?)", "loadstring(string.dump(?))", "load(function() return ? end)",
    "coroutine.create(?)", "coroutine.resume(?, ?)", "coroutine.wrap(?)", "coroutine.yield(?)", "coroutine.running()",
    "string.rep(?, ?)", "string.format(?, ?, ?)", "string.find(?, ?, ?)", "string.match(?, ?)", "string.gsub(?, ?, ?)",
    "string.gmatch(?, ?)", "string.byte(?, ?, ?)", "string.char(?, ?)", "string.sub(?, ?, ?)", "string.dump(?)",
    "string.reverse(?)", "table.concat(?, ?, ?, ?)", "table.getn(?)", "table.maxn(?)", "math.random(?, ?)", "math.floor(?)",
    "bit.band(?, ?)", "bit.tohex(?, ?)", "bit.lshift(?, ?)", "cjson.encode(?)", "cjson.decode(?)",
    "cjson.decode(cjson.encode(?))", "cmsgpack.pack(?, ?)", "cmsgpack.unpack(?)", "cmsgpack.unpack(cmsgpack.pack(?))",
    "cmsgpack.unpack_one(?, ?)", "cmsgpack.unpack_limit(?, ?, ?)", "struct.pack(?, ?, ?)", "struct.unpack(?, ?, ?)",
    "struct.size(?)", "redis.call(?, ?)", "redis.pcall(?, ?, ?)", "redis.pcall('hgetall', KEYS[3])",
    "redis.pcall('zrange', KEYS[4], 0, -1, 'withscores')", "redis.pcall('lrange', KEYS[2], 0, ?)", "redis.sha1hex(?)",
    "redis.error_reply(?)", "redis.status_reply(?)", "redis.acl_check_cmd(?, ?)",
};
constexpr std::string_view kValues[] = {
    "0", "1", "-1", "2", "3.5", "0/0", "1/0", "-1/0", "2^31", "2^53", "-2^63", "2^63", "1e300", "255", "1000", "100000",
    "''", "'a'", "'%'", "'.-'", "'(a*)*b'", "'[%w'", "'%b()'", "'%f[%a]'", "'()'", "'%1'", "'%s%d%q'", "'%99.99f'", "'x'",
    "'get'", "'set'", "'eval'", "'incr'", "'type'", "'exec'", "'>!4ihbc0s'", "'<I32dfx'", "'c2147483647'", "'\\0\\255'",
    "'\\221\\255\\255\\255\\255'", "'{\"a\":[1,null,{}]}'", "'[[[['", "'\\\"\\\\u d800'", "'collect'", "'return 1'",
    "'\\27LJ\\2'", "('a'):rep(300)", "('[('):rep(999)", "nil", "true", "false", "{}", "t", "f", "v", "i", "...", "KEYS",
    "ARGV", "KEYS[1]", "KEYS[2]", "ARGV[1]", "ARGV[2]", "_G", "redis", "string", "table", "math", "bit", "cjson", "struct",
    "cmsgpack", "coroutine", "cjson.null", "redis.call", "redis.pcall", "string.gsub", "string.rep", "tostring", "error",
    "pcall", "next", "rawset", "rawget", "setmetatable", "getmetatable", "loadstring",
};
// clang-format on

constexpr int kMaxDepth = 5;

template <class Range>
std::string_view pick(const Range& range, RandomSource& random) {
  return range[random.below(std::size(range))];
}

std::string fill(std::string_view pattern, RandomSource& random, int depth) {
  std::string text;
  for (const char c : pattern) {
    if (c == '?') {
      const bool simple = depth >= kMaxDepth || random.below(5) < 3;
      text += simple ? std::string(pick(kValues, random)) : fill(pick(kExpressions, random), random, depth + 1);
    } else if (c == '@') {
      if (depth < kMaxDepth) text += fill(pick(kStatements, random), random, depth + 1);
    } else {
      text += c;
    }
  }
  return text;
}

// Most statements fail, and the others should run all the same.
std::string random_statement(RandomSource& random) {
  const std::string text = fill(pick(kStatements, random), random, 0);
  return random.below(4) == 0 ? text + "\n" : "pcall(function() " + text + " end)\n";
}

bool in_word(char c) { return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_'; }

// Replaces the word, or the single character, at a random place.
void replace_word(std::string& text, RandomSource& random) {
  if (text.empty()) return;
  size_t begin = random.below(text.size());
  size_t end = begin + 1;
  if (in_word(text[begin])) {
    while (begin > 0 && in_word(text[begin - 1])) --begin;
    while (end < text.size() && in_word(text[end])) ++end;
  }
  text.replace(begin, end - begin, fill("?", random, kMaxDepth - 2));
}

void change(std::string& text, RandomSource& random) {
  const size_t line = text.rfind('\n', random.below(text.size() + 1));
  const size_t at = line == std::string::npos ? 0 : line + 1;
  const size_t next = std::min(text.find('\n', at), text.size() - 1) + 1;
  switch (random.below(8)) {
    case 0:
    case 1:
      text.insert(at, random_statement(random));
      break;
    case 2:
      text.insert(at, text.substr(at, next - at));
      break;
    case 3:
      text.erase(at, next - at);
      break;
    case 4:
      if (!text.empty()) text[random.below(text.size())] = static_cast<char>(random.below(256));
      break;
    default:
      replace_word(text, random);
      break;
  }
}

}  // namespace

std::string random_script(RandomSource& random) {
  std::string text = "local t, f, v, i = {}, tostring\n";
  for (uint64_t left = 1 + random.below(8); left > 0; --left) text += random_statement(random);
  return text + fill("return select(2, pcall(function() return ? end))", random, 0);
}

std::string mutate_script(std::string_view input, RandomSource& random, size_t most) {
  const size_t end = std::min(input.find('\0'), input.size());
  std::string text = random.below(10) == 0 ? random_script(random) : std::string(input.substr(0, end));
  std::string arguments(input.substr(end));
  for (uint64_t left = 1 + random.below(4); left > 0; --left) change(text, random);
  std::replace(text.begin(), text.end(), '\0', ' ');
  if (random.below(8) == 0) arguments = std::string(1, '\0') + std::string(pick(kValues, random)) + arguments;
  text += arguments;
  if (text.size() > most) text.resize(most);
  return text;
}

}  // namespace holdfast::fuzz
