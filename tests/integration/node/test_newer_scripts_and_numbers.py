"""The Lua API and the text of doubles, compared with Redis 8.8 and Valkey 9.1."""

import math
import random

import pytest

from differential import Bare
from harness import HOLDFAST, poll
from newer_servers import newer_server

pytestmark = pytest.mark.ours

CONF = 'save ""\nenable-debug-command yes\nrepl-diskless-sync-delay 0\n'
REPORTED = {"redis=8.8.0": "8.8.0", "valkey=9.1.0": "7.2.4"}  # the redis_version of each server
LIST_API = """
local names = {}
for name, value in pairs(_G) do
  names[#names + 1] = name
  if type(value) == 'table' and name ~= '_G' then
    for field, member in pairs(value) do names[#names + 1] = name .. '.' .. field .. ' ' .. type(member) end
  end
end
return names"""
# docs/differences.md names these.
MISSING = {b"__redis__err__handler", b"__server__err__handler", b"cmsgpack._COPYRIGHT", b"cmsgpack._DESCRIPTION",
           b"redis.SERVER_NAME", b"redis.VALKEY_VERSION", b"redis.VALKEY_VERSION_NUM"}  # fmt: skip


@pytest.fixture(name="clients", params=REPORTED)
def clients_of_both(space, request):
    theirs = space.node("theirs", CONF, argv0=newer_server(request.param))
    ours = space.node("ours", CONF + f"redis-version {REPORTED[request.param]}\n", kind=HOLDFAST)
    return Bare(ours.port), Bare(theirs.port)


def assert_same(clients, *words):
    ours, theirs = (client.call(*words) for client in clients)
    assert theirs[0] != "-"
    assert ours == theirs, words[:3]


def doubles(count):
    """Doubles of every magnitude, decimals of every length, and the borders between the notations."""
    pick = random.Random(1)
    values = [math.ldexp(1, exponent) for exponent in range(-1074, 1024)]
    values += [float(f"1e{exponent}") for exponent in range(-30, 30)] + [0.0, math.inf]
    for _ in range(count):
        values.append(math.ldexp(pick.random(), pick.randrange(-1060, 1024)))
        values.append(float(f"{pick.randrange(10 ** pick.randint(1, 17))}e{pick.randint(-22, 22)}"))
    return [repr(value * pick.choice((1, -1))) for value in values] + ["-0.0"]


def test_scripts_and_functions_find_the_whole_api(clients):
    for client in clients:
        client.call("FUNCTION", "LOAD", f"#!lua name=l\nredis.register_function('f', function() {LIST_API} end)")
    for call in (("EVAL", LIST_API, 0), ("FCALL", "f", 0)):
        ours, theirs = ({name for _, name in client.call(*call)[1]} for client in clients)
        assert {name.split()[0] for name in theirs - ours} <= MISSING


def test_scripts_pass_and_return_the_same_digits(clients):
    for number in ("redis.call('echo', tonumber(text))", "{double = tonumber(text)}"):
        script = f"local all = {{}} for i, text in ipairs(ARGV) do all[i] = {number} end return all"
        assert_same(clients, "EVAL", script, 0, *doubles(5000))


@pytest.mark.parametrize("size", [100, 1000], ids=["packed", "large"])
def test_scores_and_coordinates_have_the_same_digits(clients, size):
    scores = random.Random(2).sample([text for text in doubles(2000) if float(text) != 0], size)
    assert_same(clients, "ZADD", "z", *(word for i, score in enumerate(scores) for word in (score, f"m{i}")))
    assert_same(clients, "GEOADD", "g", 13.361389, 38.115556, "a", 0.00001, -0.000001, "b")
    for protocol in (2, 3):
        for client in clients:
            client.call("HELLO", protocol)
        for line in ("ZINCRBY z 1.1 new", "ZRANGE z 0 -1 WITHSCORES", "ZMSCORE z m1 m2", "ZPOPMIN z 3",
                     "DEBUG DIGEST-VALUE z", "GEOPOS g a b",
                     "GEOSEARCH g FROMMEMBER a BYRADIUS 1 km WITHCOORD WITHDIST"):  # fmt: skip
            assert_same(clients, *line.split())
    ours, theirs = (client.call("ZSCAN", "z", 0, "COUNT", 100000)[1][1][1] for client in clients)
    assert dict(zip(ours[::2], ours[1::2])) == dict(zip(theirs[::2], theirs[1::2]))


def test_the_digits_follow_the_configured_version(space):
    client = Bare(space.node("ours", CONF, kind=HOLDFAST).port)
    echo = ("EVAL", "return redis.call('echo', 19.99)", 0)
    assert client.call(*echo) == ("$", b"19.989999999999998")
    client.call("CONFIG", "SET", "redis-version", "8.8.0")
    assert client.call(*echo) == ("$", b"19.99")
    client.call("CONFIG", "SET", "redis-version", "7.0.15")
    assert client.call(*echo) == ("$", b"19.989999999999998")


def test_wait_in_a_script_counts_only_replicas_with_the_clients_writes(space):
    primary = space.node("primary", CONF + "redis-version 8.8.0\n", kind=HOLDFAST)
    replica = space.node("replica", CONF + f"replicaof 127.0.0.1 {primary.port}\n", kind=HOLDFAST)
    poll(lambda: replica.info("replication")["master_link_status"] == "up", 20, "the replica has the data")
    client, wait = Bare(primary.port), ("EVAL", "return redis.call('wait', 1, 0)", 0)
    client.call("SET", "k", 1)
    poll(lambda: client.call(*wait) == (":", b"1"), 20, "the replica acknowledges the write")
    replica.pause()
    client.call("SET", "k", 2)
    assert client.call(*wait) == (":", b"0")
    replica.resume()
