"""Fixtures for the tests that run in tests/kubernetes/bed.

A test that uses `variant` runs eight times, with IDs from volumes-direct-plain to emptydir-cached-strict. Choose among them
with -k. Each test adds a line with its figures to build/logs/kubernetes/results.
"""

import fcntl
import itertools
import pathlib
import secrets
import socket
import sys
import time

import pytest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent / "support"))

from control_plane import CACHED_DOMAIN, CONFIG  # noqa: E402
from isolation import HOST_NAME  # noqa: E402
from namespace import Namespace  # noqa: E402
from release import Release  # noqa: E402
from witnesses import Witnesses  # noqa: E402

CHOICES = (
    {"volumes": {}, "emptydir": {"persistence": {"enabled": False}}},
    {"direct": {}, "cached": {"clusterDomain": CACHED_DOMAIN}},
    {"plain": {}, "strict": {"strictMode": True}},
)


def pytest_configure(config):
    config.addinivalue_line("markers", "alone: affects the whole cluster, so no other test may run beside it")
    config.addinivalue_line("markers", "values: installs the chart with these values")


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item):
    report = (yield).get_result()
    if report.when == "call":
        figures = getattr(item.funcargs.get("witnesses"), "figures", "")
        reason = f" # {report.longrepr.reprcrash.message.splitlines()[0][:200]}" if report.failed else ""
        with open("/var/log/results", "a") as results:
            print(f"{time.strftime('%H:%M')} {item.name} {report.outcome} in {report.duration:.0f} s: {figures}{reason}", file=results)


@pytest.fixture(autouse=True)
def _in_the_bed(request):
    """Keeps the tests away from any other cluster, and gives a test that is marked `alone` the whole bed."""
    if socket.gethostname() != HOST_NAME:
        pytest.skip("run this through tests/kubernetes/bed")
    with open(CONFIG / "queue.lock", "w") as queue, open(CONFIG / "bed.lock", "w") as bed:
        fcntl.flock(queue, fcntl.LOCK_EX)  # so that later tests do not overtake one that waits to be alone
        fcntl.flock(bed, fcntl.LOCK_EX if request.node.get_closest_marker("alone") else fcntl.LOCK_SH)
        fcntl.flock(queue, fcntl.LOCK_UN)
        yield


@pytest.fixture(params=list(itertools.product(*CHOICES)), ids="-".join)
def variant(request):
    return {key: value for choice, name in zip(CHOICES, request.param, strict=True) for key, value in choice[name].items()}


@pytest.fixture
def namespace(request):
    created = Namespace(f"{request.node.originalname.removeprefix('test_').replace('_', '-')[:24]}-{secrets.token_hex(2)}")
    print(f"The pods' logs are in build/logs/kubernetes/kept/{created.name}.")
    yield created
    created.remove()


@pytest.fixture
def release(request, namespace, variant):
    marker = request.node.get_closest_marker("values")
    installed = Release(namespace, {**variant, **(marker.kwargs if marker else {})})
    installed.apply()
    return installed


@pytest.fixture
def witnesses(release):
    started = Witnesses(release)
    yield started
    started.stop()
