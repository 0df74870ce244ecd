"""Read-only configuration with state-dir, and options from the environment (docs/reference/options.md)."""

import os
import shutil
import subprocess

import pytest
import redis

from harness import Group, Server, free_port, patience, poll
from joined_group import NAME, JoinedGroup

pytestmark = pytest.mark.ours

PASSWORD = "sesame-7319"
NODE_CONF = 'save ""\nrepl-diskless-sync-delay 0\n'
FOREIGN_VARIABLES = {
    **{f"HOLDFAST_{service}PORT": "tcp://10.0.0.1:6379" for service in ("", "SENTINEL_", "PROXY_", "HTTP_", "CLUSTER_")},
    **{f"HOLDFAST_{service}SERVICE_HOST": "10.0.0.1" for service in ("", "SENTINEL_", "PROXY_")},
    **{f"HOLDFAST_{name}": "1" for name in (
        "SERVICE_PORT", "PORT_6379_TCP_PORT", "BIN", "SLOW", "LONG", "TLS", "STRICT", "GROUP", "SCRIPTS", "TEST_PORTS", "PEERS",
        "CLUSTER_FAILOVERS", "CLUSTER_ROUNDS", "PROXY_FAILOVERS", "PROXY_ROUNDS", "TRAINING_PORT", "TIME_LIMITS", "VERSION")},
}


def call(server, *command):
    with server.client() as client:
        return client.execute_command(*command)


def restart(space, server, *options):
    """Starts a server that has ended again, with the same command line."""
    again = Server(server.name, server.argv + list(options), server.folder, server.port, server.password)
    space.processes.append(again)
    return again.wait_ready()


def inspect(space, role, *arguments, env=None, **popen):
    done = subprocess.run([space.binary(role), *map(str, arguments)], env={**os.environ, **(env or {})}, cwd=space.folder,
                          capture_output=True, text=True, timeout=patience(20), check=False, **popen)
    return done.returncode, done.stdout + done.stderr


def conf_of(server):
    return server.folder / f"{server.name}.conf"


def primary_of(node):
    return node.info("replication").get("master_port")


def group_of(sentinel, name="myprimary"):
    with sentinel.client() as client:
        return client.sentinel_master(name)


def lone_sentinel(space, *options, **arguments):
    conf = f"state-dir state\nsentinel monitor myprimary 127.0.0.1 {free_port()} 2\n"
    return space.sentinel("sentinel", conf, *options, **arguments)


@pytest.mark.quick
def test_a_group_restarts_with_its_roles_and_with_edited_settings(space):
    shared = f"state-dir state\nrequirepass {PASSWORD}\n"
    conf = NODE_CONF + shared + f"masterauth {PASSWORD}\nmaxmemory 100mb\n"
    old = space.node("old", conf, password=PASSWORD)
    new = space.node("new", conf + f"replicaof 127.0.0.1 {old.port}\n", password=PASSWORD)
    sentinel = space.sentinel("sentinel", shared + f"sentinel monitor myprimary 127.0.0.1 {old.port} 1\n"
                              f"sentinel auth-pass myprimary {PASSWORD}\nsentinel down-after-milliseconds myprimary 40000\n",
                              password=PASSWORD)
    servers = [sentinel, old, new]
    texts = [conf_of(server).read_text() for server in servers]
    poll(lambda: call(sentinel, "SENTINEL", "FAILOVER", "myprimary"), 30, "the sentinel begins a failover")
    poll(lambda: primary_of(old) == new.port and group_of(sentinel)["port"] == new.port, 40, "the roles are swapped")
    assert call(old, "CONFIG", "REWRITE") and call(new, "CONFIG", "REWRITE")
    assert call(sentinel, "SENTINEL", "SET", "myprimary", "parallel-syncs", 7)
    assert sentinel.log().count("lasts until the sentinel restarts") == 1
    sentinel_id = call(sentinel, "SENTINEL", "MYID")

    for server, text in zip(servers, texts):
        server.kill()
        assert conf_of(server).read_text() == text
        conf_of(server).write_text(text.replace("100mb", "200mb").replace("40000", "50000"))
        files = [path for path in server.folder.rglob("*") if path.is_file() and path != conf_of(server)]
        assert not [path for path in files if PASSWORD.encode() in path.read_bytes()]
    assert not list(sentinel.folder.glob("*.conf.*"))

    sentinel = restart(space, sentinel)  # first, so that it cannot have heard any of this from a node
    group = group_of(sentinel)
    assert (group["port"], group["num-slaves"], group["down-after-milliseconds"], group["parallel-syncs"]) == (new.port, 1, 50000, 1)
    assert call(sentinel, "SENTINEL", "MYID") == sentinel_id
    sentinel.kill()
    old, new = restart(space, old), restart(space, new)
    assert (primary_of(old), primary_of(new)) == (new.port, None)
    assert new.info("memory")["maxmemory"] == 200 << 20


@pytest.mark.parametrize("strict", [False, True])
def test_a_joined_group_shares_one_directory_for_each_member(space, strict):
    class ReadOnlyGroup(JoinedGroup):
        def conf(self, role):
            return super().conf(role) + "state-dir .\n"

    group = ReadOnlyGroup(space, strict=strict, down_after_ms=3000)
    group.write(group.start(), ["before"])
    ids = [call(member.sentinel, "SENTINEL", "MYID") for member in group.members]
    for member in group.members:
        member.sentinel.stop()
    for member in group.members:
        member.node.stop()
        for role in ("node", "sentinel"):
            assert (member.volume / f"{role}.conf").read_text() == group.conf(role)
    group.down_after_ms += 1
    primary = group.start()
    assert [call(member.sentinel, "SENTINEL", "MYID") for member in group.members] == ids
    assert group_of(primary.sentinel, NAME)["down-after-milliseconds"] == group.down_after_ms
    group.write(primary, ["after"])
    group.assert_has(["before", "after"])
    assert not any("change of settings" in member.sentinel.log() for member in group.members)


@pytest.mark.quick
def test_a_node_keeps_its_role_without_a_rewrite_until_replicaof_is_edited(space):
    configured, ordered, edited = free_port(), free_port(), free_port()
    node = space.node("node", NODE_CONF + f"state-dir state\nreplicaof 127.0.0.1 {configured}\n")
    call(node, "REPLICAOF", "127.0.0.1", ordered)
    node.stop()
    assert f"\nreplicaof 127.0.0.1 {ordered}\n" in inspect(space, "node", *node.argv[1:], "--print-config")[1]
    node = restart(space, node)
    assert primary_of(node) == ordered
    node.stop()
    text = conf_of(node).read_text()
    for port in (edited, configured):  # Undoing the edit must not bring the old role back.
        conf_of(node).write_text(text.replace(str(configured), str(port)))
        node = restart(space, node)
        assert primary_of(node) == port
        node.stop()
    assert "the configured replicaof has changed" in node.log()


def test_config_rewrite_names_the_changes_that_a_restart_would_lose(space):
    node = space.node("node", NODE_CONF + "state-dir .\nrequirepass secret\nuser app on >x ~app:* +@read\n", password="secret")
    assert call(node, "CONFIG", "REWRITE")
    call(node, "CONFIG", "SET", "maxmemory", "1gb", "hz", 10)
    call(node, "ACL", "SETUSER", "app", "+@write")
    with pytest.raises(redis.ResponseError, match="only the role is saved.*changes to: maxmemory, ACL users$"):
        call(node, "CONFIG", "REWRITE")
    call(node, "CONFIG", "SET", "maxmemory", 0)
    call(node, "ACL", "DELUSER", "app")
    call(node, "ACL", "SETUSER", "app", "on", ">x", "~app:*", "+@read")
    assert call(node, "CONFIG", "REWRITE")


def test_a_node_reports_a_lost_directory_and_ignores_a_damaged_role(space):
    node = space.node("node", NODE_CONF + "state-dir state\n")
    state, primary = node.folder / "state", free_port()
    state.rmdir()
    call(node, "REPLICAOF", "127.0.0.1", primary)
    with pytest.raises(redis.ResponseError, match="Saving the role in state-dir.*No such file"):
        call(node, "CONFIG", "REWRITE")
    state.mkdir()
    assert call(node, "CONFIG", "REWRITE")
    node.kill()
    role = state / f"node-{node.port}.role"
    text = role.read_text()
    role.write_text("\ufeff" + text.replace("\n", " \r\n").rstrip())
    node = restart(space, node)
    assert primary_of(node) == primary
    node.kill()
    role.write_text(text[:-5])
    assert "it is damaged" in inspect(space, "node", *node.argv[1:], "--check-config")[1]
    node = restart(space, node)
    assert primary_of(node) is None and "it is damaged" in node.log()


def test_a_sentinel_with_lost_or_damaged_state_starts_as_a_new_one(space):
    sentinel = lone_sentinel(space)
    state = sentinel.folder / "state"
    ids = [call(sentinel, "SENTINEL", "MYID")]
    shutil.rmtree(state)
    with pytest.raises(redis.ResponseError, match="Failed to save"):
        call(sentinel, "SENTINEL", "FLUSHCONFIG")
    state.mkdir()
    assert call(sentinel, "SENTINEL", "FLUSHCONFIG") and ids[0] in (state / "sentinel.state").read_text()
    for damage in (lambda: shutil.rmtree(state), lambda: (state / "sentinel.state").write_bytes(b"\0" * 100)):
        sentinel.kill()
        damage()
        sentinel = restart(space, sentinel)
        ids.append(call(sentinel, "SENTINEL", "MYID"))
    assert len(set(ids)) == 3 and sentinel.log().count("is damaged") == 1


def test_two_sentinels_cannot_share_a_directory(space):
    first = lone_sentinel(space)
    code, output = inspect(space, "sentinel", "--port", free_port(), "--state-dir", first.folder / "state")
    assert code == 1 and f"in use by the sentinel on port {first.port}" in output


def test_an_installation_switches_to_state_dir_and_back(space):
    group = Group(space, replicas=1, sentinels=1, down_after_ms=60000)
    a, b = group.nodes
    sentinel = group.sentinels[0]
    sentinel_id, argv = call(sentinel, "SENTINEL", "MYID"), sentinel.argv

    def fail_over(old, new):
        poll(lambda: call(sentinel, "SENTINEL", "FAILOVER", "myprimary", "COORDINATED"), 30, "the sentinel begins a failover")
        poll(lambda: primary_of(old) == new.port and group_of(sentinel)["port"] == new.port, 30, "the roles are swapped")
        poll(lambda: group_of(sentinel)["flags"] == "master", 30, "the failover has ended")
        sentinel.stop()

    fail_over(a, b)
    text = conf_of(sentinel).read_text()
    sentinel = restart(space, sentinel, "--state-dir", "state")
    assert (call(sentinel, "SENTINEL", "MYID"), group_of(sentinel)["port"]) == (sentinel_id, b.port)
    state = sentinel.folder / "state/sentinel.state"
    assert (sentinel.folder / "state/sentinel.state.failovers").read_text()
    fail_over(b, a)
    sentinel = restart(space, sentinel)
    epoch = group_of(sentinel)["config-epoch"]
    assert group_of(sentinel)["port"] == a.port and conf_of(sentinel).read_text() == text
    sentinel.stop()

    kept = [line for line in text.splitlines(keepends=True) if not line.startswith(("sentinel monitor", "sentinel known-"))]
    conf_of(sentinel).write_text("".join(kept) + state.read_text())
    shutil.rmtree(state.parent)
    sentinel.argv = argv
    sentinel = restart(space, sentinel)
    assert call(sentinel, "SENTINEL", "MYID") == sentinel_id
    assert [group_of(sentinel)[field] for field in ("port", "config-epoch", "num-slaves")] == [a.port, epoch, 1]


@pytest.mark.parametrize("role", ["node", "sentinel"])
def test_the_config_file_may_be_missing_only_with_state_dir(space, role):
    code, output = inspect(space, role, "missing.conf")
    assert code == 1 and "can't open config file" in output
    for arguments in ([], ["missing.conf"]):
        port = free_port()
        server = Server(role, [space.binary(role), *arguments, "--port", port, "--state-dir", "state/"], space.folder, port)
        space.processes.append(server)
        server.wait_ready().stop()
    assert server.log().count("missing.conf' does not exist") == 1 and not (space.folder / "missing.conf").exists()


@pytest.mark.parametrize("role", ["node", "sentinel"])
def test_only_the_state_directory_has_to_be_writable(space, role):
    user = {"user": 65534, "group": 65534} if os.geteuid() == 0 else {}
    port, conf, volume = free_port(), space.folder / "read-only.conf", space.subfolder("volume")
    conf.write_text(f"port {port}\nstate-dir {volume}/state\n" + ('save ""\n' if role == "node" else ""))
    conf.chmod(0o444)
    volume.chmod(0o555)
    for mode in ([], ["--check-config"]):
        code, output = inspect(space, role, conf, *mode, **user)
        assert code == 1 and f"state-dir '{volume}/state' cannot be created: Permission denied" in output
        code, output = inspect(space, role, conf, "--state-dir", volume, *mode, **user)
        assert code == 1 and "is not writable: Permission denied" in output
    volume.chmod(0o777)
    assert inspect(space, role, conf, "--check-config", **user) == (0, "The configuration is valid.\n")
    assert not list(volume.iterdir())
    server = Server(role, [space.binary(role), conf], space.folder, port, **user)
    space.processes.append(server)
    assert call(server.wait_ready(), *(("CONFIG", "REWRITE") if role == "node" else ("SENTINEL", "FLUSHCONFIG")))
    assert list((volume / "state").iterdir())


@pytest.mark.parametrize("role, options, prefix", [
    ("node", [], "HOLDFAST_"),
    ("sentinel", [], "HOLDFAST_SENTINEL_"),
    ("sentinel", ["--proxy", "--proxy-group", "shop", "--proxy-sentinel", "127.0.0.1", "26379"], "HOLDFAST_PROXY_"),
])
@pytest.mark.quick
def test_each_program_reads_its_own_variables_and_no_others(space, role, options, prefix):
    for mode in ("--print-config", "--check-config"):
        assert inspect(space, role, mode, *options, env=FOREIGN_VARIABLES) == inspect(space, role, mode, *options)
    env = {f"HOLDFAST_{program}MAXCLIENTS": "5" for program in ("", "SENTINEL_", "PROXY_")} | {prefix + "MAXCLIENTS": "77"}
    assert "\nmaxclients 77\n" in inspect(space, role, "--print-config", *options, env=env)[1]
    for mode in ("--print-config", "--check-config"):
        code, output = inspect(space, role, mode, *options, env={prefix + "PORT": "many"})
        assert code == 1 and prefix + "PORT" in output


def test_a_rewrite_keeps_values_from_the_environment_out_of_the_config_file(space):
    node = space.node("node", NODE_CONF + "maxmemory 1mb\n", password=PASSWORD,
                      env={"HOLDFAST_MAXMEMORY": "1gb", "HOLDFAST_REQUIREPASS": PASSWORD, **FOREIGN_VARIABLES})
    assert node.info("memory")["maxmemory"] == 1 << 30
    call(node, "CONFIG", "REWRITE")
    text = conf_of(node).read_text()
    assert "maxmemory 1mb\n" in text and "requirepass" not in text and "user default" not in text
    sentinel = space.sentinel("sentinel", f"sentinel monitor myprimary 127.0.0.1 {node.port} 2\n", password=PASSWORD,
                              env={"HOLDFAST_SENTINEL_REQUIREPASS": PASSWORD})
    call(sentinel, "SENTINEL", "FLUSHCONFIG")
    text = conf_of(sentinel).read_text()
    assert "myid" in text and PASSWORD not in text and "user default" not in text
    code, output = inspect(space, "sentinel", conf_of(sentinel), env={"HOLDFAST_SENTINEL_AUTH_PASS": f"myprimary {PASSWORD}"})
    assert code == 1 and "HOLDFAST_SENTINEL_AUTH_PASS" in output and "needs state-dir" in output and PASSWORD not in output


@pytest.mark.quick
def test_a_sentinel_and_a_proxy_run_from_the_environment_alone(space):
    node = space.node("node", NODE_CONF)
    sentinel_port, proxy_port = free_port(), free_port()
    env = {
        "HOLDFAST_SENTINEL_PORT": str(sentinel_port),
        "HOLDFAST_SENTINEL_STATE_DIR": "state",
        "HOLDFAST_SENTINEL_MONITOR": f"myprimary 127.0.0.1 {node.port} 1",
        "HOLDFAST_SENTINEL_DOWN_AFTER_MILLISECONDS": "myprimary 45000",
        "HOLDFAST_PROXY_PORT": str(proxy_port),
        "HOLDFAST_PROXY_GROUP": "myprimary",
        "HOLDFAST_PROXY_SENTINEL": f"127.0.0.1 {sentinel_port}",
    }
    sentinel = Server("sentinel", [space.binary("sentinel")], space.folder, sentinel_port, env=env)
    proxy = Server("proxy", [space.binary("sentinel"), "--proxy"], space.folder, proxy_port, env=env)
    space.processes += [sentinel, proxy]
    assert group_of(sentinel.wait_ready())["down-after-milliseconds"] == 45000
    call(proxy.wait_ready(), "SET", "key", "value")
    assert call(node, "GET", "key") == "value"
