"""rill-projector reaches its node through the documented HAProxy, which removes ES-TrustedAuth."""

import shutil

import pytest

import front
from carriers import Haproxy
from events import ADMIN, await_accounts, fill, set_metadata
from node import SOURCE, wait_until
from projections import COUNT, SECONDS, await_fault, data_of, make, state
from users import make_user


@pytest.fixture(name="node", scope="module")
def node_behind_haproxy(fronts):
    node = fronts(Haproxy)
    await_accounts(node)
    backend = node.backend
    program = shutil.copytree(SOURCE / "projector", backend.folder / "projector")
    for path in (program, *program.rglob("*")):
        path.chmod(0o755)
    projector = front.start([shutil.which("nodejs") or "node", program / "rill-projector.mjs",
                             "--config", backend.config, "--url", node.base], backend.log,
                            RILL_TETHER=str(backend.folder / "bin/rill-tether"))
    try:
        wait_until(lambda: "rill-projector: serves" in backend.log.read_text(), SECONDS, "rill-projector is there")
        yield node
    finally:
        front.end(projector)


def test_a_query_has_only_its_owners_rights(node, name):
    fill(node, name, 1)
    set_metadata(node, name, {"$acl": {"$r": "$admins"}}, ADMIN)
    assert make(node, name, f"fromStream('{name}')" + COUNT, "transient", make_user(node)[1]).status == 201
    assert name in await_fault(node, name)
    assert state(node, name) != {"n": 1}


def test_a_projection_emits(node, name):
    fill(node, name, 1)
    source = f"fromStream('{name}').when({{$any: () => emit('{name}-copy', 'copied', {{n: 1}})}})"
    assert make(node, name, source, emit="yes").status == 201
    wait_until(lambda: data_of(node, f"{name}-copy") if node.request("GET", f"/streams/{name}-copy").status == 200
               else None, SECONDS, "it has emitted")
