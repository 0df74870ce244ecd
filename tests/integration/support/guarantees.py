"""Reads the tests and events that docs/operating/guarantees.md cites.

`guarantees.py <JUnit report>...` exits with 1 unless each of them has a case that passed in one of those reports.
"""

import pathlib
import re
import sys
import xml.etree.ElementTree
from collections.abc import Iterator

PAGE = (pathlib.Path(__file__).resolve().parents[3] / "docs/operating/guarantees.md").read_text()
EVENT_TEST = "test_an_event_violates_no_invariant"


def rows(page: str) -> Iterator[tuple[str, list[str], list[str]]]:
    """Yields each row's subject, its promise for each mode, and the names that its comment cites."""
    for line in re.findall(r"^\| (?!Event \|)(.*) \|$", page, re.M):
        cells, _, comment = line.partition(" <!--")
        subject, *promises = cells.split(" | ")
        yield subject, promises, re.findall(r"\w+", comment)


def cited() -> set[str]:
    return {name for _, _, names in rows(PAGE) for name in names}


def passed(report: str) -> Iterator[str]:
    for case in xml.etree.ElementTree.parse(report).iter("testcase"):
        if not any(child.tag in ("skipped", "failure", "error") for child in case):
            function, _, parameters = case.get("name", "").partition("[")
            yield parameters.partition("-")[0] if function == EVENT_TEST else function


def main(reports: list[str]) -> int:
    unproven = cited().difference(*map(passed, reports))
    for name in sorted(unproven):
        print(f"guarantees.md cites {name}, which failed, was skipped or did not run.")
    print(f"{len(cited()) - len(unproven)} of {len(cited())} cited tests and events passed.")
    return 1 if unproven or not cited() else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
