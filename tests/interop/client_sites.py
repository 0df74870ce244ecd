"""The deployments on which client libraries are tested behind a proxy."""

import abc
import contextlib
import pathlib
from collections.abc import Callable

import jobs
from deployments import Instance, Setup
from failing_group import PATIENT_MS, FailingGroup
from harness import Server, Workspace, poll
from proxies import proxy_metrics, start_proxy


def url_of(proxy: Server) -> str:
    login = f"default:{proxy.password}@" if proxy.password else ""
    return f"redis://{login}127.0.0.1:{proxy.port}"


class Site(abc.ABC):
    """A group behind a proxy, and the programs that use it. `failovers` has each way to replace the primary without a loss."""

    def __init__(self, space: Workspace, proxy: Server, failovers: list[Callable[[], None]]) -> None:
        self.space, self.proxy, self.url, self.failovers = space, proxy, url_of(proxy), failovers
        self.programs: list[jobs.Program] = []

    @abc.abstractmethod
    def crash(self) -> None:
        """Kills the primary while clients wait for its replies, and waits for the next one."""

    @abc.abstractmethod
    def recover(self) -> None:
        """Restarts the nodes that have ended, and waits until the group is whole."""

    @abc.abstractmethod
    def start_second_proxy(self) -> Server:
        """Starts another proxy on the clients' host."""

    def program(self, name: str, *argv: object) -> jobs.Program:
        environment = {"HOLDFAST_URL": self.url, "HOLDFAST_STRICT": "yes", "PYTHONPATH": str(pathlib.Path(__file__).resolve().parent)}
        self.programs.append(jobs.Program(self.space, name, argv, env=environment))
        return self.programs[-1]

    def check_unnoticed(self) -> None:
        assert [error for program in self.programs for error in program.found("error")] == []
        poll(lambda: proxy_metrics(self.proxy)["resumes_total"] > 0, 20, "the proxy reports the failover")
        metrics = proxy_metrics(self.proxy)
        assert not any(count for name, count in metrics.items() if name.startswith("disconnects_total")), metrics


class LoopbackSite(Site):
    """A classic group in strict mode, which needs no root."""

    PROXY = "proxy-hold-time 120000\n"

    def __init__(self, space: Workspace) -> None:
        self.group = FailingGroup(space, strict=True)
        super().__init__(space, start_proxy(space, self.group, self.PROXY), [self.group.hand_over, self.group.kill, self.crash])

    def crash(self) -> None:
        self.group.kill_before_replies()

    def recover(self) -> None:
        self.group.recover()

    def start_second_proxy(self) -> Server:
        return start_proxy(self.space, self.group, self.PROXY, name="second")


class WholeSite(Site):
    """A deployment of whole_group.py. The calling thread stays on the application's host until `ends` closes."""

    def __init__(self, space: Workspace, ends: contextlib.ExitStack, setup: Setup) -> None:
        self.group = setup.deploy(space, ends)
        self.group.set_timeout(PATIENT_MS)  # A busy machine causes no failover, and fast-down notices a crash.
        self.group.wait_whole()
        ends.enter_context(self.group.application_host)
        super().__init__(space, self.group.proxies[0].process, [self.hand_over, self.stop, self.crash])

    def hand_over(self) -> None:
        self.group.fail_over(self.group.replicas()[0])

    def stop(self) -> None:
        primary = self.group.wait_primary()
        primary.stop()
        self.group.wait_successor(primary)

    def crash(self) -> None:
        primary = self.group.wait_primary()
        if self.group.strict:
            self._kill_before_replies(primary)
        else:  # The proxy would disconnect a client whose acknowledged write is lost.
            primary.call("CLIENT", "PAUSE", PATIENT_MS, "WRITE")
            self.group.wait_replicated()
            primary.kill()
        self.group.wait_successor(primary)

    def _kill_before_replies(self, primary: Instance) -> None:
        def ahead() -> bool:
            info = primary.info()
            replicas = (dict(field.split("=") for field in info[f"slave{i}"].split(",")) for i in range(int(info["connected_slaves"])))
            return all(int(info["master_repl_offset"]) > int(replica["offset"]) for replica in replicas)

        replicas = self.group.replicas()
        for replica in replicas:
            replica.process.pause()
        poll(ahead, 20, "the primary is ahead of its replicas", 0.005)
        primary.kill()
        for replica in replicas:
            replica.process.resume()

    def recover(self) -> None:
        for node in self.group.nodes:
            if not node.running():
                node.start()
        self.group.wait_whole()

    def start_second_proxy(self) -> Server:
        return self.group.start_proxy(self.group.application_host, self.proxy.port + 10)

    def check_unnoticed(self) -> None:
        super().check_unnoticed()
        assert self.group.complaints() == []
