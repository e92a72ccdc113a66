"""The process that holds back the packets of long_links.py, until its parent ends.

    packet_delay.py SECONDS ADDRESS=DESCRIPTOR...
"""

import collections
import os
import select
import socket
import sys
import time

MAX_PACKET = 65535
DESTINATION = slice(16, 20)  # in an IPv4 packet


def relay(devices: dict[bytes, int], seconds: float, parent: int) -> None:
    queue: collections.deque[tuple[float, bytes]] = collections.deque()
    print("ready", flush=True)
    while os.getppid() == parent:
        timeout = max(0, queue[0][0] - time.monotonic()) if queue else 1
        for device in select.select(devices.values(), [], [], timeout)[0]:
            queue.append((time.monotonic() + seconds, os.read(device, MAX_PACKET)))
        while queue and queue[0][0] <= time.monotonic():
            packet = queue.popleft()[1]
            if packet[DESTINATION] in devices:
                os.write(devices[packet[DESTINATION]], packet)


if __name__ == "__main__":
    pairs = [word.split("=") for word in sys.argv[2:]]
    relay({socket.inet_aton(address): int(device) for address, device in pairs},
          float(sys.argv[1]), os.getppid())
