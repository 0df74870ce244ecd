"""A small emulated machine, in which a node runs under a real memory limit of cgroup v2, whichever version the host has.

It boots Debian's kernel with BusyBox, and needs root and the gate's packages. Its network is a tap device in a namespace of its own.
"""

import contextlib
import itertools
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
from collections.abc import Iterator

from conda_forge import KEPT
from harness import Workspace, poll
from hosts import Namespace

ADDRESS = "10.78.0.2"
PROGRAMS = ("qemu-system-x86_64", "busybox", "cpio")
# Each module needs some of those before it.
MODULES = ("virtio_ring", "virtio", "virtio_pci_legacy_dev", "virtio_pci_modern_dev", "virtio_pci", "failover", "net_failover", "virtio_net")
INIT = f"""#!/bin/busybox sh
/bin/busybox --install -s /bin
mkdir -p /proc /sys /dev
mount -t proc proc /proc
mount -t sysfs sysfs /sys
mount -t devtmpfs devtmpfs /dev
mount -t cgroup2 cgroup2 /sys/fs/cgroup
echo +memory >/sys/fs/cgroup/cgroup.subtree_control
for module in /modules/*; do insmod "$module"; done
ip address add {ADDRESS}/24 dev eth0
ip link set eth0 up
stty -echo
echo "The machine is up."
while read -r command; do eval "$command"; done
"""


def unpacked_kernel() -> pathlib.Path:
    """Returns a directory with Debian's kernel package. Installing that package would change what the host itself boots."""
    depends = subprocess.check_output(["apt-cache", "depends", "linux-image-cloud-amd64"], text=True, env=os.environ | {"LC_ALL": "C"})
    package = re.search(r"Depends: (linux-image-\S+)", depends)[1]
    folder = KEPT / package
    if not folder.exists():
        folder.parent.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=folder.parent) as download:
            subprocess.run(["sh", "-c", 'apt-get download -qq "$0" && dpkg -x ./*.deb files', package], cwd=download, check=True)
            with contextlib.suppress(OSError):  # Another worker may have been faster.
                pathlib.Path(download, "files").rename(folder)
    return folder


def write_initramfs(path: pathlib.Path, kernel: pathlib.Path, node: str) -> None:
    root = path.with_name("root")

    def add(source: str | pathlib.Path, name: str) -> None:
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(source, root / name)

    for program in (shutil.which("busybox"), node):
        add(program, f"bin/{pathlib.Path(program).name}")
        for library in re.findall(r"(/\S+) \(0x", subprocess.run(["ldd", program], capture_output=True, text=True).stdout):
            add(library, library[1:] if "ld-linux" in library else f"lib/{pathlib.Path(library).name}")
    for number, module in enumerate(MODULES):
        for file in kernel.rglob(f"{module}.ko*"):
            add(file, f"modules/{number}-{file.name}")
    (root / "init").write_text(INIT)
    (root / "init").chmod(0o755)
    with path.open("wb") as archive:
        subprocess.run("find . | cpio --quiet --create --format=newc", shell=True, cwd=root, stdout=archive, check=True)


class VirtualMachine:
    """Clients reach it at ADDRESS from within `network`."""

    def __init__(self, space: Workspace, network: Namespace) -> None:
        self.network, self._numbers = network, itertools.count()
        kernel, initramfs = unpacked_kernel(), space.folder / "initramfs"
        write_initramfs(initramfs, kernel, space.binary("node"))
        for command in ("tuntap add tap0 mode tap", "address add 10.78.0.1/24 dev tap0", "link set tap0 up"):
            network.ip(command)
        with network:
            self._console = space.run("machine", [
                "qemu-system-x86_64", "-nodefaults", "-no-reboot", "-display", "none", "-serial", "stdio", "-cpu", "max", "-m", "1024",
                "-kernel", next(kernel.rglob("vmlinuz*")), "-initrd", initramfs, "-append", "console=ttyS0 loglevel=1 mitigations=off panic=-1",
                "-netdev", "tap,id=cable,ifname=tap0,script=no,downscript=no", "-device", "virtio-net-pci,netdev=cable,romfile=",
            ], stdin=subprocess.PIPE)
        self._console.wait_log("The machine is up", 300)

    def run(self, command: str) -> str:
        """Returns the output of a shell command."""
        number = next(self._numbers)
        self._console.child.stdin.write(f"echo begin {number}; {command}; echo end {number}\n".encode())
        self._console.child.stdin.flush()
        return poll(lambda: re.search(rf"begin {number}\s(.*)end {number}\s", self._console.log(), re.DOTALL), 120, f"{command!r} ends")[1]

    @contextlib.contextmanager
    def node(self, megabytes: int, options: str) -> Iterator[None]:
        """Runs a node on port 6379 in a new group. Fails if the kernel kills it."""
        group = f"/sys/fs/cgroup/{next(self._numbers)}"
        self.run(f"mkdir {group}; echo {megabytes}M >{group}/memory.max")
        start = f"echo $$ >{group}/cgroup.procs; LD_LIBRARY_PATH=/lib exec holdfast-node --protected-mode no --save \"\" {options}"
        self.run(f"sh -c '{start}' </dev/null >/node.log 2>&1 & node=$!")
        try:
            poll(lambda: "Ready to accept" in self.run("cat /node.log"), 120, "the node is ready", interval=0.5)
            yield
        finally:
            report = self.run(f"tail -n 3 /node.log; cd {group}; grep . memory.events memory.peak; cd /; kill -9 $node; wait")
            print(report)
            assert "oom_kill 0" in report, "the kernel has killed the node at its memory limit"
