"""A wide-area network between the hosts of several regions, which delays IP packets and drops them silently. Needs root.

Each host gets a TUN device, and one thread forwards between them, so the kernel needs no netem.
"""

import collections
import contextlib
import fcntl
import os
import select
import socket
import struct
import threading
import time

from hosts import Host

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x1, 0x1000


class WideArea:
    """`lost` has the pairs of regions, as (from, to), between which nothing arrives."""

    def __init__(self, delay: float) -> None:
        self.delay = delay
        self.lost: set[tuple[int, int]] = set()
        self._devices: dict[bytes, int] = {}
        self._epoll, self._closed = select.epoll(), threading.Event()
        self._thread = threading.Thread(target=self._forward, daemon=True)
        self._thread.start()

    @staticmethod
    def address(region: int, host: Host) -> str:
        return f"10.80.{region}.{host.address.split('.')[3]}"

    def attach(self, region: int, host: Host) -> None:
        address = self.address(region, host)
        with host:
            device = os.open("/dev/net/tun", os.O_RDWR)
            fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", b"wan", IFF_TUN | IFF_NO_PI))
        host.ip(f"addr add {address}/16 dev wan")
        host.ip("link set wan mtu 9000 up")
        self._devices[socket.inet_aton(address)] = device
        self._epoll.register(device, select.EPOLLIN)

    def close(self) -> None:
        self._closed.set()
        self._thread.join()
        self._epoll.close()
        for device in self._devices.values():
            os.close(device)

    def _forward(self) -> None:
        in_flight: collections.deque[tuple[float, int, bytes]] = collections.deque()
        while not self._closed.is_set():
            for device, _ in self._epoll.poll(max(in_flight[0][0] - time.monotonic(), 0) if in_flight else 0.1):
                packet = os.read(device, 65536)
                version, source, target = packet[0] >> 4, packet[12:16], packet[16:20]
                if version == 4 and target in self._devices and (source[2], target[2]) not in self.lost:
                    in_flight.append((time.monotonic() + self.delay, self._devices[target], packet))
            while in_flight and in_flight[0][0] <= time.monotonic():
                with contextlib.suppress(OSError):
                    os.write(*in_flight.popleft()[1:])
