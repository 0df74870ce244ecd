"""The tarball, run by an ordinary user on systems without the checkout or our libraries. tests/systems/tarball runs this."""

import os
import re
import shlex
import shutil
import subprocess

import pytest

from certificates import Certificates
from guides import blocks
from harness import ROOT, SLOW

UNPACKED = "/opt/any directory"


def run(*command, **options):
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False, **options)
    assert done.returncode == 0, done.stdout
    return done.stdout


def make_debian(root, release):
    run("unshare", "--mount", "mmdebstrap", "--variant=essential", "--include=python3", release, root)


def make_glibc_2_34(root):
    """Makes a system without apt that has RHEL 9's versions of glibc, libgcc and Python, and no other library in its search path."""
    install = ("micromamba", "create", "-y", "--override-channels", "-c", "conda-forge", "-p")
    run(*install, root / "tools", "python=3.9", "bash", "coreutils", "findutils", "grep", "sed")
    run(*install, root / "base", "--no-deps", "sysroot_linux-64=2.34", "libgcc-ng=11")
    (root / "lib64").symlink_to("base/x86_64-conda-linux-gnu/sysroot/lib64")
    shutil.copy(root / "base/lib/libgcc_s.so.1", root / "lib64")
    (root / "bin").symlink_to("tools/bin")
    (root / "bin/sh").symlink_to("bash")
    for name in ("dev", "proc", "tmp", "usr/local/bin"):
        (root / name).mkdir(parents=True)


# The key is the version of glibc.
SYSTEMS = {"2.34": make_glibc_2_34, "2.36": lambda root: make_debian(root, "bookworm"), "2.41": lambda root: make_debian(root, "trixie")}


def run_in(root, commands):
    """Runs Bash commands in the root as an ordinary user, with a loopback network of their own. All processes end with them."""
    enter = """
        ip link set lo up
        mount -t proc proc "$0/proc"; mount --rbind /dev "$0/dev"; mount -t tmpfs tmpfs "$0/tmp"
        exec chroot --userspec=1234:1234 "$0" /bin/env -i PATH=/tools/bin:/bin bash -e -c "cd /tmp; $1"
    """
    # The timeout is the first process of the namespace, so the kernel stops all others when it exits.
    return run("unshare", "--mount", "--net", "--pid", "--kill-child", "timeout", "-s", "KILL", "--foreground", str(180 * SLOW),
               "sh", "-e", "-c", enter, root, commands, stdin=subprocess.DEVNULL)


@pytest.fixture(scope="module")
def tree(tmp_path_factory):
    """The contents of a new tarball."""
    output = tmp_path_factory.mktemp("tarball")
    run(ROOT / "deploy/package/tarball", output)
    (archive,) = output.iterdir()
    run("tar", "-xf", archive, "-C", output)
    return output / archive.name.removesuffix(".tar.gz")


@pytest.fixture(scope="module", params=SYSTEMS, ids=["glibc-2.34", "debian-12", "debian-13"])
def root(request, tree, tmp_path_factory):
    """A system with the tarball's contents in UNPACKED, and symbolic links to its programs in /usr/local/bin."""
    root = tmp_path_factory.mktemp("system") / "root"
    SYSTEMS[request.param](root)
    assert run_in(root, "python3 -c 'import os; print(os.confstr(\"CS_GNU_LIBC_VERSION\"))'").split() == ["glibc", request.param]
    assert run("find", root, "-regex", r".*/lib\(jemalloc\|luajit\|boost\|fmt\|re2\|uring\|prometheus\).*") == ""
    shutil.copytree(tree, f"{root}{UNPACKED}")
    for program in (tree / "bin").iterdir():
        (root / "usr/local/bin" / program.name).symlink_to(f"{UNPACKED}/bin/{program.name}")
    yield root
    shutil.rmtree(root)


def test_the_demo_runs_without_redis(root):
    text = run_in(root, "/usr/local/bin/holdfast-demo --script")
    print(text)
    for expected in ("Holdfast runs alone", r"errors seen by clients +0\n", r"applied twice +0\n", r"lost +0 of \d{3}", "is back"):
        assert re.search(expected, text), text


def test_the_group_of_the_readme_fails_over(root, tree):
    start, crash = (block.text for block in blocks(tree / "README.md"))
    tour = f"{start.strip()} &\nuntil bin/holdfast status; do sleep 0.2; done\n{crash}"
    assert "bar" in run_in(root, f"cd '{UNPACKED}'\n{tour}").splitlines()


def test_tls_scripts_and_backups_need_only_the_bundled_libraries(root):
    (root / "certificates").mkdir()
    certificates = Certificates(root / "certificates")
    run("chmod", "-R", "a+rX", root / "certificates")
    server = shlex.join(f"--{word}" if word.startswith("tls-") else word for word in certificates.options())
    client = shlex.join(map(str, certificates.cli()))
    text = run_in(root, f"""
        /usr/local/bin/holdfast-node '{UNPACKED}/share/holdfast/node.conf' --port 0 --tls-port 6379 {server} &
        cli() {{ /usr/local/bin/redis-cli {client} "$@"; }}
        until cli set tea green | grep OK; do kill -0 $!; sleep 0.1; done
        cli eval 'return error("raised " .. redis.call("get", "tea"))' 0
        cli --rdb backup.rdb
        cat /proc/$!/maps""".replace(str(root), ""))
    assert "raised green" in text  # A Lua error unwinds the stack with the system's libgcc.
    libraries = re.findall(r"  (/.*)/(lib[^/.]*)[^/\n]*\.so[.\d]*$", text, re.M)
    # libdl is an empty part of glibc, which a libstdc++ that was built for an older glibc still loads.
    assert {name for directory, name in libraries if directory != f"{UNPACKED}/lib"} - {"libdl"} == {"libc", "libm", "libgcc_s"}


def test_the_demo_compares_with_an_installed_server(tree, tmp_path):
    assert re.search(r"Holdfast +(Redis|Valkey)\n", run(tree / "bin/holdfast-demo", "--script", cwd=tmp_path))


def test_licences_and_documentation_are_complete(tree):
    notices = {path.stem: path.read_text() for path in (tree / "licenses").glob("*.txt")}
    libraries = {re.match(r"lib[a-z]+", path.name)[0] for path in (tree / "lib").iterdir()} - {"libcrypto"}  # It is part of libssl3.
    for name in libraries | {"libboost", "nlohmann", "libre2", "libxxhash", "redis-tools", "python3-redis"}:
        assert any(package.startswith(name) for package in notices), name
    for name in re.findall(r"common-licenses/([\w.-]*\w)", "".join(notices.values())):
        assert (tree / "licenses/common-licenses" / name).stat().st_size > 1000
    for page in tree.rglob("*.md"):
        for target in re.findall(r"\]\(([^)#:]+)[)#]", page.read_text()):
            assert (page.parent / target).exists(), f"{page} links to {target}"


def test_a_program_that_needs_a_newer_glibc_is_refused(tmp_path):
    for name in ("holdfast-node", "holdfast-sentinel"):
        run("gcc", "-x", "c", "-", "-o", tmp_path / name, input="#include <stdlib.h>\nint main() { return arc4random(); }")
    done = subprocess.run([ROOT / "deploy/package/tarball", tmp_path / "output"], env=dict(os.environ, HOLDFAST_BIN=str(tmp_path)),
                          capture_output=True, text=True, check=False)
    assert done.returncode != 0 and "holdfast-node needs GLIBC_2.36 for arc4random" in done.stderr
    assert list((tmp_path / "output").iterdir()) == []
