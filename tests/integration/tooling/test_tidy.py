"""The tidy rule `private` tells a library's internals from other code, and the rules `ceilings` and `excuses` notice growth."""

import pathlib
import sys

import pytest

import harness

sys.path.insert(0, str(harness.ROOT / "tests/tidy"))

import ceilings  # noqa: E402
import check  # noqa: E402
import excuses  # noqa: E402

pytestmark = pytest.mark.ours


@pytest.fixture
def breaches(tmp_path, monkeypatch):
    def of(line):
        (tmp_path / "a.cc").write_text(f"\n{line}\n")
        return list(check.check_private())

    monkeypatch.setattr(check, "ROOT", tmp_path)
    monkeypatch.setattr(check, "tracked_files", lambda: [tmp_path / "a.cc"])
    return of


@pytest.mark.parametrize("line", [
    "#include <boost/asio/detail/scheduler.hpp>", '#include "boost/asio/impl/io_context.hpp"', "#  include <bits/stdc++.h>",
    "::boost::uuids::detail::sha1 hash;", "using namespace fmt::detail;", "namespace boost::asio::detail {", "std::__detail::_Node n;",
    "namespace inner = asio::detail;",
])
def test_a_librarys_internals_are_reported(breaches, line):
    (breach,) = breaches(line)
    assert breach.startswith("a.cc:2: ")


@pytest.mark.parametrize("line", [
    "#include <boost/asio/io_context.hpp>", "#include <bitset>", '#include "node/commands/bits/bits.h"', "detail::DomainClock clock;",
    "holdfast::net::detail::Queue queue;", "// fmt::detail::buffer is private.", "auto member = &Event::detail;",
])
def test_other_code_is_accepted(breaches, line):
    assert breaches(line) == []


@pytest.mark.parametrize("unit, size", [("lines", 3), ("words", 5)])
def test_a_ceiling_counts_all_matching_files_below_its_directories(tmp_path: pathlib.Path, unit: str, size: int) -> None:
    (tmp_path / "docs/guides").mkdir(parents=True)
    for name, text in {"docs/a.md": "one two\n\n", "docs/guides/b.md": "three four five\n", "docs/c.txt": "no\n", "d.md": "no\n"}.items():
        (tmp_path / name).write_text(text)

    def breaches_of(most: int) -> list[str]:
        return list(ceilings.breaches(tmp_path, [ceilings.Ceiling("the manual", ("docs",), (".md",), unit, most)]))

    assert breaches_of(size) == []
    assert breaches_of(size - 1) == [f"tests/tidy/ceilings.py:1: the manual has {size} {unit}, but its ceiling is {size - 1}"]


@pytest.mark.parametrize("listing, code, most, expected", [
    ("late: A write is lost.", 'if (late && excuse("late")) return;  // not excuse(other)', 1, []),
    ("late: A write is lost.", 'excuse("late");', 0, ["have 1 excuses, but may have only 0"]),
    ("late: A write is lost.", "", 1, ["nothing uses the excuse late"]),
    ("late: A write is lost.\nlate: Another is lost.", 'excuse("late");', 2, ["already taken"]),
    ("late", "", 1, ["expected `name: "]),
    ("", 'excuse("late");', 1, ["needs a literal name"]),
    ("", "excuse(name);", 1, ["needs a literal name"]),
])
def test_excuses_match_their_list(tmp_path: pathlib.Path, listing: str, code: str, most: int, expected: list[str]) -> None:
    directory = tmp_path / "tests/simulation/group"
    directory.mkdir(parents=True)
    (directory / "excuses.txt").write_text(listing)
    (directory / "world.cc").write_text(code)
    for breach, text in zip(excuses.breaches(tmp_path, most), expected, strict=True):
        assert text in breach
