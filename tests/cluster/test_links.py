"""A link that is cut in one direction still carries the other."""

import socket

import pytest

from links import Links, socket_at
from netns import PRIVATE, Networks
from node import START_SECONDS

PORT, OTHER_PORT = 7001, 7002
SILENCE_SECONDS = 0.2


@pytest.fixture
def two(client_namespace):
    networks = Networks(2)
    links = Links(networks.machines)
    yield links, *networks.machines
    links.close()
    networks.close()


def bound(machine, kind, port=0):
    made = socket_at(machine, socket.AF_INET, kind)
    made.settimeout(START_SECONDS)
    made.bind((machine.address(PRIVATE), port))
    return made


def test_packets_vanish_in_one_direction_until_the_cut_ends(two):
    links, one, other = two
    with bound(one, socket.SOCK_DGRAM) as a, bound(other, socket.SOCK_DGRAM) as b:
        with links.cut([(one, other)]):
            a.sendto(b"lost", b.getsockname())
            b.sendto(b"back", a.getsockname())
            assert a.recv(9) == b"back"
        a.sendto(b"later", b.getsockname())
        assert b.recv(9) == b"later"


def test_a_cut_of_a_port_leaves_other_connections(two):
    links, one, other = two
    with (bound(other, socket.SOCK_STREAM, PORT) as barred,
          bound(other, socket.SOCK_STREAM, OTHER_PORT) as free,
          bound(one, socket.SOCK_STREAM) as a, bound(one, socket.SOCK_STREAM) as b,
          links.cut([(one, other)], PORT)):
        barred.listen()
        free.listen()
        a.connect(free.getsockname())
        b.settimeout(SILENCE_SECONDS)
        with pytest.raises(TimeoutError):
            b.connect(barred.getsockname())
