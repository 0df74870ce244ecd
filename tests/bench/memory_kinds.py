"""Resident bytes a key for what applications keep: sessions, records, tags, queues, rankings. The data is made up from a seed."""

import base64
import concurrent.futures
import contextlib
import dataclasses
import functools
import json
import random
import time
from collections.abc import Callable, Sequence

import machine
from bench import Bench, wait_until
from servers import Connection, Failure, Server

KEYS = 200_000
SETTLING_SECONDS = 15  # jemalloc returns free pages within about ten seconds.
SESSION_BYTES = 1000
BATCH = 500
Command = Sequence[str | bytes | int]

NAMES = "anna ben carla david elena farid grace hugo ines jonas kim lena marco nora omar paula ravi sofia tom yuki".split()
CITIES = "Berlin Lisbon Madrid Oslo Paris Prague Rome Seoul Tokyo Vienna Austin Boston Denver Lagos Lima Pune".split()
WORDS = (
    "red blue green black white sale new gift kids home garden sport music books games food travel tech audio photo "
    "tools shoes bags toys pets health beauty office winter summer cotton steel wood eco local retro mini large smart basic"
).split()
LANGUAGES = "en de fr es pt ja ko it".split()
PLANS = "free basic pro team".split()
SYSTEMS = ("Windows NT 10.0; Win64; x64", "Macintosh; Intel Mac OS X 10_15_7", "X11; Linux x86_64", "Linux; Android 14; K")
EPOCH = 1_790_000_000


def token(chance: random.Random, length: int) -> str:
    return base64.urlsafe_b64encode(chance.randbytes(length)).decode()[:length]


def session_text(chance: random.Random) -> str:
    """JSON of exactly SESSION_BYTES: as many cart items as fit, and a last token that is as long as it takes, 16 to 100 characters."""
    name, created = chance.choice(NAMES), EPOCH + chance.randrange(10**7)
    cart: list[dict[str, str | int | float]] = []
    session = {
        "user_id": chance.randrange(10**7), "name": name, "email": f"{name}{chance.randrange(10**4)}@example.com",
        "roles": ["customer", chance.choice(PLANS)], "locale": chance.choice(LANGUAGES), "city": chance.choice(CITIES),
        "created_at": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(created)), "last_seen": created + chance.randrange(86400),
        "ip": "10." + ".".join(map(str, chance.randbytes(3))),
        "user_agent": f"Mozilla/5.0 ({chance.choice(SYSTEMS)}) AppleWebKit/537.36 Chrome/{chance.randrange(120, 140)}.0.0.0",
        "csrf_token": chance.randbytes(16).hex(), "access_token": token(chance, 43),
        "preferences": {"theme": chance.choice(("light", "dark")), "currency": "EUR", "newsletter": chance.random() < 0.3},
        "last_page": "/shop/" + "/".join(chance.sample(WORDS, 2)), "cart": cart, "state": "",
    }  # fmt: skip
    encode = json.JSONEncoder(separators=(",", ":")).encode
    room = SESSION_BYTES - len(encode(session))
    while room > 100:  # an item takes 84 at most
        cart.append({
            "sku": f"SKU-{chance.randrange(10**6):06}", "title": " ".join(chance.sample(WORDS, 2)),
            "quantity": chance.randrange(1, 5), "price": chance.randrange(100, 20000) / 100,
        })  # fmt: skip
        room -= len(encode(cart[-1])) + (len(cart) > 1)
    session["state"] = token(chance, room)
    return encode(session)


def text_session(chance: random.Random, _: int) -> Command:
    return "SET", f"session:{chance.randbytes(16).hex()}", session_text(chance), "EX", chance.randrange(80_000, 90_000)


def random_session(chance: random.Random, _: int) -> Command:
    return "SET", f"session:{chance.randbytes(16).hex()}", chance.randbytes(SESSION_BYTES), "EX", chance.randrange(80_000, 90_000)


def user(chance: random.Random, number: int) -> Command:
    name = chance.choice(NAMES)
    return (
        "HSET", f"user:{number}", "name", name, "email", f"{name}{chance.randrange(100)}@example.com", "city", chance.choice(CITIES),
        "lang", chance.choice(LANGUAGES), "plan", chance.choice(PLANS), "age", chance.randrange(18, 80),
        "score", chance.randrange(10**4), "visits", chance.randrange(500), "created", EPOCH + chance.randrange(10**7),
        "active", chance.randrange(2),
    )  # fmt: skip


def tags(chance: random.Random, number: int) -> Command:
    return "SADD", f"tags:{number}", *chance.sample(WORDS, 5)


def jobs(chance: random.Random, number: int) -> Command:
    return "RPUSH", f"queue:{number}", *(f"job:{chance.randbytes(4).hex()}" for _ in range(5))


def ranking(chance: random.Random, number: int) -> Command:
    members = chance.sample(range(100_000, 1_000_000), 5)
    return "ZADD", f"top:{number}", *(word for member in members for word in (chance.randrange(10**4), f"user:{member}"))


def plain(chance: random.Random, number: int) -> Command:
    return "SET", f"key:{number:012}", token(chance, 16)


def expiring_fields(chance: random.Random, number: int) -> Command:
    fields = (word for field in range(500) for word in (f"field:{field:03}", token(chance, 10)))
    return "HSETEX", f"cart:{number}", "EX", 100_000, "FIELDS", 500, *fields


@dataclasses.dataclass(frozen=True, eq=False)
class Kind:
    title: str
    command: Callable[[random.Random, int], Command]  # writes the key of this number
    goal: int | None  # resident bytes a key
    options: dict[str, str] = dataclasses.field(default_factory=dict)  # Holdfast's; the others run as always
    keys: int = KEYS


# It comes first, so that it has the most time to compress.
COMPRESSED = Kind("JSON of 1,000 B, compression on", text_session, 600, {"value_compression": "yes"}, KEYS // 2)
SESSIONS = Kind("JSON of 1,000 B with an expiry", text_session, 1100, keys=KEYS // 2)
RANDOM = Kind("1,000 random bytes with an expiry", random_session, 1100, keys=KEYS // 2)
STRINGS = Kind("String, 16 + 16 B", plain, 58)
HASHES = Kind("Hash of ten small fields", user, 120)
SETS = Kind("Set of five words", tags, 90)
LISTS = Kind("List of five, 12 B each", jobs, 100)
SORTED_SETS = Kind("Sorted set of five, 11 B each", ranking, 90)
EXPIRING = Kind("Hash of 500 expiring fields", expiring_fields, None, keys=KEYS // 100)
KINDS = [COMPRESSED, SESSIONS, RANDOM, STRINGS, HASHES, SETS, LISTS, SORTED_SETS, EXPIRING]


@functools.cache
def batches(command: Callable[[random.Random, int], Command], keys: int) -> list[tuple[int, bytes]]:
    """The number of requests in each batch, and their wire form. They are the same in every run."""
    chance, numbers, made = random.Random(1), range(100_000, 100_000 + keys), []
    for batch in (numbers[first : first + BATCH] for first in range(0, keys, BATCH)):
        pieces = []
        for number in batch:
            words = [word if isinstance(word, bytes) else str(word).encode() for word in command(chance, number)]
            pieces += [b"*%d\r\n" % len(words), *(b"$%d\r\n%s\r\n" % (len(word), word) for word in words)]
        made.append((len(batch), b"".join(pieces)))
    return made


def fill(server: Server, kind: Kind, keys: int) -> None:
    with Connection(server.port) as connection, connection.socket.makefile("rb") as replies:
        for count, batch in batches(kind.command, keys):
            connection.socket.sendall(batch)
            for _ in range(count):
                if (reply := replies.readline())[:1] not in (b"+", b":"):
                    raise Failure(f"{server.make.name} answered {reply!r}")
    if (held := server.call("DBSIZE")) != keys:
        raise Failure(f"{server.make.name} holds {held:,} of {keys:,} keys")


def memory_of(server: Server) -> tuple[int, int]:
    return machine.resident_bytes(server.pid), int(server.info("memory")["used_memory"])


def memory_kinds(bench: Bench) -> None:
    """Each kind has a fresh server of each make. No time is measured, so they share the cores and settle together."""
    keys = {kind: bench.size(kind.keys, kind.keys, kind.keys // 200) for kind in KINDS}
    for kind in KINDS:
        batches(kind.command, keys[kind])
    started: dict[Server, Kind] = {}
    empty: dict[Server, tuple[int, int]] = {}  # of the servers that were filled

    def fill_one(server: Server, kind: Kind) -> None:
        with bench.attempt(kind.title, server.make):
            before = memory_of(server)
            fill(server, kind, keys[kind])
            if kind is COMPRESSED and server.make.is_holdfast and bench.scale != "smoke":
                wait_until(lambda: int(server.info("memory")["compressed_values"]) > 0.95 * keys[kind], "the values are compressed", 40)
            empty[server] = before

    with contextlib.ExitStack() as stack:
        for kind in KINDS:
            for make in bench.in_turn(floor=False):
                with bench.attempt(kind.title, make):
                    options = kind.options if make.is_holdfast else {}
                    started[stack.enter_context(Server(make, cores=machine.BOTH_CORES, **options))] = kind
        time.sleep(bench.size(1.5, 1.5, 0))
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            list(pool.map(fill_one, started, started.values()))
        time.sleep(bench.size(SETTLING_SECONDS, SETTLING_SECONDS, 0))
        for server, kind in started.items():
            if server in empty:
                with bench.attempt(kind.title, server.make):
                    resident, used = ((new - old) / keys[kind] for new, old in zip(memory_of(server), empty[server]))
                    bench.record(kind.title, server.make, 0, bytes_per_key=resident, used_per_key=used)
