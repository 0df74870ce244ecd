"""A voter has one connection to its primary, even if requests on an earlier one arrive late."""

import pytest

from harness import Workspace
from proxies import PlainClient

pytestmark = pytest.mark.ours


def test_a_late_psync_on_a_replaced_connection_is_refused(space: Workspace) -> None:
    primary = space.node("primary", 'save ""\nstrict-mode yes\nrepl-diskless-sync-delay 0\n')
    with PlainClient(primary.port) as old, PlainClient(primary.port) as new:
        for connection in (old, new):
            reply = connection("REPLCONF", "voter", "a" * 40, "epoch", 0)
            assert not isinstance(reply, PlainClient.ReplyError), reply
        assert old("PSYNC ? -1").startswith("NOMASTERLINK")
