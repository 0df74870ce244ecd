"""The kinds of JSON document that json_bloom.py measures. They are generated from a seed, or read from files."""

import array
import dataclasses
import gzip
import json
import pathlib
import random
import string
import time
from collections.abc import Callable

from memory_kinds import CITIES, EPOCH, LANGUAGES, NAMES, WORDS


def words(chance: random.Random, count: int) -> str:
    return " ".join(chance.choices(WORDS, k=count))


def session(chance: random.Random) -> dict:
    return {
        "id": chance.randrange(10**7), "name": " ".join(chance.sample(NAMES, 2)), "token": chance.randbytes(12).hex(),
        "last_seen": time.strftime("%FT%TZ", time.gmtime(EPOCH + chance.randrange(10**7))), "verified": chance.random() < 0.9,
        "topics": chance.sample(WORDS, 2), "settings": {"city": chance.choice(CITIES), "lang": chance.choice(LANGUAGES)},
        "visits": chance.randrange(1000),
    }  # fmt: skip


def item(chance: random.Random) -> dict:
    return {
        "article": chance.randbytes(5).hex(), "title": words(chance, 5), "price": chance.randrange(100_000) / 100,
        "labels": chance.sample(WORDS, 2), "gift": chance.random() < 0.2, "origin": chance.choice(CITIES), "quantity": chance.randint(1, 9),
    }  # fmt: skip


def order(chance: random.Random) -> dict:
    return {
        "id": chance.randbytes(16).hex(), "customer": session(chance), "items": [item(chance) for _ in range(11)],
        "address": {"street": words(chance, 3), "city": chance.choice(CITIES)}, "comment": words(chance, 10),
    }  # fmt: skip


def catalog(chance: random.Random) -> dict:
    return {"items": [item(chance) for _ in range(7000)]}


def directory(chance: random.Random) -> dict:
    return {"probe" if i == 2300 else f"user:{chance.randbytes(4).hex()}": session(chance) for i in range(4600)}


def vector(chance: random.Random) -> dict:
    """An embedding model returns 32-bit floats, which a client prints as doubles."""
    return {"text": words(chance, 50), "embedding": list(array.array("f", (chance.gauss(0, 0.05) for _ in range(768)))), "visits": 1}


def irregular(chance: random.Random) -> dict:
    """The members have random names, so no two objects can share them."""

    def members(count: int, depth: int) -> dict:
        return {"".join(chance.choices(string.ascii_lowercase, k=chance.randint(3, 14))): value(depth) for _ in range(count)}

    def value(depth: int) -> object:
        match chance.randrange(7 if depth else 5):
            case 0 | 1:
                return words(chance, chance.randint(1, 8))
            case 2:
                return chance.randrange(10 ** chance.randint(1, 9))
            case 3:
                return chance.randrange(100_000) / 100
            case 4:
                return chance.choice((True, False, None))
            case 5:
                return [value(depth - 1) for _ in range(chance.randrange(6))]
        return members(chance.randrange(6), depth - 1)

    return members(chance.randint(20, 75), 2) | {"visits": 1}


@dataclasses.dataclass(frozen=True)
class Kind:
    name: str
    title: str
    generate: Callable[[random.Random], dict]
    count: int  # of different documents
    path: str  # of an integer
    memory_goal: float | None  # as a multiple of the text

    def texts(self, source: pathlib.Path | None, most: int) -> list[str]:
        """Reads the documents from <source>/<name>.jsonl.gz if that exists, and otherwise generates them."""
        if source and (file := source / f"{self.name}.jsonl.gz").exists():
            return [line.decode() for line in gzip.decompress(file.read_bytes()).splitlines()[:most]]
        chance = random.Random(self.name)
        return [json.dumps(self.generate(chance), separators=(",", ":")) for _ in range(min(self.count, most))]


SESSION = Kind("session", "Session of 200 B", session, 5000, "$.visits", 0.80)
ORDER = Kind("order", "Order of 2 kB", order, 500, "$.items[7].quantity", 0.65)
ARRAY = Kind("array", "Array of 1 MB", catalog, 1, "$.items[5000].quantity", 0.65)
MAP = Kind("map", "Object of 1 MB", directory, 1, "$.probe.visits", 0.70)
VECTOR = Kind("vector", "Vector of 768 floats", vector, 50, "$.visits", 0.35)
IRREGULAR = Kind("irregular", "Irregular, 2 kB", irregular, 20_000, "$.visits", None)
KINDS = [SESSION, ORDER, ARRAY, MAP, VECTOR, IRREGULAR]
