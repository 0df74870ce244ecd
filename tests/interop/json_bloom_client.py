"""Uses redis-py's json() and bf() through a plain URL: python3 json_bloom_client.py <url> <key prefix> <protocol>

It counts with ARRAPPEND, NUMINCRBY and BF.ADD, and prints each number on a line. A second connection keeps calling the rest of both
interfaces. The program exits at the first error or unexpected reply.
"""

import itertools
import sys
import threading
import time
import warnings

import redis

SHOP = {"name": "Café", "open": True, "visits": 1, "sizes": [1, 2], "owner": {"name": "Ann"}, "price": 19.875, "note": None}


def expect(reply: object, expected: object) -> None:
    assert reply == expected, f"expected {expected!r}, got {reply!r}"


def expect_error(text: str, method, *arguments: object, **options: object) -> None:
    try:
        reply = method(*arguments, **options)
    except redis.ResponseError as error:
        reply = error
    assert isinstance(reply, redis.ResponseError) and text in str(reply), f"expected the error {text!r}, got {reply!r}"


def check_paths(json, key: str, root: str, resp3: bool) -> None:
    """`root` is "$" for JSONPaths, and empty for legacy paths."""

    def match(value: object) -> object:
        return [value] if root else value

    name, visits, sizes, owner = (f"{root}.{member}" for member in ("name", "visits", "sizes", "owner"))
    expect(json.set(key, root or ".", SHOP), True)
    expect(json.get(key, name, visits), {name: match("Café"), visits: match(1)})
    expect(json.mget([key, f"{key}:missing"], sizes), [match([1, 2]), None])
    expect(json.type(key, sizes), [match("array")] if resp3 else match("array"))
    expect(json.toggle(key, f"{root}.open"), match(False))
    expect(json.numincrby(key, visits, 2), [3] if resp3 else match(3))
    expect(json.nummultby(key, visits, 1.5), [4.5] if resp3 else match(4.5))
    expect(json.strappend(key, "s", name), match(6))
    expect(json.strlen(key, name), match(6))
    expect(json.arrappend(key, sizes, 3, 4), match(4))
    expect(json.arrinsert(key, sizes, 1, "x"), match(5))
    expect(json.arrindex(key, sizes, 2), match(2))
    expect(json.arrpop(key, sizes), ["4"] if root else 4)
    expect(json.arrtrim(key, sizes, 1, 2), match(2))
    expect(json.arrlen(key, sizes), match(2))
    expect(json.resp(key, sizes), match(["[", "x", 2]))
    expect(json.objkeys(key, owner), match(["name"]))
    expect(json.objlen(key, owner), match(1))
    expect(json.clear(key, owner), 1)
    expect(json.delete(key, f"{root}.note"), 1)
    expect(json.get(key), {"name": "Cafés", "open": False, "visits": 4.5, "sizes": ["x", 2], "owner": {}, "price": 19.875})
    expect(json.forget(key), 1)


def check_documents(json, key: str) -> None:
    expect(json.get(key), None)
    expect(json.set(key, ".", SHOP, xx=True), None)
    expect(json.set(key, ".", SHOP, nx=True), True)
    expect(json.get(key, no_escape=True), SHOP)
    expect(json.get(key, "$..name"), ["Café", "Ann"])
    expect(json.get(key, "$.sizes[?(@ > 1)]"), [2])
    expect_error("does not exist", json.get, key, ".missing")
    assert json.debug("MEMORY", key) > 0 and json.debug("HELP")
    expect(json.pipeline().set(key, ".visits", 7).get(key, ".visits").execute(), [True, 7])
    if redis.VERSION >= (5,):
        expect(json.mset([(key, "$", {"a": 1, "b": 2}), (f"{key}:other", "$", [])]), True)
        expect(json.merge(key, "$", {"a": None, "c": 3}), True)
        expect(json.mget([key, f"{key}:other"], "."), [{"b": 2, "c": 3}, []])


def check_filters(bf, key: str, copy: str, fixed: str, resp3: bool) -> None:
    expect(bf.create(key, 0.0001, 2, expansion=4), True)
    expect([bf.add(key, "a"), bf.add(key, "a")], [1, 0])
    expect(bf.madd(key, "a", "b", "c"), [0, 1, 1])
    expect([bf.exists(key, "c"), bf.exists(key, "d")], [1, 0])
    info = bf.info(key)
    expect((info["Capacity"], info["Number of filters"]) if resp3 else (info.capacity, info.filterNum), (10, 2))
    expect_error("not found", bf.insert, fixed, ["a"], noCreate=True)
    expect(bf.insert(fixed, ["a", "b"], capacity=2, error=0.0001, noScale=True), [1, 1])
    expect_error("full", bf.add, fixed, "c")
    cursor, chunk = bf.scandump(key, 0)
    while cursor:
        expect(bf.loadchunk(copy, cursor, chunk), "OK")
        cursor, chunk = bf.scandump(key, cursor)
    expect(bf.mexists(copy, "a", "c", "d"), [1, 1, 0])
    if redis.VERSION >= (5,):
        expect(bf.card(copy), 3)


def count(client: redis.Redis, prefix: str) -> None:
    json, bf = client.json(), client.bf()
    json.set(f"{prefix}:counted", "$", {"count": 0, "numbers": []})
    bf.create(f"{prefix}:seen", 1e-9, 100_000)  # This filter has no false positive for the numbers up to its capacity.
    for number in itertools.count(1):
        expect(json.arrappend(f"{prefix}:counted", ".numbers", number), number)
        expect(json.numincrby(f"{prefix}:counted", "$.count", 1), [number])
        expect(bf.add(f"{prefix}:seen", number), 1)
        print(number, flush=True)
        time.sleep(0.005)


def main(url: str, prefix: str, protocol: str) -> None:
    warnings.simplefilter("ignore", DeprecationWarning)  # redis-py has deprecated nummultby().
    resp3 = protocol == "3"
    client = redis.Redis.from_url(url + "?protocol=3" * resp3, decode_responses=True)
    document, *filters = (f"{prefix}:{name}" for name in ("document", "filter", "copy", "fixed"))

    def check_interfaces() -> None:
        for root in ("", "$"):
            check_paths(client.json(), document, root, resp3)
        check_documents(client.json(), document)
        check_filters(client.bf(), *filters, resp3)
        expect(client.delete(document, *filters), 4)

    check_interfaces()
    counter = threading.Thread(target=count, args=(client, prefix), daemon=True)
    counter.start()
    while counter.is_alive():
        check_interfaces()
        time.sleep(0.05)


if __name__ == "__main__":
    main(*sys.argv[1:])
