"""The commands that sentinels send to nodes in strict mode, for tests that play the sentinels' part."""

import redis

from harness import poll

KEEPERS = ["a" * 40, "b" * 40, "c" * 40]
LEADER = KEEPERS[0]
CONF = 'strict-mode yes\nsave ""\nrepl-diskless-sync-delay 0\nshutdown-timeout 0\n'


def ask(node, *words, timeout=20):
    """The reply to one command, as the node gives it; an error as an exception."""
    with node.client(timeout) as client:
        client.response_callbacks.clear()
        return client.execute_command(*words)


def order(node, *words):
    return ask(node, "SLAVEOF", *words)


def fence(node, epoch, leader=LEADER):
    """The copy's id and its position."""
    word, copy, position = order(node, "FENCE", epoch, leader).split()
    assert word == "FENCED"
    return copy, position


def record(epoch, copies, version=0):
    return f"1:{epoch}:{version}:{','.join(sorted(copies))}:{','.join(KEEPERS)}"


def refuses(node, *words):
    """Whether the node says that too few copies could confirm this, and so has not done it."""
    try:
        ask(node, *words)
    except redis.exceptions.ResponseError as error:
        return str(error).startswith("NOREPLICAS")
    return False


def strict(node):
    """The strict_* fields of INFO, without their prefix."""
    return {name[7:]: str(value) for name, value in node.info("replication").items() if name.startswith("strict_")}


class Group:
    """Nodes, the first of which begins as the primary, and the orders of their sentinels."""

    def __init__(self, space, count=3, conf=CONF):
        self.nodes = [space.node("node1", conf)]
        for i in range(2, count + 1):
            self.nodes.append(space.node(f"node{i}", conf + f"replicaof 127.0.0.1 {self.nodes[0].port}\n"))
        self.primary = self.nodes[0]
        self.epoch = 0
        for node in self.nodes[1:]:
            poll(lambda node=node: node.info("replication")["master_link_status"] == "up", 20, "replicas are in sync")

    def elect(self, nodes=None, to=None, voters=None):
        """Fences these nodes, and has the one with the highest position lead them. Returns it."""
        nodes = nodes or self.nodes
        self.epoch += 1
        fenced = {node: fence(node, self.epoch) for node in nodes}
        places = {node: tuple(map(int, position.split(":"))) for node, (_, position) in fenced.items()}
        best = max(places.values())
        self.primary = to if to and places[to] == best else next(n for n in nodes if places[n] == best)
        copies = voters or [copy for copy, _ in fenced.values()]
        self.promote(self.primary, fenced[self.primary][1], copies)
        for node in nodes:
            if node is not self.primary:
                order(node, "127.0.0.1", self.primary.port, self.epoch)
        return self.primary

    def promote(self, node, position, copies):
        assert order(node, "NO", "ONE", self.epoch, LEADER, position, record(self.epoch, copies)) == "OK"

    def wait_state(self, state, node=None):
        poll(lambda: strict(node or self.primary)["state"] == state, 20, f"strict_state:{state}")

    def save_records(self):
        """Two of the three sentinels save what the primary publishes."""
        _, epoch, version, *_ = strict(self.primary)["record"].split(":")
        for keeper in KEEPERS[:2]:
            order(self.primary, "RECORD", epoch, version, keeper)
        return int(version)
