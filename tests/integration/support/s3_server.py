"""A real S3 server on loopback, which is conda-forge's SeaweedFS, and the builds of rclone that reach it.

HOLDFAST_PEERS may name a directory that has seaweedfs=4.18/bin/weed and rclone=1.73.3/bin/rclone.
"""

import json
import os
import pathlib
import re
import shutil
import subprocess

from conda_forge import peer_program
from harness import Failure, Process, Workspace, free_port, patience, poll
from tiers import missing_peer

ACCESS_KEY, SECRET_KEY = "holdfast-test", "holdfast-test-secret"
RCLONES = ["debian", "conda-forge"]
# With this variable, rclone 1.60 fails before it connects. The test server uses no TLS, so it needs no authority.
ENVIRONMENT = {"AWS_CA_BUNDLE": ""}
_PORTS = [f"{part}.port{kind}" for part in ("master", "volume", "filer", "s3") for kind in ("", ".grpc")]


def rclone_program(origin: str = "debian") -> pathlib.Path:
    if origin == "conda-forge":
        return peer_program("rclone=1.73.3", "rclone")
    return pathlib.Path(shutil.which("rclone") or missing_peer("needs Debian's rclone"))


class _Weed(Process):
    def stop(self, seconds: float = 30) -> int:
        """Kills the server, whose own shutdown takes many seconds, and removes the sockets that it always creates in /tmp."""
        self.kill()
        for part, port in re.findall(r"-(\w+)\.port\.grpc=(\d+)", " ".join(self.argv)):
            pathlib.Path(f"/tmp/seaweedfs-{part}-grpc-{port}.sock").unlink(missing_ok=True)
        return self.child.returncode


class S3Server:
    """Has the bucket `backups`, which the rclone config file `config` calls `store:backups`.

    To run it in a network namespace, create it there and pass the namespace's `address`."""

    process: Process

    def __init__(self, space: Workspace, address: str = "127.0.0.1", volumes: int = 100, volume_mb: int = 1000) -> None:
        self.space, self.address, self.volume_mb = space, address, volume_mb
        self.ports = {option: free_port() for option in _PORTS}
        self.endpoint = f"http://{address}:{self.ports['s3.port']}"
        self.directory = space.subfolder(f"s3-{self.ports['s3.port']}")
        identity = {"name": "test", "credentials": [{"accessKey": ACCESS_KEY, "secretKey": SECRET_KEY}],
                    "actions": ["Admin", "Read", "List", "Write"]}
        (self.directory / "identities.json").write_text(json.dumps({"identities": [identity]}))
        self.config = self.directory / "rclone.conf"
        self.config.write_text(self.config_text())
        self.start(volumes)

    def config_text(self, secret: str = SECRET_KEY) -> str:
        """The keys are static, so rclone never asks a cloud's metadata service for others."""
        return (f"[store]\ntype = s3\nprovider = Other\nenv_auth = false\nendpoint = {self.endpoint}\n"
                f"access_key_id = {ACCESS_KEY}\nsecret_access_key = {secret}\n")

    def start(self, volumes: int = 100) -> None:
        """Starts or restarts the server with room for this many volumes, and waits until it stores objects."""
        options = self.ports | {
            "dir": self.directory, "ip": self.address, "ip.bind": self.address, "master.telemetry": "false", "master.peers": "none",
            "master.volumeSizeLimitMB": self.volume_mb, "volume.max": volumes, "volume.minFreeSpace": 0, "volume.preStopSeconds": 0,
            "filer.localSocket": self.directory / "filer.sock", "s3": "true", "s3.config": self.directory / "identities.json",
            "s3.localSocket": self.directory / "s3.sock", "s3.port.iceberg": 0, "s3.iam": "false"}
        argv = [peer_program("seaweedfs=4.18", "weed"), "server", *(f"-{name}={value}" for name, value in options.items())]
        self.process = _Weed("weed", argv, self.directory, env={"HOME": str(self.directory)})
        self.space.processes.append(self.process)
        self.process.wait_log("Start Seaweed S3 API Server", 60)
        poll(lambda: self.accepts("store:backups/probe", b"x" * 4096), 60, "the S3 server stores an object", 0.2)
        self.rclone("deletefile", "store:backups/probe")

    def rclone(self, *arguments: object) -> bytes:
        """Runs rclone without retries, and returns its output."""
        done = subprocess.run([rclone_program(), "--config", self.config, "--retries=1", "--low-level-retries=1", *map(str, arguments)],
                              env=os.environ | ENVIRONMENT, capture_output=True, timeout=patience(120), check=False)
        if done.returncode != 0:
            raise Failure(f"rclone {arguments}: {done.stderr.decode(errors='replace')}")
        return done.stdout

    def accepts(self, path: str, content: bytes) -> bool:
        """Writes an object, and returns whether that has worked."""
        file = self.directory / "upload"
        file.write_bytes(content)
        try:
            self.rclone("copyto", "--ignore-times", file, path)
        except Failure:
            return False
        return True

    def objects(self, location: str) -> list[str]:
        return sorted(self.rclone("lsf", "--recursive", "--files-only", location).decode().split())
