#!/usr/bin/python3
"""Regenerates the tables in docs/reference from the programs in HOLDFAST_BIN (build/dev/bin) and from their source.

A table follows a line such as `<!-- table: node options -->`. Its first columns are generated. Where the code has no
description, the remaining columns are written by hand in the page: they are preserved, and left empty for a new row.

Options and commands are read from running processes. Some INFO fields and metrics exist only in rare states, and events have
no listing command, so those are read from the source. A name counts as ours if Debian's Redis 7.0 does not have it.
"""

import pathlib
import re
import subprocess
import sys
import urllib.request
from types import SimpleNamespace

import redis

from harness import REDIS, ROOT, Server, Workspace
from proxies import start_proxy

PAGES = ROOT / "docs/reference"
COMMAND = "tests/integration/support/reference.py"
TABLE = re.compile(r"^(<!-- table: (.+) -->\n\|(.+)\|\n\|[-|]+\|\n)((?:\|.*\n)*)", re.M)
LITERALS = r'((?:"(?:[^"\\]|\\.)*"\s*)+)'


def code(text):
    return f"`{text}`" if text else ""


def sources(*directories):
    return [path.read_text() for directory in directories for path in sorted((ROOT / directory).rglob("*"))
            if path.suffix in (".cc", ".h")]


def reply(server, *command):
    """Returns a reply without redis-py's parsing."""
    with server.client() as client:
        client.response_callbacks.clear()
        return client.execute_command(*command)


def as_map(pairs):
    return dict(zip(pairs[::2], pairs[1::2]))


class Redis:
    """The names that Redis 7.0 has."""

    def __init__(self, space):
        self.node = space.node("redis", 'save ""\n', kind=REDIS)
        self.sentinel = space.sentinel("redis-sentinel", kind=REDIS)
        self.options = {*as_map(reply(self.node, "CONFIG", "GET", "*")), "user", "rename-command", "include", "sentinel"}
        # A running Redis does not list its sentinel directives, and shows many INFO fields only in some states.
        self._executable = pathlib.Path(space.binary("node", REDIS)).read_bytes()
        self._fields = {*self.node.info(), *self.sentinel.info(), *map(bytes.decode, re.findall(rb"[\0\n](\w+):", self._executable))}

    def has_directive(self, name):
        return f"{name}\0".encode() in self._executable

    def has_info_field(self, name):
        return name in self._fields


def options(*program):
    """Returns (name, default, description) for each option that `--help ""` lists."""
    text = subprocess.run([*program, "--help", ""], capture_output=True, text=True, check=True).stdout
    return re.findall(r"^(\S+) ?(.*)\n    (.*)", text, re.M)


def node_options(node, theirs):
    def changeable(name):
        try:
            return reply(node, "CONFIG", "SET", name, as_map(reply(node, "CONFIG", "GET", name)).get(name, "")) == "OK"
        except redis.ResponseError:
            return False

    return [(code(name), code(default), "yes" if changeable(name) else "no", description)
            for name, default, description in options(node.argv[0]) if name not in theirs.options]


def sentinel_options(sentinel, theirs, *mode):
    return [(code(name), code(default), description) for name, default, description in options(sentinel.argv[0], *mode)
            if name not in theirs.options]


def option_tables(node, sentinel, theirs):
    """An option that a node and a sentinel describe alike has one row, which also says whether the proxy has it."""
    of_node = {(name, default, description): changeable for name, default, changeable, description in node_options(node, theirs)}
    of_sentinel, of_proxy = sentinel_options(sentinel, theirs), sentinel_options(sentinel, theirs, "--proxy")
    shared = [row for row in of_node if row in of_sentinel]
    return {
        "shared options": [(*row[:2], of_node[row], "yes" if row in of_proxy else "no", row[2]) for row in shared],
        "node options": [(*row[:2], of_node[row], row[2]) for row in of_node if row not in shared],
        "sentinel options": [row for row in of_sentinel if row not in shared],
        "proxy options": [row for row in of_proxy if row not in shared],
    }


def sentinel_directives(theirs):
    names = re.findall(r'^      \{"([a-z-]+)",', (ROOT / "sentinel/state/sentinel_lines.cc").read_text(), re.M)
    return [(code(name),) for name in sorted(names) if not theirs.has_directive(name)]


def command_docs(server):
    """Returns COMMAND DOCS by name, including the subcommands."""
    found = {name: as_map(doc) for name, doc in as_map(reply(server, "COMMAND", "DOCS")).items()}
    for doc in list(found.values()):
        found.update({name: as_map(sub) for name, sub in as_map(doc.get("subcommands", [])).items()})
    return found


def syntax(argument):
    """Formats an argument of COMMAND DOCS in the notation of Redis's documentation."""
    argument = as_map(argument)
    kind, flags = argument["type"], argument.get("flags", [])
    if kind in ("oneof", "block"):
        value = (" | " if kind == "oneof" else " ").join(map(syntax, argument["arguments"]))
    else:
        value = "" if kind == "pure-token" else argument["name"]
    if kind == "oneof" and ("optional" not in flags or "token" in argument):
        value = f"<{value}>"
    text = f"{argument.get('token', '')} {value}".strip()
    if "multiple" in flags:
        text += f" [{text if 'multiple_token' in flags else value} ...]"
    return f"[{text}]" if "optional" in flags else text


def keywords(doc):
    """Returns the keywords among the arguments of a command, in order."""
    found = []
    for argument in map(as_map, doc.get("arguments", [])):
        if "token" in argument or argument["type"] == "pure-token":
            found.append(argument.get("token", argument["name"]).upper())
        found += keywords(argument)
    return list(dict.fromkeys(found))


def command_tables(program, ours, theirs):
    ours, theirs = command_docs(ours), command_docs(theirs)
    added, extended, borrowed = [], [], []
    for name, doc in sorted(ours.items()):
        title = name.upper().replace("|", " ")
        if name not in theirs:
            if "subcommands" not in doc and not name.endswith("|help"):
                usage = code(" ".join([title, *map(syntax, doc.get("arguments", []))]))
                if name.startswith(("json.", "bf.")) or doc["group"] == "hash":
                    borrowed.append((usage,))
                else:
                    added.append((usage, doc["summary"] + "."))
        elif more := [word for word in keywords(doc) if word not in keywords(theirs[name])]:
            extended.append((code(title), ", ".join(map(code, more))))
    found = {f"added {program} commands": added, f"extended {program} commands": extended}
    return found | {f"borrowed {program} commands": borrowed} if borrowed else found


def info_fields(theirs):
    """Finds the fields in format strings such as "name:{}\\r\\n", and in calls such as field("name", value)."""
    names = set()
    for text in sources("common", "node", "sentinel"):
        names.update(re.findall(r'(?:"|\\n)([a-z_0-9]+):(?=\{[^ "\\]*\\r\\n)', text))
        if r'"{}:{}\r\n"' in text:
            names.update(re.findall(r'\b(?:field|line|decimal|percent|bytes)\("([a-z_0-9]+)",', text))
    return [(code(name),) for name in sorted(names) if not theirs.has_info_field(name)]


def metrics(*directories: str) -> list[tuple[str, str, str, str]]:
    """Finds calls such as set.gauge("holdfast_name", "Help.", value, labels)."""
    rows = []
    for text in sources(*directories):
        variables = dict(re.findall(r"Labels (\w+) = (.*?);", text, re.S))
        for kind, name, words, rest in re.findall(rf'\.(gauge|counter|histogram)\(\s*"(holdfast_\w+)",\s*{LITERALS}(.*?)\);', text, re.S):
            labels = re.findall(r'\{"(\w+)",', variables.get(rest.split(",")[-1].strip(), rest))
            rows.append((code(name), kind, ", ".join(map(code, labels)), "".join(re.findall(r'"(.*)"', words))))
        # These are gauges that repeat an INFO field: add("holdfast_name", "Help.", "field").
        rows += [(code(name), "gauge", "", words) for name, words in re.findall(r'\badd\("(holdfast_\w+)",\s*"(.*?)",\s*"\w+"\);', text)]
    return sorted(rows, key=lambda row: row[0].strip("`"))


def proxy_metrics(space, sentinel):
    """A proxy always exports all of its own series, so they are read from a running one."""
    proxy = start_proxy(space, SimpleNamespace(name="group", sentinels=[sentinel]), wait=False)
    with urllib.request.urlopen(f"http://127.0.0.1:{proxy.http_port}/metrics", timeout=20) as response:
        text = response.read().decode()
    families = re.findall(r"^# HELP (holdfast_\w+) (.*)\n# TYPE \1 (\w+)\n(.*)", text, re.M)
    own = [(code(name), kind, ", ".join(code(label) for label in re.findall(r'(\w+)="', sample) if label != "le"), words)
           for name, words, kind, sample in families if name.startswith("holdfast_proxy_")]
    return sorted(own)


def events():
    """Leaves out the events that the page lists as Redis's under the same level."""
    rows = re.findall(r'\{Event::\w+, "(.+)", k(\w+)\}', (ROOT / "sentinel/model/event.cc").read_text())
    of_redis = dict(re.findall(r"^\| ([a-z]+) \| (.*) \|$", (PAGES / "events.md").read_text(), re.M))
    return [(code(name), level.lower()) for name, level in rows if code(name) not in of_redis.get(level.lower(), "")]


def holdfast_commands(sentinel: Server) -> list[tuple[str, str]]:
    """Lists each command of `holdfast` with the options in its help, except those that find the group."""
    def help_of(*command: str) -> str:
        return subprocess.check_output([pathlib.Path(sentinel.argv[0]).with_name("holdfast"), *command, "--help"], text=True)

    def options_of(command: str) -> list[str]:
        return re.findall(r"^  (--\S+)", help_of(*command.split()), re.M)

    common = options_of("doctor")
    return [(code(command), ", ".join(code(option) for option in options_of(command) if option not in common))
            for command in re.findall(r"^  ([a-z]+(?: [a-z]+)?) ", help_of(), re.M)]


def tables(space):
    """Returns the generated columns of every table, by the table's name."""
    theirs, node, sentinel = Redis(space), space.node("node", 'save ""\n'), space.sentinel("sentinel")
    return {
        **option_tables(node, sentinel, theirs),
        "sentinel directives": sentinel_directives(theirs),
        **command_tables("node", node, theirs.node),
        **command_tables("sentinel", sentinel, theirs.sentinel),
        "info fields": info_fields(theirs),
        "shared metrics": metrics("common/metrics"),
        "node metrics": metrics("node/metrics"),
        "sentinel metrics": metrics("sentinel/metrics"),
        "proxy metrics": proxy_metrics(space, sentinel),
        "events": events(),
        "holdfast commands": holdfast_commands(sentinel),
    }


def cells(line):
    return [cell.strip() for cell in re.split(r"(?<!\\)\|", line)[1:-1]]


def regenerate(space):
    """Returns the up-to-date text of every page by its path, and a message for each row that has no description yet."""
    generated, undescribed = tables(space), []

    def fill(page, match):
        head, name, headings, body = match.groups()
        before = {row[0]: row for row in map(cells, body.splitlines())}
        rows = generated.pop(name)
        assert rows, f"found nothing for the table of {name}: {COMMAND} no longer understands the code"
        for row in rows:
            row = [cell.replace("|", r"\|") for cell in row]
            by_hand = before.get(row[0], [""] * len(headings.split("|")))[len(row):]
            if not all(by_hand):
                undescribed.append(f"{page.relative_to(ROOT)}: fill in the empty cells of {row[0]}")
            head += f"| {' | '.join(row + by_hand)} |\n"
        return head

    pages = {page: TABLE.sub(lambda match: fill(page, match), page.read_text()) for page in sorted(PAGES.glob("*.md"))}
    assert not generated, f"no page has the tables {list(generated)}"
    return pages, undescribed


def main():
    with Workspace() as space:
        pages, undescribed = regenerate(space)
    for page, text in pages.items():
        if text != page.read_text():
            page.write_text(text)
            print(f"Updated {page.relative_to(ROOT)}")
    for message in undescribed:
        print(message)
    return 1 if undescribed else 0


if __name__ == "__main__":
    sys.exit(main())
