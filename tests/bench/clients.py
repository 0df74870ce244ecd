"""bench_load, bench_stall and redis-benchmark, on the cores of the server's load; their figures as dicts."""

import contextlib
import csv
import itertools
import json
import signal
import subprocess

import machine
from servers import BIN, Failure

# bench_stall sets aside each stall in which the machine's host took any time. No host explains a longer one than this.
HOST_MS = 100

_seeds = itertools.count(1)


def load_anew(server, *commands, **options):
    """load() with random numbers of its own: what is written in pieces shall not write the same keys in each."""
    return load(server, *commands, seed=next(_seeds), **options)


def load(server, *commands, others=(), generator=BIN / "bench_load", **options):
    """Runs bench_load to its end; an option is its flag with underscores. Error replies are a Failure. What `others`, more
    servers, use is not noise."""
    flags = [f"--{name.replace('_', '-')}={value}" for name, value in options.items()]
    watch = machine.NoiseWatch([server.pid, *(other.pid for other in others)])
    done = subprocess.run(
        [generator, f"--port={server.port}", f"--server={server.pid}", *flags, *commands],
        capture_output=True, text=True, check=False, preexec_fn=machine.pinned_to(server.load_cores),
    )  # fmt: skip
    if done.returncode != 0:
        raise Failure(f"{server.make.name}: {done.stderr.strip()}")
    figures = json.loads(done.stdout)
    if figures["errors"]:
        raise Failure(f"{server.make.name} answered {figures['first_error']!r} to {commands[0]!r}")
    figures["noise"] = watch.share()
    # Above 1 the load, not the server, is what limits the throughput.
    seconds = max(figures["seconds"], 1e-9)  # A pause of the machine may cover all of a tiny load.
    figures["load_busy"] = figures["load_cpu_seconds"] / seconds
    figures["server_busy"] = figures["server_cpu_seconds"] / seconds
    return figures


def redis_benchmark(server, test, connections, requests, keys):
    """Redis's own load generator; `test` is one of its names, values have the length of bench_load's."""
    watch = machine.NoiseWatch([server.pid])
    done = subprocess.run(
        ["redis-benchmark", "-p", str(server.port), "-c", str(connections), "-n", str(requests), "-r", str(keys), "-d", "64",
         "-t", test, "--csv"],
        capture_output=True, text=True, check=False, preexec_fn=machine.pinned_to(server.load_cores),
    )  # fmt: skip
    rows = list(csv.DictReader(done.stdout.splitlines()))
    if done.returncode != 0 or len(rows) != 1:
        raise Failure(f"{server.make.name}: redis-benchmark: {(done.stderr or done.stdout).strip()}")
    return {
        "requests_per_second": float(rows[0]["rps"]), "p50_us": float(rows[0]["p50_latency_ms"]) * 1000,
        "p99_us": float(rows[0]["p99_latency_ms"]) * 1000, "noise": watch.share(),
    }  # fmt: skip


@contextlib.contextmanager
def pinging(server, interval_us=500, others=()):
    """Pings the server while the body runs; yields a dict that holds the figures after it. Neither what the server uses
    nor what `others`, more servers, use is noise."""
    watch = machine.NoiseWatch([server.pid, *(other.pid for other in others)])
    process = subprocess.Popen(
        [BIN / "bench_stall", str(server.port), str(interval_us), str(server.pid)], stdout=subprocess.PIPE, stderr=subprocess.PIPE,
        text=True, preexec_fn=machine.pinned_to(server.load_cores),
    )  # fmt: skip
    figures = {}
    try:
        process.stdout.readline()  # It prints "ready" once it is connected and handles SIGTERM.
        yield figures
        process.send_signal(signal.SIGTERM)
        output, errors = process.communicate(timeout=150)
    finally:
        if process.poll() is None:
            process.kill()
            process.wait()
    if process.returncode != 0:
        raise Failure(f"{server.make.name}: {errors.strip()}")
    figures.update(json.loads(output))
    figures["longest_ms"] = max([figures["max_ms"], *(stall["ms"] for stall in figures["stolen"] if stall["ms"] > HOST_MS)])
    figures["noise"] = watch.share()
