"""The commands that sentinels send to nodes in strict mode, for tests that play the sentinels' part."""

KEEPERS = ["a" * 40, "b" * 40, "c" * 40]
LEADER = KEEPERS[0]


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
