#!/usr/bin/python3
"""Transcripts of servers, in tests/unit/node/commands/transcripts: commands, and what the server named there answered.

  > SET a 1
  +OK|

A reply is its RESP text with | for CR LF. Empty lines and comments are kept. A command `NEW` empties the server.
`transcripts.py PORT FILE` writes the file anew, with the answers of the server at this port of 127.0.0.1.
"""

import pathlib
import shlex
import sys

from differential import Bare

FOLDER = pathlib.Path(__file__).parents[2] / "unit/node/commands/transcripts"


def words(line):
    return [word.encode("latin-1").decode("unicode_escape").encode("latin-1") for word in shlex.split(line)]


def text(reply):
    """The RESP text of a reply as Bare reads it."""
    kind, *rest = reply
    if not rest:
        return "*-1|" if kind == "*" else "$-1|"
    if kind in "$=":
        return f"{kind}{len(rest[0])}|{rest[0].decode('latin-1')}|"
    if kind in "*~>":
        return f"{kind}{len(rest[0])}|" + "".join(text(item) for item in rest[0])
    if kind == "%":
        return f"%{len(rest[0])}|" + "".join(text(key) + text(value) for key, value in rest[0])
    return f"{kind}{rest[0].decode('latin-1')}|"


def commands(path):
    return [line[2:] for line in path.read_text().splitlines() if line.startswith("> ")]


def answer(client, line):
    """What the server answers to a line of a transcript."""
    if line == "NEW":
        client.call("FLUSHALL")
        return "+OK|"
    return text(client.call(*words(line)))


def renew(port, path):
    client = Bare(port)
    out = []
    for line in path.read_text().splitlines():
        if line.startswith("> "):
            out += [line, answer(client, line[2:])]
        elif not line or line.startswith("#"):
            out.append(line)
    path.write_text("\n".join(out) + "\n")


if __name__ == "__main__":
    renew(int(sys.argv[1]), pathlib.Path(sys.argv[2]))
