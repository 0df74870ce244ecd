"""`released_cluster.py FILE` stores the nodes.conf of a primary that is moving slots, as the programs in HOLDFAST_BIN write it.

The primary has imported the slots 0 and 1, and has then begun and cancelled a migration of slot 1, which it lists as `offered`.
"""

import pathlib
import sys

from cluster import Cluster, node_id
from harness import HOLDFAST, Workspace, poll


def main(path: pathlib.Path) -> None:
    with Workspace() as space:
        source, target, _ = Cluster(space, (HOLDFAST,) * 3, timeout=15_000).create(replicas=0).nodes
        for slot in (0, 1):
            target.pipeline([("CLUSTER", "SETSLOT", slot, "IMPORTING", node_id(source)), ("CLUSTER", "SETSLOT", slot, "NODE", node_id(target))])
        target.pipeline([("CLUSTER", "SETSLOT", 1, "MIGRATING", node_id(source)), ("CLUSTER", "SETSLOT", 1, "STABLE")])
        path.write_text(poll(lambda: " offered " in (text := (target.folder / "nodes.conf").read_text()) and text, 20, "the file is saved"))


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]))
