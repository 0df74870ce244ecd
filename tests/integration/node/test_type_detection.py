"""Clients detect JSON and Bloom filters as they do on Redis 8, unless hide-types hides them."""

import urllib.request

import pytest
from harness import free_port, patience, poll
from proxies import PlainClient
from proxy_site import Site

pytestmark = pytest.mark.ours


def test_redis_py_and_the_metrics_see_the_types(space):
    http_port = free_port()
    node = space.node("node", f'save ""\nhttp-port {http_port}\n')
    with node.client() as client:
        for modules in (client.module_list(), client.info()["modules"]):
            assert [(module["name"], module["ver"]) for module in modules] == [("ReJSON", 80800), ("bf", 80800)]
        client.json().set("document", "$", {})

    def metrics():
        with urllib.request.urlopen(f"http://127.0.0.1:{http_port}/metrics", timeout=patience(20)) as response:
            return response.read().decode()

    poll(lambda: 'redis_commands_total{cmd="json.set"} 1' in metrics(), 20, "the command is counted")


def test_clients_of_the_proxy_see_what_the_primary_offers(space, request):
    site = Site(space, request)
    client = site.client()
    assert [module[1] for module in client("HELLO 2")[-1]] == ["ReJSON", "bf"]
    assert "wrong number of arguments" in client("JSON.GET")
    site.direct("CONFIG SET hide-types json")
    for modules in (client("HELLO 2")[-1], client("MODULE LIST")):
        assert [module[1] for module in modules] == ["bf"]
    assert client("COMMAND INFO JSON.GET") == [None]
    assert "unknown command" in client("JSON.GET") and "unknown command" in client("JSON.SET k $ 1")


def test_hidden_types_are_replicated_and_loaded(space):
    primary = space.node("primary", 'save ""\nrepl-diskless-sync-delay 0\n')
    conf = f'save ""\nappendonly yes\nhide-types json bloom\nreplicaof 127.0.0.1 {primary.port}\n'
    with PlainClient(primary.port) as writer:
        assert [writer("JSON.SET document $ [1]"), writer("BF.ADD filter a")] == ["OK", 1]
        replica = space.node("replica", conf)
        poll(lambda: writer("WAITAOF 0 1 100")[1], 20, "the replica has saved the full sync")
        for command in ("JSON.ARRAPPEND document $ 2", "MULTI", "JSON.ARRAPPEND document $ 3", "BF.ADD filter b", "EXEC"):
            writer(command)
        poll(lambda: writer("WAITAOF 0 1 100")[1], 20, "the replica has logged the writes")
    primary.kill()
    replica.kill()
    replica = space.node("replica", conf)
    with PlainClient(replica.port) as reader:
        poll(lambda: reader("DBSIZE") == 2, 20, "the AOF is loaded")
        assert "unknown command" in reader("JSON.GET document") and "unknown command" in reader("BF.CARD filter")
        assert "config_hide_types:json bloom\r\n" in reader("INFO", "server")
        assert reader("CONFIG", "SET", "hide-types", "") == "OK"
        assert [reader("JSON.GET document"), reader("BF.CARD filter")] == ["[1,2,3]", 2]


def test_nodes_and_sentinels_can_share_their_users(space):
    conf = "user app on nopass ~* +@json -json.del +bf.add\nbf-error-rate 0.001\n"
    node, sentinel = space.node("node", conf), space.sentinel("sentinel", conf)
    for server in (node, sentinel):
        assert "-@all +@json -json.del +bf.add" in server.cli("ACL", "LIST")
    assert "ACL rules have no effect" not in node.log()
    assert node.cli("ACL", "DRYRUN", "app", "JSON.GET", "k").strip() == "OK"
    assert "no permissions" in node.cli("ACL", "DRYRUN", "app", "JSON.DEL", "k")
    assert "ReJSON" not in sentinel.cli("HELLO")
