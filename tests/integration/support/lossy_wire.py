"""Two hosts whose only connection loses packets at random. It needs root and /dev/net/tun."""

import contextlib
import fcntl
import os
import random
import select
import struct
import threading

from hosts import Namespace

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x1, 0x1000


class LossyWire(contextlib.ExitStack):
    """`loss` is the share of packets that it drops in each direction."""

    ADDRESSES = ("10.77.0.1", "10.77.0.2")

    def __init__(self) -> None:
        super().__init__()
        self.loss = 0.0
        self.hosts = [self.enter_context(contextlib.closing(Namespace())) for _ in self.ADDRESSES]
        first, second = map(self._plug_in, self.hosts, self.ADDRESSES)
        stop = threading.Event()
        thread = threading.Thread(target=self._carry, args=({first: second, second: first}, stop))
        thread.start()
        self.callback(thread.join)
        self.callback(stop.set)

    def _plug_in(self, host: Namespace, address: str) -> int:
        with host:
            device = os.open("/dev/net/tun", os.O_RDWR)
        self.callback(os.close, device)
        fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", b"wire", IFF_TUN | IFF_NO_PI))
        host.ip(f"address add {address}/24 dev wire")
        host.ip("link set wire up")
        return device

    def _carry(self, other_end: dict[int, int], stop: threading.Event) -> None:
        chance = random.Random(1)
        while not stop.is_set():
            for device in select.select(list(other_end), [], [], 0.1)[0]:
                packet = os.read(device, 65536)
                if chance.random() >= self.loss:
                    os.write(other_end[device], packet)
