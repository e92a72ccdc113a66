"""Links between the agents of a lab, each of which can be cut in one direction.

A routing rule sends the packets to a neighbour that does not exist, so they vanish
and the sender is told nothing.  Each cut has rules of its own: cuts may overlap.

The rules go over a netlink socket of this process, since `ip` would run on the machine,
and be paused or killed with it.
"""

import concurrent.futures
import contextlib
import ctypes
import itertools
import os
import socket
import struct
import threading

from netns import CLONE_NEWNET, NETWORKS, PRIVATE, ip

TABLE = 9
NOBODY = f"{NETWORKS[PRIVATE]}.250"

# Of linux/netlink.h, rtnetlink.h and fib_rules.h.
RTM_NEWRULE, RTM_DELRULE = 32, 33
NLM_F_REQUEST, NLM_F_ACK = 1, 4
FR_ACT_TO_TBL = 1
FRA_DST, FRA_PRIORITY, FRA_IP_PROTO, FRA_DPORT_RANGE = 1, 6, 22, 24
HEADER = struct.Struct("=IHHII")


def socket_at(machine, family, kind):
    def enter_and_open():
        with open(f"/proc/{machine.holder.pid}/ns/net", "rb") as space:
            assert ctypes.CDLL(None).setns(space.fileno(), CLONE_NEWNET) == 0
        return socket.socket(family, kind)

    with concurrent.futures.ThreadPoolExecutor(1) as thread:  # which stays there
        return thread.submit(enter_and_open).result()


def rule(priority, address, port):
    """As `ip rule add priority P to ADDRESS [ipproto tcp dport PORT] lookup TABLE`."""
    attributes = {FRA_PRIORITY: struct.pack("=I", priority), FRA_DST: socket.inet_aton(address)}
    if port:
        attributes[FRA_IP_PROTO] = bytes([socket.IPPROTO_TCP])
        attributes[FRA_DPORT_RANGE] = struct.pack("=HH", port, port)
    return struct.pack("=8BI", socket.AF_INET, 32, 0, 0, TABLE, 0, 0, FR_ACT_TO_TBL, 0) + b"".join(
        struct.pack("=HH4s", 4 + len(value), name, value) for name, value in attributes.items())


class Links:
    def __init__(self, machines):
        self.numbers = itertools.count(1)  # of rules
        self.sockets = {machine: socket_at(machine, socket.AF_NETLINK, socket.SOCK_RAW)
                        for machine in machines}
        self.lock = threading.Lock()
        for machine in machines:
            ip([f"neighbour replace {NOBODY} lladdr 02:00:00:00:00:fa dev {PRIVATE} "
                "nud permanent",
                f"route replace default via {NOBODY} table {TABLE}"], machine.enter())

    def close(self):
        for each in self.sockets.values():
            each.close()

    @contextlib.contextmanager
    def cut(self, pairs, port=None):
        """Of each pair of machines, what the first sends to the second is lost.  With
        a port only what goes there: connections that the second one opened still work."""
        rules = [(sender, rule(next(self.numbers), receiver.address(PRIVATE), port))
                 for sender, receiver in pairs]
        for each in rules:
            self.ask(RTM_NEWRULE, *each)
        try:
            yield
        finally:
            for each in rules:
                self.ask(RTM_DELRULE, *each)

    def ask(self, command, machine, body):
        with self.lock:
            self.sockets[machine].send(HEADER.pack(
                HEADER.size + len(body), command, NLM_F_REQUEST | NLM_F_ACK, 0, 0) + body)
            error, = struct.unpack_from("=i", self.sockets[machine].recv(4096), HEADER.size)
        assert error == 0, os.strerror(-error)
