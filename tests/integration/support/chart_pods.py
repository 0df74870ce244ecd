"""Runs the chart's pods as plain processes, with their rendered commands, variables and files. Needs root.

Each pod has its own network namespace. A hosts file replaces the cluster's DNS, and a Service's name resolves to all of its pods.
The discovery Service is left out, because it needs an address of its own and matters only with stale DNS caches.
"""

import base64
import pathlib
import re
from collections.abc import Iterator
from typing import Any

import redis

from harness import BIN, Process, Workspace, patience, poll
from hosts import Host
from prometheus_server import fetch

NAME = "shop-holdfast"
WITH_HOSTS_FILE = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"']


class Pod:
    def __init__(self, name: str, template: dict, host: Host) -> None:
        self.name, self.template, self.host = name, template, host
        self.containers = template["spec"].get("initContainers", []) + template["spec"]["containers"]
        self.processes: list[Process] = []

    def call(self, *words: object, username: str = "default", password: str = "secret") -> Any:
        with self.host, redis.Redis(self.host.address, username=username, password=password, socket_timeout=patience(60),
                                    decode_responses=True) as client:
            return client.execute_command(*words)

    def ready(self) -> bool:
        probes = [container["readinessProbe"]["httpGet"] for container in self.containers]
        with self.host:
            return all(fetch(probe["port"], probe["path"])[0] == 200 for probe in probes)

    def stop(self) -> None:
        for process in reversed(self.processes):  # A sidecar stops last.
            assert process.stop(120) == 0


class ChartCluster:
    """One release in a cluster of its own. The clusters in `world` reach each other's sites Service as <name>.example.com."""

    def __init__(self, space: Workspace, name: str, objects: dict[tuple[str, str], Any], hosts: Iterator[Host],
                 world: list["ChartCluster"]) -> None:
        self.name, self._space, self._objects, self._hosts, self._world = name, space, objects, hosts, world
        self._hosts_file = space.folder / f"{name}.hosts"
        self._hosts_file.touch()
        self.pods: dict[str, Pod] = {}
        world.append(self)
        for role, key in (("member", ("StatefulSet", NAME)), ("proxy", ("Deployment", f"{NAME}-proxy"))):
            for number in range(objects[key]["spec"]["replicas"]):
                self._start(f"{role}{number}", objects[key]["spec"]["template"])

    def behind(self, service: str) -> list[Pod]:
        selector = self._objects["Service", service]["spec"]["selector"]
        return [pod for pod in self.pods.values() if selector.items() <= pod.template["metadata"]["labels"].items()]

    def wait_ready(self) -> None:
        poll(lambda: all(pod.ready() for pod in self.pods.values()), 120, f"the pods of {self.name} are ready", 0.2)

    def replace(self, name: str) -> None:
        """The new pod has the same volume and another address."""
        old = self.pods[name]
        old.stop()
        old.host.unplug()
        self._start(name, old.template)
        self.wait_ready()

    def _publish_names(self) -> None:
        lines = [f"{pod.host.address} {name} {name}.default.svc.cluster.local.\n"
                 for name in (f"{NAME}-members", f"{NAME}-sentinels") for pod in self.behind(name)]
        lines += [f"{pod.host.address} {other.name}.example.com\n" for other in self._world for pod in other.behind(f"{NAME}-sites")]
        with self._hosts_file.open("r+") as file:  # Running pods must never find it empty.
            file.write("".join(lines).ljust(4000, "\n"))

    def _files(self, volume: dict) -> dict[str, str]:
        if "configMap" in volume:
            return self._objects["ConfigMap", volume["configMap"]["name"]]["data"]
        data = self._objects["Secret", volume["secret"]["secretName"]]["data"]
        return {item["path"]: base64.b64decode(data[item["key"]]).decode() for item in volume["secret"]["items"]}

    def _start(self, name: str, template: dict) -> None:
        pod = self.pods[name] = Pod(name, template, next(self._hosts))
        for cluster in self._world:
            cluster._publish_names()
        root = self._space.subfolder(f"{self.name}-{name}")

        def moved(text: str) -> str:
            return re.sub(r"(?<![^ ])/(?=etc/|data)", f"{root}/", text).replace("$(POD_NAMESPACE)", "default")

        volumes = {"data": {}, **{volume["name"]: self._files(volume) for volume in template["spec"]["volumes"]}}
        for mount in (mount for container in pod.containers for mount in container["volumeMounts"]):
            directory = pathlib.Path(moved(mount["mountPath"]))
            directory.mkdir(parents=True, exist_ok=True)
            for file, text in volumes[mount["name"]].items():
                (directory / file).write_text(moved(text))
        for container in pod.containers:
            program, *arguments = map(moved, container["command"])
            variables = {each["name"]: moved(each["value"]) for each in container.get("env", []) if "value" in each}
            command = [*WITH_HOSTS_FILE, self._hosts_file, BIN / program, *arguments]
            with pod.host:
                pod.processes.append(self._space.run(f"{root.name}-{container['name']}", command, env={**variables, "RESOLV_MULTI": "on"}))
