"""The most that the product, its failover core and the manual may measure.

Lower a ceiling when you delete something. Raise one only in a commit of its own that says why, and never compress code or drop comments
in order to fit.
"""

import dataclasses
import pathlib
from collections.abc import Iterable, Iterator


@dataclasses.dataclass(frozen=True)
class Ceiling:
    name: str
    directories: tuple[str, ...]
    suffixes: tuple[str, ...]
    unit: str
    most: int

    def size(self, root: pathlib.Path) -> int:
        paths = (path for directory in self.directories for path in (root / directory).rglob("*") if path.suffix in self.suffixes)
        split = bytes.split if self.unit == "words" else bytes.splitlines
        return sum(len(split(path.read_bytes())) for path in paths)


CPP = (".h", ".cc")
CEILINGS = (
    Ceiling("the product", ("common", "node", "sentinel"), CPP, "lines", 212_480),
    Ceiling("the failover core", ("common/quorum", "node/role", "node/strict", "sentinel/core", "sentinel/state"), CPP, "lines", 26_770),
    Ceiling("the manual", ("docs",), (".md",), "words", 81_520),
)


def breaches(root: pathlib.Path, ceilings: Iterable[Ceiling] = CEILINGS) -> Iterator[str]:
    for ceiling in ceilings:
        if (size := ceiling.size(root)) > ceiling.most:
            yield f"tests/tidy/ceilings.py:1: {ceiling.name} has {size:,} {ceiling.unit}, but its ceiling is {ceiling.most:,}"
