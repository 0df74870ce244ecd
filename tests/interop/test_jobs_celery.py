"""Celery goes through a failover with chords, retries and delayed jobs.

Celery takes a job from its queue, and notes a moment later that it has it. So each worker may lose one job when the primary
dies, and its chord with it. A chord is lost, too, if one of its parts ends just then, which each of a worker's processes can
do once. What was taken, noted and not finished (`task_acks_late`) is run again.
"""

import sys

import pytest

import jobs
from harness import Group

PROCESSES = 2


@pytest.mark.parametrize("strict", jobs.MODES)
def test_jobs_survive_a_failover(space, strict):
    group = Group(space, strict=strict, down_after_ms=1000)
    count = jobs.COUNT // 100

    def program(name, *words):
        return jobs.Program(space, name, [sys.executable, "-m", *words], env=jobs.environment(group))

    # With mingle, a worker sometimes stops taking jobs after it has reconnected, also to Redis (celery/celery#8030).
    worker = program("work", "celery", "-A", "jobs_celery", "worker", "-c", PROCESSES, "-n", "jobs@test", "-l", "info", "--without-mingle")
    worker.process.wait_log("jobs@test ready", 30)
    producer = program("add", "jobs_celery", "add", count)
    jobs.wait_for([worker], "runs", count // 3)
    failover = jobs.Failover(group)
    producer.finish()
    look = program("look", "jobs_celery", "look", count).finish()
    jobs.check(producer.added, [worker], failover, lost=2 + PROCESSES, recovery=5)
    (unfinished,), (seen,) = look.found("unfinished"), look.found("look")
    assert len(unfinished) <= 2 + PROCESSES
    chords = {f"chord-{first}": sum(range(first + 5, first + 10)) for first in range(0, count, 10)}
    assert seen["chords"] == {name: total for name, total in chords.items() if name not in unfinished}
    assert seen["busy"] == [] and seen["queue"] == "celery"
    assert seen["done"] >= len(worker.runs)
    worker.process.kill()  # told to end, it sometimes waits for the old primary
