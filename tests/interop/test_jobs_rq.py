"""RQ goes through a failover with retried jobs, and jobs that depend on others.

RQ takes a job off its queue before it notes who runs it: each worker may lose one job when the primary dies, and what depends
on it.
"""

import os
import re
import subprocess
import sys

import jobs
from harness import Group


def test_jobs_survive_a_failover(space):
    group = Group(space, down_after_ms=1000)
    count = jobs.COUNT // 500

    def program(*words):
        return jobs.Program(space, words[0], [sys.executable, "-m", "jobs_rq", *words], env=jobs.environment(group))

    worker, producer = program("work"), program("add", count)
    jobs.wait_for([worker], "runs", count // 4)
    failover = jobs.Failover(group)
    producer.finish()
    seen = program("look").finish().found("look")[0]
    assert seen["failed"] == [] and seen["finished"] >= count - 2
    info = subprocess.check_output(["rq", "info", "-c", "jobs_rq", "--raw"], env={**os.environ, **jobs.environment(group)}, text=True)
    assert re.search(r"^queue default 0\b", info, re.M) and re.search(r"idle default\b", info), info
    assert worker.process.stop(20) == 0
    jobs.check(producer.added, [worker], failover, lost=2)
