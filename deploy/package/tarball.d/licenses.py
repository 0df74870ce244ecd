"""Collects the licences of libstdc++ and of the Debian packages whose files the tarball contains."""

import re
import shutil
from collections.abc import Iterable
from pathlib import Path

from tools import PackError, run

COMMON_LICENSES = Path("/usr/share/common-licenses")
INTRODUCTION = """\
This tarball contains code from the Debian 12 packages below. PACKAGE.txt has the copyright notices and licences of each.
Where it refers to /usr/share/common-licenses, the full text is in common-licenses/ here.
On Debian, `apt-get source SOURCE=VERSION` downloads a package's source code.

The lists of libraries and search paths in the binaries were changed with patchelf. libstdc++ comes from the compiler
instead of a package; see libstdc++.txt.

PACKAGE SOURCE=VERSION
"""


def _package_of(file: Path) -> str:
    # dpkg knows some of the files in /usr/lib by their path in /lib.
    pattern = "*" + str(file.resolve()).removeprefix("/usr")
    try:
        return run("dpkg-query", "--search", pattern).splitlines()[-1].rpartition(": ")[0]
    except PackError:
        raise PackError(f"{file} belongs to no Debian package, so its licence is unknown.") from None


def add_licenses(originals: Iterable[Path], directory: Path) -> None:
    """Writes the licences that cover these files of the system to the directory, along with an index."""
    (directory / "common-licenses").mkdir(parents=True)
    index = INTRODUCTION
    for package in sorted({_package_of(file) for file in originals if file.name != "libstdc++.so.6"}):
        name = package.partition(":")[0]
        notice = Path("/usr/share/doc", name, "copyright")
        if not notice.exists():
            raise PackError(f"{notice} is missing. Reinstall {name} with its documentation.")
        shutil.copyfile(notice, directory / f"{name}.txt")
        for text in re.findall(r"common-licenses/([\w.-]*\w)", notice.read_text(errors="replace")):
            shutil.copyfile(COMMON_LICENSES / text, directory / "common-licenses" / text)
        index += run("dpkg-query", "--show", "--showformat=${Package} ${source:Package}=${source:Version}\n", package)
    paragraphs = (Path(__file__).parents[1] / "copyright").read_text().split("\n\n")
    (directory / "libstdc++.txt").write_text(next(text for text in paragraphs if "libstdc++" in text).partition("\n")[2])
    shutil.copyfile(COMMON_LICENSES / "GPL-3", directory / "common-licenses/GPL-3")
    (directory / "README.txt").write_text(index)
