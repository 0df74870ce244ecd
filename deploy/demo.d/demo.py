"""Shows failovers of Holdfast beside those of Redis or Valkey. deploy/demo and the tarball's holdfast-demo run it.

The files in this directory must work with Python 3.9, which RHEL 9 has.
"""

from __future__ import annotations

import argparse
import os
import pathlib
import shutil
import signal
import sys
import tempfile

import redis

import recommended_files
from group import PHASES, Fault, Group, Outcome
from products import holdfast_in, installed_peer
from servers import DemoError
from two_sites import TwoSites


def print_table(title: str, columns: dict[str, dict[str, str]]) -> None:
    """Prints a column for each product."""
    print(f"\n{title:52s}" + "".join(f"{product:>14s}" for product in columns))
    for row in next(iter(columns.values())):
        print(f"  {row:50s}" + "".join(f"{cells[row]:>14s}" for cells in columns.values()), flush=True)


def cells_of(outcome: Outcome) -> dict[str, str]:
    phases = outcome.phases
    return {
        "writes unavailable for": f"{outcome.standstill:.2f} s",
        **{f"  {meaning} after": f"{phases[event]:.2f} s" if event in phases else "-" for event, meaning in PHASES.items()},
        "errors seen by clients": str(outcome.errors),
        "writes applied twice": str(outcome.duplicated),
        "acknowledged writes lost": f"{outcome.lost} of {outcome.acknowledged}",
    }


def compare(fault: Fault, holdfast: Group, other: Group | None) -> None:
    """Applies the fault to both groups. Afterwards, Holdfast's group is complete again, and the other one has stopped."""
    holdfast.wait_settled()
    outcome, old = holdfast.fail_over(fault)
    columns = {holdfast.product.name: cells_of(outcome)}
    if other:
        other.wait_settled()
        columns[other.product.name] = cells_of(other.fail_over(fault)[0])
        other.stop()
    print_table(fault.value, columns)
    took, keys = holdfast.bring_back(old)
    print(f"  Holdfast's old primary is back: a replica after {took:.1f} s, with the same {keys} keys as the new primary.", flush=True)


def show(folder: pathlib.Path, binaries: pathlib.Path, groups: list[Group | TwoSites], interactive: bool) -> None:
    """Starts the groups, which the caller stops."""
    holdfast, peer = Group(folder / "holdfast", holdfast_in(binaries)), installed_peer()
    # A new group for each fault is quicker than waiting for Redis's sentinels to take an old primary back.
    others = {fault: Group(folder / f"{peer.name}-{fault.name}".lower(), peer) for fault in Fault} if peer else {}
    for group in (holdfast, *others.values()):
        groups.append(group)
        group.start()
    print("A primary crashes while clients write, and then a primary's host falls silent. This takes about 25 s.")
    print(f"Holdfast runs the files in {recommended_files.DIRECTORY}, on loopback and without passwords.")
    if not peer:
        print("Neither Redis nor Valkey is installed, so Holdfast runs alone. Install one of them to see a comparison.")
    print(f"Live: http://127.0.0.1:{holdfast.page_port}/", flush=True)
    holdfast.wait_settled()
    print_table("Settings", {group.product.name: group.settings() for group in (holdfast, *others.values())})
    for fault in Fault:
        compare(fault, holdfast, others.get(fault))
    while interactive:
        print(f"\nConfig files and logs, until the demo ends: {holdfast.folder}")
        input("Press Enter to kill the primary again and watch the live page, or Ctrl-C to stop.\n")
        compare(Fault.CRASH, holdfast, None)


def main() -> int:
    parser = argparse.ArgumentParser(prog="holdfast-demo", description="Makes primaries fail under load, and reports what clients saw.")
    parser.add_argument("--script", action="store_true", help="exit after the results, instead of offering to repeat")
    parser.add_argument("--sites", action="store_true", help="partition two active-active sites instead, and show them converge")
    arguments = parser.parse_args()
    interactive = not arguments.script and sys.stdin.isatty()
    signal.signal(signal.SIGINT, signal.default_int_handler)  # a shell's background jobs start with it ignored
    for fatal in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(fatal, lambda *_: sys.exit(1))
    folder = pathlib.Path(tempfile.mkdtemp(prefix="holdfast-demo-"))
    groups: list[Group | TwoSites] = []
    try:
        binaries = pathlib.Path(os.environ["HOLDFAST_BIN"]).resolve()
        if arguments.sites:
            sites = TwoSites(folder, holdfast_in(binaries))
            groups.append(sites)
            sites.show(interactive)
        else:
            show(folder, binaries, groups, interactive)
        return 0
    except (DemoError, redis.exceptions.RedisError, OSError) as error:
        print(f"the demo failed: {error}", file=sys.stderr)
        for server in [server for group in groups for server in group.servers()]:
            print(f"--- {server.log}\n{server.log.read_text(errors='replace')[-1500:]}", file=sys.stderr)
        return 1
    except (KeyboardInterrupt, EOFError):
        print()
        return 0 if interactive else 1
    finally:
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            signal.signal(number, signal.SIG_IGN)  # let nothing interrupt the cleaning up
        for group in groups:
            group.stop()
        shutil.rmtree(folder, ignore_errors=True)


if __name__ == "__main__":
    sys.exit(main())
