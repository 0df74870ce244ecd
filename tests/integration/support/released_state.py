"""Makes the released files that exist since version 0.4.0: receipts, the contents of `state-dir`, and since 0.6.0 replicated settings.

See released_files.py.
"""

import contextlib

from harness import Server, Workspace, poll, rewrites_done
from proxies import LinkCutter, PlainClient, ScriptedSentinel, ThreadedServer, start_proxy

RECEIPTS = {"receipts-rdb": "save 3600 1\n", "receipts-aof": 'save ""\nappendonly yes\n'}
SETTINGS = {"settings-rdb": "save 3600 1\n", "settings-aof": 'save ""\nappendonly yes\n'}
UNDELIVERED = "only the receipt has this reply"


class ResumeRecorder(ThreadedServer):
    """Stands in for a node, and keeps the command with which the proxy tries to resume each client."""

    def __init__(self) -> None:
        self.commands: list[list[str]] = []
        super().__init__()

    def serve(self, connection) -> None:
        with PlainClient(connected=connection) as proxy:
            if (command := proxy.read())[:2] == ["PROXY", "RESUME"]:
                self.commands.append(command)


def make_receipt(space: Workspace, name: str) -> list[str]:
    """Ends a node that has executed a write whose reply never reached the proxy. Returns the command that asks for that reply."""
    node = space.node(name, RECEIPTS[name])
    with contextlib.ExitStack() as ends:
        cutter = ends.enter_context(contextlib.closing(LinkCutter(node.port)))
        sentinel = ends.enter_context(contextlib.closing(ScriptedSentinel(cutter.port)))
        recorder = ends.enter_context(contextlib.closing(ResumeRecorder()))
        cutter.passes_trunks = False  # The recorder knows no trunks.
        proxy = start_proxy(space, sentinel, name=f"proxy-{name}")
        ends.callback(proxy.kill)
        client, direct = ends.enter_context(PlainClient(proxy.port)), ends.enter_context(PlainClient(node.port))
        client("SET", "key", UNDELIVERED)
        cutter.deaf = True
        client.send("GETDEL key")
        poll(lambda: direct("EXISTS key") == 0, 20, "the node has executed the write")
        node.kill() if name.endswith("aof") else node.stop()
        cutter.node_port = recorder.port
        # A claim ends with 1 if input is in flight, which tells this client from the proxy's own connection.
        return poll(lambda: [command for command in recorder.commands if command[-1].endswith("\x01")], 20, "the proxy resumes")[0]


def settings_of(node: Server) -> list[str]:
    """Returns the replicated changes and their effects, as redis-cli prints them."""
    return [node.cli(*command.split()) for command in ("SETTINGS LIST", "ACL LIST", "CONFIG GET maxmemory-policy", "CONFIG GET timeout")]


def make_settings(space: Workspace, name: str) -> list[str]:
    """Ends a node whose users and options have been changed by command. Its AOF has some in its base file, and some as records."""
    node = space.node(name, SETTINGS[name] + "state-dir state\nreplicate-settings yes\nuser declared on >password +get\n")
    with node.client() as client:
        client.config_set("maxmemory-policy", "allkeys-lfu")
        client.execute_command("ACL", "SETUSER", "alice", "on", ">password", "~a*", "+get")
        client.bgrewriteaof()
        poll(lambda: rewrites_done(client), 20, "the AOF is rewritten")
        client.config_set("timeout", 300)
        client.execute_command("ACL", "DELUSER", "declared")
    said = settings_of(node)
    node.kill() if name.endswith("aof") else node.stop()
    return said


def make_role(space: Workspace, primary: tuple[str, int]) -> None:
    """Ends a node whose primary is named only in its `state-dir`."""
    node = space.node("role", 'save ""\nstate-dir state\n')
    with PlainClient(node.port) as client:
        client("REPLICAOF", *primary)
    node.stop()
