"""A Kubernetes namespace for one test: it enforces the restricted profile, provides volumes, and keeps the pods' logs."""

import contextlib
import http.client
import json
import os
import pathlib
import subprocess
import threading
from collections.abc import Callable

from certificates import Certificates
from control_plane import DIRECT_DOMAIN, KUBECONFIG, api, open_api
from harness import ROOT, poll
from isolation import HOST_NAME


class Namespace:
    def __init__(self, name):
        self.name, self.path = name, f"/api/v1/namespaces/{name}"
        self.pods = {}  # by name; replaced as a whole, so that other threads can iterate over it
        self.logs = pathlib.Path("/var/log/kept") / name
        self.logs.mkdir(parents=True)
        self._volumes, self._removed = [], threading.Event()
        api("/api/v1/namespaces", "POST", {"metadata": {"name": name, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})
        for work in (self._follow_pods, self._keep_logs):
            threading.Thread(target=work, daemon=True).start()

    def provide_volumes(self, stateful_set, count=5):
        for ordinal in range(count):
            self.provide_volume(f"data-{stateful_set}-{ordinal}")

    def provide_volume(self, claim: str) -> None:
        """The volume is `local`, because Kubernetes does not apply fsGroup to a hostPath."""
        here = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [HOST_NAME]}]}
        name = f"{self.name}-{claim}"
        os.makedirs(f"/var/lib/volumes/{name}/lost+found", 0o700)  # as on a new ext4 volume
        api("/api/v1/persistentvolumes", "POST", {"metadata": {"name": name}, "spec": {
            "claimRef": {"namespace": self.name, "name": claim},
            "local": {"path": f"/var/lib/volumes/{name}"}, "nodeAffinity": {"required": {"nodeSelectorTerms": [here]}},
            "capacity": {"storage": "8Gi"}, "accessModes": ["ReadWriteOnce"]}})
        self._volumes.append(name)

    def add_certificate(self, directory: pathlib.Path) -> Certificates:
        """Adds the Secret `tls`, whose certificate covers the names of the pods."""
        certificates = Certificates(directory)
        authority, certificate, key = certificates.client_files("server")
        certificates.openssl("req", "-x509", "-key", key, "-subj", "/CN=server", "-CA", authority, "-CAkey", authority.with_suffix(".key"),
                             "-addext", f"subjectAltName=DNS:*.{self.name}.pod.{DIRECT_DOMAIN}", "-out", certificate)
        self.add_secret("tls", {"ca.crt": authority.read_text(), "tls.crt": certificate.read_text(), "tls.key": key.read_text()})
        return certificates

    def add_secret(self, name, texts):
        api(f"{self.path}/secrets", "POST", {"metadata": {"name": name}, "stringData": texts})

    def shell(self, directory: pathlib.Path) -> Callable[..., None]:
        """Returns a function that runs lines in the directory, which gets a link to deploy/, with this namespace as the default."""
        config = json.loads(KUBECONFIG.read_text())
        config["contexts"][0]["context"]["namespace"] = self.name
        (directory / "kubeconfig").write_text(json.dumps(config))
        (directory / "deploy").symlink_to(ROOT / "deploy")

        def run(*lines: str) -> None:
            script = "\n".join([f"export KUBECONFIG={directory}/kubeconfig", *lines])
            subprocess.run(["bash", "-euxo", "pipefail", "-c", script], cwd=directory, check=True, timeout=1500)

        return run

    def remove(self):
        api(self.path, "DELETE")
        api(f"{self.path}/pods?gracePeriodSeconds=1", "DELETE")
        poll(lambda: not self.pods, 180, f"the pods of {self.name} are gone", 0.2)
        self._removed.set()
        for name in self._volumes:
            api(f"/api/v1/persistentvolumes/{name}", "DELETE")

    def _follow_pods(self):
        while not self._removed.is_set():  # The API server may end a watch at any time.
            with contextlib.suppress(OSError, http.client.HTTPException):
                self._watch_pods()

    def _watch_pods(self):
        listed = api(f"{self.path}/pods")
        self.pods = {pod["metadata"]["name"]: pod for pod in listed["items"]}
        query = f"watch=true&timeoutSeconds=30&resourceVersion={listed['metadata']['resourceVersion']}"
        with open_api(f"{self.path}/pods?{query}") as events:
            for event in map(json.loads, events):
                if event["type"] == "ERROR":
                    return
                pod, pods = event["object"], dict(self.pods)
                pods[pod["metadata"]["name"]] = pod
                if event["type"] == "DELETED":
                    del pods[pod["metadata"]["name"]]
                self.pods = pods

    def _keep_logs(self):
        """The kubelet deletes the logs with their pod, so each gets a second link."""
        while not self._removed.wait(0.5):
            with contextlib.suppress(FileNotFoundError):
                for log in pathlib.Path("/var/log/pods").glob(f"{self.name}_*/*/*.log"):
                    _, pod, uid = log.parts[-3].split("_")
                    with contextlib.suppress(FileExistsError):
                        os.link(log, self.logs / f"{pod}.{uid[:4]}.{log.parent.name}.{log.name}")
