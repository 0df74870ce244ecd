"""A sentinel of a classic group that is started from a copy of another one's files."""

import re

import pytest

from harness import Workspace, poll

pytestmark = pytest.mark.ours


@pytest.mark.parametrize("remedy", ["new ID", pytest.param("waiting", marks=pytest.mark.long)])
def test_a_copy_abstains_and_returns_only_as_a_new_keeper(space: Workspace, remedy: str) -> None:
    primary = space.node("primary", "appendonly yes\nstrict-mode yes\n")
    conf = f"sentinel monitor shop 127.0.0.1 {primary.port} 2\nsentinel down-after-milliseconds shop 3000\n"
    original, peer, _ = sentinels = [space.sentinel(name, conf) for name in ("original", "peer", "third")]
    poll(lambda: all("OK 3 usable" in each.cli("SENTINEL", "CKQUORUM", "shop") for each in sentinels), 20, "the sentinels have met")
    original.wait_log(r"\+strict-record")

    def keepers() -> set[str]:
        record = re.search(r"(?m)^strict_record:.*", primary.cli("INFO", "replication"))
        return set(re.findall(r"[0-9a-f]{40}", record.group() if record else ""))

    first_keepers = poll(keepers, 20, "the primary publishes the record")
    original.cli("SENTINEL", "FLUSHCONFIG")
    copy = space.sentinel("copy", re.sub(r"(?m)^(port|dir) .*\n", "", (original.folder / "original.conf").read_text()))
    poll(lambda: "has the same ID" in copy.cli("SENTINEL", "CKQUORUM", "shop"), 20, "the copy abstains")
    original.wait_log(r"\+duplicate-myid")
    assert "OK 3 usable" in original.cli("SENTINEL", "CKQUORUM", "shop")
    original.kill()
    poll(lambda: "2 usable" in peer.cli("SENTINEL", "CKQUORUM", "shop"), 20, "the original counts as down")
    assert "+sentinel-address-switch" not in peer.log()
    if remedy == "new ID":
        copy.stop()
        path = copy.folder / "copy.conf"
        path.write_text(re.sub(r"(?m)^sentinel myid .*\n", "", path.read_text()))
        space.sentinel("copy", port=copy.port)
    poll(lambda: "3 usable" in peer.cli("SENTINEL", "CKQUORUM", "shop"), 60, "the copy counts as a voter")
    poll(lambda: keepers() - first_keepers, 20, "the record has a new keeper")
