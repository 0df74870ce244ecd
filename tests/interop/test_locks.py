"""Locks and rate limiters of client libraries hold through a failover: what a replica had is still locked and still counted."""

import json
import subprocess

import django.conf
import django.core.cache
import limits.storage
import limits.strategies
import pytest
import redis.exceptions
import redis.sentinel

from harness import Group, poll
from jobs import Failover
from node_scripts import node_script


class RedisPy:
    """redis-py's Lock; `limits`, which Flask-Limiter and others use, on redis-py."""

    def __init__(self, space, group):
        client = redis.sentinel.Sentinel([s.address for s in group.sentinels]).master_for(group.name)
        self.locks = {owner: client.lock("door", timeout=60, blocking=False) for owner in "ab"}
        hosts = ",".join(f"127.0.0.1:{s.port}" for s in group.sentinels)
        self.storage = limits.storage.storage_from_string(f"redis+sentinel://{hosts}/{group.name}")
        self.limiter, self.rate = limits.strategies.MovingWindowRateLimiter(self.storage), limits.parse("10/minute")

    def lock(self, owner):
        return self.locks[owner].acquire()

    def extend(self, owner):
        return self.locks[owner].extend(60, replace_ttl=True)

    def unlock(self, owner):
        try:
            self.locks[owner].release()
            return True
        except redis.exceptions.LockError:
            return False

    def spend(self, count):
        return sum(self.limiter.hit(self.rate, "visitor") for _ in range(count))


class DjangoRedis(RedisPy):
    """django-redis: the cache's locks, and a counter as Django's rate limiters keep it."""

    def __init__(self, space, group):
        if not django.conf.settings.configured:
            django.conf.settings.configure()
        options = {"CLIENT_CLASS": "django_redis.client.SentinelClient", "SENTINELS": [s.address for s in group.sentinels],
                   "CONNECTION_POOL_CLASS": "redis.sentinel.SentinelConnectionPool"}
        django.conf.settings.DJANGO_REDIS_CONNECTION_FACTORY = "django_redis.pool.SentinelConnectionFactory"
        cache = {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": f"redis://{group.name}/0", "OPTIONS": options}
        django.conf.settings.CACHES = {"default": cache}
        self.cache = django.core.cache.CacheHandler()["default"]
        self.locks = {owner: self.cache.lock("door", timeout=60, blocking_timeout=0) for owner in "ab"}

    def spend(self, count):
        self.cache.add("visitor", 0, timeout=60)
        return sum(self.cache.incr("visitor") <= 10 for _ in range(count))


class Ioredis:
    """redlock and rate-limiter-flexible."""

    resp2 = False

    def __init__(self, space, group):
        argv = [*node_script("redlock", "locks.js", self.resp2), group.name, *[s.port for s in group.sentinels]]
        self.process = space.run("locks", argv, stdin=subprocess.PIPE)
        self.answers = 0

    def order(self, *words):
        self.process.child.stdin.write((" ".join(map(str, words)) + "\n").encode())
        self.process.child.stdin.flush()
        self.answers += 1
        poll(lambda: self.process.log().count("\n") >= self.answers, 20, f"an answer to {words}")
        return json.loads(self.process.log().split("\n")[self.answers - 1])

    def __getattr__(self, name):
        return lambda word: self.order(name, word)


class IoredisResp2(Ioredis):
    resp2 = True


@pytest.mark.parametrize("library", [RedisPy, DjangoRedis, Ioredis, IoredisResp2])
def test_locks_and_limits_hold_through_a_failover(space, library):
    group = Group(space, down_after_ms=1000)
    user = library(space, group)
    assert user.lock("a") and not user.lock("b")
    assert user.spend(6) == 6
    Failover(group)
    assert not user.lock("b"), "two have the lock"
    assert user.extend("a")
    assert user.spend(6) == 4
    assert user.unlock("a") and user.lock("b")
    assert not user.unlock("a"), "a lock was released by one who does not hold it"
    assert user.unlock("b")
