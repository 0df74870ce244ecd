"""A user, or a container, that may have hardly any threads: a node starts with its data and serves it."""

import os
import resource
import subprocess
import urllib.request

import pytest

from harness import free_port, poll

pytestmark = [pytest.mark.ours, pytest.mark.skipif(os.getuid() != 0, reason="only root starts processes of another user")]

USER = 54322


def start(space, conf, threads=None):
    """As a user of whom nothing else runs."""
    folder = space.subfolder("node")
    os.chown(folder, USER, USER)

    def limit():
        if threads:
            resource.setrlimit(resource.RLIMIT_NPROC, (threads, resource.getrlimit(resource.RLIMIT_NPROC)[1]))

    env = {"ASAN_OPTIONS": "detect_leaks=0"} if threads else {}  # LeakSanitizer needs a thread of its own.
    return space.node("node", conf, env=env, user=USER, group=USER, extra_groups=[], preexec_fn=limit)


@pytest.mark.parametrize("conf", ["save 3600 1\n", 'save ""\nappendonly yes\nappendfsync always\n',
                                  'save ""\nappendonly yes\nappendfsync everysec\nio-threads 4\n'])
@pytest.mark.parametrize("threads", [1, 2, 3])
def test_a_node_starts_with_its_data(space, conf, threads):
    server = start(space, conf)
    with server.client() as client:
        pipeline = client.pipeline(transaction=False)
        for i in range(3000):
            pipeline.rpush(f"list{i % 7}", "x" * 50)
        pipeline.execute()
    assert server.stop() == 0
    server = start(space, conf + f"http-port {free_port()}\nhttp-bind 127.0.0.1\n", threads)
    with server.client() as client:
        assert client.dbsize() == 7
        client.set("key", "value")
        client.execute_command("UNLINK", "list1")
        client.flushall(asynchronous=True)
        client.set("key", "value")
    assert server.stop(30) == 0
    with start(space, conf).client() as client:
        assert client.get("key") == "value" and client.dbsize() == 1


def test_http_is_answered_once_there_is_a_thread(space):
    port = free_port()
    server = start(space, f'save ""\nhttp-port {port}\nhttp-bind 127.0.0.1\n', threads=1)
    server.wait_log(f"http-port {port} is temporarily unavailable: cannot start a thread .ulimit -u is 1.")
    subprocess.run(["prlimit", f"--pid={server.pid}", "--nproc=1000:"], user=USER, group=USER, extra_groups=[],
                   check=True)

    def answered():
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/livez", timeout=5) as page:
            return page.status == 200

    poll(answered, 10, "an answer")
