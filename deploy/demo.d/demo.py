"""Shows a failover of Holdfast beside one of Redis or Valkey. deploy/demo and the tarball's holdfast-demo run it.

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

from group import DOWN_AFTER_MS, PHASES, Group, Outcome
from products import holdfast_in, installed_peer
from servers import DemoError
from two_sites import TwoSites


def table(outcomes: dict[str, Outcome]) -> str:
    """What happened, a column for each product."""
    wait = DOWN_AFTER_MS / 1000
    rows = {
        "": list(outcomes),
        "writes unavailable for": [f"{o.standstill:.2f} s" for o in outcomes.values()],
        "  the configured wait (down-after)": [f"{wait:.2f} s" for _ in outcomes],
        "  the failover itself": [f"{max(o.standstill - wait, 0):.2f} s" for o in outcomes.values()],
        "errors seen by clients": [str(o.errors) for o in outcomes.values()],
        "writes applied twice": [str(o.duplicated) for o in outcomes.values()],
        "acknowledged writes lost": [f"{o.lost} of {o.acknowledged}" for o in outcomes.values()],
    }
    lines = [f"  {name:36s}" + "".join(f"{cell:>16s}" for cell in cells) for name, cells in rows.items()]
    lines += ["", "  time since the primary was killed"]
    for event, meaning in PHASES.items():
        times = [o.phases.get(event) for o in outcomes.values()]
        cells = "".join(f"{'-' if at is None else f'{at:.2f} s':>16s}" for at in times)
        lines.append(f"  {meaning:36s}{cells}")
    return "\n".join(lines)


def show(folder: pathlib.Path, binaries: pathlib.Path, groups: list[Group | TwoSites], interactive: bool) -> None:
    """Starts the groups, which the caller stops."""
    holdfast = Group(folder, holdfast_in(binaries))
    peer = installed_peer()
    others = [Group(folder, peer)] if peer else []
    compared = [holdfast, *others]
    groups += compared
    for group in compared:
        group.start()
    primaries = " and ".join(f"a {group.product.name} primary" for group in compared)
    print(f"Killing {primaries} while clients write. This takes about 20 s.")
    print("Holdfast's members are joined by name and run in strict mode. Its clients use the proxy and never retry.")
    if peer:
        print(f"The clients of {peer.name} ask the sentinels, and retry after an error.")
    else:
        print("Neither Redis nor Valkey is installed, so Holdfast runs alone. Install one of them to see a comparison.")
    print(f"Live: http://127.0.0.1:{holdfast.page_port}/", flush=True)
    for group in compared:
        group.wait_settled()
    outcome, old = holdfast.fail_over()
    outcomes = {"Holdfast": outcome}
    for other in others:
        outcomes[other.product.name], _ = other.fail_over()
        other.stop()
    print("\n" + table(outcomes))
    while True:
        took, keys = holdfast.bring_back(old)
        print(f"\n  The old primary is back: a replica after {took:.1f} s, with the same {keys} keys as the new primary.", flush=True)
        if not interactive:
            return
        print(f"  Config files and logs, until the demo ends: {holdfast.folder}")
        input("\n  Press Enter to kill the primary again and watch the live page, or Ctrl-C to stop.\n")
        holdfast.wait_settled()
        outcome, old = holdfast.fail_over()
        print(table({"Holdfast": outcome}))


def main() -> int:
    parser = argparse.ArgumentParser(prog="holdfast-demo", description="Kills a primary under load, and reports what its clients saw.")
    parser.add_argument("--script", action="store_true", help="exit after the first failover or partition")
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
