"""Links on which the agents' packets take a while.  Clients are not delayed.

Not every kernel has netem, so the packets go through TUN devices and a process that
holds them back.  They bypass the bridges: only links.py can cut such a link.
"""

import collections
import contextlib
import fcntl
import multiprocessing
import os
import select
import socket
import struct
import time
from collections.abc import Iterable, Iterator

import skips
from netns import PRIVATE, Machine, ip

DEVICE, MTU = "far", 60000
TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x0001, 0x1000  # of linux/if_tun.h
DESTINATION = slice(16, 20)  # in an IPv4 packet


def open_device(machine: Machine) -> int:
    """The device and its routes last until the descriptor is closed."""
    try:
        device = os.open("/dev/net/tun", os.O_RDWR)
    except OSError as why:
        skips.machine_cannot(f"make TUN devices ({why})")
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", DEVICE.encode(), IFF_TUN | IFF_NO_PI))
    ip([f"link set {DEVICE} netns {machine.holder.pid}"])
    ip([f"link set {DEVICE} mtu {MTU} txqueuelen 5000 up"], machine.enter())
    return device


def relay(devices: dict[bytes, int], seconds: float, parent: int) -> None:
    queue: collections.deque[tuple[float, bytes]] = collections.deque()
    while os.getppid() == parent:
        timeout = max(0, queue[0][0] - time.monotonic()) if queue else 1
        for device in select.select(devices.values(), [], [], timeout)[0]:
            queue.append((time.monotonic() + seconds, os.read(device, MTU)))
        while queue and queue[0][0] <= time.monotonic():
            packet = queue.popleft()[1]
            if packet[DESTINATION] in devices:
                os.write(devices[packet[DESTINATION]], packet)


@contextlib.contextmanager
def long_links(pairs: Iterable[tuple[Machine, Machine]], round_trip_ms: float) -> Iterator[None]:
    """Between the machines of each pair, also for connections that are open."""
    routes = [route for a, b in pairs for route in ((a, b), (b, a))]
    with contextlib.ExitStack() as stack:
        devices = {}
        for machine in {sender for sender, _ in routes}:
            devices[socket.inet_aton(machine.address(PRIVATE))] = device = open_device(machine)
            stack.callback(os.close, device)
        process = multiprocessing.get_context("fork").Process(
            target=relay, args=(devices, round_trip_ms / 2000, os.getpid()))
        process.start()
        stack.callback(process.join)
        stack.callback(process.kill)
        for sender, receiver in routes:
            ip([f"route add {receiver.address(PRIVATE)} dev {DEVICE} "
                f"src {sender.address(PRIVATE)}"], sender.enter())
        yield
