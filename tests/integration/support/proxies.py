"""Starts holdfast-sentinel --proxy in front of a group, and has the stand-ins that its tests need."""

import contextlib
import re
import selectors
import socket
import threading
import urllib.request

from harness import HOLDFAST, SLOW, Server, free_port, patience, poll


def start_proxy(space, group, conf="", name="proxy", port=None, password=None, wait=True, program=None, prefix=(), **popen):
    """`group` needs a `name` and `sentinels`. `password` is the one that the returned server's clients log in with."""
    port, http_port, folder = port or free_port(), free_port(), space.subfolder(name)
    lines = f"port 0\ntls-port {port}\n{space.certificates.conf()}" if space.certificates else f"port {port}\n"
    lines += f"http-port {http_port}\nproxy-group {group.name}\n"
    lines += "".join(f"proxy-sentinel 127.0.0.1 {sentinel.port}\n" for sentinel in group.sentinels)
    path = folder / f"{name}.conf"
    path.write_text(lines + conf)
    proxy = Server(name, [*prefix, program or space.binary("sentinel", HOLDFAST), path, "--proxy"], folder, port, password, **popen)
    proxy.http_port, proxy.certificates = http_port, space.certificates
    space.processes.append(proxy)
    proxy.wait_log("Ready to accept connections")
    return proxy.wait_ready() if wait else proxy


def proxy_metrics(proxy):
    """Returns the samples by name, without `holdfast_proxy_`. A state or reason follows the name: "clients:held".

    The proxy publishes them four times a second, so poll for a change.
    """
    with urllib.request.urlopen(f"http://127.0.0.1:{proxy.http_port}/metrics", timeout=20 * SLOW) as response:
        samples = re.findall(r"^holdfast_proxy_(\w+)\{(.*)\} (\S+)$", response.read().decode(), re.M)
    return {":".join([name, *re.findall(r'(?:state|reason|le)="([^"]*)"', labels)]): float(value)
            for name, labels, value in samples}


def is_refused(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) != 0


def encode(*commands):
    """Each command is a sequence of words, or a string of them."""
    encoded = b""
    for command in commands:
        words = [word if isinstance(word, bytes) else str(word).encode()
                 for word in (command.split() if isinstance(command, str) else command)]
        encoded += b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words)
    return encoded


class PlainClient:
    """One connection that never reconnects or retries. It returns errors as ReplyError objects."""

    class ReplyError(str):
        pass

    def __init__(self, port=None, connected=None):
        self.socket = connected or socket.create_connection(("127.0.0.1", port), patience(30))
        self.file = self.socket.makefile("rb")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def __call__(self, *words):
        self.send(words[0] if len(words) == 1 else words)
        return self.read()

    def close(self):
        self.file.close()
        self.socket.close()

    def send(self, *commands):
        self.socket.sendall(encode(*commands))

    def read(self):
        line = self.file.readline()
        if not line:
            raise ConnectionResetError("the connection was closed")
        kind, text = line[:1], line[1:-2].decode("latin-1")
        if kind == b"_" or text == "-1" and kind in b"$*":
            return None
        if kind in b"$=":
            return self.file.read(int(text) + 2)[:-2].decode("latin-1")
        if kind in b"*>~%":
            return [self.read() for _ in range(int(text) * (2 if kind == b"%" else 1))]
        return int(text) if kind == b":" else self.ReplyError(text) if kind == b"-" else text

    def is_closed(self):
        """Waits for the end of the connection, and returns False if bytes come first."""
        try:
            return self.file.read(1) == b""
        except ConnectionResetError:
            return True


class ThreadedServer:
    """Calls serve(socket) on a thread for each connection to `port`."""

    def __init__(self):
        self.port = free_port()
        self._listener = socket.create_server(("127.0.0.1", self.port), backlog=512)
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._run, args=self._listener.accept()[:1], daemon=True).start()

    def _run(self, connection):
        with connection, contextlib.suppress(OSError):
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self.serve(connection)

    def close(self):
        self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()


class ScriptedSentinel(ThreadedServer):
    """Names the primary that the test chooses, so that a failover happens at an exact moment. It is its own group."""

    name = "myprimary"

    def __init__(self, primary_port):
        self.primary_port, self.epoch, self.sentinels = primary_port, 0, [self]
        self.fields = ["down-after-milliseconds", 1000]  # of SENTINEL MASTER
        self.primary_host, self.replicas = "127.0.0.1", []  # Each replica is a host and a port.
        self.responds = True
        self._subscribers, self._lock = set(), threading.Lock()
        super().__init__()

    def switch(self, primary_port):
        with self._lock:
            self.primary_port, self.epoch = primary_port, self.epoch + 1
            for subscriber in self._subscribers:
                with contextlib.suppress(OSError):
                    subscriber.sendall(b">" + encode(["message", "+switch-master", self.name])[1:])

    def serve(self, connection):
        with PlainClient(connected=connection) as peer:
            while (words := peer.read()) and self.responds:
                with self._lock:
                    if words[0] == "SUBSCRIBE":
                        self._subscribers.add(connection)
                    answers = {"MASTER": ["config-epoch", self.epoch, *self.fields],
                               "GET-MASTER-ADDR-BY-NAME": [self.primary_host, self.primary_port]}
                    replicas = b"*%d\r\n" % len(self.replicas) + encode(*(["ip", host, "port", port] for host, port in self.replicas))
                    connection.sendall(replicas if words[1] == "REPLICAS" else encode(answers.get(words[1], [])))


class LinkCutter(ThreadedServer):
    """Stands between the proxy and a node, and cuts links or holds back the node's frames."""

    def __init__(self, node_port):
        self.node_port, self.plan, self.was_cut = node_port, None, False
        self.deaf = False  # The bytes that the node sends on links are dropped.
        self.passes_notices = True  # False: connections for PROXY WATCH are closed.
        self.passes_trunks = True  # False: PROXY TRUNK is refused, so each client gets its own connection.
        self.narrow = False  # True: the node's socket fills up early, as on a slow network.
        self._open, self._hidden, self._cutting = set(), set(), threading.Lock()
        super().__init__()

    def hide_proxy(self) -> None:
        """As in a partition, the node learns nothing more of the open connections, not even that they have been closed."""
        self._hidden = set(self._open)

    def cut_next(self, towards_node, after_bytes):
        """Cuts one link or trunk. The bytes are counted over all of them, because the next one to be active may soon be closed."""
        with self._cutting:
            self.plan, self.was_cut = (towards_node, after_bytes), False

    def _bytes_before_cut(self, towards_node: bool, size: int) -> int | None:
        """Counts a packet, and returns None if it is to pass whole."""
        with self._cutting:
            if not self.plan or self.plan[0] != towards_node:
                return None
            left = self.plan[1]
            self.was_cut = size > left
            self.plan = None if self.was_cut else (towards_node, left - size)
            return left if self.was_cut else None

    def is_idle(self):
        return not self._open

    def cut_all(self):
        with self._cutting:
            for connection in list(self._open):
                with contextlib.suppress(OSError):
                    connection.shutdown(socket.SHUT_RDWR)
            self.deaf = False

    def serve(self, connection):
        first = connection.recv(100, socket.MSG_PEEK)
        if first == encode("PROXY TRUNK 1") and not self.passes_trunks:
            connection.recv(len(first))
            return connection.sendall(b"-ERR unknown subcommand\r\n")
        is_link = first != encode("PROXY WATCH")
        if not is_link and not self.passes_notices:
            return
        with socket.socket() as node, selectors.DefaultSelector() as selector:
            if self.narrow:
                node.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 536)
                node.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            node.connect(("127.0.0.1", self.node_port))
            node.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            selector.register(connection, selectors.EVENT_READ, node)
            selector.register(node, selectors.EVENT_READ, connection)
            with self._cutting:  # The proxy can reconnect before cut_all() has reset `deaf`, which would drop the new replies.
                self._open.add(connection)
            try:
                while True:
                    for key, _ in selector.select():
                        if not (data := key.fileobj.recv(65536)):
                            return
                        if is_link and (left := self._bytes_before_cut(key.data is node, len(data))) is not None:
                            return key.data.sendall(data[:left])
                        if not (connection in self._hidden if key.data is node else self.deaf and is_link):
                            key.data.sendall(data)
            finally:
                self._open.discard(connection)
                while connection in self._hidden and is_link and node.recv(65536):
                    pass


def watch(node) -> socket.socket:
    """Returns a connection that gets each of the node's notices after the proxies that are already watching."""
    before = node.info("clients")["proxy_watchers"]
    notices = socket.create_connection(("127.0.0.1", node.port), timeout=patience(30))
    notices.sendall(b"PROXY WATCH\r\n")
    poll(lambda: node.info("clients")["proxy_watchers"] > before, 30, "the node has another watcher")
    return notices


def wait_notice(notices: socket.socket, word: bytes) -> None:
    received = bytearray()
    poll(lambda: received.extend(notices.recv(4096)) or word in received, 30, f"a notice contains {word!r}")
