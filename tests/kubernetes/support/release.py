"""An installation of the chart, with what an operator can do to it and what can happen to its pods."""

import concurrent.futures
import ctypes
import json
import os
import pathlib
import signal
import socket
import subprocess
import time

from control_plane import REPOSITORY, YIELDING, api
from harness import ROOT, Failure, poll
from proxies import PlainClient

CHART = ROOT / "deploy/helm"
NAME, NODE, SENTINEL = "holdfast", 6379, 26379  # With this name, service links would look like options.
FIRST_PASSWORD = "first-password"


class Refused(OSError):
    """An error reply."""


class Connection(PlainClient):
    def __call__(self, *words):
        self.send(words)
        reply = self.read()
        if isinstance(reply, self.ReplyError):
            raise Refused(reply)
        return reply

    def fields(self, *words):
        reply = self(*words)
        return dict(zip(reply[::2], reply[1::2], strict=True))

    def info(self, section="replication"):
        return dict(line.split(":", 1) for line in self("INFO", section).splitlines() if ":" in line)


def _socket_in(network):
    """Creates a socket in another network namespace. A thread of its own enters it, because that affects only the thread."""

    def create():
        with open(network) as file:
            if ctypes.CDLL(None).setns(file.fileno(), 0) != 0:
                raise OSError(f"cannot enter {network}")
        return socket.socket()

    with concurrent.futures.ThreadPoolExecutor(1) as thread:
        return thread.submit(create).result()


def _merged(values, changes):
    return {**values, **{key: _merged(values.get(key, {}), new) if isinstance(new, dict) else new for key, new in changes.items()}}


class Release:
    """Members are named by their ordinals."""

    def __init__(self, namespace, values):
        self.namespace, self.group = namespace, values.get("groupName", f"{NAME}.{namespace.name}")
        self.stateful_set = f"/apis/apps/v1/namespaces/{namespace.name}/statefulsets/{NAME}"
        small = {"resources": {"requests": {"cpu": "10m", "memory": "32Mi"}}}
        self.values = _merged({"image": {"repository": REPOSITORY}, "replicas": 3, "retiring": 0, "downAfterMilliseconds": 2000,
                               "auth": {"password": FIRST_PASSWORD}, "node": small, "sentinel": small, "proxy": small}, values)
        self.password, self.tls = FIRST_PASSWORD, None  # what the test's clients use
        self._partitioned = {}  # the network namespace of each such pod, by its address
        namespace.provide_volumes(NAME)

    def say(self, text):
        """Prints a line of the timeline that a failed test shows, with the time as in the pods' logs."""
        print(f"{time.strftime('%H:%M:%S', time.gmtime())}.{int(time.time() % 1 * 10)} {text}", flush=True)

    # --- Helm

    def apply(self, **changes):
        """Installs or upgrades the release, without waiting for the pods."""
        self.say(f"helm {changes}")
        values = _merged(self.values, changes)
        self.helm(CHART, values)
        self.values = values

    def helm(self, chart: pathlib.Path, values: dict, *options: str) -> None:
        command = [*YIELDING, "helm", "upgrade", "--install", NAME, chart, "--namespace", self.namespace.name, "--values", "-", *options]
        done = subprocess.run(command, input=json.dumps(values), capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise Failure(done.stderr)

    def restart_members(self):
        self.apply(members={"annotations": {"restarted": str(time.time())}})

    def wait_rolled_out(self, seconds):
        def rolled_out():
            found = api(self.stateful_set)
            status = found["status"]
            counts = {status.get(name) for name in ("replicas", "updatedReplicas", "readyReplicas")}
            return status.get("observedGeneration") == found["metadata"]["generation"] and counts == {self.size}

        poll(rolled_out, seconds, "the rollout has finished", 0.5)
        self.say("rolled out")

    @property
    def size(self):
        return self.values["replicas"] + self.values["retiring"]

    @property
    def strict(self):
        return self.values.get("strictMode", False)

    @property
    def persistent(self):
        return self.values.get("persistence", {}).get("enabled", True)

    # --- Pods

    def members(self):
        return {int(name.rpartition("-")[2]): pod for name, pod in self.namespace.pods.items() if "-proxy-" not in name}

    def proxies(self):
        return {name for name in self.namespace.pods if "-proxy-" in name}

    def address(self, member):
        if address := self.members().get(member, {}).get("status", {}).get("podIP"):
            return address
        raise ConnectionError(f"member {member} has no address")

    def service(self, suffix=""):
        return api(f"{self.namespace.path}/services/{NAME}{suffix}")["spec"]["clusterIP"]

    def pod_path(self, member):
        return f"{self.namespace.path}/pods/{NAME}-{member}"

    def containers(self, member):
        status = self.members().get(member, {}).get("status", {})
        return {container["name"]: container for container in status.get("containerStatuses", []) + status.get("initContainerStatuses", [])}

    def restarts(self):
        return sum(container["restartCount"] for member in self.members() for container in self.containers(member).values())

    def identities(self, members):
        return {self.members()[member]["metadata"]["uid"] for member in members}

    def wait_gone(self, identities):
        poll(lambda: not identities & {pod["metadata"]["uid"] for pod in self.namespace.pods.values()}, 90, "the old pods are gone", 0.1)

    def delete(self, *members, wait=True):
        self.say(f"deleting {members}")
        old = self.identities(members)
        for member in members:
            api(self.pod_path(member), "DELETE")
        if wait:
            self.wait_gone(old)

    def evict(self, member):
        """Retries for as long as the disruption budget refuses, as `kubectl drain` does."""
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": f"{NAME}-{member}"}}
        poll(lambda: api(f"{self.pod_path(member)}/eviction", "POST", eviction), 60, f"member {member} may be evicted", 0.2)
        self.say(f"evicted {member}")

    def run_pods(self, count):
        """Does what `kubectl scale` does, which leaves group-size as it is."""
        self.say(f"running {count} pods")
        api(f"{self.stateful_set}/scale", "PATCH", {"spec": {"replicas": count}})
        poll(lambda: len(self.members()) == count, 90, f"there are {count} pods", 0.1)

    def _process(self, member, container):
        identifier = self.containers(member)[container]["containerID"].rpartition("/")[2]
        return int(pathlib.Path(f"/run/containerd/io.containerd.runtime.v2.task/k8s.io/{identifier}/init.pid").read_text())

    def kill(self, member, *containers):
        self.say(f"killing {containers} of {member}")
        self._partitioned.pop(self.address(member), None)
        for process in [self._process(member, container) for container in containers]:
            os.kill(process, signal.SIGKILL)

    def partition(self, member):
        """Unplugs the pod. `node` still reaches it, like a client on the same side of the partition."""
        self.say(f"partitioning {member}")
        network = self._partitioned[self.address(member)] = f"/proc/{self._process(member, 'node')}/ns/net"
        subprocess.run(["nsenter", f"--net={network}", "ip", "link", "set", "eth0", "down"], check=True)

    # --- Servers

    def connect(self, address, port, timeout=5, password=None, network=None):
        link = _socket_in(network) if network else socket.socket()
        try:
            link.settimeout(min(timeout, 0.25) if address.startswith("10.244.") else timeout)  # a deleted pod never replies
            link.connect((address, port))
            link.settimeout(timeout)
            link = self.tls.wrap_socket(link) if self.tls else link
            connection = Connection(connected=link)
            connection("AUTH", password or self.password)
            return connection
        except OSError:
            link.close()
            raise

    def node(self, member, timeout=5):
        address = self.address(member)
        network = self._partitioned.get(address)
        return self.connect("127.0.0.1" if network else address, NODE, timeout, network=network)

    def sentinel(self, member):
        return self.connect(self.address(member), SENTINEL)

    def _flaw(self):
        """Returns why the group is not whole, or None."""
        members = self.members()
        if sorted(members) != list(range(self.size)) or any("deletionTimestamp" in pod["metadata"] for pod in members.values()):
            return "pods are missing or terminating"
        infos = {member: self.node(member).info() for member in members}
        roles = {member: info["role_state"] for member, info in infos.items()}
        if sorted(roles.values()) != ["primary"] + ["replica"] * (self.size - 1):
            return f"the roles are {roles}"
        primary = next(member for member in members if roles[member] == "primary")
        own, address = infos[primary], self.address(primary)
        if own["connected_slaves"] != str(self.size - 1):
            return f"the primary has {own['connected_slaves']} replicas"
        if self.strict and (own["strict_state"], own.get("strict_voters")) != ("on", str(self.size)):
            return f"strict mode is {own['strict_state']} with {own.get('strict_voters')} voters"
        for member, info in infos.items():
            if member != primary and (info["master_host"], info["master_link_status"]) != (address, "up"):
                return f"node {member} follows {info['master_host']}, and its link is {info['master_link_status']}"
            with self.sentinel(member) as sentinel:
                view = sentinel.fields("SENTINEL", "MASTER", self.group)
                seen = [view[field] for field in ("ip", "flags", "num-slaves", "num-other-sentinels")]
                if seen != [address, "master", str(self.size - 1), str(self.size - 1)]:
                    return f"sentinel {member} sees {seen}"
                if any("s_down" in row[row.index("flags") + 1] for row in sentinel("SENTINEL", "REPLICAS", self.group)):
                    return f"sentinel {member} sees a replica as down"
                if not (quorum := sentinel("SENTINEL", "CKQUORUM", self.group)).startswith(f"OK {self.size} "):
                    return f"sentinel {member} says {quorum}"
            if not all(container["ready"] for container in self.containers(member).values()):
                return f"pod {member} is not ready"
        return None

    def wait_whole(self, seconds=90):
        """Waits until all pods are ready, all nodes follow one primary, and all sentinels know exactly these members."""

        def whole():
            if flaw := self._flaw():
                raise Refused(flaw)
            return True

        poll(whole, seconds, "the group is whole", 0.4)
        self.say(f"whole, at {[self.address(member) for member in range(self.size)]}")

    def primary(self):
        def find():
            found = [member for member in self.members() if self.node(member).info()["role_state"] == "primary"]
            return len(found) == 1 and found

        return poll(find, 10, "exactly one node calls itself the primary", 0.1)[0]

    def move_primary(self, member):
        def moved():
            if self.primary() != member:
                self.sentinel(member)("SENTINEL", "FAILOVER", self.group, "COORDINATED", "TO", self.address(member), NODE)
            return self.primary() == member

        poll(moved, 30, f"member {member} is the primary", 1)
        self.wait_whole()
