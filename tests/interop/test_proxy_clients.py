"""Clients and job libraries with a plain redis:// URL of the proxy notice nothing when a primary in strict mode is replaced.

Unlike with Sentinel (test_jobs_*.py), no error is reported, no job is lost and none runs twice.
"""

import pathlib
import sys

import django
import pytest

import jobs
import tiers
from failing_group import FailingGroup
from harness import poll
from proxies import proxy_metrics, start_proxy
from test_clients import node_script
from test_jobs_bullmq import TICKS

pytestmark = pytest.mark.ours
HERE = pathlib.Path(__file__).resolve().parent
PLANNED_AND_CRASHES = [FailingGroup.hand_over, FailingGroup.kill, FailingGroup.kill_before_replies]


class Site:
    """A group in strict mode behind a proxy, and the programs that use it."""

    def __init__(self, space):
        self.space, self.group = space, FailingGroup(space, strict=True)
        self.proxy = start_proxy(space, self.group, "proxy-hold-time 120000\n")
        self.url = f"redis://127.0.0.1:{self.proxy.port}"
        self.programs = []

    def program(self, name, *argv):
        environment = {"HOLDFAST_URL": self.url, "HOLDFAST_STRICT": "yes", "PYTHONPATH": str(HERE)}
        self.programs.append(jobs.Program(self.space, name, argv, env=environment))
        return self.programs[-1]

    def check_unnoticed(self):
        assert [error for program in self.programs for error in program.found("error")] == []
        poll(lambda: proxy_metrics(self.proxy)["resumes_total"] > 0, 20, "the proxy reports the failover")
        metrics = proxy_metrics(self.proxy)
        assert not any(count for name, count in metrics.items() if name.startswith("disconnects_total")), metrics


@pytest.fixture
def site(space):
    return Site(space)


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
        site.group.recover()
        wait_progress()
        fail_over(site.group)
        wait_progress()
    site.check_unnoticed()


def test_counters_miss_no_number(site):
    commands = {
        "redis-cli": ["redis-cli", "-u", site.url, "-r", -1, "-i", 0.005, "INCR", "redis-cli"],
        "redis-py": [sys.executable, HERE / "url_counter.py", site.url],
        "ioredis": [*node_script("ioredis", "url_counter.js"), "ioredis", site.url],
        "node-redis": [*node_script("redis", "url_counter.js"), "node-redis", site.url],
    }
    count_through(site, commands, [FailingGroup.kill_before_replies])


def test_php_sessions_and_djangos_cache(site):
    commands = {
        "php": ["php", "-d", "session.save_handler=redis", "-d", f"session.save_path=tcp://127.0.0.1:{site.proxy.port}",
                HERE / "session_counter.php"],
        "django-redis": [sys.executable, HERE / "django_counter.py", "django_redis.cache.RedisCache", site.url],
    }
    if django.VERSION >= (4, 0):  # Earlier versions have no Redis backend of their own.
        commands["django"] = [sys.executable, HERE / "django_counter.py", "django.core.cache.backends.redis.RedisCache", site.url]
    count_through(site, commands, PLANNED_AND_CRASHES)
    assert int(site.proxy.cli("TTL", "PHPREDIS_SESSION:visitor")) > 0


@pytest.mark.parametrize("proxies", [tiers.long(1), 2])
def test_socket_io(site, proxies):
    """With a proxy for each server, one server can count subscribers before the other proxy has found the new primary."""
    second = start_proxy(site.space, site.group, "proxy-hold-time 120000\n", name="second") if proxies == 2 else site.proxy
    argv = [*node_script("socket.io", "socket_io_counter.js"), site.url, f"redis://127.0.0.1:{second.port}"]
    count_through(site, {"socket.io": argv}, PLANNED_AND_CRASHES)


def test_bullmq(site):
    count = 500

    def program(role):
        return site.program(role, *node_script("bullmq", "jobs_bullmq.js"), role, count)

    worker, producer = program("work"), program("add")
    jobs.wait_for([worker], "done", count // 5)
    site.group.kill_before_replies()
    producer.finish()
    (seen,) = program("look").finish().found("look")
    check_each_ran_once(producer, worker)
    assert seen["counts"] == {"completed": len(producer.added) + TICKS, "failed": 0}
    assert seen["workers"] == 1 and seen["flow"] == 5
    site.check_unnoticed()
    assert worker.process.stop(20) == 0


def test_celery(site):
    count = 60

    def program(name, *words):
        return site.program(name, sys.executable, "-m", *words)

    worker = program("work", "celery", "-A", "jobs_celery", "worker", "-c", 2, "-n", "jobs@test", "-l", "info", "--without-mingle")
    worker.process.wait_log("jobs@test ready", 60)
    producer = program("add", "jobs_celery", "add", count)
    jobs.wait_for([worker], "runs", count // 5)
    site.group.kill_before_replies()
    producer.finish()
    poll(lambda: producer.added.keys() <= worker.update().runs.keys(), 60, "every job runs", 0.05)
    look = program("look", "jobs_celery", "look", count).finish()
    check_each_ran_once(producer, worker)
    assert look.found("unfinished") == [[]] and look.found("look")[0]["chord"] == sum(range(5, 10))
    assert "Connection to broker lost" not in worker.process.log()
    site.check_unnoticed()
    assert worker.process.stop() == 0


def test_sidekiq(site):
    count, script = 200, HERE / "jobs_sidekiq.rb"
    worker = site.program("work", "sidekiq", "-r", script, "-c", 5)
    poll(lambda: site.proxy.cli("SCARD", "processes").strip() == "1", 60, "the worker has started", 0.1)
    producer = site.program("add", "ruby", script, "add", count)
    jobs.wait_for([worker], "runs", count // 5)
    site.group.kill_before_replies()
    producer.finish()
    poll(lambda: producer.added.keys() <= worker.update().runs.keys(), 90, "every job runs", 0.05)
    assert worker.process.stop() == 0
    check_each_ran_once(producer, worker)
    assert int(site.proxy.cli("GET", "stat:processed")) == len(worker.runs)
    site.check_unnoticed()
