"""Conf files and ACL files with real processes: what CONFIG REWRITE leaves behind, what a start and --check-config say."""

import contextlib
import os
import re
import signal
import socket
import stat
import subprocess

import pytest
import redis

from differential import Bare
from harness import Workspace, free_port, poll, redis_cli

SECRET = "teapot"


def restart(space, server, *options):
    server.kill()
    return space.node(server.name, "", *options, port=server.port)


def mode_and_owner(path):
    status = os.stat(path)
    return oct(status.st_mode & 0o777), status.st_uid, status.st_gid


def check_config(space, role, *argv):
    done = subprocess.run([space.binary(role), "--check-config", *map(str, argv)], capture_output=True, text=True,
                          timeout=30, check=False, cwd=space.folder)
    return done.returncode, done.stdout + done.stderr


# --- CONFIG REWRITE ---


@pytest.mark.ours
def test_a_promoted_replica_whose_role_is_included_stays_a_primary(space):
    primary = space.node("primary", 'save ""\n')
    included = space.subfolder("replica") / "role.conf"
    included.write_text(f"replicaof 127.0.0.1 {primary.port}\nmaxmemory 100mb\n")
    replica = space.node("replica", f'include {included}\nsave ""\n')
    with replica.client() as client:
        assert client.role()[0] == "slave"
        client.replicaof("NO", "ONE")
        client.config_set("maxmemory", 0)
        client.config_rewrite()
    replica = restart(space, replica)
    with replica.client() as client:
        assert client.role()[0] == "master"
        assert client.config_get("maxmemory") == {"maxmemory": "0"}


@pytest.mark.ours
def test_options_of_the_command_line_mean_the_same_after_each_rewrite(space):
    options = ["--maxmemory", "100mb", "--rename-command", "FLUSHALL", "GONE", "--save", "60", "5",
               "--user", "app", "on", f">{SECRET}", "~*", "+@all", "--replicaof", "127.0.0.1", free_port()]
    node = space.node("node", "", *options)

    def state():
        with node.client() as client:
            return client.config_get("save"), client.config_get("maxmemory"), client.acl_list(), client.role()[0]

    with node.client() as client:
        client.replicaof("NO", "ONE")
        client.config_set("maxmemory", "200mb")
    before = state()
    for _ in range(3):
        with node.client() as client:
            client.config_rewrite()
        node = restart(space, node, *options)
        assert state() == before


@pytest.mark.ours
@pytest.mark.parametrize("place", ["command line", "included file"])
def test_changed_passwords_outlive_older_ones_elsewhere(space, place):
    def options(password):
        lines = f"requirepass {password}\nmasterauth {password}\nuser app on >{password} ~* +ping\n"
        if place == "included file":
            (space.subfolder("node") / "more.conf").write_text(lines)
            return ["--include", "more.conf"]
        return [word for line in lines.splitlines() for word in ("--" + line).split()]

    def start(password, given):
        server = space.node("node", "", *options(given), port=port, password=password)
        with server.client() as client:
            assert client.config_get("masterauth") == {"masterauth": password}
            assert client.auth(password, "app")
        return server

    port = free_port()
    node = start("old", "old")
    with node.client() as client:
        client.config_set("requirepass", "new")
        client.config_set("masterauth", "new")
        client.execute_command("ACL", "SETUSER", "app", "resetpass", ">new")
        client.config_rewrite()
    for _ in range(2):
        node.kill()
        node = start("new", "old")
        with node.client() as client:
            client.config_rewrite()
    node.kill()
    start("other", "other")


@pytest.mark.ours
def test_a_sentinel_keeps_a_changed_password_of_its_nodes(space):
    node = space.node("node", "", "--requirepass", "new", password="new")
    options = ["--sentinel", "auth-pass", "m", "old"]
    sentinel = space.sentinel("sentinel", f"sentinel monitor m 127.0.0.1 {node.port} 1\n", *options)

    def reached():
        with sentinel.client() as client:
            return client.sentinel_master("m")["flags"] == "master" and int(client.sentinel_master("m")["last-ok-ping-reply"]) < 1000

    with sentinel.client() as client:
        client.sentinel_set("m", "auth-pass", "new")
    poll(reached, 10, "the sentinel has the node's password")
    for _ in range(2):
        sentinel.kill()
        sentinel = space.sentinel("sentinel", "", *options, port=sentinel.port)
        poll(reached, 10, "it still has it")


@pytest.mark.ours
def test_a_rewritten_file_keeps_rights_owner_and_link(space):
    real = space.subfolder("etc") / "real.conf"
    real.write_text("pidfile /nonexistent/node.pid\n")
    real.chmod(0o600)
    if os.geteuid() == 0:
        os.chown(real, 1234, 1234)
    link = space.subfolder("node") / "node.conf"
    link.symlink_to(real)
    before = mode_and_owner(real)
    node = space.node("node", "")
    with node.client() as client:
        client.config_set("masterauth", SECRET)
        client.config_rewrite()
    assert link.is_symlink() and mode_and_owner(real) == before
    assert SECRET in real.read_text() and "pidfile /nonexistent/node.pid\n" in real.read_text()


@pytest.mark.ours
def test_the_files_of_a_sentinel_have_the_rights_of_its_conf_file(space):
    folder = space.subfolder("sentinel")
    port = free_port()
    conf = folder / "sentinel.conf"
    conf.write_text(f"port {port}\nsentinel monitor m 127.0.0.1 {free_port()} 1\nsentinel auth-pass m {SECRET}\n"
                    "sentinel down-after-milliseconds m 100ms\n")
    conf.chmod(0o600)
    sentinel = space.sentinel("sentinel", "", port=port)
    with sentinel.client() as client:
        client.execute_command("SENTINEL", "FLUSHCONFIG")
    modes = {}
    for path in folder.glob("sentinel.conf*"):
        with contextlib.suppress(FileNotFoundError):  # a temporary one
            modes[path.name] = mode_and_owner(path)[0]
    assert {"sentinel.conf", "sentinel.conf.journal"} <= modes.keys() and set(modes.values()) == {"0o600"}, modes


# --- What a start and --check-config say ---


@pytest.mark.ours
@pytest.mark.parametrize("line, reason", [
    ("user app on >pw ~* +@al", "+@al"),
    ("aclfile /nonexistent/users.acl", "/nonexistent/users.acl"),
    ("cluster-enabled yes\nreplicaof 127.0.0.1 6379", "replicaof directive not allowed in cluster mode"),
    ("cluster-enabled yes\ntls-port 0\nport 55536", "needs cluster-port"),
    ("cluster-enabled yes\nhttp-port 7001\ncluster-port 7001", "7001 is the http-port as well"),
    ("cluster-enabled yes\ncluster-config-file /nonexistent/nodes.conf", "/nonexistent/nodes.conf"),
    ("tls-port 7000", "tls-cert-file is not set"),
    ("rename-command NOSUCH x", "NOSUCH"),
    ("logfile /nonexistent/log", "log file"),
    ("unixsocket /nonexistent/socket", "/nonexistent"),
    ("bind", "listen"),
])
def test_check_config_finds_what_a_start_would_find(space, line, reason):
    for role in ("node", "sentinel"):
        if role == "sentinel" and line.startswith("cluster"):
            continue  # means nothing there
        conf = space.folder / f"{role}.conf"
        conf.write_text(f"port {free_port()}\ndir {space.folder}\n{line}\n")
        code, said = check_config(space, role, conf)
        assert code == 1 and reason in said, said
        process = space.run(role, [space.binary(role), conf])
        assert process.wait_exit() == 1
        assert reason in process.log()


@pytest.mark.ours
@pytest.mark.parametrize("line", ["down-after-milliseconds group 5s", "parallel-syncs other 1", "tls-verify-hostnames yes", "unknown"])
def test_check_config_names_every_mistake_of_a_joined_sentinel(space, line):
    conf = space.folder / "sentinel.conf"
    conf.write_text(f"group-name group\ngroup-members 127.0.0.1\nstate-dir .\nsentinel {line}\nuser app on +@al\n")
    code, said = check_config(space, "sentinel", conf)
    assert code == 1 and "sentinel.conf:4: error" in said and "sentinel.conf:5: error" in said, said


@pytest.mark.ours
@pytest.mark.parametrize("line, doubt", [
    ("requirepass secret", "without masterauth"),
    ("cluster-preferred-endpoint-type hostname", "without cluster-announce-hostname"),
    ("cluster-announce-ip 127.0.0.1:7000", "set the port with cluster-announce-port"),
    ("cluster-announce-port 17000", "without cluster-announce-bus-port"),
])
def test_a_node_of_a_cluster_is_told_what_it_will_lack(space, line, doubt):
    conf = space.folder / "node.conf"
    conf.write_text(f"port {free_port()}\ncluster-port {free_port()}\ndir {space.folder}\ncluster-enabled yes\n{line}\n")
    code, said = check_config(space, "node", conf)
    assert code == 0 and doubt in said and "secret" not in said, said
    node = space.run("node", [space.binary("node"), conf])
    poll(lambda: "Ready to accept connections" in node.log(), 20, "it starts")
    assert doubt in node.log()


@pytest.mark.ours
@pytest.mark.skipif(os.getuid() != 0, reason="only root makes device nodes")
@pytest.mark.parametrize("linked", [False, True])
def test_only_a_regular_file_is_rewritten(space, linked):
    conf = device = space.folder / "device"
    os.mknod(device, stat.S_IFCHR | 0o666, os.makedev(1, 3))  # it behaves like the null device
    if linked:
        conf = space.folder / "link.conf"
        conf.symlink_to(device)
    port = free_port()
    node = space.run("node", [space.binary("node"), conf, "--port", port, "--save", ""])
    node.wait_log("Ready to accept connections")
    assert "is not a regular file" in redis_cli(port, "CONFIG", "REWRITE")
    sentinel = space.run("sentinel", [space.binary("sentinel"), conf, "--port", free_port()])
    assert sentinel.wait_exit() != 0 and "is not a regular file" in sentinel.log()
    assert device.is_char_device() and conf.is_symlink() == linked


@pytest.mark.ours
def test_checks_look_at_a_clusters_file_and_port(space):
    ports = {"first": free_port(), "second": free_port()}
    bus = free_port()
    for name, port in ports.items():
        (space.folder / f"{name}.conf").write_text(
            f"port {port}\nbind 127.0.0.1\ndir {space.folder}\ncluster-enabled yes\ncluster-port {bus}\n"
            "cluster-config-file nodes.conf\n")

    def config(name):
        return check_config(space, "node", space.folder / f"{name}.conf")

    def system(name):
        return subprocess.run([space.binary("node"), space.folder / f"{name}.conf", "--check-system"], capture_output=True,
                              text=True, timeout=30, check=False, cwd=space.folder).stdout

    assert config("first")[0] == 0 and f"{bus} is free" in system("first")
    assert not (space.folder / "nodes.conf").exists()
    node = space.run("node", [space.binary("node"), space.folder / "first.conf"])
    poll(lambda: f":{ports['first']}@" in (space.folder / "nodes.conf").read_text(), 20, "it has saved who it is")
    assert config("first")[0] == 0 and f"{bus} belongs to this node" in system("first")
    code, said = config("second")
    assert code == 1 and f"belongs to the node at port {ports['first']}" in said, said
    node.stop()
    code, said = config("second")
    assert code == 0 and f"written by a node at port {ports['first']}" in said, said
    with socket.create_server(("127.0.0.1", bus)):
        assert re.search(f"LACKING +bus port +{bus}", system("first"))
    (space.folder / "nodes.conf").write_text("what is this?\n")
    code, said = config("first")
    assert code == 1 and "line 1 cannot be read" in said, said


@pytest.mark.ours
def test_an_acl_file_may_be_of_a_later_version_and_its_unset_passwords_are_reported(space):
    path = space.folder / "users.acl"
    path.write_text("user default on nopass ~* &* +@all\nuser till on >${TILL_PASSWORD} ~shop:* +@read -@search +ft.search\n")
    node = space.node("node", f"aclfile {path}\n")
    assert "line 2 of" in node.log() and "placeholder" in node.log()
    assert "only later Redis versions have the commands: +ft.search -@search" in node.log()
    with node.client() as client:
        assert client.execute_command("ACL", "DRYRUN", "till", "GET", "shop:1") == "OK"
        client.acl_save()
    assert "-@search +ft.search" in path.read_text()


@pytest.mark.ours
@pytest.mark.parametrize("role", ["node", "sentinel"])
@pytest.mark.parametrize("line, code", [
    ("prot 7000", 78), ("user app on +@al", 78), ("rename-command NOSUCH x", 78), ("dir /nonexistent", 1),
    ("include /nonexistent.conf", 1), ("aclfile /nonexistent.acl", 1), ("logfile /nonexistent/log", 1), ("bind 192.0.2.1", 1), ("tls-port 1\ntls-cert-file /nonexistent", 1),
])
def test_systemd_is_told_whether_another_try_may_help(space, role, line, code):
    conf = space.folder / "wrong.conf"
    conf.write_text(f"port {free_port()}\n{line}\n")
    process = space.run(role, [space.binary(role), conf], env={**os.environ, "NOTIFY_SOCKET": str(space.folder / "notify")})
    assert process.wait_exit() == code


@pytest.mark.ours
@pytest.mark.parametrize("role", ["node", "sentinel"])
def test_check_config_lists_all_mistakes_at_once_with_their_lines(space, role):
    wrong = """\
port 70000
prot 7000
user app on >teapot ~* +@al
user shop on >teapot ~* +nonsense
user half "on
rename-command NOSUCH x
rename-command NONE y
logfile /nonexistent/log
tls-port 7000
tls-cert-file /nonexistent/server.crt
tls-ca-cert-file /nonexistent/ca.crt
tls-protocols SSLv3
"""
    included = """\
timeout soon
rename-command MISSING z
aclfile
"""
    if role == "node":
        wrong += "replicaof nowhere\n"
    else:
        wrong += """\
sentinel monitor m 127.0.0.1 6379
sentinel monitor n 127.0.0.1 6379 0
sentinel down-after-milliseconds n soon
sentinel down-after-milliseconds other 5000
sentinel notification-script n /nonexistent/notify
sentinel client-reconfig-script n /nonexistent/reconfig
"""
    path, more = space.folder / "wrong.conf", space.folder / "more.conf"
    more.write_text(included)
    path.write_text(f"{wrong}include {more}\n")
    code, said = check_config(space, role, path)
    told = [tuple(re.match(r"(.*?):(\d+): error: ", line).groups()) for line in said.splitlines() if "error:" in line]
    # The key that TLS lacks is the fault of the line that asks for TLS.
    lines = [(str(path), str(number)) for number in range(1, wrong.count("\n") + 1)]
    assert (code, told) == (1, lines + [(str(more), str(number)) for number in (1, 2, 3)]), said
    assert f"has {len(told)} errors" in said and SECRET not in said


@pytest.mark.ours
def test_a_folder_named_as_the_append_only_file_stays_what_it_is(space):
    precious = space.subfolder("node") / "sub" / "precious"
    precious.parent.mkdir()
    precious.write_text("x")
    node = space.node("node", "appendonly yes\nappendfilename sub\n")
    with node.client() as client:
        client.set("key", "value")
    assert node.stop() == 0
    with space.node("node", "").client() as client:
        assert client.get("key") == "value"
    assert precious.read_text() == "x"


@pytest.mark.ours
@pytest.mark.parametrize("option", ["dbfilename", "appendfilename", "appenddirname"])
def test_a_name_that_no_file_can_have_is_refused_by_its_option(space, option):
    code, text = check_config(space, "node", f"--{option}", "x" * 300)
    assert code == 1
    assert f"{option} can't be longer than 255 bytes" in text


@pytest.mark.ours
def test_a_node_does_not_start_with_a_folder_for_its_dump(space):
    node = space.node("node", "")
    (node.folder / "sub").mkdir()
    other = space.node("other", "save 3600 1\n", "--dir", node.folder, "--dbfilename", "sub", wait=False)
    assert other.wait_exit() == 1
    other.wait_log("Can't start: dbfilename is a directory")


def test_a_failing_save_can_be_rehearsed_with_a_folder_for_the_dump(space):
    node = space.node("node", "save 3600 1\nenable-protected-configs yes\n")
    (node.folder / "sub").mkdir()
    with node.client() as client:
        client.set("key", "value")
        client.config_set("dbfilename", "sub")
        with pytest.raises(redis.exceptions.ResponseError):
            client.save()
        client.bgsave()
        poll(lambda: client.info("persistence")["rdb_last_bgsave_status"] == "err", 10, "the save fails")
        node.wait_log("Is a directory")
        with pytest.raises(redis.exceptions.ResponseError, match="MISCONF"):
            client.set("key", "other")
        client.config_set("dbfilename", "dump.rdb")
        client.bgsave()
        poll(lambda: client.info("persistence")["rdb_last_bgsave_status"] == "ok", 10, "the next one does not")
        assert client.set("key", "other")
    assert list((node.folder / "sub").iterdir()) == []


@pytest.mark.ours
def test_check_config_leaves_the_link_to_a_log_file(space):
    link = space.folder / "node.log"
    link.symlink_to(space.folder / "not-there-yet")
    assert check_config(space, "node", "--logfile", link)[0] == 0
    assert link.is_symlink()
    assert not link.exists()


def test_a_command_may_be_renamed_to_its_own_name(space):
    node = space.node("node", "rename-command FLUSHALL FLUSHALL\nrename-command GET get\n")
    with node.client() as client:
        assert client.flushall()
        assert client.get("key") is None


@pytest.mark.ours
def test_conf_files_of_other_versions_start_with_a_warning(space):
    node = space.node("node", f"gopher-enabled no\nhide-user-data-from-log yes\narray-slice-size 4096\nprimaryauth {SECRET}\n"
                              "lua-replicate-commands yes\nrename-command EVAL \"\"\nrename-command MODULE x\nbind localhost\n",
                      "--save", '""')
    with node.client() as client:
        assert client.config_get("masterauth") == {"masterauth": SECRET}
        assert client.config_get("save") == {"save": ""}
        assert client.config_get("bind") == {"bind": "localhost"}
    assert re.search(r"without effect here: gopher-enabled, hide-user-data-from-log, array-slice-size", node.log())
    assert SECRET not in node.log()


@pytest.mark.ours
@pytest.mark.parametrize("line", [
    "sentinel auth-pass m tea teapot", "sentinel auth-pas m teapot", "sentinel sentinel-pass tea teapot", "requirepas teapot",
    "user app on >tea teapot", 'masterauth "teapot', "sentinel rename-command m CONFIG teapot x",
])
def test_a_sentinel_shows_no_secret_of_a_wrong_line(space, line):
    conf = space.folder / "wrong.conf"
    conf.write_text(f"port {free_port()}\nsentinel monitor m 127.0.0.1 {free_port()} 1\n{line}\n")
    code, said = check_config(space, "sentinel", conf)
    assert code == 1 and SECRET not in said, said
    process = space.run("wrong", [space.binary("sentinel"), conf])
    assert process.wait_exit() == 1 and SECRET not in process.log() and "line 3" in process.log()


@pytest.mark.ours
def test_a_sentinel_says_that_a_password_needs_quotes(space):
    """redis-sentinel writes one with spaces without them, and does not start again either."""
    conf = space.folder / "broken.conf"
    conf.write_text(f"port {free_port()}\nsentinel monitor m 127.0.0.1 {free_port()} 1\nsentinel auth-pass m two #words\n")
    code, said = check_config(space, "sentinel", conf)
    assert code == 1 and 'a password with spaces or # needs "quotes" around it' in said, said


@pytest.mark.ours
def test_comments_of_an_acl_file_outlive_acl_save(space):
    path = space.folder / "users.acl"
    path.write_bytes(b"\xef\xbb\xbf# who may do what\r\nuser default on nopass ~* &* +@all\r\n# the shop\r\nuser shop on >x ~shop:*")
    node = space.node("node", f"aclfile {path}\n")
    with node.client() as client:
        client.execute_command("ACL", "SETUSER", "admin", "on")
        client.execute_command("ACL", "DELUSER", "shop")
        client.execute_command("ACL", "SAVE")
        client.execute_command("ACL", "LOAD")
        assert sorted(client.acl_users()) == ["admin", "default"]
    assert path.read_text().splitlines()[:3] == ["# who may do what", "user default on nopass ~* &* +@all", "# the shop"]


@pytest.mark.ours
@pytest.mark.parametrize("role", ["node", "sentinel"])
def test_acl_load_disconnects_only_clients_of_users_that_change(space, role):
    path = space.folder / "users.acl"
    path.write_text("".join(f"user {name} on nopass &* ~* +@all\n" for name in ("default", "stays", "changes", "goes")))
    server = getattr(space, role)("server", f"aclfile {path}\n")
    clients = {name: Bare(server.port) for name in ("default", "stays", "changes", "goes")}
    for name, client in clients.items():
        assert client.call("AUTH", name, "x") == ("+", b"OK")
    path.write_text("user changes on nopass &* ~* +ping\n# in another order\nuser stays +@all ~* &* nopass on\n")
    assert clients["stays"].call("ACL", "LOAD") == ("+", b"OK")
    for name in ("default", "stays"):
        assert clients[name].call("PING") == ("+", b"PONG")
    for name in ("changes", "goes"):
        with pytest.raises((EOFError, ConnectionError)):
            clients[name].call("PING")


# --- daemonize and supervised ---


@pytest.mark.parametrize("supervised", ["systemd", "auto"])
@pytest.mark.parametrize("role", ["node", "sentinel"])
def test_a_supervised_server_stays_in_the_foreground(space, role, supervised):
    port = free_port()
    conf = space.folder / "supervised.conf"
    conf.write_text(f"port {port}\ndir {space.folder}\ndaemonize yes\nsupervised {supervised}\nlogfile {space.folder}/log\n"
                    f"pidfile {space.folder}/pid\n")
    notify = str(space.folder / "notify")
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as supervisor:
        supervisor.bind(notify)
        supervisor.settimeout(20)
        process = space.run("supervised", [space.binary(role), conf], env={"NOTIFY_SOCKET": notify})
        while "READY=1" not in supervisor.recv(1000).decode():
            pass
        assert process.running()
        said = subprocess.run(["redis-cli", "-p", str(port), "info", "server"], capture_output=True, text=True, check=True)
        assert "process_supervised:systemd" in said.stdout
        assert int((space.folder / "pid").read_text()) == process.pid


def test_without_its_supervisor_a_server_goes_to_the_background(space):
    port = free_port()
    conf = space.folder / "alone.conf"
    conf.write_text(f"port {port}\ndir {space.folder}\ndaemonize yes\nsupervised systemd\nlogfile {space.folder}/log\n"
                    f"pidfile {space.folder}/pid\n")
    environment = {key: value for key, value in os.environ.items() if key != "NOTIFY_SOCKET"}
    subprocess.run([space.binary("node"), conf], env=environment, check=True, timeout=30)
    ask = ["redis-cli", "-p", str(port)]
    poll(lambda: subprocess.run(ask + ["ping"], capture_output=True, text=True, check=False).stdout == "PONG\n", 20, "an answer")
    subprocess.run(ask + ["shutdown", "nosave"], check=False, capture_output=True)
    poll(lambda: not (space.folder / "pid").exists(), 20, "its end")


@pytest.mark.ours
@pytest.mark.parametrize("role", ["node", "sentinel", "proxy"])
def test_a_start_in_the_background_succeeds_only_once_the_server_listens(space: Workspace, role: str) -> None:
    port, conf, pid_file = free_port(), space.folder / "daemon.conf", space.folder / "pid"
    proxy = f"proxy-group g\nproxy-sentinel 127.0.0.1 {free_port()}\n" if role == "proxy" else ""
    conf.write_text(f"bind 127.0.0.1\nport {port}\ndir {space.folder}\ndaemonize yes\npidfile {pid_file}\n{proxy}")
    command = [space.binary("node" if role == "node" else "sentinel"), conf, *(["--proxy"] if proxy else [])]
    with socket.create_server(("127.0.0.1", port)):
        refused = subprocess.run(command, capture_output=True, text=True, check=False, timeout=60)
    assert refused.returncode != 0 and "The server did not start" in refused.stderr

    subprocess.run(command, check=True, timeout=60)
    pid = int(pid_file.read_text())
    try:
        socket.create_connection(("127.0.0.1", port)).close()
    finally:
        os.kill(pid, signal.SIGTERM)
    poll(lambda: not pid_file.exists(), 20, "its end")
