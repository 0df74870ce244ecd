"""Values take no more memory than in Redis 8.8."""

import pytest
from harness import Server, Workspace
from newer_servers import newer_server

pytestmark = [pytest.mark.ours, pytest.mark.jemalloc]

CONF = 'save ""\n'


def growth(node: Server, commands: list[tuple], field: str) -> int:
    before = int(node.info("memory")[field])
    with node.client() as client:
        for command in commands:
            client.execute_command(*command)
    return int(node.info("memory")[field]) - before


@pytest.mark.parametrize("words", [("SET",), ("RPUSH",), ("HSET", "field")], ids=lambda words: words[0])
def test_a_large_block_takes_only_the_pages_that_used_memory_counts(space: Workspace, words: tuple[str, ...]) -> None:
    count, size = 2000, 16_300
    commands = [(words[0], i, *words[1:], b"x" * size) for i in range(count)]
    assert growth(space.node("node", CONF), commands, "allocator_resident") < count * size * 1.15


@pytest.mark.parametrize("fields, size", [(300, 10), (512, 10), (500, 64)])
def test_hashes_with_expiring_fields(space: Workspace, fields: int, size: int, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("HOLDFAST_IO_THREADS", raising=False)  # A thread's spare buffer of 64 KB is 6 % of the smallest dataset.
    pairs = [word for i in range(fields) for word in (f"field:{i}", "v" * size)]
    commands = [("HSETEX", key, "EX", 3600, "FIELDS", fields, *pairs) for key in range(100)]
    ours = growth(space.node("node", CONF), commands, "used_memory")
    theirs = growth(space.node("redis", CONF, argv0=newer_server("redis=8.8.0")), commands, "used_memory")
    assert ours <= theirs * 1.05
