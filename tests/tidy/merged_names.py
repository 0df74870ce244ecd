"""Finds code whose meaning changes when its file is compiled together with others.

A name in one file's unnamed namespace stays visible to the later files of the unit. There it can silently hide a constant or win as
an overload, and the tested build would then differ from the shipped one.
"""

import concurrent.futures
import os
import pathlib
import re
import subprocess
from collections.abc import Iterator

import clang_tidy

PROGRAM = "clang-query-22"  # The package of clang-tidy depends on it.
LOCAL = 'namedDecl(isInAnonymousNamespace()).bind("local")'
QUERIES = [
    "set traversal IgnoreUnlessSpelledInSource",
    f"match declRefExpr(to({LOCAL}))",
    # A template's parameter also has the declaration of its argument, but does not name it.
    f"match typeLoc(unless(isExpansionInSystemHeader()), loc(qualType(unless(substTemplateTypeParmType()), hasDeclaration({LOCAL}))))",
]


def leaks(unit: pathlib.Path, flags: list[str]) -> list[str]:
    """Returns the places in this unit that use a name which is local to another file."""
    command = [PROGRAM, *(f"-c={query}" for query in QUERIES), unit, "--", *flags, "-w", "-fno-caret-diagnostics"]
    done = subprocess.run(command, capture_output=True, text=True, errors="replace", check=False)
    if done.returncode != 0 or " error: " in done.stderr:
        return [f"{unit}:1: {PROGRAM} failed: {done.stderr[:1500]}"]
    found = set()
    for match in done.stdout.split("\nMatch #")[1:]:
        places = {name: (file, line) for file, line, name in re.findall(r'^(.+?):(\d+):\d+: note: "(\w+)" binds here', match, re.M)}
        use, local = places.get("root"), places.get("local")
        if use and local and use[0] != local[0] and local[0].endswith(".cc"):
            found.add(f"{':'.join(use)}: uses the file-local name at {':'.join(local)}; rename that one")
    return sorted(found)


def affected(root: pathlib.Path, units: list[pathlib.Path], names: list[str]) -> list[pathlib.Path]:
    """Returns the units that have a file in or below the directory of one of these files."""
    directories = {f'"{(root / name).parent}/' for name in names}
    return [unit for unit in units if any(directory in unit.read_text() for directory in directories)]


def check(root: pathlib.Path, changed: list[str]) -> Iterator[str]:
    """Checks the units that these files can have changed."""
    names = [name for name in changed if re.fullmatch(r"(common|node|sentinel)/(.*\.(cc|h)|CMakeLists\.txt)", name)]
    if not names:
        return
    flags = clang_tidy.compiler_flags(root)
    units = sorted((root / clang_tidy.BUILD).glob("*/CMakeFiles/unit_*.dir/Unity/*.cxx"))
    if not units:
        yield "CMakeLists.txt:1: the dev preset has no merged units"
    with concurrent.futures.ThreadPoolExecutor(int(os.environ.get("JOBS", "2"))) as pool:
        for found in pool.map(lambda unit: leaks(unit, flags), affected(root, units, names)):
            yield from (line.replace(f"{root}/", "") for line in found)
