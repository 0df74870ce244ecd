"""Hosts on one Ethernet, made of network namespaces: whatever is started or connected `with host:` is on that host.

The namespaces have no names and end with this process, even if it is killed. Needs root; `available()` says why not.
"""

import contextlib
import ctypes
import os
import subprocess
import threading

CLONE_NEWNET = 0x40000000
_libc = ctypes.CDLL(None, use_errno=True)
_before = threading.local()


def _enter(fd):
    if _libc.setns(fd, CLONE_NEWNET) != 0:
        raise OSError(ctypes.get_errno(), "setns")


def available():
    """Nothing, or the reason why there can be no such hosts."""
    if os.geteuid() != 0:
        return "network namespaces need root"
    probe = subprocess.run(
        ["unshare", "--net", "sh", "-c", "ip link add x type bridge && ip link add y type veth peer name z"],
        capture_output=True, text=True,
    )
    return probe.stderr.strip() or "no network namespaces, bridges or veth here" if probe.returncode else None


class Namespace:
    """A network namespace. `with` moves this thread into it, and what it starts or connects there stays in it."""

    _fd = None  # of the namespace, once there is one

    def __init__(self):
        # Lives as long as its input: that ends with this process at the latest.
        self._holder = subprocess.Popen(["unshare", "--net", "sh", "-c", "echo ready; exec cat"],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        try:
            assert self._holder.stdout.readline() == b"ready\n"
            self.pid = self._holder.pid
            self._fd = os.open(f"/proc/{self.pid}/ns/net", os.O_RDONLY)
            self.ip("link set lo up")
        except BaseException:
            self.close()
            raise

    def __enter__(self):
        before = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
        _before.__dict__.setdefault("stack", []).append(before)
        _enter(self._fd)
        return self

    def __exit__(self, *error):
        before = _before.stack.pop()
        _enter(before)
        os.close(before)

    def ip(self, command):
        with self:
            subprocess.run(["ip", *command.split()], check=True)

    def close(self):
        if self._fd is not None:
            os.close(self._fd)
        self._holder.communicate()


def new_switch(ends):
    """An Ethernet switch in a namespace of its own, which `ends` (an ExitStack) closes."""
    namespace = Namespace()
    ends.callback(namespace.close)
    namespace.ip("link add switch type bridge")
    namespace.ip("link set switch up")
    return namespace


class Host(Namespace):
    def __init__(self, switch, number):
        super().__init__()
        self._switch, self._port = switch, f"port{number}"
        self.address = f"10.77.0.{number}"
        self._deaf = set()  # the addresses that hear nothing from here

    def connect(self):
        self._switch.ip(f"link add {self._port} type veth peer name eth0 netns {self.pid}")
        self.plug()
        self._switch.ip(f"link set {self._port} up")
        self.ip(f"addr add {self.address}/24 dev eth0")
        self.ip("link set eth0 up")

    def unplug(self):
        """From now on nothing gets in or out, and nobody is told."""
        self._switch.ip(f"link set {self._port} nomaster")

    def plug(self, switch="switch"):
        """Hosts at another switch than this one reach only each other: see Network.add_switch()."""
        self._switch.ip(f"link set {self._port} master {switch}")

    def lose(self, hosts):
        """From now on what this host sends to these, and only that, vanishes, and nobody is told. They may still send."""
        deaf = {host.address for host in hosts}
        nobody = "lladdr 02:00:00:00:00:ff nud permanent"
        lines = [f"neigh replace {address} dev eth0 {nobody}" for address in deaf - self._deaf]
        lines += [f"neigh del {address} dev eth0" for address in self._deaf - deaf]
        if lines:
            with self:
                subprocess.run(["ip", "-batch", "-"], input="\n".join(lines), text=True, check=True)
        self._deaf = deaf


class Network:
    """`with Network(3) as hosts`: a list of hosts that reach each other."""

    def __init__(self, count):
        self.count = count

    def __enter__(self):
        with contextlib.ExitStack() as ends:
            switch = new_switch(ends)
            hosts = []
            for number in range(1, self.count + 1):
                hosts.append(Host(switch, number))
                ends.callback(hosts[-1].close)
                hosts[-1].connect()
            self._ends = ends.pop_all()
        self.switch = switch
        return hosts

    def add_switch(self, name):
        self.switch.ip(f"link add {name} type bridge")
        self.switch.ip(f"link set {name} up")

    def __exit__(self, *error):
        self._ends.close()
