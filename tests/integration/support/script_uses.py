"""Scripts of the kinds that applications run, each with calls made from a seed.

Each is a pair of its source and a function that makes the keys and arguments of one call. Two servers must answer alike, and
have the same data afterwards. Times are arguments, so that both servers see the same; nothing depends on the order of sets.
"""

import json


def call(keys, *arguments):
    return len(keys), *keys, *arguments


NAMES = ["ann", "bob", "cid", "dora", "eve", "Zoë", "10", "9", "a b", ""]


def lock(dice):
    return call([f"lock:{dice.randrange(3)}"], dice.choice(["take", "keep", "free"]), f"owner{dice.randrange(3)}", dice.choice([100000, 200000]))


def window(dice):
    return call([f"calls:{dice.randrange(3)}"], dice.randrange(5000), 1000, dice.choice([3, 5]))


def bucket(dice):
    return call([f"bucket:{dice.randrange(3)}"], 1700000000 + dice.randrange(1000) / 8, dice.choice([0.5, 2, 10]), 10, dice.choice([1, 3, 2.5]))


def queue(dice):
    return call(["jobs:waiting", "jobs:active", "jobs:data"], dice.choice(["add", "add", "take", "done", "fail"]), f"job{dice.randrange(20)}",
                dice.randrange(1000), json.dumps({"to": dice.choice(NAMES), "tries": dice.randrange(3), "size": dice.random() * 1000}))  # fmt: skip


def document(dice):
    value = dice.choice([7, 2.5, "text", True, None, [], [1, "a", None, 3], {"x": [1.25, {}]}, 12345678901234, 0.1, 1e20, 'é"\\/\n'])
    return call([f"doc:{dice.randrange(3)}"], dice.choice(["a", "b", "c"]), json.dumps({"value": value}))


def board(dice):
    return call(["board"], dice.choice(NAMES), dice.choice([1, 5, -3, 0.25, 1000000]), dice.choice([1, 3, 10]))


def report(dice):
    return call(["report"], *(dice.choice([dice.randrange(-1000, 100000), dice.random() * 10 ** dice.randrange(-3, 10)]) for _ in range(dice.randrange(1, 6))))


def attempt(dice):
    return call(["text", "list"], dice.choice(["incr", "lpush", "get", "nosuch", "hset", "expire"]), *(dice.choice(NAMES) for _ in range(dice.randrange(3))))


def order(dice):
    return call([], *(dice.choice([*NAMES, "Ann", "BOB", "_x", "ann2", "B"]) for _ in range(dice.randrange(40))))


def transfer(dice):
    return call(["account:1", "account:2"], dice.choice([5, 10.5, 300, 1e6, "x", -1]), 10000)


def track(dice):
    return call(["visits", "visitors"], dice.choice(NAMES), dice.randrange(60 * 60 * 48))


def seen(dice):
    return call(["seen"], dice.choice(["add", "has"]), f"page/{dice.randrange(300)}", 5)


def words(dice):
    return call(["words"], dice.choice(["add", "find"]), "".join(dice.choice("abé ") for _ in range(dice.randrange(5))), 5)


def events(dice):
    return call(["events", "events:count"], dice.choice(["add", "read", "done"]), dice.choice(["north", "south"]), json.dumps([dice.randrange(9), dice.random()]))


def sweep(dice):
    return call(["session:*"], dice.choice(["add", "add", "add", "sweep"]), f"session:{dice.randrange(50)}", dice.randrange(10000))


def places(dice):
    return call(["places"], dice.choice(NAMES), round(dice.uniform(-180, 180), 4), round(dice.uniform(-80, 80), 4), dice.choice([500, 5000]))


USES = {
    "a lock with an owner": (lock, """
        local owner = redis.call('GET', KEYS[1])
        if ARGV[1] == 'take' then
          return redis.call('SET', KEYS[1], ARGV[2], 'NX', 'PX', ARGV[3])
        elseif owner ~= ARGV[2] then
          return redis.error_reply('NOTOWNER the lock belongs to ' .. tostring(owner))
        elseif ARGV[1] == 'keep' then
          return redis.call('PEXPIRE', KEYS[1], ARGV[3])
        end
        return redis.call('DEL', KEYS[1])"""),
    "a sliding window": (window, """
        local now, span, most = tonumber(ARGV[1]), tonumber(ARGV[2]), tonumber(ARGV[3])
        redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', now - span)
        local used = redis.call('ZCARD', KEYS[1])
        if used < most then
          redis.call('ZADD', KEYS[1], now, now .. ':' .. used)
          redis.call('EXPIRE', KEYS[1], math.ceil(span / 1000) + 1000)
          return {1, most - used - 1}
        end
        local first = redis.call('ZRANGE', KEYS[1], 0, 0, 'WITHSCORES')
        return {0, first[2] + span - now, tostring(first[2] / 3)}"""),
    "a bucket of tokens": (bucket, """
        local now, rate, size, want = tonumber(ARGV[1]), tonumber(ARGV[2]), tonumber(ARGV[3]), tonumber(ARGV[4])
        local state = redis.call('HMGET', KEYS[1], 'tokens', 'at')
        local tokens, at = tonumber(state[1]) or size, tonumber(state[2]) or now
        tokens = math.min(size, tokens + math.max(0, now - at) * rate)
        local allowed = tokens >= want
        if allowed then tokens = tokens - want end
        redis.call('HSET', KEYS[1], 'tokens', tokens, 'at', now)
        return {allowed, tostring(tokens), math.floor(tokens), string.format('%.3f', (want - tokens) / rate)}"""),
    "a queue of jobs": (queue, """
        local what, id, priority = ARGV[1], ARGV[2], ARGV[3]
        if what == 'add' then
          if redis.call('HSETNX', KEYS[3], id, ARGV[4]) == 0 then return {err = 'EXISTS ' .. id} end
          return redis.call('ZADD', KEYS[1], priority, id)
        elseif what == 'take' then
          local next = redis.call('ZPOPMIN', KEYS[1])
          if #next == 0 then return false end
          redis.call('LPUSH', KEYS[2], next[1])
          local job = cjson.decode(redis.call('HGET', KEYS[3], next[1]))
          return {next[1], next[2], job.to, job.tries, tostring(job.size)}
        end
        if redis.call('LREM', KEYS[2], 1, id) == 0 then return redis.status_reply('UNKNOWN') end
        if what == 'done' then return redis.call('HDEL', KEYS[3], id) end
        local job = cjson.decode(redis.call('HGET', KEYS[3], id))
        job.tries = job.tries + 1
        redis.call('ZADD', KEYS[1], 2 ^ job.tries, id)
        redis.call('HSET', KEYS[3], id, '{"to":' .. cjson.encode(job.to) .. ',"tries":' .. job.tries .. ',"size":' .. job.size .. '}')
        return job.tries"""),
    "documents": (document, """
        local document = cjson.decode(redis.call('GET', KEYS[1]) or '{}')
        document[ARGV[1]] = cjson.decode(ARGV[2]).value
        local parts = {}
        for name, value in pairs(document) do parts[#parts + 1] = cjson.encode(name) .. ':' .. cjson.encode(value) end
        table.sort(parts)
        local text = '{' .. table.concat(parts, ',') .. '}'
        redis.call('SET', KEYS[1], text)
        return {text, #parts, cmsgpack.pack(document[ARGV[1]])}"""),
    "a board of the best": (board, """
        local score = redis.call('ZINCRBY', KEYS[1], ARGV[2], ARGV[1])
        local lines = {}
        for i, name in ipairs(redis.call('ZREVRANGE', KEYS[1], 0, ARGV[3] - 1)) do
          lines[i] = string.format('%2d. %-6s %8.2f', i, name, redis.call('ZSCORE', KEYS[1], name))
        end
        return {score, redis.call('ZREVRANK', KEYS[1], ARGV[1]), lines}"""),
    "numbers as text": (report, """
        local sum, seen = 0, {}
        for i, text in ipairs(ARGV) do
          local number = tonumber(text)
          sum = sum + number
          seen[i] = {number, tostring(number), number .. '', string.format('%d|%.2f|%g|%5s', math.floor(number % 1e9), number, number, i), cjson.encode(number)}
          redis.call('HSET', KEYS[1], i, number)
        end
        redis.call('HINCRBYFLOAT', KEYS[1], 'sum', string.format('%.6f', sum))
        return {seen, sum, math.max(unpack(ARGV)) - math.min(unpack(ARGV)), redis.call('HVALS', KEYS[1])}"""),
    "errors that are caught": (attempt, """
        local words = {ARGV[1], KEYS[ARGV[1] == 'lpush' and 2 or 1]}
        for i = 2, #ARGV do words[#words + 1] = ARGV[i] end
        local reply = redis.pcall(unpack(words))
        if type(reply) == 'table' and reply.err then
          redis.call('RPUSH', 'errors', reply.err)
          if #ARGV == 3 then return reply end
          return {'caught', reply.err}
        end
        local done, problem = pcall(redis.call, 'LRANGE', KEYS[1], 0, -1)
        local checked, text = pcall(function() if not done then error({code = 7}) end return 'fine' end)
        return {reply, done, type(problem), checked, type(text) == 'table' and text.code or text}"""),
    "sorted names": (order, """
        local names, lengths = {}, {}
        for i, name in ipairs(ARGV) do names[i] = name lengths[i] = {name = name, place = i} end
        table.sort(names)
        table.sort(lengths, function(a, b) return #a.name > #b.name end)
        for i, one in ipairs(lengths) do lengths[i] = one.place end
        local numbers = {}
        for i, name in ipairs(ARGV) do numbers[i] = #name * 7 % 5 - i / 4 end
        table.sort(numbers)
        return {names, lengths, table.concat(numbers, ' '), (ARGV[1] or '') < (ARGV[2] or '')}"""),
    "a transfer": (transfer, """
        local amount = tonumber(ARGV[1])
        if not amount then return redis.error_reply('ERR not an amount') end
        if amount < 0 then return redis.call('DEL', unpack(KEYS)) end
        for _, key in ipairs(KEYS) do redis.call('SET', key, ARGV[2], 'NX') end
        local left = tonumber(redis.call('GET', KEYS[1])) - amount
        if left < 0 then return {err = 'FUNDS ' .. left .. ' missing'} end
        redis.call('SET', KEYS[1], left)
        return {redis.call('INCRBYFLOAT', KEYS[2], amount), left, tostring(left)}"""),
    "counted visits": (track, """
        local hour = math.floor(ARGV[2] / 3600)
        local field = ('%02d:%s'):format(hour, ARGV[1]:gsub('%s', '_'):lower())
        local count = redis.call('HINCRBY', KEYS[1], field, 1)
        local new = redis.call('PFADD', KEYS[2] .. hour, ARGV[1])
        local all = {}
        for i = 0, 47 do all[#all + 1] = KEYS[2] .. i end
        redis.call('PFMERGE', KEYS[2], unpack(all))
        return {field, count, new, redis.call('PFCOUNT', unpack(all)), redis.call('PFCOUNT', KEYS[2]), field:match('^(%d+):(.-)$')}"""),
    "a filter of what was seen": (seen, """
        local hash, all = redis.sha1hex(ARGV[2]), 1
        for i = 1, tonumber(ARGV[3]) do
          local at = tonumber(hash:sub(i * 7 - 6, i * 7), 16) % 4096
          all = bit.band(all, ARGV[1] == 'add' and redis.call('SETBIT', KEYS[1], at, 1) or redis.call('GETBIT', KEYS[1], at))
        end
        return {all == 1, redis.call('BITCOUNT', KEYS[1])}"""),
    "words that begin alike": (words, """
        if ARGV[1] == 'add' then return redis.call('ZADD', KEYS[1], 0, ARGV[2]) end
        local found = redis.call('ZRANGEBYLEX', KEYS[1], '[' .. ARGV[2], '[' .. ARGV[2] .. '\\255', 'LIMIT', 0, ARGV[3])
        for i, word in ipairs(found) do found[i] = ('%q %d'):format(word, #word) end
        return #found > 0 and found or redis.status_reply('NONE')"""),
    "events in a stream": (events, """
        if ARGV[1] == 'add' then
          local id = string.format('%d-%d', redis.call('INCR', KEYS[2]) * 1000, 7)
          return redis.call('XADD', KEYS[1], 'MAXLEN', 50, id, 'place', ARGV[2], 'data', ARGV[3])
        end
        redis.pcall('XGROUP', 'CREATE', KEYS[1], 'group', 0, 'MKSTREAM')
        if ARGV[1] == 'read' then
          local reply, sum = redis.call('XREADGROUP', 'GROUP', 'group', ARGV[2], 'COUNT', 3, 'STREAMS', KEYS[1], '>'), 0
          if not reply then return nil end
          local entries = reply[1] and reply[1][2] or reply[KEYS[1]]
          for _, entry in ipairs(entries) do sum = sum + cjson.decode(entry[2][4])[1] end
          return {#entries, sum, entries[1][1]}
        end
        local pending = redis.call('XPENDING', KEYS[1], 'group', '-', '+', 2, ARGV[2])
        for i, one in ipairs(pending) do pending[i] = one[1] end
        return #pending > 0 and redis.call('XACK', KEYS[1], 'group', unpack(pending)) or 0"""),
    "sessions swept by pattern": (sweep, """
        if ARGV[1] == 'add' then return redis.call('SETEX', ARGV[2], 100000, ARGV[3]) end
        local keys, old = redis.call('KEYS', KEYS[1]), {}
        table.sort(keys)
        for _, key in ipairs(keys) do
          if tonumber(redis.call('GET', key)) < ARGV[3] / 2 then old[#old + 1] = key end
        end
        if #old == 0 then return {err = 'NOTHING to sweep'} end
        return {redis.call('DEL', unpack(old)), old, #keys - #old, redis.call('TTL', old[1])}"""),
    "places near by": (places, """
        redis.call('GEOADD', KEYS[1], ARGV[2], ARGV[3], ARGV[1])
        local near = redis.call('GEOSEARCH', KEYS[1], 'FROMMEMBER', ARGV[1], 'BYRADIUS', ARGV[4], 'km', 'ASC', 'WITHDIST')
        local far = 0
        for _, one in ipairs(near) do far = math.max(far, tonumber(one[2])) end
        return {near, math.ceil(far), redis.call('GEOPOS', KEYS[1], ARGV[1])}"""),
}  # fmt: skip

# A walk with one page a call, whose cursor is a number between them. Returns how many members have been seen at its end.
PAGES = """
    local state = cjson.decode(redis.call('GET', KEYS[1]) or '{"cursor":0}')
    local page = redis.call(ARGV[1], KEYS[2], state.cursor .. '', 'COUNT', ARGV[2])
    for i = 1, #page[2], ARGV[1] == 'SSCAN' and 1 or 2 do redis.call('SADD', KEYS[3], page[2][i]) end
    state.cursor = tonumber(page[1])
    redis.call('SET', KEYS[1], cjson.encode(state))
    if state.cursor ~= 0 then return false end
    return redis.call('SCARD', KEYS[3])"""
