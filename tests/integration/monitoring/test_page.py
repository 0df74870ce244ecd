"""The live page in Debian's Chromium: before, during and after a failover, with 200 pages open beside it."""

import json
import os
import re
import selectors
import socket
import subprocess
import threading
import time

import pytest
from selenium.webdriver import Chrome

from browser import browser
from harness import BIN, ROOT, SLOW, Group, Workspace, free_port, poll, time_limit
from named_group import NamedGroup
from prometheus_server import fetch

pytestmark = pytest.mark.ours
FOLLOWERS = 200
NAME = "<b>shop</b>&amp;"


class Followers:
    """Open pages as the server sees them: connections that follow /live and read what comes."""

    def __init__(self, port, path, count):
        self.selector = selectors.DefaultSelector()
        self.received = [b""] * count
        self.ended = False
        for i in range(count):
            connection = socket.create_connection(("127.0.0.1", port), 5)
            connection.sendall(f"GET {path} HTTP/1.1\r\nHost: x\r\n\r\n".encode())
            self.selector.register(connection, selectors.EVENT_READ, i)
        self.thread = threading.Thread(target=self.read)
        self.thread.start()

    def read(self):
        while not self.ended:
            for key, _ in self.selector.select(0.1):
                got = key.fileobj.recv(1 << 16)
                self.received[key.data] += got
                if not got:
                    self.selector.unregister(key.fileobj)

    def close(self):
        self.ended = True
        self.thread.join()
        for key in list(self.selector.get_map().values()):
            key.fileobj.close()
        self.selector.close()


class Scrapes:
    """Asks for /metrics all the time."""

    def __init__(self, port):
        self.port, self.seconds, self.ended = port, [], False
        self.thread = threading.Thread(target=self.run)
        self.thread.start()

    def run(self):
        while not self.ended:
            begin = time.monotonic()
            assert fetch(self.port, "/metrics")[0] == 200
            self.seconds.append(time.monotonic() - begin)
            time.sleep(0.02)

    def typical(self):
        """What nine of ten took at most; the tenth may have waited for the machine."""
        self.ended = True
        self.thread.join()
        return sorted(self.seconds)[len(self.seconds) * 9 // 10]


# Notes what the page says, and when: a test that looks now and then may miss it.
WATCH = """
  window.said = [];
  const note = () => {
    const [state, where] = ['.now strong', '.where'].map((name) => document.querySelector(name)?.textContent ?? '');
    const last = window.said.at(-1) ?? [];
    if (last[1] !== state || last[2] !== where) window.said.push([Date.now() / 1000, state, where]);
  };
  new MutationObserver(note).observe(document, { subtree: true, childList: true, characterData: true });
"""


def said_at(page, states, where=""):
    """When the page first said one of these states, of a primary that is there; else None."""
    return next((at for at, state, place in page.execute_script("return window.said") if state in states and where in place), None)


def text_of(page, selector):
    return page.execute_script("return document.querySelector(arguments[0])?.textContent ?? ''", selector)


def test_the_page_follows_a_failover_within_a_second(space):
    group = Group(space, name=NAME, http=True, down_after_ms=1000)
    sentinel = group.sentinels[0]
    with browser() as page:
        page.get(f"http://127.0.0.1:{sentinel.http_port}/")
        followers = Followers(sentinel.http_port, "/live", FOLLOWERS)
        try:
            poll(lambda: all(b'"part":"now"' in text for text in followers.received), 10, "every page has its content")
            poll(lambda: text_of(page, ".now strong") == "healthy", 15, "the page says healthy")
            assert text_of(page, ".now h1 span") == NAME
            assert page.execute_script("return document.querySelectorAll('h1 b').length") == 0
            assert f"127.0.0.1:{group.primary.port}" in text_of(page, ".where")

            page.execute_script(WATCH)
            scrapes = Scrapes(sentinel.http_port)
            killed = time.time()
            group.primary.kill()
            poll(lambda: group.address_by(sentinel) != group.primary.address, 10, "a new primary")
            switched = time.time()
            new = "%s:%d" % group.address_by(sentinel)
            told_of_it = poll(lambda: said_at(page, ["degraded"], f"{new} is the primary"), 10, "the page tells of the new primary")
            told_of_fault = said_at(page, ["down"])
            assert told_of_fault
            time_limit(told_of_fault - killed < SLOW and told_of_it - switched < SLOW)
            poll(lambda: f"→ {new}" in text_of(page, ".failovers"), 15, "the page shows the failover")
            scrape = scrapes.typical()
            poll(lambda: all(new.encode() in text for text in followers.received), 15, "every page tells of the new primary")
            # The sentinels take a primary for down after a second.
            time_limit(switched - killed < 1.5 * SLOW, f"the failover took {switched - killed:.2f} s")
            time_limit(scrape < 0.1 * SLOW, f"a scrape took {scrape:.2f} s")
        finally:
            followers.close()
        complaints = [entry for entry in page.get_log("browser") if entry["level"] == "SEVERE"]
        assert not complaints, json.dumps(complaints, indent=1)


def test_the_page_says_when_somebody_takes_over_and_what_it_does_not_know(space):
    group = Group(space, down_after_ms=15_000, http=True)
    sentinel = group.sentinels[0]
    with browser() as page:
        page.get(f"http://127.0.0.1:{sentinel.http_port}/")
        poll(lambda: text_of(page, ".now strong") == "healthy", 15, "the page says healthy")
        sentinel.kill()
        poll(lambda: text_of(page, ".now strong") == "unknown", 20, "a page without its sentinel vouches for nothing")
        assert re.fullmatch(r"since \d+:\d\d:\d\d.*", text_of(page, ".now .since"))
        space.sentinel(sentinel.name, port=sentinel.port)
        poll(lambda: text_of(page, ".now strong") == "healthy", 20, "the sentinel is back")
        poll(lambda: "Last known" not in text_of(page, ".now") and "may be stopped" in text_of(page, ".advice"), 20, "and what it says is shown")

        group.primary.kill()
        poll(lambda: re.fullmatch(r"A replica takes over in \d+(\.\d)? s\.", text_of(page, ".now .next")), 10, "the page says when")
        status = subprocess.run([BIN / "holdfast-sentinel", "--status", f"127.0.0.1:{sentinel.port}"], capture_output=True, text=True,
                                check=False)
        assert status.returncode == 1 and re.search(r"no writable primary for .*\nA replica takes over in \d+", status.stdout), status
        assert re.search(rf"127.0.0.1:{group.primary.port} +primary +refused", status.stdout), status.stdout
        metrics = fetch(sentinel.http_port, "/metrics")[1]
        assert 'holdfast_group_writable{master_name="myprimary"} 0' in metrics


def check_both_widths(page: Chrome, name: str) -> None:
    """Checks that nothing is wider than a desktop's or a phone's screen. HOLDFAST_SCREENSHOTS names a directory for pictures."""
    for width in (1280, 360):
        metrics = {"width": width, "height": 900, "deviceScaleFactor": 1, "mobile": False}
        page.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", metrics)
        assert page.execute_script("return document.documentElement.scrollWidth") <= width
        assert "0.0.0.0" not in page.page_source
        if folder := os.environ.get("HOLDFAST_SCREENSHOTS"):
            height = page.execute_script("return document.body.scrollHeight")
            page.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", metrics | {"height": height})
            page.save_screenshot(f"{folder}/{name}-{width}.png")


def test_the_page_shows_a_group_that_is_healthy_degraded_and_down(space: Workspace) -> None:
    group = NamedGroup(space, http=True)
    first, second, third = group.members
    first.start(), second.start()
    with browser() as page:

        def wait_text(selector: str, text: str) -> None:
            poll(lambda: text in text_of(page, selector), 40, f"{selector} says {text}", 0.1)

        page.get(f"http://{first.host}:{group.http_ports['sentinel']}/")
        wait_text(".now", "The group will start by itself when db3 is back.")
        assert text_of(page, ".now strong") == "down"
        wait_text(".members tbody.down", "refuses connections")
        check_both_widths(page, "new")

        third.start()
        primary = group.wait_settled()
        group.start_proxy("127.0.1.9", free_port())
        wait_text(".now", "Any one host may be stopped now.")
        wait_text("#proxies", "127.0.1.9 has been connected")
        wait_text("#history", f"{primary.name} became the first primary.")
        poll(lambda: len(page.find_elements("css selector", ".charts figure:has(.line)")) == 4, 40, "each chart has a line", 0.2)
        links = page.execute_script("return [...document.querySelectorAll('.members a')].map((link) => link.href)")
        assert links == [f"http://{name}:{group.http_ports['node']}/" for name in group.entries]
        wait_text(".now strong", "healthy")
        check_both_widths(page, "healthy")

        lost, last = (member for member in reversed(group.members) if member is not primary)
        lost.node.kill()
        wait_text(".now", f"but {lost.name} has a problem")
        wait_text(".now strong", "degraded")
        check_both_widths(page, "degraded")

        last.node.kill()
        wait_text(".now", "one more failure would stop the group")
        primary.node.kill()
        lost.start(["node"])
        wait_text(".now code", "holdfast recover")
        assert text_of(page, ".now strong") == "down"
        check_both_widths(page, "down")

        page.get(f"http://{lost.host}:{group.http_ports['node']}/")
        wait_text(".now", f"on {socket.gethostname()}, port {lost.ports['node']}, in the group shop.")
        check_both_widths(page, "node")
        assert not [entry for entry in page.get_log("browser") if entry["level"] == "SEVERE"]


def test_the_script_passes_the_type_checker():
    checker = ROOT / "tests/interop/node_modules/.bin/tsc"
    options = ["--noEmit", "--skipLibCheck", "--allowJs", "--checkJs", "--strict", "--target", "es2022", "--lib", "es2022,dom,dom.iterable"]
    done = subprocess.run([checker, *options, "common/page/page.js"], cwd=ROOT, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
