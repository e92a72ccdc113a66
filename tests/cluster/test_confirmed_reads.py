"""With "confirm_reads", a master does not rely on its lease.

To a master whose clock stood still, the lease seems to hold.  Here it is simply long.
"""

import concurrent.futures
import contextlib
import uuid
from collections.abc import Callable

from history import NO_STREAM
from lab import Lab
from netns import PRIVATE
from protocols import PROTOCOLS, Doubt, Http, Redirect, Refused
from stores import append_each

ANSWER_SECONDS = 5


def test_a_master_that_is_cut_off_answers_nothing_in_its_name(
        make_lab: Callable[..., Lab]) -> None:
    lab = make_lab(heartbeat_ms=2000, confirm_reads=True)
    lab.start()
    master = lab.master
    events = ((0, append_each(master, "s", 1)[0]),)

    def read(protocol: type, requires_master: bool = True) -> tuple:
        with contextlib.closing(protocol(master.host, ANSWER_SECONDS)) as client:
            return client.read("s", requires_master)

    def append_in_vain() -> Refused:
        with contextlib.closing(Http(master.host, ANSWER_SECONDS)) as client:
            return client.append("s", NO_STREAM, [str(uuid.uuid4())])

    assert append_in_vain() == Refused(0)
    for protocol in PROTOCOLS * 3:  # which fills the response cache
        assert read(protocol) == events
    lab.networks.cut_off([master.machine], PRIVATE)
    for protocol in PROTOCOLS:
        assert read(protocol, requires_master=False) == events
    with concurrent.futures.ThreadPoolExecutor() as threads:
        for request in [*(threads.submit(read, protocol) for protocol in PROTOCOLS),
                        threads.submit(append_in_vain)]:
            assert isinstance(request.exception(), (Doubt, Redirect)), request.result()
