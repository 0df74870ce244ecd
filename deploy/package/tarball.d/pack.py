"""Assembles the tarball on Debian 12, for deploy/package/tarball: pack.py <directory of the programs> <output directory>"""

import platform
import re
import shutil
import sys
import tempfile
from pathlib import Path

from libraries import add_program
from licenses import add_licenses
from portability import check_symbol_versions, check_tree
from tools import PackError, run

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
PROGRAMS = ("holdfast-node", "holdfast-sentinel")
REDIS_CLI = Path("/usr/bin/redis-cli")
# These libraries are compiled into the programs, so their licences apply although the tarball has none of their files.
HEADER_LIBRARIES = {Path("/usr/include", header)
                    for header in ("boost/asio.hpp", "jemalloc/jemalloc.h", "nlohmann/json.hpp", "xxhash.h")}
# The demo needs redis-py, which imports the others.
PYTHON_MODULES = [Path("/usr/lib/python3/dist-packages", name) for name in ("redis", "async_timeout", "deprecated", "packaging", "wrapt")]


def add_programs(binaries: Path, tree: Path) -> set[Path]:
    """Fills bin/ and lib/, and returns the files that were taken from the system."""
    # Our programs come first, so that lib/ gets their libstdc++ instead of the system's older one, which redis-cli loads.
    originals = {REDIS_CLI}
    for name in PROGRAMS:
        originals |= add_program(binaries / name, tree)
    # Debian links redis-cli with the libraries of redis-server. libsystemd would bring five more with it.
    originals |= add_program(REDIS_CLI, tree, unused=("libsystemd.so.0", "libatomic.so.1"))
    for name in ("holdfast", "holdfast-proxy"):
        (tree / "bin" / name).symlink_to("holdfast-sentinel")
    return originals


def add_demo(tree: Path) -> set[Path]:
    """Adds the demo, and returns a file of each Python module that was taken from the system."""
    demo = tree / "share/holdfast/demo"
    shutil.copytree(ROOT / "deploy/demo.d", demo, ignore=shutil.ignore_patterns("__pycache__", "build"))
    for module in PYTHON_MODULES:
        # wrapt's C extension is optional, and would fit only one version of Python.
        shutil.copytree(module, demo / module.name, ignore=shutil.ignore_patterns("__pycache__", "*.so"))
    shutil.copy(HERE / "holdfast-demo", tree / "bin")
    return {module / "__init__.py" for module in PYTHON_MODULES}


def add_documentation(tree: Path) -> None:
    """Adds the manual and the sample config files, in the places that they have below /usr in the Debian package."""
    docs = tree / "share/doc/holdfast"
    run(HERE.parent / "pages", docs)
    run(HERE.parent / "manuals", tree / "bin", tree / "share/man/man1")
    shutil.copytree(ROOT / "configs", tree / "share/holdfast", dirs_exist_ok=True)
    shutil.copy(HERE.parent / "sysctl.conf", docs)
    for name in ("prometheus", "grafana", "systemd"):
        shutil.copytree(ROOT / "deploy" / name, docs / name, ignore=shutil.ignore_patterns("*_test.yml"))
    shutil.copy(ROOT / "LICENSE", tree)
    tour = re.search(r"^## Try a failover yourself\n.*?^(```.*?)^## ", (ROOT / "README.md").read_text(), re.M | re.S)
    if not tour:
        raise PackError("README.md has no section 'Try a failover yourself', from which the tarball's README takes its commands.")
    commands = tour[1].replace("build/dev/bin/", "bin/").replace("redis-cli ", "bin/redis-cli ")
    (tree / "README.md").write_text((HERE / "README.md.in").read_text().replace("@TOUR@\n\n", commands))


def version_of(program: Path) -> str:
    version = re.search(r"holdfast[\w-]*[=: ](\d[\d.]*)", run(program, "--version"))
    if not version:
        raise PackError(f"{program} does not report a version of Holdfast.")
    return version[1]


def pack(binaries: Path, output: Path) -> Path:
    """Returns the path of the new tarball, which appears only after all checks have passed."""
    for program in PROGRAMS:
        check_symbol_versions(binaries / program)
        if "development build" in run(binaries / program, "--version"):
            raise PackError(f"{binaries / program} is a development build. Unset HOLDFAST_BIN to pack optimized programs.")
    name = f"holdfast-{version_of(binaries / 'holdfast-node')}-linux-{platform.machine()}"
    with tempfile.TemporaryDirectory(dir=output) as scratch:
        tree = Path(scratch, name)
        originals = add_programs(binaries, tree) | add_demo(tree)
        add_documentation(tree)
        add_licenses(originals | HEADER_LIBRARIES, tree / "licenses")
        check_tree(tree)
        archive = Path(scratch, f"{name}.tar.gz")
        run("tar", "-czf", archive, "--sort=name", "--owner=0", "--group=0", "--mode=a+rX,go-w", "-C", scratch, name)
        return archive.replace(output / archive.name)


if __name__ == "__main__":
    try:
        print(f"Made {pack(Path(sys.argv[1]), Path(sys.argv[2]))}")
    except (PackError, OSError) as error:
        sys.exit(f"No tarball was made. {error}")
