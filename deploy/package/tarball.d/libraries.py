"""Copies programs with their shared libraries, and makes them find those libraries relative to their own location."""

import re
import shutil
from pathlib import Path

from portability import SYSTEM_LIBRARY, needed_libraries
from tools import PackError, run


def add_program(program: Path, tree: Path, unused: tuple[str, ...] = ()) -> set[Path]:
    """Copies the program to bin/ and its libraries, except the `unused` ones, to lib/. Returns the originals of the libraries."""
    copy = tree / "bin" / program.name
    run("install", "-D", "--strip", program, copy)
    for name in set(unused) & set(needed_libraries(copy)):
        run("patchelf", "--remove-needed", name, copy)
    originals = set()
    loaded = run("env", f"LD_LIBRARY_PATH={program.parent.parent}/lib/holdfast", "ldd", copy)
    for name, path in re.findall(r"(\S+) => (not found|/.*(?= \(0x))", loaded):
        if path == "not found":
            raise PackError(f"{program.name} needs {name}, which is not installed. The programs must be built on Debian 12.")
        if not SYSTEM_LIBRARY.fullmatch(name):
            originals.add(Path(path))
            _add_library(Path(path), tree / "lib" / name)
    _set_search_path(copy, "$ORIGIN/../lib")
    return originals


def _add_library(original: Path, copy: Path) -> None:
    if copy.exists():
        return
    copy.parent.mkdir(exist_ok=True)
    shutil.copyfile(original, copy)
    if needed_libraries(copy):
        _set_search_path(copy, "$ORIGIN")


def _set_search_path(file: Path, path: str) -> None:
    # Unlike DT_RUNPATH, DT_RPATH takes precedence over an LD_LIBRARY_PATH that the user has set for other software.
    run("patchelf", "--force-rpath", "--set-rpath", path, file)
