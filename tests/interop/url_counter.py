"""Increments a counter through a plain URL with redis-py's defaults: python3 url_counter.py <url>

Prints each reply on a line, and exits at the first error.
"""

import sys
import time

import redis

if __name__ == "__main__":
    client = redis.Redis.from_url(sys.argv[1])
    while True:
        print(client.incr("redis-py"), flush=True)
        time.sleep(0.005)
