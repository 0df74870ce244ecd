"""Counts page views in Django's cache, with the backend's default options: python3 django_counter.py <backend> <url>

Prints each count on a line, and exits at the first error or wrong result.
"""

import sys
import time

from django.conf import settings
from django.core.cache import cache


def view():
    count = cache.incr("views")
    fragments = {"header": count, "body": f"{count:10}" * 2000}
    assert cache.add("rendering", count)
    cache.set_many(fragments)
    assert cache.get_many(list(fragments)) == fragments
    assert cache.touch("body")
    assert cache.delete("rendering")
    return count


if __name__ == "__main__":
    backend, url = sys.argv[1:]
    settings.configure(CACHES={"default": {"BACKEND": backend, "LOCATION": url, "KEY_PREFIX": backend}})
    cache.set("views", 0, timeout=None)
    while True:
        print(view(), flush=True)
        time.sleep(0.005)
