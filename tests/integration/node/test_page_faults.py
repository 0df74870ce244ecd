"""The page faults that a growing dataset causes."""

import mmap
import pathlib

import pytest

from harness import Workspace

pytestmark = pytest.mark.ours


@pytest.mark.jemalloc
def test_each_new_page_of_keys_faults_only_once(space: Workspace) -> None:
    """A page that is read before its first write faults twice, which slows down loading by a quarter."""
    with space.node("node", 'save ""\nenable-debug-command yes\n').client() as client:
        stat = pathlib.Path(f"/proc/{client.info('server')['process_id']}/stat")

        def minor_faults() -> int:
            return int(stat.read_text().rpartition(")")[2].split()[7])

        before = minor_faults()
        # These entries take 128 bytes, so each page begins with an entry's header.
        client.execute_command("DEBUG", "POPULATE", 300_000, "key", 100)
        assert minor_faults() - before < 1.5 * client.info("memory")["used_memory"] / mmap.PAGESIZE
