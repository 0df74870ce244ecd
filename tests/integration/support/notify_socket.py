"""A stand-in for the socket on which systemd receives the notifications of a service."""

import socket

from harness import SLOW


class Systemd:
    """Hears what servers with this environment say to it."""

    def __init__(self, space):
        path = str(space.folder / "notify")
        self.environment = {"NOTIFY_SOCKET": path}
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.socket.bind(path)
        self.socket.settimeout(20 * SLOW)

    def said_until(self, text):
        said = []
        while not said or text not in said[-1]:
            said.append(self.socket.recv(4096).decode())
        return said
