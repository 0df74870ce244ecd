"""holdfast-sentinel --status: what an operator sees of a group on the terminal, whatever state it is in."""

import fcntl
import itertools
import json
import os
import pty
import re
import select
import signal
import struct
import subprocess
import termios

import pytest

from certificates import Certificates
from differential import Bare
from harness import BIN, HOLDFAST, REDIS, SLOW, Group, Workspace, free_port, poll
from releases import PREVIOUS, needs_previous

pytestmark = pytest.mark.ours


def status(space, *options, **environment):
    """(exit status, what it says)"""
    done = subprocess.run(
        [space.binary("sentinel"), "--status", *map(str, options)], capture_output=True, text=True, check=False,
        timeout=10 * SLOW, env={**os.environ, **environment},
    )
    return done.returncode, done.stdout + done.stderr


@pytest.mark.quick
def test_a_group_before_during_and_after_a_failover(space):
    group = Group(space, down_after_ms=1000)
    port = group.sentinels[0].port
    code, text = status(space, port)
    assert code == 0 and "\x1b" not in text
    assert re.match(rf"myprimary is \w+\.\n127.0.0.1:{group.primary.port} is the primary and accepts writes", text)
    for node in group.nodes[1:]:
        # Hellos, acknowledgements and INFO are all periodic, so every INFO may show the last hellos as unacknowledged.
        row = rf"^127.0.0.1:{node.port} +replica +up +- +\d{{1,3}} B "
        poll(lambda: re.search(row, status(space, port)[1], re.M), 10, f"{node.name} is less than 1 KB behind")
    assert "3 of 3 sentinels are up, and a failover needs 2, so 1 can be lost." in text and " would take over." in text
    assert status(space, port, "--history") == (0, "No failovers so far.\n")

    for sentinel in group.sentinels[1:]:
        sentinel.pause()
    group.primary.kill()

    def stuck():
        code, text = status(space, port)
        return code == 1 and text.startswith("myprimary is down.") and "1 of 3 sentinels are up, and a failover needs 2." in text

    poll(stuck, 20, "nobody can write, and nothing will change that")
    for sentinel in group.sentinels[1:]:
        sentinel.resume()
    group.wait_new_primary(group.primary)
    for sentinel in group.sentinels:

        def over():
            code, text = status(space, sentinel.port)
            return code == 0 and text.startswith("myprimary is degraded.") and f" replaced 127.0.0.1:{group.primary.port}" in text

        poll(over, 10, "it is over")

    def told_by_its_leader():
        texts = [status(space, sentinel.port, "--history")[1] for sentinel in group.sentinels]
        return any(re.search(r"the primary was down, detection .*, election .*, promotion ", text, re.S) for text in texts)

    poll(told_by_its_leader, 20, "the leader's failover has ended, with the replicas moved, and is in its history")
    assert json.loads(status(space, port, "--json")[1])["masters"][0]["service"]["state"] == "writable"
    assert json.loads(status(space, port, "--json", "--history")[1])["failovers"][0]["trigger"] == "crash"
    command = [BIN / "holdfast", "status", "--history", "--config", "/dev/null", "--host", f"127.0.0.1:{port}"]
    done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=10 * SLOW)
    assert done.returncode == 1 and f"  myprimary  127.0.0.1:{group.primary.port} -> 127.0.0.1:" in done.stdout, done


def without_times(value: object) -> object:
    """Returns a document without the values that change from one request to the next."""
    if isinstance(value, dict):
        return {key: None if re.search("_ms$|offset|condition", key) else without_times(each) for key, each in value.items()}
    return [without_times(each) for each in value] if isinstance(value, list) else value


@needs_previous
def test_the_json_and_the_exit_statuses_are_those_of_the_previous_release(space: Workspace) -> None:
    node = space.node("node", 'save ""\n')
    sentinel = space.sentinel("sentinel", f"sentinel monitor shop 127.0.0.1 {node.port} 1\n")

    def result(program: object, options: list[str]) -> tuple[int, object]:
        command = [str(program), "--status", str(sentinel.port), *options]
        done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=10 * SLOW)
        return done.returncode, without_times(json.loads(done.stdout or "null")) if "--json" in options else None

    def compare(expected: int) -> None:
        poll(lambda: status(space, sentinel.port)[0] == expected, 20, f"the exit status is {expected}")
        for parts in itertools.product([[], ["--json"]], [[], ["--history"]], [[], ["--group", "shop"], ["--group", "none"]]):
            options = list(itertools.chain(*parts))
            poll(lambda: result(space.binary("sentinel"), options) == result(PREVIOUS / "holdfast-sentinel", options), 20, f"{options} agree")

    compare(0)
    assert sentinel.cli("SENTINEL", "MONITOR", "lost", "127.0.0.1", free_port(), 2).strip() == "OK"
    compare(1)


@pytest.mark.parametrize("conf, reason, remedy", [
    ("min-replicas-to-write 2\n", "too few replicas are in sync", ("min-replicas-to-write", 1)),
    ("maxmemory 1\nmaxmemory-policy volatile-lru\n", "its memory is full", ("maxmemory", 0)),
    ("strict-mode yes\n", "waiting for the sentinels to name a primary", ("strict-mode", "no")),
], ids=["replicas", "memory", "strict"])
def test_it_reports_a_primary_that_responds_but_refuses_writes(space, conf: str, reason: str, remedy: tuple[str, object]) -> None:
    node = space.node("node", 'save ""\n' + conf)
    space.node("replica", f'save ""\nreplicaof 127.0.0.1 {node.port}\n')
    sentinel = space.sentinel("sentinel", f"sentinel monitor shop 127.0.0.1 {node.port} 2\n")
    poll(lambda: reason in status(space, sentinel.port)[1], 30, "the status names the reason")
    assert status(space, sentinel.port)[0] == 1
    node.cli("CONFIG", "SET", *remedy)
    poll(lambda: status(space, sentinel.port)[0] == 0, 30, "the group is writable")
    assert node.cli("SET", "key", "value").strip() == "OK"


@pytest.mark.parametrize("nodes", [HOLDFAST, REDIS])
def test_it_says_why_nodes_refuse_the_sentinel(space, nodes):
    users = "user default on >right ~* &* +@all\nuser watcher on >eye ~* &* +@all -ping -info\nuser deaf on >eye ~* resetchannels +@all\n"
    node = space.node("node", 'save ""\n' + users, password="right", kind=nodes)
    certificates = Certificates(space.folder)
    space.certificates = certificates
    encrypted = space.node("encrypted", 'save ""\n', kind=nodes)
    space.certificates = None
    groups = {
        "wrong": (node, "sentinel auth-pass wrong nonsense\n", "wrong password .*rejects this sentinel's password"),
        "none": (node, "", "wrong password .*rejects this sentinel's password"),
        "limited": (node, "sentinel auth-user limited watcher\nsentinel auth-pass limited eye\n", "no permission .*NOPERM [^\n]* 'ping' "),
        "plain": (encrypted, "", "TLS error .* (require|speak) TLS|wrong program .*does not speak the Redis protocol"),
        "deaf": (node, "sentinel auth-user deaf deaf\nsentinel auth-pass deaf eye\n", "no permission .*NOPERM [^\n]* channel"),
    }
    conf = "".join(f"sentinel monitor {name} 127.0.0.1 {server.port} 1\nsentinel down-after-milliseconds {name} 500\n{more}"
                   for name, (server, more, _) in groups.items())
    ours = space.sentinel("sentinel", conf)
    stranger = Certificates(space.subfolder("stranger"), "stranger")
    theirs = space.sentinel("stranger", stranger.conf() + f"sentinel monitor strange 127.0.0.1 {encrypted.port} 1\n"
                            "sentinel down-after-milliseconds strange 500\n"
                            f"sentinel monitor open 127.0.0.1 {node.port} 1\n")

    def says(sentinel, name, words):
        code, text = status(space, sentinel.port, "--group", name)
        return re.search(rf" primary +({words})", text, re.S) and code == (0 if name == "deaf" else 1)

    for name, (_, _, words) in groups.items():
        poll(lambda: says(ours, name, words), 10, f"the cause of {name}")
    poll(lambda: says(theirs, "strange", "TLS error .*: TLS: [^\n]*certificate"), 10, "the cause of a refused certificate")
    poll(lambda: says(theirs, "open", "TLS error .*: (TLS: |no response to the TLS handshake)"), 10, "the cause of a plain port")
    if nodes == REDIS:
        theirs.wait_log("no response to the TLS handshake: the port may not use TLS")
    assert ours.cli("SENTINEL", "SET", "wrong", "auth-pass", "right").strip() == "OK"
    poll(lambda: re.search(" primary +up ", status(space, ours.port, "--group", "wrong")[1]), 10, "the right password is enough")


@pytest.mark.parametrize("nodes", [HOLDFAST, REDIS])
def test_a_refusal_never_repeats_the_password(space, nodes):
    node = space.node("node", 'save ""\nrename-command AUTH LOGIN\n', kind=nodes)
    sentinel = space.sentinel("sentinel", f"sentinel monitor group 127.0.0.1 {node.port} 1\nsentinel auth-pass group TopSecretPw9\n")
    sentinel.wait_log("refuses this sentinel: ERR unknown command 'AUTH'")
    assert "TopSecret" not in status(space, sentinel.port)[1] + status(space, sentinel.port, "--json")[1] + sentinel.log()


def test_what_else_may_be_asked_by_mistake(space):
    node = space.node("node", 'save ""\n')
    certificates = Certificates(space.folder)
    encrypted = free_port()
    locked = space.sentinel("locked", f"requirepass sesame\ntls-port {encrypted}\n{certificates.conf()}", http=True, wait=False)
    locked.password = "sesame"
    locked.wait_ready()
    unlocked = space.sentinel("unlocked")
    nobody = free_port()
    for options, reason in {
        (nobody,): f"Nothing is listening on 127.0.0.1:{nobody}: is the sentinel running, and is this its port?",
        (node.port,): f"127.0.0.1:{node.port} is not a Holdfast sentinel",
        (locked.http_port,): f"127.0.0.1:{locked.http_port} does not speak Redis's protocol: is it another port, such as http-port?",
        (locked.port,): f"127.0.0.1:{locked.port} requires a password: set REDISCLI_AUTH, or use --pass (and --user)",
        (locked.port, "--pass", "wrong"): f"127.0.0.1:{locked.port} does not accept this user and password",
        (unlocked.port, "--user", "viewer", "--pass", "wrong"): f"127.0.0.1:{unlocked.port} does not accept this user and password",
        (locked.port, "--pass", "sesame", "--group", "x"): f"127.0.0.1:{locked.port} monitors no group with this name",
        ("--wach",): "--status has no option '--wach' (--status --help)",
    }.items():
        assert status(space, *options) == (2, reason + "\n")
    nothing = (0, "This sentinel monitors no groups yet. Add one with SENTINEL MONITOR.\n")
    assert status(space, locked.port, REDISCLI_AUTH="sesame") == nothing
    assert status(space, unlocked.port, REDISCLI_AUTH="sesame") == nothing
    with locked.client() as client:
        client.execute_command("ACL", "SETUSER", "viewer", "on", ">eye", "+sentinel|api")
    assert status(space, locked.port, "--user", "viewer", "--pass", "eye") == nothing
    assert status(space, encrypted, "--pass", "sesame", *certificates.cli()) == nothing


def test_a_hundred_groups_live_on_a_terminal_of_80_columns(space):
    # Groups that share a node receive each other's hello messages. With a single node, that overloads a sanitized sentinel.
    nodes = [space.node(f"node{number}", 'save ""\n') for number in range(5)]
    names = [f"group-{number:03}" for number in range(99)] + ["a-name-that-is-longer-than-anybody-would-choose"]
    conf = "".join(f"sentinel monitor {name} 127.0.0.1 {node.port} 1\nsentinel down-after-milliseconds {name} {int(500 * SLOW)}\n"
                   for name, node in zip(names, itertools.cycle(nodes)))
    sentinel = space.sentinel("sentinel", conf)
    screen, terminal = pty.openpty()
    fcntl.ioctl(terminal, termios.TIOCSWINSZ, struct.pack("HHHH", 24, 80, 0, 0))
    watch = space.run(
        "watch", ["bash", "-c", f'exec "$@" >&{terminal}', "bash", space.binary("sentinel"), "--status", sentinel.port, "--watch"],
        pass_fds=[terminal], env={"TERM": "xterm"},
    )
    os.set_blocking(screen, False)
    drawn = ""

    def picture(pattern):
        """The last whole picture, as lines without colours, if the pattern is in it."""
        nonlocal drawn
        try:
            drawn += os.read(screen, 1 << 20).decode()
        except BlockingIOError:
            pass
        pictures = drawn.split("\x1b[H")[1:-1]
        return pictures and re.search(pattern, re.sub(r"\x1b\[[\d;]*m", "", pictures[-1])) and pictures[-1].split("\r\n")

    lines = poll(lambda: picture("100 groups: 100 degraded"), 15, "all are there")
    assert len(lines) <= 24
    plain = [re.sub(r"\x1b\[[\d;?]*[a-zA-Z]", "", line) for line in lines]
    assert max(map(len, plain)) <= 80 and plain[3].startswith("a-name-that-is-longer...")
    for node in nodes:
        node.kill()
    poll(lambda: picture("100 groups: 100 down"), 15, "the change is shown")
    watch.signal(signal.SIGINT)
    assert watch.wait_exit() == 1
    poll(lambda: picture("") is not None and drawn.endswith("\x1b[?7h\x1b[?25h\r\n"), 15, "the terminal is as it was")
    os.close(screen)
    os.close(terminal)


def test_others_are_served_while_a_long_answer_is_written(space):
    """Of 1,000 groups, here all at a port where nobody listens."""
    port = free_port()
    conf = "".join(f"sentinel monitor m{i} 127.0.0.1 {port} 1\n" for i in range(1000))
    sentinel = space.sentinel("sentinel", conf)
    reader, other = Bare(sentinel.port), Bare(sentinel.port)

    def answered_meanwhile():
        reader.send("SENTINEL", "API", "topology")
        answered = 0
        while not select.select([reader._socket], [], [], 0)[0]:
            assert other.call("PING") == ("+", b"PONG")
            answered += 1
        assert len(json.loads(reader.read()[1])["masters"]) == 1000
        return answered

    # An answer in one piece lets two pass at most. One in parts may too, if this test gets no time to ask.
    poll(lambda: answered_meanwhile() >= 5, 20, "five are answered during one long answer")
