"""Keeps the test bed away from the machine: namespaces and cgroups of its own, read-only files and sysctls, and no route out."""

import contextlib
import os
import pathlib
import socket
import subprocess

from harness import poll

MACHINE, POD_NETWORK, SERVICE_NETWORK = "10.244.0.1", "10.244.0.0/24", "10.96.0.0/16"
HOST_NAME, BRIDGE = "holdfast-bed", "pods0"
CGROUPS = pathlib.Path("/sys/fs/cgroup")
CONTROLLERS = {"cpu", "cpuacct", "cpuset", "memory", "devices", "freezer", "blkio", "pids", "name=systemd"}
# The kubelet sets these for the whole machine unless it finds them set, so it gets to see plain files with these values.
KUBELET_SYSCTLS = {"vm/overcommit_memory": 1, "vm/panic_on_oom": 0, "kernel/panic": 10, "kernel/panic_on_oops": 1,
                   "kernel/keys/root_maxkeys": 1_000_000, "kernel/keys/root_maxbytes": 25_000_000}


def _hierarchies():
    """Returns this process's cgroup in each hierarchy that the kubelet needs, by its controllers, such as "cpu,cpuacct"."""
    rows = (line.split(":", 2) for line in pathlib.Path("/proc/self/cgroup").read_text().splitlines())
    return {names: path for _, names, path in rows if CONTROLLERS & set(names.split(","))}


def _mount_point(names):
    return CGROUPS / names.removeprefix("name=")


def obstacle():
    if os.geteuid() != 0 or subprocess.run(["unshare", "--mount", "--net", "true"], capture_output=True, check=False).returncode:
        return "needs root, with the right to create namespaces"
    if not CONTROLLERS <= set(",".join(_hierarchies()).split(",")):
        return "needs cgroup v1"
    return None


def _remove_cgroup(top):
    for directory, _, _ in os.walk(top, topdown=False):
        os.rmdir(directory)
    return True


def run(command, environment):
    """Runs the command as the first process of new namespaces, and returns its exit code once all their processes are gone.

    Its cgroups lie below the caller's, whose limits still apply."""
    with contextlib.ExitStack() as cleanup:
        groups = []
        for names, path in _hierarchies().items():
            group = _mount_point(names) / path.lstrip("/") / f"holdfast-bed-{os.getpid()}"
            group.mkdir()
            cleanup.callback(poll, lambda group=group: _remove_cgroup(group), 60, f"{group} is empty", 0.2)
            groups.append(group)
            if "cpuset" in names:
                for setting in ("cpuset.cpus", "cpuset.mems"):
                    (group / setting).write_text((group.parent / setting).read_text())
            if "cpu" in names.split(","):
                (group / "cpu.shares").write_text("4096")  # Otherwise the whole cluster would weigh as much as one process.

        def enter_cgroups():
            for group in groups:
                (group / "cgroup.procs").write_text("0")

        namespaces = ["--mount", "--net", "--pid", "--ipc", "--uts", "--cgroup"]
        child = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", "unshare", *namespaces, "--kill-child", "--mount-proc", *command],
                                 env=environment, preexec_fn=enter_cgroups)
        cleanup.callback(child.wait)
        cleanup.callback(child.kill)
        return child.wait()


def _call(*arguments):
    subprocess.run([str(argument) for argument in arguments], check=True)


def _cover(path, text):
    cover = pathlib.Path("/run/covers") / path.replace("/", "_")
    cover.parent.mkdir(exist_ok=True)
    cover.write_text(text)
    _call("mount", "--bind", cover, path)


def confine(scratch, logs):
    """Prepares the namespaces that `run` has made. `scratch` becomes /var/lib, and `logs` becomes /var/log.

    The parent of `logs` stays writable too, for reports."""
    if os.getpid() != 1:
        raise SystemExit("--inside is only for the bed's own namespaces.")
    socket.sethostname(HOST_NAME)
    scratch.chmod(0o755)
    for source, target in ((logs.parent, logs.parent), (logs, "/var/log"), (scratch, "/var/lib")):
        _call("mount", "--bind", source, target)
    resolver = pathlib.Path("/etc/resolv.conf").resolve()
    for directory in ("/run", "/dev/shm"):
        _call("mount", "-t", "tmpfs", "tmpfs", directory)
    if not resolver.exists():  # It was a link into /run.
        resolver.parent.mkdir(parents=True)
        resolver.touch()
    _cover("/etc/resolv.conf", f"nameserver {MACHINE}\n")
    _call("mount", "--bind", "/dev/null", "/dev/kmsg")
    _confine_kernel_settings()
    _call("mount", "-o", "remount,bind,ro", "/")
    _call("mount", "--make-rshared", "/")  # with the containers only, because unshare has made all mounts private

    _call("ip", "link", "set", "lo", "up")
    # Without a fixed hardware address, a bridge takes that of a port, and changes it when that pod goes.
    _call("ip", "link", "add", BRIDGE, "address", "02:00:0a:f4:00:01", "up", "type", "bridge")
    _call("ip", "address", "add", f"{MACHINE}/24", "dev", BRIDGE)
    _call("ip", "route", "add", SERVICE_NETWORK, "dev", BRIDGE)


def _confine_kernel_settings():
    _call("umount", "--recursive", "/sys")
    _call("mount", "-t", "sysfs", "-o", "ro", "sysfs", "/sys")
    _call("mount", "-t", "tmpfs", "tmpfs", CGROUPS)
    for names in _hierarchies():
        _mount_point(names).mkdir()
        _call("mount", "-t", "cgroup", "-o", f"none,{names}" if "=" in names else names, "cgroup", _mount_point(names))
    for directory in ("/proc/sys", "/proc/sys/net"):  # The second belongs to the network namespace, and stays writable.
        _call("mount", "--bind", directory, directory)
    _call("mount", "-o", "remount,bind,ro", "/proc/sys")
    for name, value in KUBELET_SYSCTLS.items():
        _cover(f"/proc/sys/{name}", f"{value}\n")
