"""Measures the CPU time of processes, for the tests of what the proxy costs."""

import contextlib
import os
import time

MEASURES = "HOLDFAST_PROXY_ROUNDS" in os.environ
ROUNDS = int(os.environ.get("HOLDFAST_PROXY_ROUNDS", "1"))


def pin(process, core):
    for thread in os.listdir(f"/proc/{process.pid}/task"):
        with contextlib.suppress(ProcessLookupError):
            os.sched_setaffinity(int(thread), {core})


def cpu_us(process):
    """Reads the CPU-time clock of the process, which covers all of its threads."""
    return time.clock_gettime((~process.pid << 3) | 2) * 1e6
