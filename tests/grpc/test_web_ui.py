"""The web UI's files over HTTP/2, as a proxy asks for them that speaks nothing else to Rill."""

import subprocess

import pytest


def get(node, path, *options):
    """The status, the headers and the body."""
    answer = subprocess.run(
        ["curl", "-si", "--noproxy", "*", "--http2-prior-knowledge", *options, node.base + path],
        capture_output=True, timeout=60, check=True).stdout
    head, _, body = answer.partition(b"\r\n\r\n")
    first, *lines = head.decode().split("\r\n")
    assert first.startswith("HTTP/2 ")
    return int(first.split()[1]), dict(line.split(": ", 1) for line in lines), body


@pytest.mark.parametrize("path", ["/web/", "/web/js/dom.js", "/web/vendor/codemirror6.js"])
def test_a_file_is_the_same_as_over_http_1(node, path):
    status, headers, body = get(node, path)
    assert (status, body) == (200, node.request("GET", path).body)
    assert "default-src 'none'" in headers["content-security-policy"]


def test_a_file_is_not_sent_to_who_has_it_or_wants_only_its_head(node):
    status, headers, body = get(node, "/web/index.html", "--head")
    assert (status, body) == (200, b"")
    assert get(node, "/web/index.html", "-H", f"If-None-Match: {headers['etag']}")[0] == 304


def test_a_missing_file_is_not_found(node):
    assert get(node, "/web/missing.js")[0] == 404
