"""What servers and proxies differ in: encryption, redirects, clocks, and replies that prove nothing."""

import glob
import http.server
import threading
import urllib.parse

import pytest

import test_scrub
from node import free_port, wait_until
from seaweed import KMS_KEY, Minio, Relay, S3Bucket
from shipping import SECONDS, Site, await_log, await_shipped, report, run_rillctl, values, write

EMPTY = "holds no continuous backup"  # so the server has accepted a GET and a listing
SSE = "x-amz-server-side-encryption"


def answer_with(bucket: S3Bucket, status: int, body: bytes, headers: dict[str, str], method: str = "") -> None:
    def choose(request: Relay) -> str:
        if method not in ("", request.command):
            return ""
        request.reply(status, body, headers)
        return "answered"

    bucket.choose_fault = choose


def test_every_object_is_encrypted_as_the_url_says(site: Site) -> None:
    site.bucket.url += "&sse=AES256"
    site.bucket.choose_fault = lambda request: (
        "" if request.headers[SSE] == {"PUT": "AES256"}.get(request.command) else "403 AccessDenied")
    node = site.shipper()
    write(node, "cart-1", 1)
    await_shipped(node)
    assert values(site.restore(), "cart-1") == [1]


def test_the_id_of_a_kms_key_is_sent_and_signed(site: Site) -> None:
    seen = set()
    site.bucket.choose_fault = lambda request: seen.add(request.headers[f"{SSE}-aws-kms-key-id"]) or ""
    node = site.new_node(backup_url=f"{site.bucket.url}&sse=aws:kms&kms_key_id={KMS_KEY}")
    node.start()
    outcome = wait_until(lambda: (said := report(node)).get("error") or said.get("safeUntil"), SECONDS, "it has tried")
    assert KMS_KEY in seen and "Signature" not in outcome
    if isinstance(site.bucket.weed, Minio):  # this SeaweedFS has no KMS
        assert report(node)["error"] is None
        site.restore()


@pytest.mark.parametrize("options,said", [
    ("sse=aes256", "must be AES256 or aws:kms"), ("kms_key_id=k", "needs sse=aws:kms"),
    ("sse=aws:kms&kms_key_id=a b", "not the id"), ("encrypt=yes", "endpoint, region, sse and kms_key_id")])
def test_a_wrong_option_is_named(bucket: S3Bucket, options: str, said: str) -> None:
    assert said in run_rillctl("backup", "list", f"{bucket.url}&{options}").stderr
    assert bucket.requests == []


@pytest.mark.parametrize("method,body,headers", [
    ("", b"<html>Back soon</html>", {"Content-Type": "text/html", "ETag": '"5f3a-16"'}),
    ("PUT", b"", {}), ("PUT", b"", {"ETag": f'"{"0" * 32}"'})], ids=["a page", "nothing", "another ETag"])
def test_commits_that_a_proxy_swallowed_are_sent_again(site: Site, method: str, body: bytes, headers: dict) -> None:
    node = site.shipper()
    answer_with(site.bucket, 200, body, headers, method)
    write(node, "cart-1", 1)
    await_log(node, "proxy's")
    del site.bucket.choose_fault
    write(node, "cart-1", 2)
    await_shipped(node)
    assert values(site.restore(), "cart-1") == [1, 2] and len(site.timelines()) == 1


def test_a_server_whose_replies_to_writes_have_no_etag_is_asked_again(site: Site) -> None:
    def strip(request: Relay) -> str:
        reply = request.reply
        if request.command == "PUT":
            request.reply = lambda status, body, _headers, fault: reply(status, body, {}, fault)
        return ""

    site.bucket.choose_fault = strip
    node = site.shipper()
    write(node, "cart-1", 1)
    await_shipped(node)
    assert values(site.restore(), "cart-1") == [1]


def test_a_redirect_on_the_same_host_is_followed(site: Site) -> None:
    def redirect(request: Relay) -> str:
        request.reply(307, b"", {"Location": f"http://127.0.0.1:{site.bucket.server_port}{request.path}"})
        return "answered"

    with S3Bucket(site.bucket.weed) as front:
        front.choose_fault = redirect
        site.bucket.url = site.bucket.url.replace(f":{site.bucket.server_port}", f":{front.server_port}")
        node = site.shipper()
        write(node, "cart-1", 1)
        await_shipped(node)
        assert values(site.restore(), "cart-1") == [1]
        front.shutdown()


def test_a_redirect_to_another_host_is_named_and_not_followed(bucket: S3Bucket) -> None:
    with http.server.HTTPServer(("127.0.0.2", free_port()), Relay) as other:
        calls = []
        other.verify_request = lambda *_: calls.append(1)
        threading.Thread(target=other.serve_forever, args=(0.05,), daemon=True).start()
        location = f"http://127.0.0.2:{other.server_port}/elsewhere"
        answer_with(bucket, 307, b"", {"Location": location})
        done = run_rillctl("backup", "list", bucket.url)
        other.shutdown()
    assert f"redirect to {location} is not followed" in done.stderr and calls == []


def test_a_circle_of_redirects_ends(bucket: S3Bucket) -> None:
    answer_with(bucket, 307, b"", {"Location": "/again"})
    assert "is not followed" in run_rillctl("backup", "list", bucket.url).stderr


def test_a_wrong_region_is_corrected(bucket: S3Bucket) -> None:
    def check_region(request: Relay) -> str:
        if "/us-east-1/" in request.headers["Authorization"]:
            return ""
        request.reply(301, b"<Error><Code>PermanentRedirect</Code></Error>", {"x-amz-bucket-region": "us-east-1"})
        return "answered"

    bucket.choose_fault = check_region
    assert EMPTY in run_rillctl("backup", "list", f"{bucket.url}&region=eu-west-1").stderr


@pytest.mark.parametrize("offset", ["+2h", "-400d"])
def test_a_skewed_clock_signs_by_the_servers(bucket: S3Bucket, monkeypatch: pytest.MonkeyPatch, offset: str) -> None:
    dates = []
    bucket.choose_fault = lambda request: dates.append(request.headers["x-amz-date"][:11]) or ""
    monkeypatch.setenv("LD_PRELOAD", glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")[0])
    monkeypatch.setenv("FAKETIME_DONT_FAKE_MONOTONIC", "1")
    monkeypatch.setenv("FAKETIME_FORCE_MONOTONIC_FIX", "0")
    monkeypatch.setenv("FAKETIME", offset)
    assert EMPTY in run_rillctl("backup", "list", bucket.url).stderr
    assert dates.count(dates[0]) == 1


def test_a_segment_that_a_lifecycle_rule_expired_is_uploaded_again(site: Site) -> None:
    node, key = test_scrub.ship_a_segment(site)
    node.stop()
    site.bucket.weed.call("DELETE", f"{site.bucket.name}/{urllib.parse.quote(site.bucket.PREFIX)}/{key}")
    node.start()
    await_shipped(node)
    assert "again" in node.output and key in site.bucket.objects()
    site.restore()


def test_an_object_that_always_gets_503_is_uploaded_again(site: Site) -> None:
    """MinIO answers so once it has rotted on its disk."""
    node, key = test_scrub.ship_a_segment(site)
    node.stop()
    site.bucket.choose_fault = lambda request: (
        "503 SlowDownRead" if request.command == "GET" and request.path.endswith(key) else "")
    node.start()
    await_log(node, ".db again")
