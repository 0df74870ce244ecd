"""Keeps writing to a cluster through redis-py, with its defaults: cluster_writer.py <port>...

Some lanes have keys of their own: lane 2 writes 0 to "redis-py:2:0", once that is acknowledged 1 to "redis-py:2:1", and so on.
What fails is tried again. Ten times a second there is a JSON line: {"acknowledged": [how many, by lane], "longest": ms, "errors": {text:
how often}}, the latter two since the line before: the longest time that a write has taken, and the errors that the library has
not dealt with itself. Ends on SIGTERM.
"""

import json
import logging
import re
import signal
import sys
import threading
import time

import redis

LANES = 4

told = {"acknowledged": [0] * LANES, "longest": 0, "errors": {}}
lock = threading.Lock()
ending = threading.Event()


def connect():
    return redis.RedisCluster(startup_nodes=[redis.cluster.ClusterNode("127.0.0.1", int(port)) for port in sys.argv[1:]])


def write(lane):
    # One for each thread: after an error, two threads that share a client may wait for the same answer.
    client = connect()
    number = 0
    while True:
        begun = time.monotonic()
        while True:
            try:
                client = client or connect()
                client.set(f"redis-py:{lane}:{number}", number)
                break
            except (redis.exceptions.RedisError, redis.exceptions.RedisClusterException) as error:
                # Sent on by MOVED to a node that refuses connections, redis-py 4.3 puts the connection that it had into that node's
                # pool. From then on it asks the wrong node.
                if "TTL exhausted" in str(error):
                    client = None
                text = re.sub("[0-9.:]+", "#", str(error))
                with lock:
                    told["errors"][text] = told["errors"].get(text, 0) + 1
                time.sleep(0.005)
        number += 1
        with lock:
            told["acknowledged"][lane] = number
            told["longest"] = max(told["longest"], round((time.monotonic() - begun) * 1000))
        time.sleep(0.005)


def main():
    logging.disable()
    signal.signal(signal.SIGTERM, lambda *_: ending.set())
    for lane in range(LANES):
        threading.Thread(target=write, args=(lane,), daemon=True).start()
    while True:
        last = ending.wait(0.1)
        with lock:
            print(json.dumps(told), flush=True)
            told["longest"], told["errors"] = 0, {}
        if last:
            return


if __name__ == "__main__":
    main()
