"""Random Lua scripts whose replies two servers must share.

What nobody promises is left out: the order of several named fields and of sets, the length of a table with a nil in it, the sign
of NaN, the address of a table, the field that Redis puts beside the text of some errors for itself, zero bytes in string.format, counts beyond
32 bits.
"""

import random

COUNTS = ["0", "1", "-1", "3.7", "-3.99", "0.1", "255", "70000"]
NUMBERS = [*COUNTS, "1e14", "1e15", "2^53", "-2^63", "2^63", "1e300", "1/0", "-1/0", "5e9", "123456789012"]
TEXTS = ["''", "'a'", "'10'", "' 7 '", "'0x10'", "'a b'", "'x/y'", r"'q\"\\\.\-'", r"'\1\200\255'", r"'two\r\nlines'", "('z'):rep(40)", "'ERR x'"]
OTHERS = ["true", "false", "nil", "cjson.null", "function() end", "{}", "KEYS", "ARGV", "KEYS[1]", "ARGV[2]", "#ARGV"]
NAMED = ["{{err={}}}", "{{ok={}}}", "{{double={}}}", "{{big_number={}}}", "{{map={{[{}]=1}}}}", "{{set={{[{}]=true}}}}", "{{a={}}}",
         "redis.error_reply({})", "redis.status_reply({})"]
FUNCTIONS = ["(tostring({}):gsub(': .*', ''))", "tonumber({})", "type({})", "cjson.encode({})", "cjson.decode({})", "cmsgpack.pack({})", "cmsgpack.unpack({})",
             "{{cmsgpack.unpack(cmsgpack.pack({}))}}", "cjson.decode(cjson.encode({}))", "struct.pack('>i', {})", "struct.pack('<dh', {}, 7)",
             "{{struct.unpack('b', {})}}", "struct.pack('bs', 66, {})", "bit.band({}, 255)", "bit.tohex({})", "bit.lshift({}, 3)", "math.floor({})",
             "string.upper({})", "string.sub({}, 2, 5)", "string.rep({}, 3)", "string.byte({})", "#({})", "unsigned_nan(-({}))", "({}) == 1",
             "{{string.find({}, 'a')}}", "string.format('%d|%5.2f', {}, 2.5)", "table.concat({{1, {} or 2, 3}}, ',')", "{{unpack({{1, {} or 2, 3}})}}",
             "redis.sha1hex({})", "select(2, 1, {})", "{{pcall(error, {})}}", "rawequal({}, 1)", "(next({{{}}}))"]
COMMANDS = ["'set', KEYS[1], {}", "'get', KEYS[1]", "'incr', KEYS[1]", "'incrby', KEYS[1], {}", "'rpush', KEYS[2], {}, 'b'", "'lrange', KEYS[2], 0, -1",
            "'hset', KEYS[3], 'f', {}", "'hgetall', KEYS[3]", "'hget', KEYS[3], {}", "'zadd', KEYS[4], {}, 'm'", "'zscore', KEYS[4], 'm'",
            "'zrange', KEYS[4], 0, -1, 'withscores'", "'sadd', KEYS[5], {}", "'scard', KEYS[5]", "'del', KEYS[1]", "'exists', KEYS[1]", "'type', {}",
            "'get', KEYS[2]", "'nosuch', {}", "'get'", "'subscribe', {}", "'select', {}", "'echo', {}", "'mget', KEYS[1], KEYS[2]", "'expire', KEYS[1], 1000",
            "'lpop', KEYS[2], 2", "'object', 'encoding', KEYS[1]", "'config', 'get', 'x'", "{}", "'keys', KEYS[1]", "'strlen', KEYS[1]"]

PATTERN = ["a", "b", "7", " ", ".", "%a", "%d", "%s", "%w", "%W", "%p", "%x", "%u", "%l", "%c", "%z", "%g", "%.", "%%", "[ab]", "[^ab]", "[%w_]", "[a-f]",
           "[%]]", "[]a]", "[^]", "[a-", "[%", "(", ")", "()", "%1", "%2", "%b()", "%bab", "%f[%w]", "%f[a]", "%f", "$", "^", "%", r"\0", "-", "x"]
SUBJECTS = ["''", "'a'", "'aab ab7 b'", "'f(a(b)c)d'", "'key = value, other=7'", r"'a\0b\200\n%d'", "('ab'):rep(50)", "'THE (quick) fox'"]

JSON = ["{{", "}}", "[", "]", ",", ":", "1", "-2.50", "1e3", "0x1F", "01", "-", "NaN", "inf", "true", "nul", "null", '"a"', '"b\\\\n"', '"\\\\u00e9"',
        '"\\\\ud83d\\\\ude00"', '"\\\\ud800"', '"\\\\q"', '"', " ", '{{"a":1}}', "[1,2]", "[[]]", r"\1", r"\0"]
LETTERS = "bBhHlLTfdsxiI"  # of the formats that `struct` has
FORMATS = ["%d", "%5d", "%-5d|", "%05.1f", "%.3f", "%g", "%.14g", "%.17g", "%e", "%x", "%X", "%o", "%i", "%u", "%s", "%10s", "%-10.2s|", "%%", "%",
           "%y", "%+d", "% d", "%#x"]
LISTS = ["table.insert(l, {0}) return l", "table.insert(l, 2, {0}) return l", "table.insert(l, {0}, 7) return l", "return {{table.remove(l, {0}), l}}",
         "return {{table.remove(l), l}}", "table.sort(l) return l", "table.sort(l, function(a, b) return a > b end) return l",
         "return table.concat(l, {0})", "return table.concat(l, '-', {0})", "return table.maxn(l)", "return table.getn(l)", "l[#l + 1] = {0} return l",
         "return {{unpack(l, {0})}}", "for i, v in ipairs(l) do l[i] = v + 1 end return l", "return {{select({0}, unpack(l))}}",
         "local n = 0 table.foreachi(l, function(i, v) n = n + i * v end) return n"]

HELPERS = """local function try(...)
  local reply = redis.pcall(...)
  if type(reply) == 'table' then reply.ignore_error_stats_update = nil end
  return reply
end
local function unsigned_nan(value, ...)
  return value ~= value and math.abs(value) or value, ...
end"""


class ScriptGenerator:
    """Scripts from a seed."""

    def __init__(self, seed):
        self.random = random.Random(seed)

    def value(self, depth=0):
        """A Lua expression."""
        choice = self.random.random()
        if depth > 3 or choice < 0.25:
            return self.random.choice(NUMBERS)
        if choice < 0.45:
            return self.random.choice(TEXTS)
        if choice < 0.55:
            return self.random.choice(OTHERS)
        if choice < 0.65:
            return "{" + ", ".join(self.value(depth + 1) for _ in range(self.random.randint(0, 4))) + "}"
        if choice < 0.67:
            return self.match()
        if choice < 0.70:
            return self.library()
        if choice < 0.75:
            return self.random.choice(NAMED).format(self.value(depth + 1))
        if choice < 0.88:
            return self.random.choice(FUNCTIONS).format(self.value(depth + 1))
        return self.call(depth)

    def match(self):
        """A search for a pattern, right or wrong."""
        repeated = ["", "", "", "*", "+", "-", "?"]
        pattern = "".join(self.random.choice(PATTERN) + self.random.choice(repeated) for _ in range(self.random.randint(0, 5)))
        pattern = f"'{self.random.choice(['', '', '', '^'])}{pattern}{self.random.choice(['', '', '$'])}'"
        subject = self.random.choice(SUBJECTS)
        return self.random.choice([
            f"{{string.find({subject}, {pattern})}}",
            f"{{string.find({subject}, {pattern}, {self.random.choice(NUMBERS)})}}",
            f"{{string.match({subject}, {pattern})}}",
            f"{{string.gsub({subject}, {pattern}, {self.random.choice(['%0%1', '%2', '%', '-', '%%', '', '7'])!r})}}",
            f"{{string.gsub({subject}, {pattern}, '<%0>', {self.random.choice(NUMBERS)})}}",
            f"{{string.gsub({subject}, {pattern}, {{a = 'x', b = false, ab = 7}})}}",
            f"{{string.gsub({subject}, {pattern}, function(a, b) return b or a end)}}",
            f"(function() local all = {{}} for a, b in string.gmatch({subject}, {pattern}) do all[#all + 1] = a all[#all + 1] = b end return all end)()",
        ])  # fmt: skip

    def library(self):
        """A call of a library with arguments that it was made for, more or less."""
        pick, some = self.random.choice, lambda most: range(self.random.randint(0, most))
        number = pick(NUMBERS)
        data = "".join(f"\\{pick([0, 1, 2, 7, 65, 97, 127, 128, 130, 146, 161, 192, 195, 200, 202, 205, 208, 211, 217, 220, 222, 224, 255]):03}" for _ in some(9))
        form = pick(["", ">", "<", "!4", "!"]) + "".join(pick(LETTERS) + pick(["", "", "", "2", "8"]) for _ in some(4))
        return pick([
            lambda: f"cjson.encode(cjson.decode('{''.join(pick(JSON) for _ in some(7))}'))",
            lambda: f"{{cmsgpack.unpack('{data}')}}",
            lambda: f"{{cmsgpack.unpack_limit('{data}', {number}, {pick(NUMBERS)})}}",
            lambda: f"{{struct.unpack('{form}', '{data}' .. ('x'):rep(20))}}",
            lambda: f"struct.pack('{form}', {number}, {pick(NUMBERS)}, {pick(NUMBERS)}, {pick(NUMBERS)})",
            lambda: f"struct.size('{form}')",
            lambda: f"string.format('{pick(FORMATS)}{pick(FORMATS)}', {pick(COUNTS + TEXTS + OTHERS[:4])}, {pick(COUNTS)})",
            lambda: f"tonumber({pick(TEXTS)}, {pick([2, 8, 10, 16, 36, 1, 37])})",
            lambda: f"unsigned_nan(math.{pick(['floor', 'ceil', 'abs', 'sqrt', 'exp', 'log10', 'deg', 'modf', 'frexp'])}({number}))",
            lambda: f"unsigned_nan(math.{pick(['fmod', 'pow', 'max', 'min', 'atan2', 'ldexp', 'mod'])}({pick(COUNTS)}, {pick(COUNTS[1:])}))",
            lambda: f"(math.{pick(['max', 'min'])}({pick(COUNTS)}, 0/0) == {pick(COUNTS)})",
            lambda: f"(function() math.randomseed({number}) return {{tostring(math.random()), math.random({pick(COUNTS)})}} end)()",
            lambda: f"bit.{pick(['band', 'bor', 'bxor', 'lshift', 'rshift', 'arshift', 'rol', 'ror', 'tohex'])}({number}, {pick(NUMBERS)})",
            lambda: f"string.{pick(['sub', 'byte'])}({pick(TEXTS)}, {number}, {pick(NUMBERS)})",
            lambda: f"(function() local l = {{3, 1, 2}} {pick(LISTS).format(pick(COUNTS))} end)()",
            lambda: f"unsigned_nan({number} {pick(['+', '-', '*', '/', '%', '^', '..', '<', '<=', '=='])} {pick(NUMBERS)})",
        ])()  # fmt: skip

    def call(self, depth=0):
        """A call of a command."""
        function = self.random.choice(["redis.call", "try"])
        return f"{function}({self.random.choice(COMMANDS).format(self.value(depth + 1))})"

    def script(self):
        """A whole script."""
        lines = [HELPERS]
        if self.random.random() < 0.2:
            lines.append("redis.setresp(3)")
        for _ in range(self.random.randint(0, 2)):
            lines.append(f"local v = {self.value()}" if self.random.random() < 0.3 else self.call())
        return "\n".join([*lines, f"return {self.value()}"])
