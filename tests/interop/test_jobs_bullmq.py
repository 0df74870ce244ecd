"""BullMQ goes through a failover with 10,000 jobs: plain, delayed, retried, urgent, repeated ones and flows.

BullMQ promises to run each job at least once, and again only where a worker's lock ran out before it could say that the job
was done. Its jobs are added until a replica has them (WAIT), so none may be lost; in strict mode they are just added.
"""

import pytest

import jobs
from harness import Group
from jobs import TICKS
from node_scripts import both_protocols, node_script


@both_protocols
@pytest.mark.parametrize("strict", jobs.MODES)
def test_no_job_is_lost_in_a_failover(space, strict, resp2):
    count = jobs.COUNT * 3 // 10 if strict else jobs.COUNT
    group = Group(space, strict=strict, down_after_ms=1000)

    def program(role):
        return jobs.Program(space, role, [*node_script("bullmq", "jobs_bullmq.js", resp2), role, count, group.name,
                                          *[s.port for s in group.sentinels]], env={"HOLDFAST_STRICT": "yes"} if strict else {})

    worker, producer = program("work"), program("add")
    jobs.wait_for([worker], "done", count // 3)
    failover = jobs.Failover(group)
    producer.finish()
    seen = program("look").finish().found("look")[0]  # it waits until nothing is left to do
    jobs.check(producer.added, [worker], failover, recovery=7)  # its locks last five seconds, and are looked at each second
    assert len([job for job in worker.runs if job.startswith("repeat:tick")]) == TICKS
    assert seen["counts"] == {"completed": len(producer.added) + TICKS, "failed": 0}
    assert seen["workers"] == 1 and seen["flow"] == 5 and seen["metrics"] >= len(producer.added)
    assert worker.process.stop(20) == 0  # it takes its leave of the server
