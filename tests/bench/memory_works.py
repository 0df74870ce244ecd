"""Resident memory with millions of keys, with large collections, and after most keys have been deleted."""

import machine
from bench import MILLION, Bench
from clients import load
from servers import Server


def bytes_per_key(bench: Bench, keys: int, work: str, command: str) -> None:
    for make in bench.in_turn(floor=False):
        with Server(make) as server:
            empty = server.resident()
            watch = machine.NoiseWatch([server.pid])
            filled = load(server, command, requests=keys, pipeline=32)
            noise = watch.share()
            used = (bench.settled(server) - empty) / keys
            bench.record(work, make, noise, bytes_per_key=used, fill_per_second=filled["requests_per_second"])


def memory_large(bench: Bench) -> None:
    keys = bench.size(2 * MILLION, 2 * MILLION, 20_000)
    work = f"{keys / MILLION:g}M keys of 16 + 16 B"
    bytes_per_key(bench, keys, work, "SET key:{seq} {value:16}")
    bytes_per_key(bench, keys, f"{work} with a TTL", "SET key:{seq} {value:16} EX 1000000")
    keys = bench.size(10 * MILLION, 10 * MILLION, 100_000)
    bytes_per_key(bench, keys, f"{keys / MILLION:g}M keys of 16 + 100 B", "SET key:{seq} {value:100}")


def memory_types(bench: Bench) -> None:
    members = bench.size(2 * MILLION, 2 * MILLION, 20_000)
    bytes_per_key(bench, members, f"sorted set of {members / MILLION:g}M members of 16 B", "ZADD sorted {rand:1000000} key:{seq}")
    sets = bench.size(2 * MILLION, 2 * MILLION, 20_000)
    bytes_per_key(bench, sets, f"set of {sets / MILLION:g}M members of 16 B", "SADD set key:{seq}")


def churn(bench: Bench) -> None:
    """Keys of changing sizes, nine of ten deleted: resident memory, of what a fresh server needs for the same data."""
    keys = bench.size(10 * MILLION, MILLION, 20_000)
    last = "SET key:{seq} {value:16-250}"
    for make in bench.in_turn(floor=False):
        with Server(make) as server:
            empty = server.resident()
            load(server, last, requests=keys // 10, sequence="0:10", pipeline=32)
            fresh = bench.settled(server) - empty
        with Server(make) as server:
            empty = server.resident()
            for command in ("SET key:{seq} {value:16-100}", "SET key:{seq} {value:16-500}", last):
                load(server, command, requests=keys, pipeline=32)
            peak = server.resident() - empty
            for first in range(1, 10):
                load(server, "DEL key:{seq}", requests=keys // 10, sequence=f"{first}:10", pipeline=32)
            after = bench.settled(server) - empty
            bench.record(
                f"{keys / MILLION:g}M keys of changing sizes, nine of ten deleted", make, 0, of_live_data=after / fresh,
                fresh_mb=fresh / 2**20, peak_mb=peak / 2**20, after_mb=after / 2**20,
            )  # fmt: skip
