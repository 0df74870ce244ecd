"""What sentinels publish and what they have seen, and a sentinel that only watches."""

import re
import threading
import time

from harness import ROOT, Server, Workspace, poll

NAME = "mymaster"
RULES = re.search(r"\| Sentinel to node \|.*?`(allchannels .*?)`", (ROOT / "docs/reference/sentinel.md").read_text())[1].replace("\\", "")
NODE = f'save ""\nappendonly yes\nrepl-diskless-sync-delay 0\nuser sentinel on >secret {RULES}\n'


class Events:
    """Everything that a sentinel publishes, collected by a thread."""

    def __init__(self, sentinel):
        self.seen = []
        self.client = sentinel.client()
        self.pubsub = self.client.pubsub()
        self.pubsub.psubscribe("*")
        self.pubsub.get_message(timeout=5)
        self.stopping = False
        self.thread = threading.Thread(target=self._collect, daemon=True)
        self.thread.start()

    def _collect(self):
        while not self.stopping:
            try:
                message = self.pubsub.get_message(timeout=0.1)
            except Exception:  # the sentinel went away: what was seen stays
                return
            if message and message["type"] == "pmessage":
                self.seen.append((time.monotonic(), message["channel"], message["data"]))

    def all(self, channel):
        return [data for _, name, data in self.seen if name == channel]

    def time_of(self, channel):
        return next((at for at, name, _ in self.seen if name == channel), None)

    def wait(self, channel, seconds=15):
        poll(lambda: self.all(channel), seconds, f"event {channel}")
        return self.all(channel)[0]

    def stop(self):
        self.stopping = True
        self.thread.join()
        self.client.close()


def primary_fields(group, sentinel=0):
    with group.sentinels[sentinel].client() as client:
        flat = client.execute_command("SENTINEL", "MASTER", group.name)
    return flat if isinstance(flat, dict) else dict(zip(flat[::2], flat[1::2], strict=True))


def wait_seen(group):
    """Until all sentinels have looked at the primary again."""
    since = time.monotonic()

    def seen():
        passed = (time.monotonic() - since) * 1000
        return all(int(primary_fields(group, i)["info-refresh"]) < passed for i in range(len(group.sentinels)))

    poll(seen, 20, "the sentinels have seen what was written", 0.1)


def watch(space: Workspace, primary: Server) -> Server:
    """Starts a sentinel with the documented ACL. It reads INFO often, and has no quorum for a failover."""
    sentinel = space.sentinel("sentinel", f"sentinel monitor g 127.0.0.1 {primary.port} 2\nsentinel auth-user g sentinel\n"
                              "sentinel auth-pass g secret\nsentinel down-after-milliseconds g 1000\nsentinel busy-timeout g 600000\n",
                              http=True)
    assert sentinel.cli("SENTINEL", "DEBUG", "info-period", 100).strip() == "OK"
    poll(lambda: primary.info()["pulse_links"], 20, "the sentinel would notice a busy node")
    return sentinel
