"""RQ as applications use it, through Sentinel.

`python3 jobs_rq.py add <count>` sends that many jobs, some of which fail at first, some of which depend on the one before;
`... work` runs them; `... look` waits until nothing is left to do. HOLDFAST_GROUP has the primary's name and the sentinels'
ports. One JSON line for each event (see jobs.py). With HOLDFAST_URL, it connects to that address instead.
"""

import gc
import json
import os
import sys
import time

import redis.exceptions
import rq
import rq.cli.helpers
import rq.registry

URL = os.environ.get("HOLDFAST_URL")
NAME, *PORTS = [None] if URL else os.environ["HOLDFAST_GROUP"].split()
SENTINEL = {"INSTANCES": [("127.0.0.1", int(port)) for port in PORTS], "MASTER_NAME": NAME}  # as `rq --config` reads it
RETRIES = 2  # One for the failure that a job plans, and one for an attempt that the failover interrupts.


def say(event, job):
    sys.stdout.write(json.dumps({"event": event, "id": job, "at": time.time() * 1000}) + "\n")
    sys.stdout.flush()


def send_mail(number):
    attempt = RETRIES - rq.get_current_job().retries_left
    say("run", f"{number}/{attempt}")
    if number % 10 == 2 and attempt == 0:
        raise RuntimeError("try again")


def add(queue, count):
    job = None
    for n in range(count):
        while True:
            try:
                job = queue.enqueue("jobs_rq.send_mail", n, job_id=f"job-{n}", retry=rq.Retry(max=RETRIES),
                                    depends_on=job if n % 10 == 3 else None)
                break
            except redis.exceptions.RedisError as error:
                say("error", repr(error))
                time.sleep(0.1)
        say("added", f"{n}/{int(n % 10 == 2)}")
        time.sleep(0.02)


class Worker(rq.Worker):
    told_to_stop = False

    def request_stop(self, signum, frame):
        Worker.told_to_stop = True
        super().request_stop(signum, frame)

    def register_death(self) -> None:
        """After a signal, redis-py 6 returns a Sentinel connection to its pool although it still waits for a job."""
        self.connection.connection_pool.disconnect(inuse_connections=False)
        super().register_death()


def work(queue):
    """A worker ends when it loses its server at the wrong moment: this starts the next one, as a supervisor would."""
    gc.disable()  # redis-py 4 deadlocks if an earlier worker's subscription is collected while the pool is locked.
    while not Worker.told_to_stop:
        try:
            Worker([queue], connection=queue.connection).work()
        except redis.exceptions.RedisError as error:
            say("error", repr(error))
            time.sleep(0.1)


def look(queue):
    """RQ gives a job up once its worker has been silent for 90 seconds, and starts it again. Here that is done when all else is done."""
    started = rq.registry.StartedJobRegistry(queue=queue)
    while True:
        worker = max(rq.Worker.all(queue.connection), key=lambda worker: worker.birth_date, default=None)  # None during a restart
        if queue.count == 0 and worker is not None and worker.get_state() == "idle":
            later = time.time() + 90
            if not started.get_expired_job_ids(later):
                break
            started.cleanup(later)
        time.sleep(0.1)
    say("look", {"finished": queue.finished_job_registry.count, "failed": queue.failed_job_registry.get_job_ids()})


if __name__ == "__main__":
    connection = rq.cli.helpers.get_redis_from_config({"REDIS_URL": URL} if URL else {"SENTINEL": SENTINEL})
    {"add": add, "work": work, "look": look}[sys.argv[1]](rq.Queue(connection=connection), *map(int, sys.argv[2:]))
