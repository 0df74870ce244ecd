"""No value at a site depends on its encoding or on the options of the node that stores it."""

import itertools

import pytest

from harness import Server, Workspace, poll
from sites import AOF, Sites, call, pipeline

pytestmark = pytest.mark.ours

UNUSUAL = ("zset-max-listpack-entries 0 hash-max-listpack-entries 0 set-max-listpack-entries 0 set-max-intset-entries 0 "
           "list-max-listpack-size 1 proto-max-bulk-len 1mb value-compression yes rdbcompression no").split()


def run(node: Server, commands: str) -> list:
    return pipeline(node, [tuple(command.split()) for command in commands.split(";")])


def start_unlinked(sites: Sites) -> list[Server]:
    """Each primary has other options than its replica and than the other primary. Returns all nodes."""
    for index, site in enumerate(sites):
        site.configured = False
        site.start().wait_whole()
        call(site.nodes[index], "CONFIG", "SET", *UNUSUAL)
    return [node for site in sites for node in site.nodes]


def link(sites: Sites) -> None:
    for site in sites:
        site.configure()
    sites.wait_settled()


def test_a_score_of_negative_zero_is_zero_on_every_node(space: Workspace) -> None:
    with Sites(space, AOF, paris="pair", virginia="pair") as sites:
        nodes = start_unlinked(sites)
        assert run(nodes[0], "ZADD old -0 m;ZSCORE old m") == [1, "-0"]
        payload = call(nodes[0], "DUMP", "old").encode("latin-1")
        link(sites)
        for site in sites:
            run(site.primary, f"ZADD {site}:add -0 m;ZINCRBY {site}:incr -0 m;ZADD {site}:flat 1 {'x' * 100} -0 m;COPY old {site}:copy;"
                              f"ZUNIONSTORE {site}:union 1 old WEIGHTS -1;ZINTERSTORE {site}:inter 1 old WEIGHTS -1;"
                              f"ZDIFFSTORE {site}:diff 1 old;ZRANGESTORE {site}:range old 0 -1;"
                              f"GEOSEARCHSTORE {site}:geo old FROMMEMBER m BYRADIUS 1 km STOREDIST")
            site("RESTORE", f"{site}:restored", 0, payload)
        sites.wait_settled()
        keys = call(nodes[0], "KEYS", "*")
        assert len(keys) == 21
        for node in nodes:
            call(node, "DEBUG", "RELOAD")
        sites.wait_settled()
        for node, key in itertools.product(nodes, keys):
            replies = run(node, f"ZSCORE {key} m;ZRANGE {key} 0 0 WITHSCORES;ZSCAN {key} 0 MATCH m")
            assert replies == ["0", ["m", "0"], ["0", ["m", "0"]]], (node.name, key)

        sites.all[0].configure(on=False)
        poll(lambda: run(nodes[0], "ZADD retired -0 m;ZSCORE retired m")[1] == "-0", 30, "a retired site keeps the sign, like Redis")


WRITES = {
    "members_with_unequal_scores": "ZADD @ 1 z 2 a 3 b 4 c 5 d 6 e 7 y 8 f;ZREMRANGEBYLEX @ [b [e",
    "others": f"SET @:large {'x' * 2_000_000};SADD @:set 3 1 2 10 7;SPOP @:set 2;SORT @:set BY nosort STORE @:list;SADD @:set -0 007;"
              "RPUSH @:list -0 0 00;LREM @:list 0 0;HSET @:hash a -0 b 1.50;HINCRBYFLOAT @:hash b 0.1;ZADD @:zset 5e-324 a 1e19 b -inf c;"
              "JSON.SET @:json $ [-0.0,-0,1.0,1e19,18446744073709551615,5e-324]",
}


@pytest.mark.parametrize("name", WRITES)
def test_nodes_with_different_options_store_the_same_result(space: Workspace, name: str) -> None:
    with Sites(space, AOF, paris="pair", virginia="pair") as sites:
        nodes = start_unlinked(sites)
        link(sites)
        call(nodes[0], "CONFIG", "SET", "proto-max-bulk-len", "512mb")
        run(nodes[0], WRITES[name].replace("@", "paris"))
        call(nodes[0], "CONFIG", "SET", *UNUSUAL)
        run(nodes[2], WRITES[name].replace("@", "virginia"))
        sites.wait_settled()
        assert not any(node.info()["unexpected_error_replies"] for node in nodes)
        call(nodes[0], "DEBUG", "LOADAOF")
        sites.wait_converged()
