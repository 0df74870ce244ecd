"""The node's options for jemalloc suit the page size with which this system's jemalloc was built."""

import pytest

from harness import Workspace

pytestmark = [pytest.mark.quick, pytest.mark.ours]


@pytest.mark.jemalloc
def test_slabs_of_small_values_have_about_64_kb(space: Workspace) -> None:
    node = space.node("node", "enable-debug-command yes\n")
    with node.client() as client:
        def ask(name: str) -> int:
            return client.execute_command("DEBUG", "MALLCTL", f"arenas.{name}")

        slabs = {ask(f"bin.{i}.size"): ask(f"bin.{i}.slab_size") for i in range(ask("nbins"))}
    assert max(slab for size, slab in slabs.items() if size <= 4096) == 65536
    assert slabs[128] == slabs[1024] == slabs[4096] == 65536
