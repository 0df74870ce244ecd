"""What happens to a group on Kubernetes while clients write. `Witnesses.judge` has the verdict.

Where a test sleeps, that is the length of the outage that it stages.
"""

import contextlib
import ipaddress
import os
import pathlib
import signal
import time

import pytest

from control_plane import ADDRESSES, api, process_id
from harness import Failure, poll
from release import FIRST_PASSWORD, NODE, SENTINEL, Refused

SECOND_PASSWORD = "second-password"
VOLUME_REFRESH = 100  # The kubelet updates a pod's Secrets and ConfigMaps every 60 to 90 seconds.


def start_with_primary(release, witnesses, member):
    witnesses.start_writing()
    release.move_primary(member)
    witnesses.begin()


def lose_machine_of_primary(release, witnesses, seconds):
    old = release.primary()
    release.partition(old)
    time.sleep(seconds)
    assert witnesses.watch.writable not in ([], [old]), "no other node has taken over"
    release.kill(old, "node", "sentinel")
    release.delete(old)


# --- Planned events, which the proxy's clients do not notice


def test_first_start(release, witnesses):
    witnesses.start_writing()
    witnesses.judge(pause=1, seamless=True)
    assert release.restarts() == 0


def test_delete_primary(release, witnesses):
    witnesses.start_writing()
    for _ in range(3):
        release.delete(release.primary())
        release.wait_whole(60)
    witnesses.judge(pause=1, seconds=5, seamless=True)


def test_delete_first_pod(release, witnesses):
    start_with_primary(release, witnesses, 1)
    release.delete(0)
    witnesses.judge(pause=1, seamless=True)


def test_rolling_update(release, witnesses):
    start_with_primary(release, witnesses, 2)  # the pod that is replaced first
    old = release.identities(range(3))
    release.restart_members()
    release.wait_rolled_out(150)
    witnesses.judge(pause=1, seconds=60, seamless=True)
    assert not old & release.identities(range(3))


def test_drain(release, witnesses):
    witnesses.start_writing()
    old = release.identities(range(3))
    for member in (1, 2, 0):
        release.evict(member)
    release.wait_gone(old)
    witnesses.judge(pause=1, seconds=60, seamless=True)


def test_scale(release, witnesses):
    """After growing to five and shrinking to three, the group must survive the loss of one more member."""
    witnesses.start_writing()
    release.apply(replicas=5)
    release.wait_rolled_out(150)
    release.wait_whole()
    with pytest.raises(Failure, match="replicas=3 and retiring=2"):
        release.apply(replicas=3)
    release.apply(replicas=3, retiring=2)
    release.wait_rolled_out(200)
    release.wait_whole()
    release.move_primary(4)
    release.apply(retiring=0)
    witnesses.judge(pause=5, seconds=30, seamless=True)
    lose_machine_of_primary(release, witnesses, 10)
    witnesses.judge(pause=5)


def test_change_setting(release, witnesses):
    """The failovers of the rollout happen after the kubelet has put the new files into the old pods."""
    start_with_primary(release, witnesses, 1)
    api(release.stateful_set, "PATCH", {"spec": {"updateStrategy": {"rollingUpdate": {"partition": 3}}}})
    release.apply(downAfterMilliseconds=3000, node={"config": "maxmemory 60mb"})
    for member, uid in enumerate(release.members()[member]["metadata"]["uid"] for member in range(3)):
        api(release.pod_path(member), "PATCH", {"metadata": {"annotations": {"refresh": "now"}}})
        mounted = pathlib.Path(f"/var/lib/kubelet/pods/{uid}/volumes/kubernetes.io~configmap/config/node.conf")
        poll(lambda: "60mb" in mounted.read_text(), VOLUME_REFRESH, "the old pod has the new file", 0.5)
    api(release.stateful_set, "PATCH", {"spec": {"updateStrategy": {"rollingUpdate": {"partition": 0}}}})
    release.wait_rolled_out(150)
    witnesses.judge(pause=1, seamless=True)
    for member in range(3):
        assert release.node(member)("CONFIG", "GET", "maxmemory") == ["maxmemory", str(60 << 20)]
        assert release.sentinel(member).fields("SENTINEL", "MASTER", release.group)["down-after-milliseconds"] == "3000"


def test_change_mode(release, witnesses):
    """When strict mode is turned off, its last voter cannot hand over, so writes pause until that pod is back."""
    witnesses.start_writing()
    release.apply(strictMode=not release.strict)
    release.wait_rolled_out(150)
    witnesses.judge(pause=30)


def wait_accepting(release, *expected):
    def accepted(member, port):
        for password in (FIRST_PASSWORD, SECOND_PASSWORD):
            with contextlib.suppress(Refused), release.connect(release.address(member), port, password=password):
                yield password

    poll(lambda: all(tuple(accepted(member, port)) == expected for member in range(3) for port in (NODE, SENTINEL)),
         VOLUME_REFRESH, f"all servers accept exactly {expected}", 1)


def test_rotate_password(release, witnesses):
    """The client that logged in with the old password keeps its connection, even through later failovers."""
    start_with_primary(release, witnesses, 1)
    release.apply(auth={"secondPassword": SECOND_PASSWORD})
    wait_accepting(release, FIRST_PASSWORD, SECOND_PASSWORD)
    for proxy in release.proxies():
        poll(lambda: any("Reloaded" in log.read_text() for log in release.namespace.logs.glob(f"{proxy}.*")),
             VOLUME_REFRESH, "the proxy has both passwords", 1)
    release.password = SECOND_PASSWORD
    release.apply(auth={"password": SECOND_PASSWORD, "secondPassword": ""})
    release.restart_members()
    release.wait_rolled_out(90)
    wait_accepting(release, SECOND_PASSWORD)
    witnesses.judge(pause=1, seamless=True)


def test_change_password(release, witnesses):
    """The password is replaced in one step, together with a rollout, which waits until the old pods have the new Secret."""
    start_with_primary(release, witnesses, 1)
    release.apply(auth={"password": SECOND_PASSWORD}, members={"annotations": {"password": "changed"}})
    wait_accepting(release, SECOND_PASSWORD)
    release.password = SECOND_PASSWORD
    release.wait_rolled_out(90)
    wait_accepting(release, SECOND_PASSWORD)
    witnesses.judge(pause=VOLUME_REFRESH)


def test_replace_proxies(release, witnesses):
    """A proxy that stops disconnects its clients, but no new connection is refused."""
    witnesses.start_writing()
    old = release.proxies()
    release.apply(proxy={"annotations": {"restarted": "yes"}})
    poll(lambda: not old & release.proxies(), 90, "the old proxies are gone", 0.2)
    witnesses.judge(pause=1)
    assert witnesses.writers[-1].errors == []


# --- Failures of one member. In strict mode, the proxy's clients notice only a pause.


def test_kill_primary(release, witnesses):
    """The container restarts in its pod, as after an OOM kill."""
    witnesses.start_writing()
    release.kill(release.primary(), "node")
    poll(release.restarts, 60, "the container has restarted", 0.2)
    witnesses.judge(pause=5, seamless=release.strict)


@pytest.mark.values(downAfterMilliseconds=30000)
def test_replace_primary(release, witnesses):
    """The primary's pod is back at another address before the sentinels consider it down."""
    witnesses.start_writing()
    for member in range(3):
        release.sentinel(member)("SENTINEL", "SET", release.group, "fast-down", "no")
    old = release.primary()
    release.kill(old, "node", "sentinel")
    release.delete(old)
    witnesses.judge(pause=40, seamless=release.strict)


def test_lose_machine(release, witnesses):
    witnesses.start_writing()
    lose_machine_of_primary(release, witnesses, 10)
    witnesses.judge(pause=5, seamless=release.strict)


@pytest.mark.alone
def test_dns_outage(release, witnesses):
    witnesses.start_writing()
    os.kill(process_id("coredns"), signal.SIGSTOP)
    try:
        release.delete(release.primary())
        time.sleep(20)
    finally:
        os.kill(process_id("coredns"), signal.SIGCONT)
    witnesses.judge(pause=5, seamless=True)


@pytest.mark.values(node={"resources": {"limits": {"memory": "96Mi"}}})
def test_fill(release, witnesses):
    """A client tries to write 150 MB. The nodes must refuse that, instead of being killed for their memory."""
    witnesses.start_writing()
    node = release.node(release.primary(), timeout=20)
    assert node("CONFIG", "GET", "maxmemory") == ["maxmemory", str(72 << 20)]
    with pytest.raises(Refused, match="^OOM"):
        for key in range(1500):
            node("SET", key, os.urandom(100_000))
    time.sleep(40)  # The nodes stay full while they rewrite their AOFs.
    assert release.restarts() == 0
    node("DEL", *range(1500))
    witnesses.judge(pause=60)
    assert release.restarts() == 0


# --- All members at once. Without volumes the data is lost, and the group must form again.


def test_delete_all(release, witnesses):
    start_with_primary(release, witnesses, 2)
    release.delete(0, 1, 2)
    witnesses.all_pods_were_lost()
    witnesses.judge(pause=30)


def test_stop_and_start(release, witnesses):
    start_with_primary(release, witnesses, 2)
    release.run_pods(0)
    witnesses.all_pods_were_lost()
    release.run_pods(3)
    witnesses.judge(pause=40)


def test_primary_is_late(release, witnesses):
    """The primary's pod stops a second after the others, and returns 15 s after them."""
    start_with_primary(release, witnesses, 2)
    old = release.identities([0, 1])
    api(release.pod_path(2), "PATCH", {"metadata": {"finalizers": ["example.com/late"]}})
    try:
        release.delete(0, 1, wait=False)
        time.sleep(1)
        release.delete(2, wait=False)
        release.wait_gone(old)
        poll(lambda: "terminated" in release.containers(2)["node"]["state"], 60, "the primary has stopped", 0.2)
        witnesses.all_pods_were_lost()
        poll(lambda: release.node(0) and release.node(1), 60, "the other nodes are back", 0.2)
        time.sleep(15)
    finally:
        api(release.pod_path(2), "PATCH", {"metadata": {"finalizers": None}})
    witnesses.judge(pause=60)


@pytest.mark.alone
def test_swap_addresses(release, witnesses):
    start_with_primary(release, witnesses, 1)
    swapped = [release.address(member) for member in (1, 2, 0)]
    latest = ADDRESSES / "last_reserved_ip.0"
    release.run_pods(0)
    witnesses.all_pods_were_lost()
    for member, address in enumerate(swapped):
        poll(lambda: not (ADDRESSES / address).exists(), 30, f"{address} is free")
        latest.write_text(str(ipaddress.ip_address(address) - 1))  # The next pod gets the one after it.
        release.run_pods(member + 1)
        poll(lambda: latest.read_text() == address, 30, f"{address} is taken")
    witnesses.judge(pause=60)
    assert [release.address(member) for member in range(3)] == swapped
