"""Clients and job libraries with a plain redis:// URL of the proxy notice nothing when a primary in strict mode is replaced.

Unlike with Sentinel (test_jobs_*.py), no error is reported, no job is lost and none runs twice. The same holds for a cache, as long
as its failovers lose no write.

HOLDFAST_CLIENT_FAILOVERS  The number of failovers under the clients of JSON documents and Bloom filters (2).
"""

import contextlib
import itertools
import os
import pathlib
import sys
from collections.abc import Iterable, Iterator

import django
import pytest
import redis

import hosts
import jobs
import tiers
from client_sites import LoopbackSite, Site, WholeSite, url_of
from harness import Workspace, poll
from jobs import TICKS
from node_scripts import both_protocols, node_script
from whole_group import WHOLE

pytestmark = pytest.mark.ours
HERE = pathlib.Path(__file__).resolve().parent
FAILOVERS = int(os.environ.get("HOLDFAST_CLIENT_FAILOVERS", "2"))


def sites(ci: Iterable[str] = (), fast: Iterable[str] = ("loopback",)) -> pytest.MarkDecorator:
    return pytest.mark.parametrize("site", tiers.cases(["loopback", *WHOLE], fast=fast, ci=ci), indirect=True)


@pytest.fixture
def site(space: Workspace, request: pytest.FixtureRequest) -> Iterator[Site]:
    if request.param in WHOLE and (reason := hosts.available()):
        pytest.skip(reason)
    with contextlib.ExitStack() as ends:
        yield WholeSite(space, ends, WHOLE[request.param]) if request.param in WHOLE else LoopbackSite(space)


def check_each_ran_once(producer, worker):
    runs = worker.update().runs
    assert [job for job in producer.added if job not in runs] == [], "lost"
    assert [job for job, times in runs.items() if len(times) > 1] == [], "repeated"


def count_through(site, commands, failovers):
    """Runs programs that must print 1, 2, ... and nothing else, before and after each failover."""
    counters = [site.space.run(name, argv) for name, argv in commands.items()]

    def counted(counter):
        lines = counter.log().split("\n")[:-1]
        assert counter.running(), f"{counter.name} has ended: {lines[-10:]}"
        assert lines == [str(n + 1) for n in range(len(lines))], counter.name
        return len(lines)

    def wait_progress():
        before = {counter: counted(counter) for counter in counters}
        poll(lambda: all(counted(counter) >= count + 20 for counter, count in before.items()), 60, "all clients count", 0.05)

    for fail_over in failovers:
        site.recover()
        wait_progress()
        fail_over()
        wait_progress()
    site.check_unnoticed()


@sites(ci=WHOLE)
def test_counters_miss_no_number(site):
    commands = {
        "redis-cli": ["redis-cli", "--no-auth-warning", "-u", site.url, "-r", -1, "-i", 0.005, "INCR", "redis-cli"],
        "redis-py": [sys.executable, HERE / "url_counter.py", site.url],
    }
    for library, package in {"ioredis": "ioredis", "node-redis": "redis"}.items():
        for name, resp2 in {library: False, f"{library}-resp2": True}.items():
            commands[name] = [*node_script(package, "url_counter.js", resp2), library, site.url, name]
    count_through(site, commands, [site.crash])


@sites(ci=["whole-strict"], fast=())
def test_json_documents_and_bloom_filters(site: Site) -> None:
    python, node = [sys.executable, HERE / "json_bloom_client.py"], node_script("redis", "json_bloom_client.js")
    clients = {"redis-py-2": (python, 2), "node-redis-2": (node, 2), "node-redis-3": (node, 3)}
    if redis.VERSION >= (5,):  # Earlier versions have no RESP3.
        clients["redis-py-3"] = (python, 3)
    commands = {name: [*program, site.url, name, protocol] for name, (program, protocol) in clients.items()}
    count_through(site, commands, itertools.islice(itertools.cycle([site.crash, *site.failovers]), FAILOVERS))
    with site.proxy.client() as client:
        for name in clients:  # They are still counting, so the last number may not be in the filter yet.
            numbers = client.json().get(f"{name}:counted", ".numbers")
            assert numbers == list(range(1, len(numbers) + 1))
            assert all(client.bf().mexists(f"{name}:seen", *numbers[:-1]))


@sites()
def test_php_sessions_and_djangos_cache(site):
    login = f"?auth={site.proxy.password}" if site.proxy.password else ""
    commands = {
        "php": ["php", "-d", "session.save_handler=redis", "-d", f'session.save_path="tcp://127.0.0.1:{site.proxy.port}{login}"',
                HERE / "session_counter.php"],
        "django-redis": [sys.executable, HERE / "django_counter.py", "django_redis.cache.RedisCache", site.url],
    }
    if django.VERSION >= (4, 0):  # Earlier versions have no Redis backend of their own.
        commands["django"] = [sys.executable, HERE / "django_counter.py", "django.core.cache.backends.redis.RedisCache", site.url]
    count_through(site, commands, site.failovers)
    assert int(site.proxy.cli("TTL", "PHPREDIS_SESSION:visitor")) > 0


@pytest.mark.timing  # The new primary waits only half a second for a proxy's subscribers.
@both_protocols
@pytest.mark.parametrize("proxies", [tiers.long(1), 2])
@sites()
def test_socket_io(site, proxies, resp2):
    """With a proxy for each server, one server can count subscribers before the other proxy has found the new primary."""
    second = site.start_second_proxy() if proxies == 2 else site.proxy
    argv = [*node_script("socket.io", "socket_io_counter.js", resp2), site.url, url_of(second)]
    count_through(site, {"socket.io": argv}, site.failovers)


@both_protocols
@sites(ci=["whole-strict"])
def test_bullmq(site, resp2):
    count = 500

    def program(role):
        return site.program(role, *node_script("bullmq", "jobs_bullmq.js", resp2), role, count)

    worker, producer = program("work"), program("add")
    jobs.wait_for([worker], "done", count // 5)
    site.crash()
    producer.finish()
    (seen,) = program("look").finish().found("look")
    check_each_ran_once(producer, worker)
    assert seen["counts"] == {"completed": len(producer.added) + TICKS, "failed": 0}
    assert seen["workers"] == 1 and seen["flow"] == 5
    site.check_unnoticed()
    assert worker.process.stop(20) == 0


@sites()
def test_celery(site):
    count = 60

    def program(name, *words):
        return site.program(name, sys.executable, "-m", *words)

    worker = program("work", "celery", "-A", "jobs_celery", "worker", "-c", 2, "-n", "jobs@test", "-l", "info", "--without-mingle")
    worker.process.wait_log("jobs@test ready", 60)
    producer = program("add", "jobs_celery", "add", count)
    jobs.wait_for([worker], "runs", count // 5)
    site.crash()
    producer.finish()
    poll(lambda: producer.added.keys() <= worker.update().runs.keys(), 60, "every job runs", 0.05)
    look = program("look", "jobs_celery", "look", count).finish()
    check_each_ran_once(producer, worker)
    assert look.found("unfinished") == [[]] and look.found("look")[0]["chords"]["chord-0"] == sum(range(5, 10))
    assert "Connection to broker lost" not in worker.process.log()
    site.check_unnoticed()
    assert worker.process.stop() == 0


@pytest.mark.long
@sites()
def test_rq(site: Site) -> None:
    count = 40
    worker = site.program("work", sys.executable, "-m", "jobs_rq", "work")
    producer = site.program("add", sys.executable, "-m", "jobs_rq", "add", count)
    jobs.wait_for([worker], "runs", count // 8)
    site.crash()
    producer.finish()
    poll(lambda: site.proxy.cli("ZCARD", "rq:finished:default").strip() == str(count), 90, "every job finishes", 0.1)
    check_each_ran_once(producer, worker)
    site.check_unnoticed()
    assert worker.process.stop() == 0


@sites()
def test_sidekiq(site):
    count, script = 200, HERE / "jobs_sidekiq.rb"
    worker = site.program("work", "sidekiq", "-r", script, "-c", 5)
    poll(lambda: site.proxy.cli("SCARD", "processes").strip() == "1", 60, "the worker has started", 0.1)
    producer = site.program("add", "ruby", script, "add", count)
    jobs.wait_for([worker], "runs", count // 5)
    site.crash()
    producer.finish()
    poll(lambda: producer.added.keys() <= worker.update().runs.keys(), 90, "every job runs", 0.05)
    assert worker.process.stop() == 0
    check_each_ran_once(producer, worker)
    assert int(site.proxy.cli("GET", "stat:processed")) == len(worker.runs)
    site.check_unnoticed()
