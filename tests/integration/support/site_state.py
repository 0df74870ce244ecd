"""Reads a node's term ends from a snapshot, as docs/formats/site-state.md describes them."""

import io

from harness import Server, poll
from sites import call

HAS_TERM_ENDS = 2


class Fields(io.BytesIO):
    def number(self) -> int:
        byte = self.read(1)[0]
        return byte if byte < 128 else byte - 128 + 128 * self.number()

    def word(self) -> int:
        return int.from_bytes(self.read(8), "little")

    def string(self) -> bytes:
        return self.read(self.number())

    def row(self, layout: str) -> list:
        """Reads a number, word or string for each letter."""
        return [{"n": self.number, "w": self.word, "s": self.string}[letter]() for letter in layout]

    def rows(self, layout: str) -> list[list]:
        return [self.row(layout) for _ in range(self.number())]


def term_ends(node: Server) -> list[list[int]]:
    """Makes the node save its RDB file, and returns the fields of each term end in it, oldest first."""
    call(node, "CONFIG", "SET", "rdbcompression", "no")
    poll(lambda: call(node, "SAVE"), 30, "no other snapshot is running")
    call(node, "CONFIG", "SET", "rdbcompression", "yes")
    value = (node.folder / "dump.rdb").read_bytes().partition(b"\xfa\x0dholdfast-site")[2]
    assert value[0] >> 6 == 1, "the value begins with a length of two bytes"
    state = Fields(value[2:])
    state.row("nws")  # the format, the dataset ID and the site name
    state.rows("snnnwnnwn")  # the reports
    state.row("nnn")  # the rounds and the clock
    state.rows("nw")  # the starts of the unsettled rounds
    state.rows("wn")  # the reported views
    state.row("nnw")  # the settled time, and the last term that began a round
    return state.rows("nwwnnn") if state.number() & HAS_TERM_ENDS else []
