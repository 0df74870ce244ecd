#!/usr/bin/env -S python3 -B
"""Lints changed code, tests included: clang-tidy on the changed lines of C++, and pyflakes on the changed Python files.
It also looks for clashing names in the merged units of the dev build that have changed.

The working tree is compared with the commit in tests/tidy/linted_commit, so a change is linted on every run until a passing run
with --record moves that file past it.

Exits with 1 on any finding, and with 2 if it cannot lint.
"""

import argparse
import os
import pathlib
import shutil
import subprocess
import sys

import changes
import clang_tidy
import lint_record
import merged_names

ROOT = pathlib.Path(__file__).resolve().parents[2]
PYFLAKES = "pyflakes3"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--base", default=os.environ.get("HOLDFAST_LINT_BASE"), metavar="COMMIT", help="compare with this commit")
    parser.add_argument("--all", action="store_true", help="lint the whole product, and all Python")
    parser.add_argument("--record", action="store_true", help="record HEAD as linted if there are no findings")
    parser.add_argument("paths", nargs="*", metavar="PATH", help="only lint files whose paths begin with one of these")
    options = parser.parse_args()
    if options.record and (options.base or options.all or options.paths):
        parser.error("--record has to lint every change, so it cannot be combined with --base, HOLDFAST_LINT_BASE, --all or paths")
    if missing := [program for program in (clang_tidy.PROGRAM, clang_tidy.COMPILER, PYFLAKES) if not shutil.which(program)]:
        parser.error(f"{' and '.join(missing)} not found: run `deploy/install-packages lint`")

    if options.all:
        everything = changes.whole_files(ROOT, "common", "node", "sentinel", "*.py")
        return 0 if lint(everything, list(everything), options.paths) else 1
    if options.base and not changes.ask(ROOT, "rev-parse", "--verify", f"{options.base}^{{commit}}"):
        parser.error(f"{options.base} is not a commit")
    try:
        base = options.base or lint_record.read(ROOT)
        head = lint_record.committed_head(ROOT) if options.record else None
        print(f"Linting the changes since {base}.")
        if not lint(changes.changed_lines(ROOT, base), changes.touched_files(ROOT, base), options.paths):
            return 1
        if head:
            lint_record.advance(ROOT, head)
            print(f"{lint_record.NAME} now names {head[:8]}. Commit that file.")
        else:
            print("There are no findings. Run `tests/tidy/lint.py --record` so that later runs do not repeat this work.")
    except lint_record.Unusable as error:
        parser.error(str(error))
    return 0


def lint(lines: dict[str, list[int]], touched: list[str], prefixes: list[str]) -> bool:
    """Prints the findings on these lines and in the units of the touched files, and returns whether there are none."""
    names = sorted(name for name in lines if name.startswith(tuple(prefixes) or ""))
    cpp = {name: lines[name] for name in names if name.endswith((".cc", ".h"))}
    python = [name for name in names if is_python(ROOT / name)]
    print(f"{len(cpp)} C++ files and {len(python)} Python files:", *cpp, *python, sep="\n  ", flush=True)

    python_clean = not python or subprocess.run([PYFLAKES, *python], cwd=ROOT, check=False).returncode == 0
    cpp_clean = not cpp or clang_tidy.check(ROOT, cpp, clang_tidy.compiler_flags(ROOT))
    leaks = list(merged_names.check(ROOT, [name for name in touched if name.startswith(tuple(prefixes) or "")]))
    for leak in leaks:
        print(leak)
    return python_clean and cpp_clean and not leaks


def is_python(path: pathlib.Path) -> bool:
    first_line = path.read_bytes().partition(b"\n")[0]
    return path.suffix == ".py" or (first_line.startswith(b"#!") and b"python" in first_line)


if __name__ == "__main__":
    sys.exit(main())
