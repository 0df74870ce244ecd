"""Fixtures: `space` is a Workspace for the kind of binaries under test, chosen with --kind (holdfast or redis).

--kind redis runs the same tests against Debian's redis-server and redis-sentinel: it proves the tests, not us.
"""

import contextlib
import pathlib
import sys
from collections.abc import Iterator

import pytest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent / "integration/support"))
pytest.register_assert_rewrite("comparisons")

import harness  # noqa: E402
import tiers  # noqa: E402

# These start first, so that no worker is still busy with one of them when the others have finished.
SLOW_FILES = (
    "test_package.py", "test_upgrading.py", "test_rolling_upgrade.py", "test_beside_redis.py",
    "test_later_servers.py", "test_isolated_primary.py", "test_cluster_clients.py",
    "test_dump_exchange.py", "test_clients.py", "test_differential.py", "test_full_resync.py", "test_cluster.py",
    "test_cluster_tools.py", "test_memory_limits.py", "test_caching.py", "test_tls.py", "test_alerts.py", "test_server_states.py",
    "test_events.py", "test_released_groups.py", "test_differential_newer.py",
)


def pytest_addoption(parser):
    parser.addoption("--kind", choices=[harness.HOLDFAST, harness.REDIS], default=harness.HOLDFAST)
    parser.addoption("--tier", choices=["quick", "ci"], help="run only the cases of tests/run, or only those that CI adds to them")
    parser.addoption("--no-skips", action="store_true", help="count a skipped test as a failure")
    parser.addoption("--repeat", type=int, default=1, metavar="N", help="run each test N times, all of which must pass")
    parser.addoption("--draw-io-threads", action="store_true", help="give I/O threads to half of the files, chosen by HOLDFAST_DRAW")
    parser.addoption("--part", default="1/1", metavar="K/N", help="divide the tests into N parts, and run only part K")


def pytest_configure(config):
    config.addinivalue_line("markers", "ours: needs something that only Holdfast has")
    config.addinivalue_line("markers", "jemalloc: depends on how jemalloc uses memory, so it is skipped with other allocators")
    config.addinivalue_line("markers", "quick: runs in tests/run, so it needs neither root nor the packages of CI")
    config.addinivalue_line("markers", "ci: is slow and shares no fixture, so CI runs it in a step of its own")
    config.addinivalue_line("markers", "timing: can fail on a saturated machine, so it runs with two workers and no compiler")
    config.addinivalue_line("markers", "long: runs only in the release gate and in the search")
    config.addinivalue_line("markers", "undivided: depends on other tests of its file, so --part puts all of them in part 1")


@pytest.hookimpl(trylast=True)
def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    if (repeats := metafunc.config.getoption("--repeat")) > 1:
        metafunc.fixturenames.append("_repetition")
        metafunc.parametrize("_repetition", range(repeats))


def pytest_collection_modifyitems(config, items):
    items.sort(key=lambda item: SLOW_FILES.index(item.path.name) if item.path.name in SLOW_FILES else len(SLOW_FILES))
    part, parts = map(int, config.getoption("--part").split("/"))
    included = [item for item in items if tiers.includes(item, config.getoption("--tier"))]
    wanted = [item for index, item in enumerate(included)
              if part == (1 if item.get_closest_marker("undivided") else index % parts + 1)]
    config.hook.pytest_deselected(items=list(set(items) - set(wanted)))
    items[:] = wanted


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_protocol(item: pytest.Item) -> Iterator[None]:
    """A fixture would set the variable too late for the servers that a file's tests share."""
    with pytest.MonkeyPatch.context() as patch:
        if item.config.getoption("--draw-io-threads") and tiers.draws_io_threads(item):
            patch.setenv("HOLDFAST_IO_THREADS", "3")
            item.add_report_section("setup", "environment", "HOLDFAST_IO_THREADS=3")
        yield


@pytest.fixture(scope="session")
def kind(request):
    return request.config.getoption("--kind")


@pytest.fixture(autouse=True)
def _only_ours(request):
    if request.node.get_closest_marker("ours") and request.config.getoption("--kind") == harness.REDIS:
        pytest.skip("Redis does not have this")


@pytest.fixture(scope="session")
def allocator(kind: str) -> str:
    with harness.Workspace(kind) as workspace:
        return workspace.node("node").info("memory")["mem_allocator"]


@pytest.fixture(autouse=True)
def _only_with_jemalloc(request: pytest.FixtureRequest) -> None:
    if request.node.get_closest_marker("jemalloc") and not request.getfixturevalue("allocator").startswith("jemalloc"):
        pytest.skip("this build does not use jemalloc")


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item, call):
    outcome = yield
    item.stash.setdefault(_FAILED, False)
    report = outcome.get_result()
    if report.skipped and item.config.getoption("--no-skips"):
        report.outcome, report.longrepr = "failed", f"This test is required, but it was skipped: {call.excinfo.value}"
    if report.failed:
        item.stash[_FAILED] = True


_FAILED = pytest.StashKey()


@pytest.fixture
def space(kind, request):
    workspace = harness.Workspace(kind)
    yield workspace
    if request.node.stash.get(_FAILED, False):
        workspace.print_logs()
    complaints = workspace.close()
    assert not complaints, "\n".join(complaints)


@pytest.fixture
def ends(space: harness.Workspace) -> Iterator[contextlib.ExitStack]:
    """Depends on `space`, so that it is closed while the servers still run."""
    with contextlib.ExitStack() as stack:
        yield stack
