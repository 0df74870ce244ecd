"""Resident bytes a key for what applications keep: sessions, records, tags, queues, rankings. The data is made up from a seed."""

import base64
import contextlib
import dataclasses
import json
import random
import time
from collections.abc import Callable, Iterator, Sequence
from typing import TYPE_CHECKING

import machine
from servers import OURS, Connection, Failure, Server
from syncing import facts

if TYPE_CHECKING:
    from works import Bench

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


@dataclasses.dataclass(frozen=True)
class Kind:
    title: str
    command: Callable[[random.Random, int], Command]  # writes the key of this number
    goal: int  # resident bytes a key
    options: dict[str, str] = dataclasses.field(default_factory=dict)  # Holdfast's; the others run as always


SESSIONS = f"sessions of {SESSION_BYTES:,} B with an expiry"
KINDS = [
    Kind(f"{SESSIONS}, JSON", text_session, 1100),
    Kind(f"{SESSIONS}, JSON, `value-compression yes`", text_session, 600, {"value_compression": "yes"}),
    Kind(f"{SESSIONS}, random bytes", random_session, 1100),
    Kind("hashes of the same ten small fields", user, 120),
    Kind("sets of five short words", tags, 90),
    Kind("lists of five jobs of 12 B", jobs, 100),
    Kind("sorted sets of five members of 11 B", ranking, 90),
    Kind("strings of 16 + 16 B", plain, 58),
]


def batches(kind: Kind, keys: int) -> Iterator[bytes]:
    """Requests in wire form, BATCH at a time; the same in every run."""
    chance = random.Random(1)
    for first in range(100_000, 100_000 + keys, BATCH):
        pieces = []
        for number in range(first, first + BATCH):
            words = [word if isinstance(word, bytes) else str(word).encode() for word in kind.command(chance, number)]
            pieces += [b"*%d\r\n" % len(words), *(b"$%d\r\n%s\r\n" % (len(word), word) for word in words)]
        yield b"".join(pieces)


def fill(servers: list[Server], kind: Kind, keys: int) -> None:
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(Connection(server.port)) for server in servers]
        for batch in batches(kind, keys):
            for connection in connections:
                connection.socket.sendall(batch)
                for _ in range(BATCH):
                    connection.read()
    for server in servers:
        if (held := server.call("DBSIZE")) != keys:
            raise Failure(f"{server.make.name} holds {held:,} of {keys:,} {kind.title}")


def settled(servers: list[Server], quiet_seconds: float) -> list[tuple[int, int]]:
    """Each server's resident bytes and used_memory, once none of them has changed by 0.2 % for so long."""

    def look() -> list[tuple[int, int]]:
        return [(machine.resident_bytes(server.pid), int(facts(server, "memory")["used_memory"])) for server in servers]

    reference, since, deadline = look(), time.monotonic(), time.monotonic() + 180
    while time.monotonic() < since + quiet_seconds:
        if time.monotonic() > deadline:
            raise Failure("the servers' memory does not settle")
        time.sleep(0.1)
        now = look()
        if any(abs(new - old) > 0.002 * old for pair in zip(now, reference) for new, old in zip(*pair)):
            reference, since = now, time.monotonic()
    return look()


def memory_kinds(bench: "Bench") -> None:
    """No time is taken, so the servers of a row are filled and waited for together."""
    keys = bench.size(200_000, 200_000, 1_000)
    for kind in KINDS:
        with contextlib.ExitStack() as stack:
            try:
                servers = [
                    stack.enter_context(bench.start(make, index, **(kind.options if make.name == OURS else {})))
                    for index, make in enumerate(bench.in_turn(floor=False))
                ]
            except Failure as failure:
                if not any(name.replace("_", "-") in str(failure) for name in kind.options):
                    raise
                bench.note(f"{OURS} lacks an option of the row \"{kind.title}\"")
                continue
            empty = settled(servers, bench.size(1.5, 1.5, 0))
            fill(servers, kind, keys)
            for server, before, after in zip(servers, empty, settled(servers, bench.size(15, 15, 0))):
                resident, used = ((new - old) / keys for new, old in zip(after, before))
                bench.record(kind.title, server.make, 0, bytes_per_key=resident, used_per_key=used)
