"""Real web applications keep their sessions and rate limits across two sites, and through the loss of one."""

import json
import sys
import urllib.request
from typing import Any

import pytest

from harness import ROOT, Workspace, free_port, patience, poll
from node_scripts import node_script
from sites import Site, Sites

pytestmark = pytest.mark.ours
LIMITERS = {"django": ["fixed-window", "moving-window"], "express": ["fixed-window"], "express-resp2": ["fixed-window"]}


class Shop:
    def __init__(self, framework: str, site: Site) -> None:
        self.site, self.port = site, free_port()
        django = [sys.executable, ROOT / "tests/interop/django_shop.py"]
        program = django if framework == "django" else node_script("express", "express_shop.mjs", resp2=framework == "express-resp2")
        site.space.run(f"{framework}-{self.port}", [*program, f"redis://127.0.0.1:{site.entry.port}/0", self.port])
        poll(lambda: self.get("user") is None, 60, "the application serves requests")

    def _request(self, path: str, cookie: str) -> tuple[Any, str | None]:
        request = urllib.request.Request(f"http://127.0.0.1:{self.port}/{path}", headers={"Cookie": cookie})
        with urllib.request.urlopen(request, timeout=patience(60)) as response:
            return json.load(response), response.headers["Set-Cookie"]

    def get(self, path: str, cookie: str = "") -> Any:
        return self._request(path, cookie)[0]

    def log_in(self, user: str) -> str:
        return self._request(f"login/{user}", "")[1].split(";")[0]

    def share(self) -> None:
        assert self.site("SITE", "WAIT", int(1000 * patience(25))) == 1


@pytest.mark.parametrize("framework", LIMITERS)
def test_sessions_and_rate_limits_survive_the_loss_of_a_site(space: Workspace, framework: str) -> None:
    def allowed(shop: Shop, hits: int) -> set[int]:
        return {sum(shop.get(f"hit/{limiter}") for _ in range(hits)) for limiter in LIMITERS[framework]}

    with Sites(space, paris="recommended", virginia="recommended") as sites:
        paris, virginia = (Shop(framework, site) for site in sites.start())
        first, second = paris.log_in("first"), paris.log_in("second")
        paris.share()
        assert virginia.get("user", first) == "first"

        with sites.partition(paris.site):
            paris.get("logout", second)
            assert virginia.get("user", second) == "second"  # Express refreshes the TTL with each request.
            assert allowed(paris, 3) == allowed(virginia, 3) == {3}
        sites.wait_settled()
        assert paris.get("user", second) is virginia.get("user", second) is None

        paris.site.kill()
        assert virginia.get("user", first) == "first"
        assert allowed(virginia, 10) == {4}
        virginia.get("logout", first)
        third = virginia.log_in("third")

        paris.site.start()
        sites.wait_settled()
        paris = Shop(framework, paris.site)
        assert (paris.get("user", first), paris.get("user", third)) == (None, "third")
        assert allowed(paris, 1) == {0}


def test_clearing_djangos_cache_reaches_the_other_site_after_a_partition(space: Workspace) -> None:
    with Sites(space) as sites:
        paris, virginia = (Shop("django", site) for site in sites.start())
        cookie = virginia.log_in("first")
        virginia.share()
        with sites.partition(paris.site):
            paris.get("clear")
            assert (paris.get("user", cookie), virginia.get("user", cookie)) == (None, "first")
        sites.wait_settled()
        assert virginia.get("user", cookie) is None
