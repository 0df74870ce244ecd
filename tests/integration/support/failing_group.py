"""A group of three nodes whose primary is replaced again and again, in each of the ways that a failover comes about.

down-after-milliseconds is so long that a busy machine causes no failover of its own. A crash is noticed through fast-down, and
the timeout is lowered only while a primary is frozen.
"""

from harness import Group, poll
from settling import settled

PATIENT_MS, HASTY_MS = 120_000, 100


class FailingGroup(Group):
    """Each failover method returns once the sentinels agree on a new primary. `recover` then makes the group whole again."""

    def __init__(self, space, strict, **options):
        super().__init__(space, down_after_ms=PATIENT_MS, name="g", extra="sentinel fast-down g yes\n", strict=strict, **options)

    def replicas(self):
        return [node for node in self.nodes if node is not self.primary]

    def kill(self):
        self.primary.kill()
        self._follow()

    def kill_before_replies(self):
        """Kills the primary while it waits for the replicas in strict mode. They get writes whose replies were never sent."""

        def ahead():
            info = self.primary.info("replication")
            return all(info["master_repl_offset"] > info[f"slave{i}"]["offset"] for i in range(info["connected_slaves"]))

        for replica in self.replicas():
            replica.pause()
        poll(ahead, 20, "the primary is ahead of its replicas", 0.005)
        self.primary.kill()
        for replica in self.replicas():
            replica.resume()
        self._follow()

    def freeze(self):
        old = self.primary
        old.pause()
        self._set_down_after(HASTY_MS)
        poll(lambda: any(self.address_by(one) != old.address for one in self.sentinels), 60, "a sentinel names a new primary")
        self._set_down_after(PATIENT_MS)
        self._follow()
        old.resume()

    def hand_over(self):
        """A handover is aborted if a node stalls for too long, and is then ordered again."""
        sentinel = self.sentinels[0]

        def moved():
            with sentinel.client() as client:
                state = client.sentinel_master(self.name)
                if state["port"] == self.primary.port and state["flags"] == "master":
                    client.execute_command("SENTINEL", "FAILOVER", self.name, "COORDINATED", "TO", *self.replicas()[0].address)
                return state["port"] != self.primary.port

        poll(moved, 60, "the primary hands over")
        self._follow()

    def stop(self):
        assert self.primary.stop() == 0
        self._follow()

    def recover(self, program=None):
        """Restarts a node that has ended from its own config file, as a service manager does. `program` selects another version."""
        for index, node in enumerate(self.nodes):
            if not node.running():
                assert not node.complaints()
                self.space.processes.remove(node)
                self.nodes[index] = self.space.node(node.name, port=node.port, argv0=program, wait=False)
        self.wait_whole()

    def wait_whole(self):
        """Waits until any fault can follow: both replicas are in sync and are voters, and every sentinel knows that."""

        def whole():
            named = {self.address_by(sentinel) for sentinel in self.sentinels}
            self.primary = next(node for node in self.nodes if node.address in named)
            return settled(self.nodes, self.primary, self.sentinels, self.name, strict=self.strict)

        poll(whole, 90, "the group is whole", 0.05)

    def _set_down_after(self, milliseconds):
        for sentinel in self.sentinels:
            with sentinel.client() as client:
                client.sentinel_set(self.name, "down-after-milliseconds", milliseconds)

    def _follow(self):
        self.primary = self.wait_new_primary(self.primary, 60)
