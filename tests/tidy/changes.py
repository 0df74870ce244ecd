"""Finds the lines of code that have changed since a commit."""

import pathlib
import re
import subprocess

# Changing one of these lines does not change the code: blank lines, comments and #include lines of C++.
NOT_CODE = re.compile(r"\s*($|//|#include\b|#pragma once)")
HUNK = re.compile(r"@@ -\S+ \+(\d+)")


def git(root: pathlib.Path, *arguments: str) -> str:
    command = ["git", "-c", "core.quotePath=false", *arguments]
    return subprocess.run(command, cwd=root, capture_output=True, text=True, errors="replace", check=True).stdout


def ask(root: pathlib.Path, *arguments: str) -> str | None:
    """Like git(), for a question whose answer may be that there is no such commit."""
    try:
        return git(root, *arguments).strip() or None
    except subprocess.CalledProcessError:
        return None


def changed_lines(root: pathlib.Path, base: str) -> dict[str, list[int]]:
    """Maps each file whose code differs from `base` to its new or changed lines. Moving a file does not change it."""
    changed: dict[str, list[int]] = {}
    diff = git(root, "diff", "--unified=0", "--find-renames=30%", "-l0", "--ignore-space-change", "--no-color", "--no-ext-diff",
               "--dst-prefix=b/", "--output-indicator-new=>", base)
    name, number = "", 0
    for line in diff.split("\n"):
        if line.startswith("+++ b/"):
            name = line.removeprefix("+++ b/").rstrip("\t")
        elif hunk := HUNK.match(line):
            number = int(hunk[1])
        elif line.startswith(">"):
            if not NOT_CODE.match(line[1:]):
                changed.setdefault(name, []).append(number)
            number += 1
        elif line.startswith("-") and name.endswith(".py"):
            changed.setdefault(name, [])  # Deleting a line of Python can leave a name undefined or an import unused.
        elif line.startswith("diff --git"):
            name, number = "", 0
    return changed | whole_files(root, "--others", "--exclude-standard")


def touched_files(root: pathlib.Path, base: str) -> list[str]:
    """Returns every file that differs from `base` in any way. A file that has moved appears under both names."""
    tracked = git(root, "diff", "--name-only", "--no-renames", "-z", base).split("\0")[:-1]
    return [*tracked, *whole_files(root, "--others", "--exclude-standard")]


def whole_files(root: pathlib.Path, *selection: str) -> dict[str, list[int]]:
    """Maps the files that `git ls-files` selects to all of their lines."""
    names = [name for name in git(root, "ls-files", "-z", *selection).split("\0") if (root / name).is_file()]
    return {name: list(range(1, (root / name).read_bytes().count(b"\n") + 2)) for name in names}
