"""Finds the lines of code that a submission changes."""

import pathlib
import re
import subprocess

# Code that is older than this commit was written before the linters ran in CI.
FIRST_BASE = "f3a84cf6"
SUBMISSION_SECONDS = 3 * 3600
# Changing one of these lines does not change the code: blank lines, comments and #include lines of C++.
NOT_CODE = re.compile(r"\s*($|//|#include\b|#pragma once)")
HUNK = re.compile(r"@@ -\S+ \+(\d+)")


class NoBase(Exception):
    """The history does not tell where the submission begins."""


def git(root: pathlib.Path, *arguments: str) -> str:
    command = ["git", "-c", "core.quotePath=false", *arguments]
    return subprocess.run(command, cwd=root, capture_output=True, text=True, errors="replace", check=True).stdout


def ask(root: pathlib.Path, *arguments: str) -> str | None:
    """Like git(), for a question whose answer may be that there is no such commit."""
    try:
        return git(root, *arguments).strip() or None
    except subprocess.CalledProcessError:
        return None


def find_base(root: pathlib.Path, given: str | None = None, first_base: str = FIRST_BASE) -> tuple[str, str]:
    """Returns the commit to compare the working tree with, and the reason for choosing it."""
    head = ask(root, "rev-parse", "HEAD")
    if not head:
        raise NoBase(f"{root} is not a Git checkout")
    if given:
        if commit := ask(root, "rev-parse", "--verify", f"{given}^{{commit}}"):
            return commit, "it was asked for"
        raise NoBase(f"{given} is not a commit")
    fork = ask(root, "merge-base", "HEAD", "@{upstream}")
    if fork and fork != head:
        return fork, "the branch leaves its upstream there"
    began = int(git(root, "log", "-1", "--format=%ct")) - SUBMISSION_SECONDS
    older = ask(root, "rev-list", "-1", "--first-parent", f"--min-age={began}", "HEAD")
    first = ask(root, "merge-base", "HEAD", first_base)
    if first and (not older or ask(root, "merge-base", older, first) == older):
        return first, "older code is not linted"
    if older:
        return older, f"it is the newest commit that is {SUBMISSION_SECONDS // 3600} hours older than HEAD"
    raise NoBase("the history is too short, perhaps because the clone is shallow")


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


def whole_files(root: pathlib.Path, *selection: str) -> dict[str, list[int]]:
    """Maps the files that `git ls-files` selects to all of their lines."""
    names = [name for name in git(root, "ls-files", "-z", *selection).split("\0") if (root / name).is_file()]
    return {name: list(range(1, (root / name).read_bytes().count(b"\n") + 2)) for name in names}
