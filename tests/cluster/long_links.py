"""Links on which the agents' packets take a while.  Clients are not delayed.

Not every kernel has netem, so the packets go through TUN devices and a process that
holds them back.  They bypass the bridges: only links.py can cut such a link.
"""

import contextlib
import fcntl
import os
import struct
import subprocess
import sys
from collections.abc import Iterable, Iterator

import packet_delay
import skips
from netns import PRIVATE, Machine, ip

TUN = "/dev/net/tun"
DEVICE, MTU = "far", 60000
TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x0001, 0x1000  # of linux/if_tun.h


def open_device(machine: Machine) -> int:
    """The device and its routes last until the descriptor is closed."""
    try:
        device = os.open(TUN, os.O_RDWR)
    except OSError as why:
        skips.machine_cannot(f"make TUN devices ({why})")
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", DEVICE.encode(), IFF_TUN | IFF_NO_PI))
    ip([f"link set {DEVICE} netns {machine.holder.pid}"])
    ip([f"link set {DEVICE} mtu {MTU} txqueuelen 5000 up"], machine.enter())
    return device


@contextlib.contextmanager
def long_links(pairs: Iterable[tuple[Machine, Machine]], round_trip_ms: float) -> Iterator[None]:
    """Between the machines of each pair, also for connections that are open."""
    routes = [route for a, b in pairs for route in ((a, b), (b, a))]
    with contextlib.ExitStack() as stack:
        devices = {}
        for machine in {sender for sender, _ in routes}:
            devices[machine.address(PRIVATE)] = device = open_device(machine)
            stack.callback(os.close, device)
        # A fork would keep the connections of the caller's threads open.
        process = stack.enter_context(subprocess.Popen(
            [sys.executable, "-S", packet_delay.__file__, str(round_trip_ms / 2000),
             *(f"{address}={device}" for address, device in devices.items())],
            pass_fds=list(devices.values()), stdout=subprocess.PIPE))
        stack.callback(process.kill)
        assert process.stdout.readline(), "the relay has not started"
        for sender, receiver in routes:
            ip([f"route add {receiver.address(PRIVATE)} dev {DEVICE} "
                f"src {sender.address(PRIVATE)}"], sender.enter())
        yield
