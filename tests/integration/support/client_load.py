"""Clients that write to a group of machines while it is worked on."""

import sys

import redis

from harness import ROOT, poll

sys.path.insert(0, str(ROOT / "deploy/demo.d"))
from writer import SentinelWriter  # noqa: E402

PASSWORD = "p@$$w#rd!%"  # Redis's sentinels cannot read quotes and spaces back


class Load:
    """Clients that write through the sentinels of three machines; none of their writes may be lost."""

    def __init__(self, machines):
        self.machines = machines
        addresses = [(m.address, 26379) for m in machines]
        with machines[0]:
            self.writers = [SentinelWriter(f"writer{i}", addresses, "mymaster", PASSWORD) for i in range(3)]
        self.wait_for_more()

    def wait_for_more(self):
        before = [w.acknowledged() for w in self.writers]
        poll(lambda: all(w.acknowledged() > n + 50 for w, n in zip(self.writers, before)), 30, "clients write")

    def use_password(self, password):
        """As clients that are restarted with it."""
        for writer in self.writers:
            writer.use_password(password)

    def stop(self) -> None:
        for writer in self.writers:
            writer.stop()

    def check(self, password=PASSWORD):
        self.wait_for_more()
        self.stop()
        with self.machines[0]:
            address = redis.Redis(self.machines[0].address, 26379).sentinel_get_master_addr_by_name("mymaster")
            primary = redis.Redis(*address, password=password, decode_responses=True)
            assert sum(writer.missing_at(primary) for writer in self.writers) == 0
