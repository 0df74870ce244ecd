"""The CPU time that stays on the main thread, and throughput by the number of I/O threads or of proxies."""

import concurrent.futures
import contextlib
import functools
import itertools
import os
import subprocess
import time
from collections.abc import Iterator

import deployed
import machine
from bench import Bench
from clients import load_anew
from replicated import ReplicatedGroup
from replication_costs import DOWN_AFTER_MS
from servers import Server
from works import GET, SET

THREADS, CLIENTS = 4, 200
MAIN_THREAD_WORKS = {f"SET, `io-threads {THREADS}`": 1, f"SET, `io-threads {THREADS}`, pipeline 10": 10}  # and their pipelines
BACKLOG_WORKS = {f"{work}, with a backlog": pipeline for work, pipeline in MAIN_THREAD_WORKS.items()}
SCALING_WORKS = (("GET", GET.command, 1), ("SET", SET.command, 1), ("SET, pipeline 10", SET.command, 10))  # with their pipelines
LOAD_LIMIT = 0.9  # A load generator that is busier than this may be what limits the throughput.


def with_threads(count: int) -> dict[str, str | int]:
    """Older servers read on their threads only if they are told to."""
    return {"io_threads": count, "io_threads_do_reads": "yes"}


def main_thread(bench: Bench) -> None:
    """One thread executes all commands, so its time per request limits a server that has cores to spare."""
    with bench.paused_servers(bench.fill, cores=machine.ALL_CORES, load_cores=machine.ALL_CORES, **with_threads(THREADS)) as servers:

        def measure(works: dict[str, int]) -> None:
            for work, pipeline in works.items():
                bench.take_turns(work, servers, functools.partial(measure_main_thread, bench, work, pipeline), pieces=bench.split)

        measure(MAIN_THREAD_WORKS)
        with backlog(servers):
            measure(BACKLOG_WORKS)


@contextlib.contextmanager
def backlog(servers: list[Server]) -> Iterator[None]:
    """Makes requests queue up for the main threads, as they do at a server's limit: each shares its core with a busy loop, which
    it cannot preempt. The other threads and the load stay on the other core from now on."""
    for server in servers:
        server.load_cores = {machine.LOAD_CORE}
        for thread in map(int, os.listdir(f"/proc/{server.pid}/task")):
            os.sched_setaffinity(thread, {machine.SERVER_CORE} if thread == server.pid else server.load_cores)
        os.sched_setscheduler(server.pid, os.SCHED_BATCH, os.sched_param(0))
    loop = "while kill -0 $PPID; do :; done"
    with subprocess.Popen(["sh", "-c", loop], preexec_fn=machine.pinned_to({machine.SERVER_CORE})) as busy:
        try:
            yield
        finally:
            busy.kill()


def measure_main_thread(bench: Bench, work: str, pipeline: int, server: Server, piece: int) -> None:
    def counters() -> tuple[float, ...]:
        commands = int(server.info("stats")["total_commands_processed"])
        return commands, machine.main_thread_cpu_seconds(server.pid), machine.cpu_seconds(server.pid)

    shape = {"connections": CLIENTS, "pipeline": pipeline}
    # The counters are read while the load runs, because Valkey activates its threads only under load.
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        running = pool.submit(load_anew, server, SET.command, keys=bench.keys(), **shape, **bench.length(1.5 / bench.split, **shape))
        time.sleep(bench.size(0.7, 0.7, 0) / bench.split)
        before = counters()
        concurrent.futures.wait([running], timeout=bench.size(1 / bench.split, 1 / bench.split, None))
        commands, main, total = (after - earlier for after, earlier in zip(counters(), before))
        figures = running.result()
    bench.record(work, server.make, figures["noise"], piece, main_us=1e6 * main / commands, cpu_us=1e6 * total / commands)


def threads(bench: Bench) -> None:
    """The server gets half of the cores, and each of the others runs a load generator."""
    cores = machine.cores_by_siblings()
    # The load gets the first cores, because bench_load watches those for pauses.
    load_cores, server_cores = cores[: len(cores) // 2], cores[len(cores) // 2 :]
    bench.note(f"The server ran on {len(server_cores)} of {len(cores)} CPUs, and the load on the others.")
    if len(server_cores) == 1:
        bench.note("Two threads share one CPU here. To see them scale, use a machine with at least eight.")
    for count in counts_up_to(len(server_cores)):
        with bench.paused_servers(bench.fill, cores=server_cores, load_cores=load_cores, **with_threads(count)) as servers:
            for name, command, pipeline in SCALING_WORKS:
                work = f"{name}, `io-threads {count}`"
                bench.take_turns(work, servers, lambda server, _: measure_throughput(bench, work, command, pipeline, [server]), pieces=1)


def proxies(bench: Bench) -> None:
    """The load, the proxies, the replicas and the primary each get a quarter of the cores. The peers' clients connect directly."""
    cores = machine.cores_by_siblings()
    share = len(cores) // 4
    if share:
        load_cores, proxy_cores, replica_cores, primary_cores = (cores[part * share : (part + 1) * share] for part in range(4))
    else:
        load_cores, proxy_cores, replica_cores, primary_cores = cores[:1], cores[:1], cores[:1], cores[-1:]
    bench.note(f"The primary ran on {len(primary_cores)} of {len(cores)} CPUs, and the proxies on {len(proxy_cores)}.")
    if share < 2:
        bench.note("Two proxies share one CPU here. To see them scale, use a machine with at least sixteen.")
    options = deployed.OPTIONS | with_threads(min(THREADS, len(primary_cores)))
    for make in bench.in_turn(floor=False):
        with bench.attempt("a group with proxies", make), contextlib.ExitStack() as stack:
            group = ReplicatedGroup(stack, make, 2, make.is_holdfast, primary_cores, replica_cores, load_cores=load_cores, **options)
            group.start_sentinels(DOWN_AFTER_MS)
            group.wait_until_settled()
            bench.fill(group.primary)
            fronts = [] if make.is_holdfast else [group.primary]
            for count in counts_up_to(len(proxy_cores)):
                while make.is_holdfast and len(fronts) < count:
                    fronts.append(group.start_proxy(cores=proxy_cores, load_cores=load_cores))
                for name, command, pipeline in SCALING_WORKS:
                    group.wait_for_replicas()
                    work = f"{name}, {count} {'proxy' if count == 1 else 'proxies'}"
                    measure_throughput(bench, work, command, pipeline, fronts, max(count, len(load_cores)))


def counts_up_to(cores: int) -> list[int]:
    most = min(16, max(2, cores))
    return sorted({count for count in (1, 2, 4, 8) if count < most} | {most})


def measure_throughput(bench: Bench, work: str, command: str, pipeline: int, fronts: list[Server], generators: int = 0) -> None:
    """Spreads the load generators over `fronts`. By default, there is one for each core of the load."""
    make, generators = fronts[0].make, generators or len(fronts[0].load_cores)
    shape = {"connections": max(50, CLIENTS // generators), "pipeline": pipeline}
    one_load = functools.partial(load_anew, keys=bench.keys(), **shape, **bench.length(2, **shape))
    with concurrent.futures.ThreadPoolExecutor(generators) as pool:
        loads = list(pool.map(lambda front: one_load(front, command), itertools.islice(itertools.cycle(fronts), generators)))
    busy = max(figures["load_busy"] for figures in loads)
    if busy > LOAD_LIMIT:
        bench.note(f"The load generators may have limited {make.name} in {work}.")
    bench.record(work, make, 0, per_second=sum(figures["requests_per_second"] for figures in loads), load_busy=busy)
