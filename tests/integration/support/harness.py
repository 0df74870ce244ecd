"""Real processes for tests: nodes and sentinels, ours or Debian's, in a temporary folder on free loopback ports.

Everything started by a Workspace is stopped by it. Waiting is always polling with a deadline (`poll`), scaled by
HOLDFAST_SLOW under the sanitizers. A process that left a sanitizer's report, or died of a signal nobody sent, fails the
test at teardown.

Environment: HOLDFAST_BIN (folder of the binaries, build/dev/bin), HOLDFAST_SLOW (deadline factor, 1),
HOLDFAST_TEST_PORTS ("first-last", else any free port below the ephemeral range), HOLDFAST_TIME_LIMITS (see `time_limit`).
"""

import atexit
import contextlib
import functools
import itertools
import os
import pathlib
import random
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import time
from collections.abc import Iterator

import redis

import redis_py
from settling import settled

ROOT = pathlib.Path(__file__).resolve().parents[3]
BIN = pathlib.Path(os.environ.get("HOLDFAST_BIN", ROOT / "build/dev/bin")).resolve()
SLOW = float(os.environ.get("HOLDFAST_SLOW", "1"))
TIME_LIMITS = bool(os.environ.get("HOLDFAST_TIME_LIMITS"))
MIN_DEADLINE = 20  # seconds
PORT_MARGIN = 8  # Some tests, and the benchmarks, also use the ports that follow the one that they were given.
LONG_DOWN_AFTER_MS = 60_000  # A busy machine does not stall a process for this long, so it causes no unplanned failover.
HOLDFAST, REDIS = "holdfast", "redis"

# Where the system's Redis is not 7.0, tests/support/reference_redis has put that version into this directory.
os.environ["PATH"] = f"{ROOT / 'build/reference-redis'}:{os.environ['PATH']}"
REDIS_SERVER, REDIS_SENTINEL = (shutil.which(name) or name for name in ("redis-server", "redis-sentinel"))

# Without verify_asan_link_order=0, AddressSanitizer refuses to start with the libraries that tests and benchmarks preload.
os.environ["ASAN_OPTIONS"] = "detect_leaks=1:abort_on_error=0:verify_asan_link_order=0:" + os.environ.get("ASAN_OPTIONS", "")

redis_py.adapt()

SANITIZER_REPORT = re.compile(
    r"ERROR: (Address|Leak)Sanitizer|runtime error:|WARNING: ThreadSanitizer|CRASH REPORT|assertion failed", re.I
)


class Failure(AssertionError):
    """A deadline that was missed, with what was waited for."""


def time_limit(holds, message="a time limit was missed"):
    """Asserts something about a duration or a rate on the real clock, but only when HOLDFAST_TIME_LIMITS is set.

    A busy machine can break any such limit, so it must not gate a commit. The benchmarks set the variable."""
    assert holds or not TIME_LIMITS, message


@functools.cache
def sanitized() -> bool:
    """Returns whether the programs were built with a sanitizer. Its allocator replaces jemalloc, and keeps freed memory resident."""
    node = BIN / "holdfast-node"
    return node.exists() and bool(re.search(rb"__[at]san_init", node.read_bytes()))


def patience(seconds):
    """Returns how long to wait for something that should happen within `seconds`.

    A short deadline is a time limit too, so it is extended to MIN_DEADLINE unless time limits apply."""
    return SLOW * (seconds if TIME_LIMITS else max(seconds, MIN_DEADLINE))


def poll(condition, seconds, what, interval=0.02):
    """Calls condition until it returns something true, and returns that. Errors of a connection count as not yet.

    The last call begins after the deadline, so that a test that stood still itself does not give up unseeing."""
    deadline = time.monotonic() + patience(seconds)
    last = None
    while True:
        late = time.monotonic() > deadline
        try:
            last = condition()
            if last:
                return last
        except (redis.exceptions.RedisError, OSError) as error:
            last = error
        if late:
            raise Failure(f"not within {patience(seconds):g} s: {what} (last: {last!r})")
        time.sleep(interval)


def rewrites_done(node: "Server | redis.Redis") -> bool:
    """Returns whether no AOF rewrite is running or scheduled. A scheduled one would begin during the test's next step."""
    info = node.info("persistence")
    return not info["aof_rewrite_in_progress"] and not info["aof_rewrite_scheduled"]


@functools.cache
def _port_cycle() -> tuple[Iterator[int], int]:
    """Returns this worker's ports in a random order that repeats, and their number. A port recurs only after all the others."""
    first, last = (int(x) for x in os.environ.get("HOLDFAST_TEST_PORTS", "10240-31999").split("-"))
    worker = int(os.environ.get("PYTEST_XDIST_WORKER", "gw0").removeprefix("gw"))
    share = (last + 1 - first) // int(os.environ.get("PYTEST_XDIST_WORKER_COUNT", "1"))
    ports = list(range(first + worker * share, first + (worker + 1) * share - PORT_MARGIN))
    random.Random().shuffle(ports)
    return itertools.cycle(ports), len(ports)


def free_port():
    """Returns an unused loopback port. Each pytest worker has its own range, which also includes the next few ports."""
    ports, count = _port_cycle()
    for port in itertools.islice(ports, count):
        with socket.socket() as probe:
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            try:
                probe.bind(("127.0.0.1", port))
            except OSError:
                continue
        return port
    raise Failure("no free port")


def erase_boot_memory(folder: pathlib.Path) -> None:
    """Removes what a reboot would remove of the killed node in this directory, so that it cannot keep its vote."""
    facts = folder.stat()
    for page in pathlib.Path("/dev/shm").glob(f"holdfast-*-{facts.st_dev:x}-{facts.st_ino:x}-*"):
        page.unlink()


@functools.cache
def public_copy(program: str) -> str:
    """Returns a copy of a program that any user can run. The checkout may be in a private home directory."""
    directory = tempfile.mkdtemp(prefix="holdfast-programs-")
    atexit.register(shutil.rmtree, directory, ignore_errors=True)
    os.mkdir(f"{directory}/bin")
    copy = shutil.copy(program, f"{directory}/bin")
    if (libraries := pathlib.Path(program).parent.parent / "lib/holdfast").is_dir():
        shutil.copytree(libraries, f"{directory}/lib/holdfast")
    for path in (directory, *pathlib.Path(directory).rglob("*")):
        os.chmod(path, 0o755)
    return copy


class Process:
    """One child process with its output in a file."""

    def __init__(self, name, argv, folder, env=None, stdin=subprocess.DEVNULL, **popen):
        self.name = name
        self.argv = [str(a) for a in argv]
        self.folder = pathlib.Path(folder)
        self.log_path = self.folder / f"{name}.log"
        self.expected_signals = set()
        environment = dict(os.environ, LC_ALL="C.UTF-8")
        environment.setdefault("TSAN_OPTIONS", "second_deadlock_stack=1")
        environment.update(env or {})
        program = str(popen.get("executable") or self.argv[0])
        if "user" in popen and pathlib.Path(program).parent == BIN:
            popen["executable"] = public_copy(program)
        self._log = open(self.log_path, "ab")
        self.child = subprocess.Popen(
            self.argv, cwd=self.folder, stdin=stdin, stdout=self._log, stderr=subprocess.STDOUT, env=environment, **popen
        )

    @property
    def pid(self):
        return self.child.pid

    def running(self):
        return self.child.poll() is None

    def is_redis_or_valkey(self) -> bool:
        """Returns false for Holdfast under one of their names, which is a link."""
        return pathlib.Path(self.argv[0]).resolve().name.startswith(("redis-", "valkey-"))

    def log(self):
        return self.log_path.read_text(errors="replace")

    def wait_log(self, pattern, seconds=20):
        poll(lambda: re.search(pattern, self.log()), seconds, f"{pattern!r} in the log of {self.name}")

    def wait_exit(self, seconds=30):
        """The exit code."""
        try:
            return self.child.wait(patience(seconds))
        except subprocess.TimeoutExpired:
            raise Failure(f"{self.name} did not end within {patience(seconds):g} s") from None

    def signal(self, number):
        self.expected_signals.add(int(number))
        self.child.send_signal(number)

    def kill(self):
        if self.running():
            self.signal(signal.SIGKILL)
            self.child.wait()

    def pause(self):
        self.child.send_signal(signal.SIGSTOP)

    def resume(self):
        self.child.send_signal(signal.SIGCONT)

    def stop(self, seconds=30):
        """SIGTERM, and SIGKILL when that does not help. The exit code. (A primary waits up to 10 s for its replicas.)"""
        if self.running():
            self.resume()
            # Redis and Valkey refuse to shut down while they write their first AOF, so they get the signal repeatedly.
            attempts = 30 if self.is_redis_or_valkey() else 1
            for _ in range(attempts):
                self.signal(signal.SIGTERM)
                with contextlib.suppress(subprocess.TimeoutExpired):
                    return self.child.wait(seconds * SLOW / attempts)
            self.kill()
            raise Failure(f"{self.name} ignored SIGTERM for {seconds * SLOW:g} s")
        return self.child.returncode

    def complaints(self):
        """What is wrong with how it ran: sanitizer reports, deaths by a signal that nobody sent."""
        found = []
        report = SANITIZER_REPORT.search(self.log()) if self.log_path.exists() else None
        if report:
            text = self.log()
            found.append(f"{self.name}: {text[max(0, report.start() - 200):report.start() + 6000]}")
        code = self.child.poll()
        if code is not None and code < 0 and -code not in self.expected_signals:
            found.append(f"{self.name} died of signal {-code}; end of its log:\n{self.log()[-3000:]}")
        return found


class Server(Process):
    """A node or a sentinel: a conf file of its own and a port to talk to."""

    def __init__(self, name, argv, folder, port, password=None, **popen):
        super().__init__(name, argv, folder, **popen)
        self.port = port
        self.password = password
        self.http_port = None
        self.certificates = None  # of a server that speaks TLS only
        self.tls_port = None  # of a server that has both ports
        self.data = self.folder

    @property
    def address(self):
        return ("127.0.0.1", self.port)

    @property
    def endpoints(self) -> list[tuple[str, int]]:
        return [(self.address[0], port) for port in (self.port, self.tls_port) if port]

    def pipeline(self, commands: list[tuple], timeout: float = 20) -> list:
        """Returns the replies as strings and lists. Parsing them in redis-py would take most of a poll's CPU time."""
        with self.client(timeout) as client:
            connection = client.connection_pool.make_connection()
            try:
                connection.send_packed_command(connection.pack_commands(commands))
                return [connection.read_response() for _ in commands]
            finally:
                connection.disconnect()

    def client(self, timeout=20, **options):
        if self.certificates:
            options = {**self.certificates.client(), **options}
        return redis.Redis(
            "127.0.0.1", self.port, password=self.password, socket_timeout=timeout * SLOW,
            socket_connect_timeout=timeout * SLOW, decode_responses=True, **options
        )

    def wait_ready(self, seconds=30):
        def ready():
            if not self.running():
                raise Failure(f"{self.name} ended with {self.child.returncode}:\n{self.log()[-3000:]}")
            with self.client(1) as client:
                try:
                    return client.ping()
                except redis.exceptions.BusyLoadingError:  # An unconfirmed node has started, and waits for its peers.
                    if client.info("replication").get("role_state") == "unconfirmed":
                        return True
                    raise

        poll(ready, seconds, f"{self.name} answers PING at port {self.port}")
        return self

    def info(self, section="everything"):
        with self.client() as client:
            return client.info(section)

    def cli(self, *arguments, stdin=None, seconds=15, auth=True):
        """What redis-cli prints when its output is a pipe."""
        if self.certificates:
            arguments = (*self.certificates.cli(), *arguments)
        return redis_cli(self.port, *arguments, stdin=stdin, seconds=seconds, password=self.password if auth else None)


def redis_cli(port, *arguments, stdin=None, seconds=15, password=None):
    argv = ["redis-cli", "-p", str(port)] + (["-a", password, "--no-auth-warning"] if password else [])
    done = subprocess.run(
        argv + [str(a) for a in arguments], input=stdin, capture_output=True, text=True, timeout=seconds * SLOW, check=False
    )
    return done.stdout + done.stderr


class Workspace:
    """A temporary folder with the processes started in it. Use as a context manager."""

    def __init__(self, kind=HOLDFAST, within=None):
        self.kind = kind
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="holdfast-test-", dir=within))
        self.folder.chmod(0o755)
        self.processes = []
        self.extra_env = {}
        self.certificates = None  # once set, servers speak TLS only, on all links

    def __enter__(self):
        return self

    def __exit__(self, exc_type, exc, traceback):
        if exc_type:
            self.print_logs()
        complaints = self.close()
        if complaints and not exc_type:
            raise Failure("\n".join(complaints))

    def print_logs(self):
        for process in self.processes:
            if process.log_path.exists():
                print(f"----- {process.name}: {' '.join(process.argv)}\n{process.log()[-4000:]}")

    def close(self):
        """Stops the sentinels and proxies, and then the other processes, one at a time and the newest first.

        A stopping primary would otherwise wait for a handover by sentinels that are stopping too, or for a paused replica."""

        def is_sentinel_or_proxy(process: Process) -> bool:
            return any(re.search(r"(holdfast|redis|valkey|-)-sentinel[^/]*$", argument) for argument in process.argv)

        complaints = []
        for process in self.processes:
            if process.running():
                process.resume()
        for process in reversed(sorted(self.processes, key=is_sentinel_or_proxy)):
            if "--proxy" in process.argv and process.running():
                process.signal(signal.SIGINT)  # After a second signal, a proxy does not wait for its clients to leave.
            if process.is_redis_or_valkey():
                process.kill()  # Their shutdown is not under test.
            try:
                process.stop()
            except Failure as failure:
                complaints.append(str(failure))
            complaints += process.complaints()
        shutil.rmtree(self.folder, ignore_errors=True)
        return complaints

    def binary(self, role, kind=None):
        """role is "node" or "sentinel". kind may also be the path of another server's program."""
        kind = kind or self.kind
        if kind and "/" in kind:
            return kind
        if kind == REDIS:
            return {"node": REDIS_SERVER, "sentinel": REDIS_SENTINEL}[role]
        return str(BIN / f"holdfast-{role}")

    def subfolder(self, name):
        folder = self.folder / name
        folder.mkdir(exist_ok=True)
        return folder

    def run(self, name, argv, **popen):
        process = Process(name, argv, self.folder, **popen)
        self.processes.append(process)
        return process

    def node(self, name, conf="", *options, port=None, password=None, kind=None, wait=True, argv0=None, http=False, prefix=(),
             **popen):
        """Starts a node from <name>/<name>.conf; `conf` is its text, port and folder come from the command line."""
        port = port or free_port()
        folder = self.subfolder(name)
        path = folder / f"{name}.conf"
        if not path.exists() or conf:
            path.write_text((self.certificates.conf() if self.certificates else "") + conf)
        ports = ["--port", 0, "--tls-port", port] if self.certificates else ["--port", port]
        argv = [*prefix, argv0 or self.binary("node", kind), path, *ports, "--dir", folder]
        if http:
            http = free_port()
            argv += ["--http-port", http, "--http-bind", "127.0.0.1"]
        server = Server(name, argv + list(options), folder, port, password, **popen)
        server.http_port = http or None
        server.certificates = self.certificates
        self.processes.append(server)
        return server.wait_ready() if wait else server

    def sentinel(self, name, conf="", *options, port=None, kind=None, wait=True, argv=None, http=False, **popen):
        """Starts a sentinel; its conf gets a port line in front unless it names one."""
        port = port or free_port()
        folder = self.subfolder(name)
        path = folder / f"{name}.conf"
        if not path.exists() or conf:
            lines = "" if re.search(r"^port ", conf, re.M) else f"port {port}\n"
            if self.certificates:
                lines = f"port 0\ntls-port {port}\n" + self.certificates.conf()
            if http:
                http = free_port()
                lines += f"http-port {http}\nhttp-bind 127.0.0.1\n"
            path.write_text(lines + conf)
        server = Server(name, (argv or [self.binary("sentinel", kind)]) + [path] + list(options), folder, port, **popen)
        server.http_port = http or None
        server.certificates = self.certificates
        self.processes.append(server)
        return server.wait_ready() if wait else server


def failover_timeout(*kinds):
    """What to give sentinels of these kinds, in ms: a redis-sentinel whose election was split tries again after twice that."""
    return 5000 if REDIS in kinds else 60000


class Group:
    """One primary, replicas and sentinels that know each other: the usual setting of a failover test.

    A test that needs the sentinels to detect a failure passes a short `down_after_ms`."""

    def __init__(self, space, replicas=2, sentinels=3, down_after_ms=LONG_DOWN_AFTER_MS, name="myprimary", http=False, extra="",
                 kind=None, node_kind=None, node_conf="save \"\"\nrepl-diskless-sync-delay 0\n", strict=False):
        self.space = space
        self.name = name
        self.strict = strict
        if strict:
            node_conf += "strict-mode yes\n"
        node_kind = node_kind or kind
        self.primary = space.node("primary", node_conf, kind=node_kind, http=http)
        self.nodes = [self.primary]
        for i in range(replicas):
            self.nodes.append(
                space.node(f"replica{i + 1}", node_conf + f"replicaof 127.0.0.1 {self.primary.port}\n", kind=node_kind,
                           http=http)
            )
        conf = (
            f"sentinel monitor {name} 127.0.0.1 {self.primary.port} {sentinels // 2 + 1}\n"
            f"sentinel down-after-milliseconds {name} {down_after_ms}\n"
            f"sentinel failover-timeout {name} {failover_timeout(kind or space.kind)}\n{extra}"
        )
        self.sentinels = [space.sentinel(f"sentinel{i + 1}", conf, kind=kind, http=http) for i in range(sentinels)]
        self.wait_settled()

    def wait_settled(self, seconds=30, identified=False):
        poll(lambda: settled(self.nodes, self.primary, self.sentinels, self.name, strict=self.strict, identified=identified), seconds,
             "the group has settled", 0.05)

    def address_by(self, sentinel):
        """(host, port) of the primary as that sentinel tells clients."""
        with sentinel.client() as client:
            found = client.sentinel_get_master_addr_by_name(self.name)
            return found and (found[0], int(found[1]))

    def wait_new_primary(self, old, seconds=20):
        """The node that every sentinel names, once that is not `old` and the node itself agrees."""

        def agreed():
            named = {self.address_by(sentinel) for sentinel in self.sentinels if sentinel.running()}
            if len(named) != 1 or named == {old.address}:
                return None
            node = next((n for n in self.nodes if n.address in named), None)
            return node if node and node.info("replication")["role"] == "master" else None

        return poll(agreed, seconds, "all sentinels name a new primary")
