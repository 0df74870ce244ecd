"""Builds deploy/package/Dockerfile with podman and runs the image. This is part of the release gate.

HOLDFAST_IMAGE_BASE names a directory made by tests/support/image_base. The first stage compiles everything, unless
HOLDFAST_IMAGE_PACKAGES names a directory with ready-made Debian packages to use in its place.
"""

import contextlib
import http.client
import json
import os
import pathlib
import shutil
import socket
import subprocess

import pytest
import redis

from harness import ROOT, SLOW, Workspace, poll
from podman import Podman

BASE, PACKAGES = os.environ.get("HOLDFAST_IMAGE_BASE"), os.environ.get("HOLDFAST_IMAGE_PACKAGES")
pytestmark = [pytest.mark.ours, pytest.mark.skipif(not (BASE and os.environ.get("HOLDFAST_LONG")),
                                                   reason="needs HOLDFAST_LONG and HOLDFAST_IMAGE_BASE")]
ADDRESS = "10.77.0.1"  # not loopback, like the address at which a probe or another container reaches the node
MB = 1 << 20
# The second stage as it was released first. Its volumes and commands must keep working.
EARLIER = """FROM debian:bookworm-slim
RUN --mount=type=bind,from=build,source=/holdfast/build/guided/packages,target=/packages \\
    apt-get update && apt-get install -y --no-install-recommends /packages/*.deb redis-tools && rm -rf /var/lib/apt/lists/*
WORKDIR /var/lib/holdfast
VOLUME /var/lib/holdfast
USER holdfast
CMD ["holdfast-node", "/etc/holdfast/node.conf", "--bind", "*"]
"""


@pytest.fixture(scope="module")
def built():
    base = pathlib.Path(BASE).resolve()
    with Workspace() as space, Podman(space.folder) as podman:
        podman.network.ip(f"addr add {ADDRESS}/32 dev lo")
        podman("import", "--change", "ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
               "--change", "ENV CONDA_PKGS_DIRS=/mirror/conda", "--change", "ENV MAMBA_OFFLINE=true", base / "base.tar",
               "docker.io/library/debian:bookworm")
        podman("tag", "docker.io/library/debian:bookworm", "docker.io/library/debian:bookworm-slim")
        podman("import", base / "micromamba.tar", "docker.io/mambaorg/micromamba:2")

        def build(tag, dockerfile, context, *options):
            podman("build", "--pull-never", "--isolation=chroot", "--volume", f"{base / 'mirror'}:/mirror", "--file", dockerfile,
                   "--tag", tag, *options, context, seconds=7200)

        dockerfile, context = ROOT / "deploy/package/Dockerfile", ROOT
        first, second = dockerfile.read_text().split("\n\n", 1)
        if PACKAGES:
            context = space.subfolder("context")
            shutil.copytree(ROOT / "deploy", context / "deploy")
            shutil.copytree(PACKAGES, context / "packages", ignore=shutil.ignore_patterns("_CPack*"))
            first = "FROM scratch AS build\nCOPY packages /holdfast/build/guided/packages"
            dockerfile = context / "Dockerfile"
            dockerfile.write_text(f"{first}\n\n{second}")
        build("first-stage", dockerfile, context, "--target", "build")
        build("holdfast", dockerfile, context)  # The first stage comes from the cache.
        earlier = space.subfolder("earlier")
        (earlier / "Dockerfile").write_text(f"FROM localhost/first-stage AS build\n\n{EARLIER}")
        build("earlier", earlier / "Dockerfile", earlier)
        yield podman


@pytest.fixture
def podman(built):
    yield built
    for name in built("ps", "--all", "--quiet").split():
        print(built("logs", name))
    built("rm", "--all", "--force", "--time=0")
    built("volume", "rm", "--all")


def ask(podman, *command, port=6379, address="127.0.0.1", **options):
    with podman.network, redis.Redis(address, port, socket_timeout=20 * SLOW, decode_responses=True, **options) as client:
        return client.execute_command(*command)


def probe(podman, path, port=9379):
    with podman.network, contextlib.closing(http.client.HTTPConnection(ADDRESS, port, timeout=20 * SLOW)) as connection:
        connection.request("GET", path)
        return connection.getresponse().status == 200


@contextlib.contextmanager
def node(podman, *arguments):
    """Runs a container until its node is ready. Afterwards SIGTERM must shut it down cleanly."""
    name = podman.run("--detach", *arguments)
    poll(lambda: "Ready to accept connections" in podman("logs", name), 60, "the node has started", 0.2)
    yield name
    podman("stop", "--time=60", name)
    assert podman("inspect", "--format={{.State.ExitCode}}", name) == "0"
    podman("rm", name)


def test_the_image_is_small_and_its_user_is_a_number(podman):
    image, base = json.loads(podman("image", "inspect", "holdfast", "debian:bookworm-slim"))
    assert image["Config"]["User"] == "101:102"
    print(f"The image adds {(image['Size'] - base['Size']) / MB:.0f} MB to its base.")
    assert image["Size"] - base["Size"] < 175 * MB  # rclone takes two thirds of that.
    flags = podman.run("holdfast", "rclone", "help", "flags")
    assert all(f"--{store}-env-auth" in flags for store in ("s3", "gcs", "azureblob"))
    podman.run("holdfast", "test", "-s", "/etc/ssl/certs/ca-certificates.crt")
    for program in (["--version"], ["holdfast-sentinel", "--version"], ["redis-server", "--version"]):
        assert "holdfast" in podman.run("holdfast", *program)


@pytest.mark.parametrize("user", [[], ["--user=1000680000:0"], ["--user=4711:4711"]], ids=["default", "openshift", "other"])
@pytest.mark.parametrize("arguments", [[], ["--appendonly", "yes"]], ids=["no arguments", "options"])
def test_any_user_keeps_data_on_a_volume_under_restrictions(podman, user, arguments):
    restricted = [*user, "--read-only", "--read-only-tmpfs=false", "--cap-drop=all", "--security-opt=no-new-privileges",
                  "--volume=data:/data", "holdfast", *arguments]
    with node(podman, *restricted) as name:
        poll(lambda: probe(podman, "/readyz"), 20, "the probe succeeds")
        assert ask(podman, "INFO")["process_id"] == 1 and ask(podman, "INFO")["aof_enabled"] == 1
        assert podman("exec", name, "redis-cli", "set", "key", "value") == "OK"
        # The refusal comes unasked, and redis-py reports a broken connection instead if it arrives before the first command.
        with podman.network, socket.create_connection((ADDRESS, 6379), 20 * SLOW) as refused, refused.makefile() as reply:
            assert "protected mode" in reply.readline()
    with node(podman, *restricted):
        assert ask(podman, "GET", "key") == "value"


def test_options_and_variables_override_the_defaults(podman):
    with node(podman, "--env=HOLDFAST_HTTP_PORT=8080", "holdfast", "--requirepass", "123456"):
        assert ask(podman, "PING", address=ADDRESS, password="123456")
        assert probe(podman, "/livez", 8080)


@pytest.mark.parametrize("path", ["/var/lib/holdfast", "/data"])
def test_a_volume_and_the_command_of_the_earlier_image_keep_working(podman, path):
    with node(podman, "--volume=data:/var/lib/holdfast", "earlier") as name:
        ask(podman, "SET", "counter", 1)
        owner = podman("exec", name, "id")
    # podman, unlike Docker, gives a volume to the container's user, so the data alone would not prove this.
    assert podman.run("holdfast", "id") == owner
    command = ["holdfast-node", "/etc/holdfast/node.conf", "--bind", "*", "--requirepass", "123456"]
    with node(podman, f"--volume=data:{path}", "holdfast", *command):
        assert ask(podman, "INCRBY", "counter", 1, address=ADDRESS, password="123456") == 2
    with node(podman, f"--volume=data:{path}", "holdfast"):
        assert ask(podman, "GET", "counter") == "2"


def test_it_takes_the_place_of_the_redis_image(podman):
    with Workspace() as space:
        data = space.subfolder("redis")
        server = space.node("redis", "appendonly yes\n", kind="redis")
        server.cli("SET", "key", "value")
        server.stop()
        subprocess.run(["chown", "-R", "999:999", data], check=True)
        command = ["redis-server", "--appendonly", "yes", "--protected-mode", "no"]
        with node(podman, "--user=root", f"--volume={data}:/data", "holdfast", *command):
            assert ask(podman, "GET", "key", address=ADDRESS) == "value"


def test_a_node_with_a_memory_limit_rejects_writes_and_stays_up(podman):
    with node(podman, "--memory=96m", "holdfast") as name:
        assert "memory limit (cgroup) of 96 MB, but maxmemory is not set" in podman("logs", name)
    with node(podman, "--memory=96m", "holdfast", "--appendonly", "yes", "--maxmemory", "75%"):
        assert ask(podman, "INFO")["maxmemory"] == 72 * MB
        with podman.network, redis.Redis(socket_timeout=20 * SLOW) as client, pytest.raises(redis.ResponseError, match="maxmemory"):
            for number in range(10_000):
                client.set(number, os.urandom(20_000))
        assert ask(podman, "DBSIZE") > 2000
