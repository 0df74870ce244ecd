"""Runs clang-tidy on selected lines of C++ files.

Most of its time goes into the libraries' headers, so many files are checked together as one translation unit.
"""

import concurrent.futures
import itertools
import json
import os
import pathlib
import re
import shlex
import subprocess
import tempfile

PROGRAM = "clang-tidy-22"  # Older versions cannot parse GCC 16's standard library.
COMPILER = "clang++-22"  # The package of clang-tidy depends on it.
BUILD = "build/tidy"  # This is only configured, never built.
FILES_PER_UNIT = 40
# Together these make a translation unit about five times faster. The first leaves out templates that nothing instantiates,
# and the others keep the static analyzer from following calls deep into the libraries.
FOR_SPEED = ["-fdelayed-template-parsing", "-Xclang", "-analyzer-config", "-Xclang", "mode=shallow,max-nodes=10000"]


def compiler_flags(root: pathlib.Path) -> list[str]:
    """Returns the language standard, GCC's standard library, and every definition and include path that the dev build uses."""
    build = root / BUILD
    subprocess.run(["cmake", "--preset", "dev", "-B", build], cwd=root, stdout=subprocess.DEVNULL, check=True)
    libgcc = subprocess.check_output(["g++", "-print-libgcc-file-name"], text=True)
    flags = {f"--gcc-install-dir={pathlib.Path(libgcc).parent}"}
    for entry in json.loads((build / "compile_commands.json").read_text()):
        words = shlex.split(entry["command"].replace("-isystem ", "-isystem"))
        flags |= {word for word in words if word.startswith(("-D", "-I", "-isystem", "-std="))}
    return sorted(flags)


def ranges(lines: list[int]) -> list[list[int]]:
    """Turns [1, 2, 3, 7] into [[1, 3], [7, 7]]."""
    runs = [[line for _, line in run] for _, run in itertools.groupby(enumerate(lines), lambda pair: pair[1] - pair[0])]
    return [[run[0], run[-1]] for run in runs]


def clashing(root: pathlib.Path, unit: pathlib.Path, names: list[str], flags: list[str]) -> list[str]:
    """Returns the files that do not compile as part of this unit, usually because an earlier one defines the same name."""
    command = [COMPILER, "-fsyntax-only", "-ferror-limit=0", *flags, unit]
    done = subprocess.run(command, capture_output=True, text=True, errors="replace", check=False)
    if done.returncode == 0:
        return []
    located = set(re.findall(r"^(.+?):\d+:\d+: (?:fatal )?error: ", done.stderr, re.M))
    found = [name for name in names if str(root / name) in located]
    return found if 0 < len(found) < len(names) else names[len(names) // 2:]


def check_together(root: pathlib.Path, names: list[str], lines: dict[str, list[int]], flags: list[str]) -> str:
    """Returns the findings in these files, or an empty string."""
    with tempfile.TemporaryDirectory() as directory:
        # The static analyzer skips included .cc files unless the name of the main file contains "UnifiedSource".
        unit = pathlib.Path(directory, "UnifiedSource.cc")
        unit.write_text("".join(f'#include "{root / name}"\n' for name in names))
        if len(names) > 1 and (apart := clashing(root, unit, names, flags)):
            rest = [name for name in names if name not in apart]
            return check_together(root, rest, lines, flags) + check_together(root, apart, lines, flags)
        wanted = [{"name": str(root / name), "lines": ranges(lines[name])} for name in names]
        command = [PROGRAM, "--quiet", f"--config-file={root}/.clang-tidy", "--header-filter=.*", f"--line-filter={json.dumps(wanted)}"]
        if names[0].startswith("tests/"):
            command.append("--checks=-clang-analyzer-*")  # It would spend seconds on the branches of each test's macros.
        done = subprocess.run([*command, unit, "--", *flags], capture_output=True, text=True, errors="replace", check=False)
    if done.returncode == 0:
        return ""
    return done.stdout or f"{PROGRAM} exited with {done.returncode} on {' '.join(names)}:\n{done.stderr}"


def check(root: pathlib.Path, lines: dict[str, list[int]], flags: list[str]) -> bool:
    """Prints the findings on these lines, and returns whether there are none."""
    units = []
    for _, group in itertools.groupby(sorted(lines), lambda name: name.split("/")[0]):
        names = list(group)
        units += [names[first:first + FILES_PER_UNIT] for first in range(0, len(names), FILES_PER_UNIT)]
    clean = True
    with concurrent.futures.ThreadPoolExecutor(int(os.environ.get("JOBS", "2"))) as pool:
        for findings in pool.map(lambda names: check_together(root, names, lines, [*flags, *FOR_SPEED, "-w"]), units):
            print(findings, end="", flush=True)
            clean = clean and not findings
    return clean
