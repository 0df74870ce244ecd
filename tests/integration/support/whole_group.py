"""The recommended deployment with every feature on, and its variant for caches. Needs root, like hosts.py.

Both run the files in configs/recommended, and add I/O threads, TLS, `maxmemory` and the ACL users of the manual. The cache is
always full. It evicts only keys with an expiry, so that a test can tell a lost write from an evicted one.
"""

import contextlib
import dataclasses
import itertools
import pathlib
import random
import re
import select
import ssl
from collections.abc import Iterator

import samples
from certificates import Certificates
from deployments import FILLER, NODE, PORTS, Instance, JoinedDeployment, Setup, decoded, fields
from differential import Bare
from harness import ROOT, SLOW, Server, Workspace, poll
from hosts import Host

PASSWORD = "whole-password"
PROXY_PORT = 6380  # The next two ports are for TLS and HTTP.
MAXMEMORY = 16 << 20
FILLER_VALUE = random.Random(0).randbytes(8000)


def documented_user(name: str, connection: str) -> str:
    """Returns the config line of a user with exactly the permissions that the manual lists for this kind of connection."""
    row = re.search(rf"(?m)^\| {connection} \|[^|]*\|(.*)\|$", (ROOT / "docs/reference/sentinel.md").read_text())
    rules = " ".join(re.findall("`([^`]*)`", row[1])).replace("\\|", "|")
    return f"user {name} on >{name}-password {rules}\n"


def sample(role: str, overrides: dict[str, object], cache: bool = False) -> str:
    """Returns a recommended config file. Access adds the ports and the passwords, and JoinedDeployment's name lists the members."""
    members = {} if role == "proxy" else {"group-members": "members.test"}
    return samples.config(role, "g", samples.NO_PASSWORDS | {"port": None} | members | overrides, cache)


class Access:
    """The certificates, users and password files. Each user has its own password, so that none can stand in for another."""

    def __init__(self, space: Workspace) -> None:
        self.directory = space.subfolder("secrets")
        self.certificates = Certificates(self.directory)
        (self.directory / "default").write_text(f"{PASSWORD}\n")
        for user in ("replica", "sentinel", "proxy", "http"):
            (self.directory / user).write_text(f"{user}-password\n")
        authority, certificate, key = self.certificates.client_files()
        self.tls = ssl.create_default_context(cafile=authority)
        self.tls.check_hostname = False
        self.tls.load_cert_chain(certificate, key)

    def conf(self, role: str) -> str:
        files, lines = self.directory, self.certificates.conf()
        if role == "proxy":
            return f"{lines}masterauth-file {files}/default\nsentinel-user proxy\nsentinel-pass-file {files}/proxy\n"
        lines += f"port 0\ntls-port {PORTS[role]}\nrequirepass-file {files}/default\nhttp-password-file {files}/http\n"
        if role == "node":
            return (f"{lines}masteruser replica\nmasterauth-file {files}/replica\n"
                    "user application on >application-password ~* +@read +@write\n"
                    + documented_user("replica", "Node to node") + documented_user("sentinel", "Sentinel to node"))
        return (f"{lines}sentinel auth-user g sentinel\nmasterauth-file {files}/sentinel\n"
                "sentinel sentinel-user peer\nsentinel sentinel-pass peer-password\n"
                + documented_user("peer", "Sentinel to sentinel") + documented_user("proxy", "Client to sentinel"))

    def connect(self, address: str, port: int, timeout: float, user: str = "default") -> Bare:
        with contextlib.ExitStack() as on_error:
            connection = on_error.enter_context(contextlib.closing(Bare(port, timeout, address, self.tls)))
            decoded(connection.call("AUTH", user, PASSWORD if user == "default" else f"{user}-password"))
            on_error.pop_all()
        return connection


class SecuredInstance(Instance):
    def __init__(self, access: Access, *arguments: object) -> None:
        self.access = access
        self._idle: Bare | None = None
        super().__init__(*arguments)

    def regenerate(self, text: str | None = None) -> None:
        super().regenerate((text or self.template) + self.access.conf(self.role))

    def insist(self, *words: object) -> object:
        """Skips CONFIG REWRITE. Events use it to undo what a failover has saved, but with state-dir that is nothing."""
        return "OK" if words == ("CONFIG", "REWRITE") else super().insist(*words)

    @contextlib.contextmanager
    def connection(self, timeout: float) -> Iterator[Bare]:
        """Reuses the last connection unless the server has closed it, because handshakes would take most of a test's CPU time."""
        connection, self._idle = self._idle, None
        if connection and select.select([connection], [], [], 0)[0]:
            connection.close()
            connection = None
        with self.host, contextlib.ExitStack() as on_error:
            connection = connection or self.access.connect(self.address, PORTS[self.role], timeout)
            on_error.callback(connection.close)
            connection.set_timeout(timeout)
            yield connection
            on_error.pop_all()
        self._idle = connection


@dataclasses.dataclass
class Proxy:
    host: Host
    process: Server


class WholeGroup(JoinedDeployment):
    """The first proxy is on the application's host. The others start beside two nodes, and share the partitions of those hosts."""

    OTHER_HOSTS = 1
    # With one share of a busy CPU for all servers, the TLS handshakes after a failover take long enough to cause the next one.
    # Linux gives a share to each session, so each server gets its own, like a service. It still ends with the test.
    EXEC = "exec setpriv --pdeathsig KILL setsid"

    def __init__(self, space: Workspace, ends: contextlib.ExitStack, setup: Setup, programs: pathlib.Path,
                 access: Access | None = None) -> None:
        self.access = access or Access(space)
        space.certificates = self.access.certificates
        super().__init__(space, ends, setup, programs)
        self.application_host = self.hosts.pop()
        self.evicts = setup.persistence == "cache"
        self._fillers = itertools.count()

    def instance(self, *arguments: object) -> Instance:
        return SecuredInstance(self.access, self.space, *arguments)

    def node_conf(self, primary: str | None) -> str:
        cache = self.setup.persistence == "cache"
        overrides = {"io-threads": 2, "maxmemory": MAXMEMORY, "protected-mode": "yes"}
        if cache:
            overrides |= {"maxmemory-policy": "volatile-lru", "rdb-del-sync-files": "yes"}
        return NODE + sample("node", overrides, cache)

    def sentinel_conf(self, primary: str | None) -> str:
        return sample("sentinel", {}) + self.timeouts()

    def names(self, members: list[Instance]) -> str:
        return super().names(members) + "".join(f"{member.address} {member}.test\n" for member in members)

    def create(self) -> None:
        super().create()
        for host in (self.application_host, *self.hosts[:2]):
            self.start_proxy(host)
        self.fill()

    def start_proxy(self, host: Host, port: int = PROXY_PORT) -> Server:
        name = f"proxy{len(self.proxies) + 1}"
        path = self.space.subfolder(name) / f"{name}.conf"
        path.write_text(sample("proxy", {
            "proxy-sentinel": [f"{sentinel}.test 26379" for sentinel in self.sentinels],
            "port": port, "tls-port": port + 1, "http-port": port + 2,
            # On a busy machine, an event can keep the group down for longer than the default hold time.
            "proxy-hold-time": int(180_000 * SLOW)}) + self.access.conf("proxy"))
        with host:
            process = Server(name, [self.launcher(self.space.binary("sentinel")), path, "--proxy"], path.parent, port, PASSWORD)
        process.http_port = port + 2
        self.space.processes.append(process)
        self.proxies.append(Proxy(host, process))
        process.wait_log("Ready to accept connections", 60)
        return process

    def connect_to_proxy(self, user: str, timeout: float) -> Bare:
        """Connects to the proxy of the calling thread's host."""
        return self.access.connect("127.0.0.1", PROXY_PORT + 1, timeout, user)

    def set_on_sentinels(self, option: str, value: object) -> None:
        """Also edits their files, because SENTINEL SET lasts only until a restart."""
        for sentinel in self.sentinels:
            others = re.sub(rf"(?m)^sentinel {option} .*\n", "", sentinel.conf.read_text())
            sentinel.conf.write_text(f"{others}sentinel {option} g {value}\n")
            sentinel.insist("SENTINEL", "SET", "g", option, value)

    def set_timeout(self, milliseconds: int) -> None:
        self.set_on_sentinels("down-after-milliseconds", milliseconds)

    @contextlib.contextmanager
    def without_fast_down(self) -> Iterator[None]:
        self.set_on_sentinels("fast-down", "no")
        yield
        self.set_on_sentinels("fast-down", "yes")

    def filler(self) -> tuple:
        """Returns a write that a full cache has to make room for."""
        return "SET", f"{FILLER}{next(self._fillers)}", FILLER_VALUE, "EX", 86_400

    def fill(self) -> None:
        def evicted() -> bool:
            primary = self.wait_primary()
            before = primary.info("stats")["evicted_keys"]
            primary.pipeline([self.filler() for _ in range(50)])
            return primary.info("stats")["evicted_keys"] != before

        if self.evicts:
            poll(evicted, 120, "the cache is full", 0)

    def complaints(self) -> list[str]:
        found = [f"{proxy.process.name} has exited." for proxy in self.proxies if not proxy.process.running()]
        for member in filter(Instance.running, self.members):
            log, _ = poll(lambda: member.pipeline([("ACL", "LOG"), ("ACL", "LOG", "RESET")]), 60, f"{member} returns its ACL log")
            found += [f"{member} denied {entry['object']} to the user {entry['username']}." for entry in map(fields, log)]
        return found


class WholeSetup(Setup):
    proxied = True

    def __str__(self) -> str:
        return "whole-strict" if self.mode == "strict" else "whole-cache"

    @property
    def kind(self) -> type:
        return WholeGroup


WHOLE = {str(setup): setup for setup in (WholeSetup("strict", "aof", joined=True), WholeSetup("plain", "cache", joined=True))}
