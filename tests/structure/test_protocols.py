"""The worker's protocols stay in their folders, above a server and a service layer
that know none of them.  test_folders.py checks the order of the folders."""

import re

import pytest

import source

NEUTRAL = ("fcgi/server", "fcgi/auth", "fcgi/service")

# The gateway relays TCP requests in gRPC calls.
TCP_USES_OF_GRPC = {"fcgi/grpc/call.h", "fcgi/grpc/errors.h", "fcgi/grpc/services/services.h"}

STATUSES = "20[0-4]|30[1-7]|4(?:0[0-9]|1[0-5])|50[0-3]"
HTTP_STATUS = (rf"[=!<>]= (?:{STATUSES})\b|[(,]\s*(?:{STATUSES}),\s*\"\""
               r"|->http->|\bhttp_(?:refuse|set_status|report)")


def matches(pattern, folders, but=()):
    return [f"{path}: {found}" for path in source.files(".c", ".h", folders=folders)
            if str(path) not in but
            for found in re.findall(pattern, source.code(path))]


def included(folder, prefixes):
    return {name for path in source.files(".c", ".h", folders=[folder])
            for _, name in source.includes(path) if name.startswith(prefixes)}


def test_no_protocol_uses_another_but_for_the_relay_of_tcp():
    assert included("fcgi/http", ("fcgi/grpc/", "fcgi/tcp/", "protocol/")) == set()
    assert included("fcgi/grpc", ("fcgi/http/", "fcgi/tcp/")) == set()
    assert included("fcgi/tcp", ("fcgi/http/", "fcgi/grpc/")) == TCP_USES_OF_GRPC


@pytest.mark.parametrize("folder", NEUTRAL)
def test_the_layers_below_know_no_messages(folder):
    found = included(folder, ("protocol/", "protobuf-c/", "store/events/protobuf.h"))
    assert found <= {"protocol/mux.h"}  # which extends FastCGI, and has no messages
    assert matches(r"(?i)\w*(?:grpc|pb__|media_)\w*", [folder]) == []


def test_the_service_layer_takes_values_and_not_headers_or_paths():
    parts = r"request_(?:header|has|query)\(|->(?:uri|args|headers)\b|reply\.(?!body)\w+"
    assert matches(parts, ["fcgi/http"]) != []
    assert matches(parts, ["fcgi/service"]) == []


def test_only_http_has_http_statuses():
    assert matches(HTTP_STATUS, ["fcgi/http"]) != []
    clients = ["fcgi/auth/tokens/provider.c"]  # reads the identity provider's statuses
    assert matches(HTTP_STATUS, [*NEUTRAL, "fcgi/grpc", "fcgi/tcp", "fcgi/worker"], clients) == []


def test_only_the_table_of_grpc_writes_trailers():
    assert matches(r"reply\.trailers\b(?!\.n\b)", ["fcgi"], but=["fcgi/grpc/errors.c"]) == []


def test_no_failure_is_taken_back():
    """But a message that cannot be received fails its batched append instead of the call."""
    undone = r"failure_reset\(|(?:failure\.|f->)err = ERR_OK"
    assert matches(undone, ["fcgi"], but=[
        "fcgi/server/failure.c", "fcgi/server/failure.h", "fcgi/server/request.c",
        "fcgi/service/append/batch.c"]) == []


def test_lib_knows_nothing_of_events():
    assert matches(r"struct (?:event|entry|page|stream|filter|settings)\b", ["lib"]) == []
