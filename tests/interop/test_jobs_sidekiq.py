"""Sidekiq goes through a failover with scheduled and retried jobs.

Sidekiq takes a job off its queue before it runs it, so what is on its way to a worker's thread when the primary dies is lost,
and one job that was due and on its way from the schedule to the queue. No other job is, and none runs twice.
"""

import pathlib

import jobs
from harness import Group

THREADS = 5
PROGRAM = pathlib.Path(__file__).with_name("jobs_sidekiq.rb")


def test_jobs_survive_a_failover(space):
    group = Group(space, down_after_ms=1000)
    count = jobs.COUNT // 20

    def program(name, *argv):
        return jobs.Program(space, name, argv, env=jobs.environment(group))

    worker = program("work", "sidekiq", "-r", PROGRAM, "-c", THREADS)
    producer = program("add", "ruby", PROGRAM, "add", count)
    jobs.wait_for([worker], "runs", count // 4)
    failover = jobs.Failover(group)
    producer.finish()
    seen = program("look", "ruby", PROGRAM, "look").finish().found("look")[0]
    jobs.check(producer.added, [worker], failover, lost=THREADS + 1)
    assert seen["processes"] == 1 and seen["dead"] == 0
    assert seen["processed"] > count // 4 and seen["today"] == seen["processed"] and seen["failed"] > count // 20
    assert worker.process.stop(20) == 0
