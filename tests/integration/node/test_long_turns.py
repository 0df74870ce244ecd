"""Requests keep their order during a series of slow commands (docs/internals/event-loop.md)."""

import pytest

from harness import Workspace, poll
from proxies import PlainClient

pytestmark = pytest.mark.ours

STEP = """local function now() local t = redis.call('time') return t[1] + t[2] / 1e6 end
redis.log(redis.LOG_WARNING, 'a step begins')
local deadline = now() + 0.2
while now() < deadline do end"""


@pytest.mark.parametrize("threads", [1, 2])
def test_an_abandoned_pipeline_does_not_overwrite_a_later_write(space: Workspace, threads: int) -> None:
    node = space.node("node", f'save ""\nio-threads {threads}\n')
    with PlainClient(node.port) as client:
        client.send(*[("EVALSHA", client("SCRIPT", "LOAD", STEP), 0)] * 12, "MSET key old done 1")
        node.wait_log("a step begins")
    assert node.cli("SET", "key", "new") == "OK\n"
    poll(lambda: node.cli("GET", "done") == "1\n", 20, "the pipeline is complete")
    assert node.cli("GET", "key") == "new\n"
