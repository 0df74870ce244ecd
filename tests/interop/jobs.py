"""What the tests of job libraries share: programs that use a library, a failover in their middle, and the account of the jobs.

A program (jobs_*) prints a JSON line {"event": ..., "id": ..., "at": milliseconds} for each event; other lines are its log:
    added   a job that the library has taken
    run     the job's code begins; another attempt at a job that failed has another id
    done    the server has told the library that it noted the job's end
    error   what the library reported

Replication is asynchronous: a primary that dies may take along what it acknowledged last. `Failover` says from when on that
is so, and `check` holds the library's promises against it. In strict mode it takes nothing along. HOLDFAST_JOBS changes how
many jobs there are.
"""

import json
import os
import time

import pytest

from harness import poll

COUNT = int(os.environ.get("HOLDFAST_JOBS", "10000"))  # slower libraries take a part of them
PATIENCE = 180 * max(1, COUNT / 10000)
MODES = [pytest.param(False, id="plain"), pytest.param(True, id="strict", marks=pytest.mark.ours)]  # for `strict`
TICKS = 40


class Program:
    """One process that uses a library; its events are read as they come."""

    def __init__(self, space, name, argv, **popen):
        self.process = space.run(name, argv, **popen)
        self.runs, self.done, self.added, self.others = {}, {}, {}, []
        self._read = 0

    def update(self):
        with open(self.process.log_path, "rb") as file:
            file.seek(self._read)
            text = file.read()
        text = text[: text.rfind(b"\n") + 1]
        self._read += len(text)
        for line in text.splitlines():
            if not line.startswith(b'{"event'):
                continue
            one = json.loads(line)
            if one["event"] == "run":
                self.runs.setdefault(one["id"], []).append(one["at"])
            elif one["event"] in ("added", "done"):
                getattr(self, one["event"]).setdefault(one["id"], one["at"])
            else:
                self.others.append(one)
        return self

    def found(self, event):
        """What the other events of that name say."""
        return [one["id"] for one in self.update().others if one["event"] == event]

    def finish(self, seconds=PATIENCE):
        """Waits for the end of a program that ends by itself."""
        code = self.process.wait_exit(seconds)
        assert code == 0, f"{self.process.name} ended with {code}:\n{self.process.log()[-3000:]}"
        return self.update()


class Failover:
    """Kills the primary of a group with SIGKILL, and waits for the next one.

    What was acknowledged before `settled` is at both replicas, and must survive; in strict mode all that was acknowledged.
    From `over` on all is as usual.
    """

    def __init__(self, group):
        old, self.strict = group.primary, group.strict
        with old.client() as client:
            self.settled = time.time() * 1000
            if not self.strict:
                client.set("settled", 1)
                assert client.wait(2, 10_000) == 2
            old.kill()
        group.primary = group.wait_new_primary(old)
        self.over = time.time() * 1000


def environment(group):
    """For a program: where its group is, and the programs beside this file as Python's modules."""
    return {"HOLDFAST_GROUP": " ".join([group.name, *[str(s.port) for s in group.sentinels]]), "PYTHONPATH": os.path.dirname(__file__)}


def attempt_before(job):
    """The id of the attempt that this one retries, or None."""
    name, _, attempt = str(job).rpartition("/")
    return f"{name}/{int(attempt) - 1}" if name and attempt.isdigit() else None


def check(added, workers, failover, lost=0, recovery=0):
    """Each job that was added has run, but for those that the dying primary may have taken along, and `lost` that the library may lose.

    No job has run twice, unless it was sent when the primary died, so that the library did not know whether it arrived; or it began
    before the failover was over, and the replicas did not know yet that it was done. `recovery` is how many seconds after a
    failover the library needs to find out what became of its jobs. A failing job that runs twice is also retried twice, so an
    attempt with the id "<job>/<n>" may run as often as attempt n - 1.
    """
    runs, done = {}, {}
    for worker in workers:
        worker.update()
        done |= worker.done
        for job, times in worker.runs.items():
            runs.setdefault(job, []).extend(times)
    missing = {job: at for job, at in added.items() if job not in runs}
    certain = [job for job, at in missing.items() if failover.strict or not failover.settled <= at <= failover.over]
    twice = {job: sorted(times) for job, times in runs.items() if len(times) > max(1, len(runs.get(attempt_before(job), [])))}
    over = failover.over + recovery * 1000
    wrong = {job: times for job, times in twice.items() if not failover.settled <= added.get(job, 0) <= over
             and (times[0] > over or done.get(job, over) < failover.settled)}
    print(f"{len(added)} jobs added, {len(missing)} lost, {len(twice)} run again")
    assert len(certain) <= lost, f"lost: {missing}; settled {failover.settled:.0f}, over {failover.over:.0f}"
    assert not wrong, f"run again without need: {wrong}; settled {failover.settled:.0f}, over {failover.over:.0f}"


def wait_for(programs, event, count, seconds=PATIENCE):
    """Until the programs have reported so many `runs`, `done` or `added` jobs together."""
    poll(lambda: sum(len(getattr(one.update(), event)) for one in programs) >= count, seconds, f"{count} jobs {event}", 0.05)
