"""The command blocks of README.md and docs/, run as typed.

A block is run if it has no language or is `sh`. Words behind that say where: "on every host", "on the replicas", "on the
primary" (of that moment), or a place that the test names; else on the first host. The comment `<!-- repeat N on the other host -->` runs the page's Nth
block where it has not run yet.
"""

import re
import shlex
from typing import NamedTuple

from harness import ROOT


class Block(NamedTuple):
    number: int
    place: str  # "", "every host", "the replicas", "the primary", "the other host", or one of the test's own
    text: str


def blocks(page):
    """The page's command blocks in the order in which its reader types them."""
    return _blocks_in((ROOT / page).read_text())


def section(page, heading):
    """The numbers of the blocks under a second-level heading, including its subsections."""
    before, found, rest = (ROOT / page).read_text().partition(f"\n## {heading}\n")
    assert found, f"{page} has no section {heading}"
    earlier = {block.number for block in _blocks_in(before)}
    numbers = {block.number for block in _blocks_in(before + found + rest.partition("\n## ")[0])} - earlier
    assert numbers, f"{page} has no commands under {heading}"
    return numbers


def only_block(page: str, heading: str) -> Block:
    (block,) = (block for block in blocks(page) if block.number in section(page, heading))
    return block


def _blocks_in(text):
    found = []
    pattern = r"^```(?P<language>\w*)(?: on (?P<place>[\w ]+))?\n(?P<text>.*?)^```$|^<!-- repeat (?P<number>\d+) on the other host -->$"
    for match in re.finditer(pattern, text, re.M | re.S):
        if match["number"]:
            again = next(block for block in found if block.number == int(match["number"]))
            found.append(again._replace(place="the other host"))
        elif match["language"] in ("", "sh"):
            number = 1 + max((block.number for block in found), default=0)
            found.append(Block(number, match["place"] or "", match["text"]))
    return found


def follow(page, machines, before=None, password=None, places=None, only=None, values=None, after=None):
    """Types the page's blocks on the machines. `before`: what happens on the first before a block, by its number: commands, or
    a function that returns them. `places`: machines by other places that the page names. `only`: the numbers of the blocks to type.
    `values`: what the reader types in place of the page's examples. `after` is called with each machine that has run a block."""
    assert not password or "`export REDISCLI_AUTH" in (ROOT / page).read_text(), f"{page} does not say what to do with a password"
    login = f"export REDISCLI_AUTH={shlex.quote(password)}\n" if password else ""
    done = {}  # where each block has run
    for block in blocks(page):
        if only and block.number not in only:
            continue
        if before and block.number in before:
            first = before[block.number]
            machines[0].run(login + (first if isinstance(first, str) else first()))
        if block.place in (places or {}):
            chosen = places[block.place]
        elif block.place == "the other host":
            chosen = [m for m in machines if m not in done[block.number]]
        elif block.place in ("the replicas", "the primary"):
            role = "slave" if block.place == "the replicas" else "master"
            chosen = [m for m in machines if f"role:{role}" in m.run(f"{login}redis-cli info replication")]
        else:
            chosen = machines if block.place == "every host" else machines[:1]
        assert chosen, f"{page}: nowhere to run this on {block.place}:\n{block.text}"
        text = block.text
        for example, value in (values or {}).items():
            text = text.replace(example, value)
        for machine in chosen:
            machine.run(login + text)
            if after:
                after(machine)
        done.setdefault(block.number, []).extend(chosen)
