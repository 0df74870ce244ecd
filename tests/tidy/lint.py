#!/usr/bin/env -S python3 -B
"""Lints changed code, tests included: clang-tidy on the changed lines of C++, and pyflakes on the changed Python files.

The working tree is compared with the first of these commits that exists:
  1. --base, or else HOLDFAST_LINT_BASE;
  2. the commit at which this branch leaves its upstream, if it is ahead of it;
  3. the newest commit that is three hours older than HEAD, but none older than the release f3a84cf6.
The third rule is for CI, whose fresh clone does not show where a submission begins.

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

ROOT = pathlib.Path(__file__).resolve().parents[2]
PYFLAKES = "pyflakes3"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--base", default=os.environ.get("HOLDFAST_LINT_BASE"), metavar="COMMIT", help="compare with this commit")
    parser.add_argument("--all", action="store_true", help="lint the whole product, and all Python")
    parser.add_argument("paths", nargs="*", metavar="PATH", help="only lint files whose paths begin with one of these")
    options = parser.parse_args()
    if missing := [program for program in (clang_tidy.PROGRAM, clang_tidy.COMPILER, PYFLAKES) if not shutil.which(program)]:
        parser.error(f"{' and '.join(missing)} not found: run `deploy/install-packages test`")

    if options.all:
        lines = changes.whole_files(ROOT, "common", "node", "sentinel", "*.py")
    else:
        try:
            base, reason = changes.find_base(ROOT, options.base)
        except changes.NoBase as error:
            parser.error(f"cannot tell what has changed: {error}")
        print(f"Linting the changes since {base[:8]}, because {reason}.")
        lines = changes.changed_lines(ROOT, base)
    names = sorted(name for name in lines if name.startswith(tuple(options.paths) or ""))
    cpp = {name: lines[name] for name in names if name.endswith((".cc", ".h"))}
    python = [name for name in names if is_python(ROOT / name)]
    print(f"{len(cpp)} C++ files and {len(python)} Python files:", *cpp, *python, sep="\n  ", flush=True)

    python_clean = not python or subprocess.run([PYFLAKES, *python], cwd=ROOT, check=False).returncode == 0
    cpp_clean = not cpp or clang_tidy.check(ROOT, cpp, clang_tidy.compiler_flags(ROOT))
    return 0 if python_clean and cpp_clean else 1


def is_python(path: pathlib.Path) -> bool:
    first_line = path.read_bytes().partition(b"\n")[0]
    return path.suffix == ".py" or (first_line.startswith(b"#!") and b"python" in first_line)


if __name__ == "__main__":
    sys.exit(main())
