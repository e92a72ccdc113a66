"""One node after the other is restarted under load, and no client suffers."""

import pytest

from node import BUILD
from releases import released
from rolling import Clients, restart_agent, restart_workers


@pytest.mark.parametrize("version", ["current", "0.4"])
def test_a_rolling_restart_fails_no_request(make_lab, capsys, version):
    build = BUILD if version == "current" else released(version)
    lab = make_lab(workers=2)
    for node in lab.nodes:
        node.use(build)
    lab.start()
    with Clients(lab) as clients:
        # The master last, so that it is handed on once.
        for node in [*lab.followers, lab.master]:
            restart_agent(node)
            if version == "current":  # else its workers wait for their own restart
                lab.await_whole()
            restart_workers(node)
            lab.await_whole()
        clients.await_progress()
    with capsys.disabled():
        print(f"# appends {len(clients.done)}, told to try again "
              f"{clients.retried} times", flush=True)
    clients.assert_stored_once(lab.master)
