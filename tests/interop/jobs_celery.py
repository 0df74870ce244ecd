"""Celery as applications use it, broker and results through Sentinel: `celery -A jobs_celery worker`.

`python3 jobs_celery.py add <count>` sends that many jobs, `... look <count>` waits until nothing is left to do, and asks the
workers what there is to know. HOLDFAST_GROUP has the primary's name and the sentinels' ports. One JSON line for each event
(see jobs.py). With HOLDFAST_URL, it connects to that address instead, with Celery's default transport options.
"""

import json
import os
import sys
import threading
import time

import celery
import celery.result
import redis


class ReentrantPubSub(redis.client.PubSub):
    """redis-py 6.1 deadlocks when a Pub/Sub command reconnects, with any server: it subscribes again while it holds its lock."""

    def __init__(self, *arguments: object, **options: object) -> None:
        super().__init__(*arguments, **options)
        self._lock = threading.RLock()


redis.client.PubSub = ReentrantPubSub

if "HOLDFAST_URL" in os.environ:
    URL, OPTIONS = os.environ["HOLDFAST_URL"], {}
else:
    NAME, *PORTS = os.environ["HOLDFAST_GROUP"].split()
    URL = ";".join(f"sentinel://127.0.0.1:{port}" for port in PORTS)
    OPTIONS = {"master_name": NAME, "retry_policy": {"timeout": 5.0}}

app = celery.Celery("jobs_celery", broker=URL, backend=URL)
app.conf.update(
    broker_transport_options=OPTIONS, result_backend_transport_options=OPTIONS, broker_connection_max_retries=None,
    task_acks_late=True, result_backend_always_retry=bool(OPTIONS), worker_redirect_stdouts=False,
)


def say(event, job):
    sys.stdout.write(json.dumps({"event": event, "id": job, "at": time.time() * 1000}) + "\n")
    sys.stdout.flush()


@app.task(bind=True)
def work(self, number):
    say("run", f"{number}/{self.request.retries}")
    if number % 10 == 2 and self.request.retries < 1:
        raise self.retry(countdown=1)
    return number


@app.task
def total(numbers, first):
    say("run", f"chord-{first}")
    return sum(numbers)


def insist(action):
    """Does it again until it succeeds, as Celery's guide says of errors in sending."""
    while True:
        try:
            return action()
        except Exception as error:
            say("error", repr(error))
            time.sleep(0.1)


def add(count):
    """Of ten jobs one is delayed, one fails at first, and five are a chord."""
    for first in range(0, count, 10):
        for n in range(first, first + 5):
            insist(lambda n=n: work.apply_async((n,), task_id=f"job-{n}", countdown=1 if n % 10 == 1 else None))
            say("added", f"{n}/{int(n % 10 == 2)}")
        header = [work.s(n).set(task_id=f"job-{n}") for n in range(first + 5, first + 10)]
        insist(lambda: celery.chord(header)(total.s(first).set(task_id=f"chord-{first}")))
        for n in range(first + 5, first + 10):
            say("added", f"{n}/0")
        say("added", f"chord-{first}")
        time.sleep(0.2)


def ask(question: str) -> dict | list:
    """Asks the worker until it answers. It misses a question while it is reconnecting."""
    while not (answers := getattr(app.control.inspect(destination=["jobs@test"], timeout=5), question)()):
        pass
    return answers["jobs@test"]


def busy() -> list:
    """The worker's jobs. The questions follow the order in which a job moves, so that none slips through."""
    return [*ask("scheduled"), *ask("reserved"), *ask("active")]


def drain() -> None:
    """Waits until no job is left, and requeues those that the worker took and forgot when it lost its connection.

    Celery requeues them after the visibility timeout. A timeout short enough for a test would also hit jobs that are merely slow.
    """
    with app.connection() as connection:
        channel = connection.default_channel

        def pending() -> tuple[int, set[bytes]]:
            with channel.client.pipeline() as transaction:
                queued, taken = transaction.llen("celery").hkeys("unacked").execute()
            return queued, set(taken)

        while True:
            queued, taken = before = pending()
            if not queued and not busy() and pending() == before:
                if not taken:
                    return
                for tag in taken:
                    channel.qos.restore_by_tag(tag)
            time.sleep(0.1)


def look(count):
    drain()
    chords = [f"chord-{first}" for first in range(0, count, 10)]
    results = {name: celery.result.AsyncResult(name, app=app) for name in [f"job-{n}" for n in range(count)] + chords}
    say("unfinished", [name for name, result in results.items() if not result.successful()])
    say("look", {
        "chords": {name: results[name].get() for name in chords if results[name].successful()},
        "done": sum(ask("stats")["total"].values()), "busy": busy(), "queue": ask("active_queues")[0]["name"],
    })


if __name__ == "__main__":
    {"add": add, "look": look}[sys.argv[1]](int(sys.argv[2]))
