"""Passwords from files: requirepass-file, masterauth-file and sentinel-pass-file, updated as Kubernetes updates a Secret."""

import contextlib
import hashlib
import http.client
import itertools
import subprocess
import threading
from types import SimpleNamespace

import pytest
from harness import Server, free_port, patience, poll
from proxies import PlainClient, start_proxy
from settling import settled

pytestmark = pytest.mark.ours

OLD, NEW = "the-old-password", "the new #password"
NAME = "shop"


class Secret:
    """A mounted Secret: `password` leads through the link `..data`, which an update replaces."""

    def __init__(self, folder, *passwords):
        self.folder, self.path, self._versions = folder, folder / "password", itertools.count()
        self.path.symlink_to("..data/password")
        self.write(*passwords)

    def write(self, *passwords):
        version = self.folder / f"..{next(self._versions)}"
        version.mkdir()
        (version / "password").write_text("\n".join(passwords))
        (self.folder / "..data_tmp").symlink_to(version.name)
        (self.folder / "..data_tmp").replace(self.folder / "..data")

    def update(self, servers, *passwords):
        """Writes the passwords, and waits until the servers have reloaded all their options that name this file."""
        before = [server.log().count("Reloaded") for server in servers]
        self.write(*passwords)
        for server, count in zip(servers, before):
            options = (server.folder / f"{server.name}.conf").read_text().count(str(self.path))
            poll(lambda: server.log().count("Reloaded") == count + options, 10, f"{server.name} has reloaded its passwords")

    def lines(self, *options):
        return "".join(f"{option}-file {self.path}\n" for option in options)


def accepts(server, password):
    with PlainClient(server.port) as client:
        return client("AUTH", password) == "OK"


def assert_no_trace(space):
    """No file but the Secrets has a password or its hash."""
    traces = [text.encode() for password in (OLD, NEW) for text in (password, hashlib.sha256(password.encode()).hexdigest())]
    for path in space.folder.rglob("*"):
        if path.is_file() and path.name != "password":
            with contextlib.suppress(FileNotFoundError):  # A running program may rename a temporary file.
                assert not any(trace in path.read_bytes() for trace in traces), path


class Pod:
    """A node and a sentinel of a joined group, with their own copy of the Secret."""

    def __init__(self, space, name):
        self.space, self.name = space, name
        self.secret = Secret(space.subfolder(f"{name}-secret"), OLD)
        self.ports = {"node": free_port(), "sentinel": free_port()}
        self.password = OLD
        self.node = self.sentinel = None

    def start(self, conf):
        for role, port in self.ports.items():
            folder = self.space.subfolder(f"{self.name}-{role}")
            path = folder / f"{self.name}-{role}.conf"
            if not path.exists():
                path.write_text(conf[role] + self.secret.lines("requirepass", "masterauth"))
            server = Server(path.stem, [self.space.binary(role), path, "--port", port, "--dir", folder], folder, port, self.password)
            self.space.processes.append(server)
            setattr(self, role, server)
            poll(server.info, 30, f"{server.name} listens")

    def stop(self):
        assert self.node.stop() == 0
        assert self.sentinel.stop() == 0

    def update(self, *passwords):
        self.secret.update([server for server in (self.node, self.sentinel) if server.running()], *passwords)
        self.password = self.node.password = self.sentinel.password = passwords[-1]

    def ask(self, *words):
        with self.sentinel.client() as client:
            return client.execute_command(*words)


class Site:
    """Three pods and a proxy."""

    def __init__(self, space, strict=False):
        self.strict = strict
        self.pods = [Pod(space, f"pod{i}") for i in range(3)]
        members = " ".join(f"127.0.0.1:{pod.ports['node']}:{pod.ports['sentinel']}" for pod in self.pods)
        group = f"group-name {NAME}\ngroup-members {members}\n"
        self.conf = {
            "node": group + 'save ""\nappendonly yes\nrepl-diskless-sync-delay 0\n' + ("strict-mode yes\n" if strict else ""),
            "sentinel": group + f"sentinel down-after-milliseconds {NAME} 5000\n",
        }
        for pod in self.pods:
            pod.start(self.conf)
        self.wait_settled()
        self.proxy_secret = Secret(space.subfolder("proxy-secret"), OLD)
        self.proxy = start_proxy(space, SimpleNamespace(name=NAME, sentinels=[pod.sentinel for pod in self.pods]),
                                 "proxy-hold-time 120000\n" + self.proxy_secret.lines("sentinel-pass", "masterauth"), password=OLD)

    def wait_settled(self):
        """Returns the primary's pod once the replicas follow it, and every sentinel is logged in to all instances."""

        def logged_in():
            primary = next((pod for pod in self.pods if pod.node.info("replication")["role_state"] == "primary"), None)
            nodes, sentinels = [pod.node for pod in self.pods], [pod.sentinel for pod in self.pods]
            if not (verdict := primary and settled(nodes, primary.node, sentinels, NAME, strict=self.strict)):
                return verdict
            for pod in self.pods:
                with pod.node.client() as node, pod.sentinel.client() as sentinel:
                    names = [client["name"] for client in node.client_list() + sentinel.client_list()]
                if sum("-cmd" in name for name in names) < 5:  # only a link that is logged in can set its name
                    return None
            return primary

        return poll(logged_in, 60, "the group has settled", 0.1)

    def epochs(self):
        return {pod.ask("SENTINEL MASTER", NAME)["config-epoch"] for pod in self.pods}

    def restart(self, pod):
        pod.stop()
        pod.start(self.conf)
        return self.wait_settled()


class Counter:
    """Increments a key through the proxy, on one connection that logs in once and never retries."""

    def __init__(self, proxy, password):
        self.count, self.problem, self._stop = 0, None, threading.Event()
        self._client = PlainClient(proxy.port)
        assert self._client("AUTH", password) == "OK"
        self._thread = threading.Thread(target=self._run, daemon=True)

    def __enter__(self):
        self._thread.start()
        return self

    def __exit__(self, failure, *_):
        if not failure:
            seen = self.count
            poll(lambda: self.count > seen + 1 or self.problem, 60, "the client is still served")
        self._stop.set()
        self._thread.join(patience(30))
        self._client.close()
        assert self.problem is None

    def _run(self):
        try:
            while not self._stop.wait(0.005):
                reply = self._client("INCR", "counter")
                assert reply == self.count + 1, reply
                self.count = reply
        except (AssertionError, OSError) as problem:
            self.problem = problem


@pytest.mark.parametrize("strict", [False, True], ids=["plain", "strict"])
def test_a_rotation_causes_no_failover_and_no_client_error(space, strict):
    site = Site(space, strict)
    primary, epochs = site.wait_settled(), site.epochs()
    with Counter(site.proxy, OLD):
        site.proxy_secret.update([site.proxy], OLD, NEW)
        for pod in site.pods:
            pod.update(OLD, NEW)
        assert accepts(site.proxy, OLD) and accepts(site.proxy, NEW)
        for pod in site.pods:
            pod.update(NEW)
        site.proxy_secret.update([site.proxy], NEW)
        assert site.epochs() == epochs
        assert site.restart(primary) is not primary  # the counter continues there, although its password is gone
    for server in [site.proxy, *(pod.node for pod in site.pods), *(pod.sentinel for pod in site.pods)]:
        assert accepts(server, NEW) and not accepts(server, OLD)
    assert_no_trace(space)


def test_members_log_in_to_each_other_while_their_files_differ(space):
    site = Site(space)
    first = site.wait_settled()
    with Counter(site.proxy, OLD):
        first.update(NEW, OLD)  # only the second line works on the others
        site.proxy_secret.update([site.proxy], NEW, OLD)
        second = site.restart(first)
        for pod in site.pods:
            if pod is not first:
                pod.update(OLD, NEW)
        first.update(NEW)
        site.restart(first)
        site.restart(second)


def test_a_direct_change_lets_a_rolling_update_finish(space):
    site = Site(space)
    primary = site.wait_settled()
    first, second = (pod for pod in site.pods if pod is not primary)
    with Counter(site.proxy, OLD):
        first.stop()
        first.update(NEW)
        first.start(site.conf)
        # The running pods get the Secret later than the new one, so both sides are refused at first.
        for server in (first.sentinel, primary.sentinel):
            server.wait_log("refuses this sentinel: WRONGPASS")
        primary.update(NEW)
        second.update(NEW)
        site.proxy_secret.update([site.proxy], NEW)
        assert site.wait_settled() is primary
        site.restart(second)
        site.restart(primary)
    assert_no_trace(space)


def test_a_direct_change_holds_a_rolling_update_until_every_pod_has_the_password(space):
    """If the primary's pod stopped earlier, the other two could not log in to each other, and both would be promoted."""
    site = Site(space)
    primary = site.wait_settled()
    replaced, late = (pod for pod in site.pods if pod is not primary)
    port = free_port()

    def check():
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=patience(5))) as connection:
            connection.request("GET", "/joinedz")
            response = connection.getresponse()
            return response.status, response.read().decode()

    def waits_for_the_late_pod():
        status, text = check()
        assert status == 503
        return "another sentinel reaches a node that this one cannot" in text

    replaced.stop()
    replaced.update(NEW)
    with open(replaced.sentinel.folder / f"{replaced.sentinel.name}.conf", "a") as conf:
        print(f"http-port {port}", file=conf)
    replaced.start(site.conf)
    primary.update(NEW)
    poll(lambda: waits_for_the_late_pod() and replaced.node.info("replication").get("master_link_status") == "up", 30,
         "the replaced pod follows the primary, but has not joined")
    late.update(NEW)
    poll(lambda: check()[0] == 200, 30, "the replaced pod has joined")


@pytest.mark.quick
def test_a_sentinel_logs_in_once_the_node_accepts_its_auth_pass(space):
    node = space.node("node", f"requirepass {OLD}\n", password=OLD)
    sentinel = space.sentinel("sentinel", f"sentinel monitor {NAME} 127.0.0.1 {node.port} 2\nsentinel auth-pass {NAME} later\n")
    sentinel.wait_log("refuses this sentinel: WRONGPASS")
    with node.client() as client:
        client.execute_command("ACL", "SETUSER", "default", ">later")
        poll(lambda: any(one["name"].endswith("-cmd") for one in client.client_list()), 5, "the sentinel has logged in")


@pytest.mark.quick
def test_auth_pass_takes_precedence_over_masterauth_file(space):
    secret = Secret(space.subfolder("secret"), OLD)
    nodes = {"own": space.node("own", "requirepass its-own\n", password="its-own"),
             "usual": space.node("usual", secret.lines("requirepass"), password=OLD)}
    conf = "".join(f"sentinel monitor {name} 127.0.0.1 {node.port} 2\n" for name, node in nodes.items())
    sentinel = space.sentinel("sentinel", conf + "sentinel auth-pass own its-own\n" + secret.lines("masterauth"))
    with sentinel.client() as client:
        poll(lambda: all(client.sentinel_master(name)["runid"] for name in nodes), 10, "both nodes have replied to INFO")


def command_line(space, program, conf):
    path = space.folder / "start.conf"
    path.write_text(f"port {free_port()}\n{conf}" + ("proxy-group g\nproxy-sentinel 127.0.0.1 1\n" if program == "proxy" else ""))
    return [space.binary("node" if program == "node" else "sentinel"), path, *(["--proxy"] if program == "proxy" else [])]


def assert_refused(space, argv, *texts):
    for extra in ([], ["--check-config"]):
        done = subprocess.run(argv + extra, cwd=space.folder, capture_output=True, text=True, timeout=patience(20), check=False)
        output = done.stdout + done.stderr
        assert done.returncode == 1 and all(text in output for text in texts) and OLD not in output, output


@pytest.mark.parametrize("program, option", [("node", "requirepass"), ("node", "masterauth"), ("sentinel", "requirepass"),
                                             ("sentinel", "masterauth"), ("proxy", "sentinel-pass"), ("proxy", "masterauth")])
@pytest.mark.quick
def test_an_unusable_file_prevents_the_start(space, program, option):
    path = space.folder / "password"
    argv = command_line(space, program, f"{option}-file {path}\n")
    assert_refused(space, argv, f"{option}-file", str(path), "No such file")
    for text, cause in [("\n", "is empty"), (f"{OLD}\nb\nc\n", "has 3 lines"), (OLD * 1000, "larger than")]:
        path.write_text(text)
        assert_refused(space, argv, f"{option}-file", str(path), cause)


@pytest.mark.parametrize("program, option", [("node", "requirepass"), ("node", "masterauth"), ("sentinel", "requirepass"),
                                             ("proxy", "sentinel-pass")])
def test_a_password_and_its_file_exclude_each_other(space, program, option):
    conf = Secret(space.subfolder("secret"), NEW).lines(option) + f"{option} {OLD}\n"
    assert_refused(space, command_line(space, program, conf), f"{option} cannot be set together with {option}-file")


@pytest.mark.parametrize("program", ["node", "sentinel"])
def test_acl_rules_must_not_give_the_default_user_another_password(space, program):
    conf, rule = Secret(space.subfolder("secret"), NEW).lines("requirepass"), f"user default on >{OLD} +@all\n"
    (space.folder / "users.acl").write_text(rule)
    for line in (rule, f"aclfile {space.folder / 'users.acl'}\n"):
        assert_refused(space, command_line(space, program, conf + line), "come from requirepass-file")


def test_a_file_that_becomes_unusable_keeps_the_passwords_and_is_reported_once(space):
    secret, other = Secret(space.subfolder("secret"), OLD), Secret(space.subfolder("other"), "0")
    node = space.node("node", secret.lines("requirepass") + other.lines("masterauth"), password=OLD)
    faults = [(secret.write, "is empty"), (lambda: secret.write("a", "b", "c"), "has 3 lines"),
              ((secret.folder / "..data").unlink, "No such file")]
    for damage, cause in faults:
        damage()
        node.wait_log(f"Cannot use requirepass-file: .*{cause}.*previous passwords stay in use")
        other.update([node], cause)  # both files have been read once more
        assert node.log().count(cause) == 1
        assert accepts(node, OLD) and not accepts(node, "a")
    secret.update([node], "\ufeff" + NEW + " \r\n")
    assert accepts(node, NEW) and not accepts(node, OLD)


@pytest.mark.quick
def test_commands_neither_change_nor_reveal_the_passwords(space):
    secret = Secret(space.subfolder("secret"), OLD, NEW)
    conf = "requirepass-file ../secret/password\nenable-protected-configs yes\n" + secret.lines("masterauth")
    node = space.node("node", conf, password=OLD)
    with PlainClient(node.port) as client:
        assert client("PING").startswith("NOAUTH")
        assert client("AUTH", NEW) == "OK"
        for command in ("CONFIG SET requirepass x", "CONFIG SET masterauth x", "ACL SETUSER default >x", "ACL SETUSER default nopass",
                        "CONFIG SET requirepass-file /other"):
            reply = client(command)
            assert isinstance(reply, PlainClient.ReplyError) and "-file" in reply, reply
        assert client("CONFIG", "SET", "requirepass", "") == "OK"
        assert client("CONFIG REWRITE") == "OK"
        assert "user default" not in (node.folder / "node.conf").read_text()
        assert client("ACL SETUSER default -flushall") == client("CONFIG REWRITE") == "OK"
        (space.folder / "replies").write_text(repr([client(command) for command in ("CONFIG GET *", "ACL LIST", "ACL GETUSER default")]))
        assert client("CONFIG", "SET", "dir", space.subfolder("node/deeper")) == "OK"
    assert not accepts(node, "x")
    secret.write(NEW)
    poll(lambda: not accepts(node, OLD), 10, "the relative path still leads to the file")
    node.stop()
    assert not accepts(space.node("node", password=NEW), "x")
    assert_no_trace(space)


def test_an_acl_file_keeps_its_users_and_gets_no_password_of_the_file(space):
    users = space.folder / "users.acl"
    users.write_text("user app on >its-own ~* +@all\n")
    node = space.node("node", Secret(space.subfolder("secret"), OLD).lines("requirepass") + f"aclfile {users}\n", password=OLD)
    with PlainClient(node.port) as client:
        assert client("AUTH app its-own") == client("ACL LOAD") == client("ACL SAVE") == client("ACL LOAD") == "OK"
    assert accepts(node, OLD) and not accepts(node, "its-own")
    assert_no_trace(space)


def test_status_tries_both_passwords_of_its_file(space):
    node = space.node("node")
    secret, own = Secret(space.subfolder("secret"), NEW), Secret(space.subfolder("own"), OLD, NEW)
    conf = f"sentinel monitor {NAME} 127.0.0.1 {node.port} 1\n" + secret.lines("requirepass")
    sentinel = space.sentinel("sentinel", conf, password=NEW)

    def status():
        done = subprocess.run([space.binary("sentinel"), "--status", str(sentinel.port), "--pass-file", own.path],
                              capture_output=True, text=True, timeout=patience(20), check=False)
        return done.stdout + done.stderr

    assert NAME in status()
    own.write(OLD, "another")
    assert "does not accept this user and password" in status()
    own.write()
    assert "is empty" in status()
