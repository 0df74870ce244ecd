"""Every `excuse("name")` of a simulator is explained in the `excuses.txt` of its directory, and those lists only shrink.

A line of such a file is `name: One sentence on what passes unnoticed.` Names consist of lowercase letters, digits and underscores.
"""

import pathlib
import re
from collections.abc import Iterator

# The number of names in all lists together. Lower it when you remove one. Instead of adding one, fix the product.
MOST = 53


def breaches(root: pathlib.Path, most: int = MOST) -> Iterator[str]:
    names: set[str] = set()
    for directory in sorted(path for path in (root / "tests/simulation").iterdir() if path.is_dir() and path.name != "kit"):
        listing = directory / "excuses.txt"
        unused: dict[str, str] = {}
        for number, line in enumerate(listing.read_text().splitlines() if listing.exists() else [], 1):
            where = f"{listing.relative_to(root)}:{number}"
            if not (entry := re.fullmatch(r"([a-z0-9_]+): \S.*\.", line)):
                yield f"{where}: expected `name: One sentence on what passes unnoticed.`"
                continue
            if entry[1] in names:
                yield f"{where}: the name {entry[1]} is already taken"
            names.add(entry[1])
            unused[entry[1]] = where
        listed = set(unused)
        for source in sorted(path for path in directory.iterdir() if path.suffix in (".h", ".cc")):
            text = re.sub(r"//.*", "", source.read_text())
            for call in re.finditer(r'\bexcuse\(\s*(?:"(\w+)"\s*\))?', text):
                unused.pop(call[1], None)
                if call[1] not in listed:
                    number = text.count("\n", 0, call.start()) + 1
                    yield f"{source.relative_to(root)}:{number}: an excuse needs a literal name that {listing.relative_to(root)} lists"
        for name, where in unused.items():
            yield f"{where}: nothing uses the excuse {name}, so delete it and lower MOST in tests/tidy/excuses.py"
    if len(names) > most:
        yield f"tests/tidy/excuses.py:1: the simulators have {len(names)} excuses, but may have only {most}"
