"""What only S3 has: faults on the wire, pages, versions, locks and conditions."""

import base64
import time
import urllib.parse

import pytest

import test_faults
import test_offloading
import test_purging
from erasing import erase
from node import wait_until
from residue import MARK
from seaweed import Relay
from shipping import (SECONDS, Site, await_log, await_shipped, ctl, report, run_rillctl, succeeded, values,
                      write)


def test_a_cluster_under_faults_with_a_tenth_of_the_requests_failing(site: Site, monkeypatch) -> None:
    site.bucket.fault_rate = 0.1
    test_faults.test_random_moments_are_exact_and_a_lost_cluster_comes_back(site, monkeypatch)


def test_a_purge_reaches_old_versions(site: Site) -> None:
    test_purging.test_a_purge_reaches_every_object_and_keeps_the_window(site)


def test_offloaded_events_are_read_from_s3(site: Site, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("RILL_SEGMENT_BYTES", "2300000")
    test_offloading.test_only_readers_of_old_events_need_the_bucket(site)


def test_a_purge_goes_through_all_pages_and_leaves_other_objects(site: Site) -> None:
    node, bucket = site.shipper(), site.bucket
    blobs = f"{bucket.name}/{urllib.parse.quote(bucket.PREFIX)}/blobs"
    bucket.weed.call("PUT", f"{blobs}/{'0' * 24}/[0-1009]", MARK.encode())  # curl counts
    bucket.weed.call("PUT", f"{blobs}/notes.txt", MARK.encode())
    succeeded(ctl(node, "purge"))
    assert site.keys_with_mark() == ["blobs/notes.txt"]


def test_forgetting_a_timeline_goes_through_all_pages(site: Site) -> None:
    node, bucket = site.shipper(), site.bucket
    node.stop()
    bucket.weed.call("PUT", f"{bucket.name}/{urllib.parse.quote(bucket.PREFIX)}/blobs/{'0' * 24}/[0-1009]", b"x")
    succeeded(ctl(node, "backup", "forget", 1, "--force"))
    assert b"/blobs/" not in bucket.weed.call("GET", bucket.name)


def test_a_purge_says_that_object_lock_forbids_it(site: Site) -> None:
    site.bucket.weed.call(
        "PUT", f"{site.bucket.name}?object-lock=",
        b"<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention>"
        b"<Mode>COMPLIANCE</Mode><Days>1</Days></DefaultRetention></Rule></ObjectLockConfiguration>")
    node = site.shipper()
    write(node, "customer-1", MARK)
    erase(node, stream="customer-1", number=0)
    done = ctl(node, "purge")
    assert done.returncode == 75 and "refuses to delete" in done.stderr
    assert not test_purging.purge_status(node)["isComplete"]


def test_a_full_bucket_costs_no_append(site: Site) -> None:
    node = site.shipper()
    site.bucket.outage = "403 QuotaExceeded"
    write(node, "cart-1", 1)
    wait_until(lambda: "QuotaExceeded" in str(report(node)["error"]), SECONDS, "the node says why")
    write(node, "cart-1", 2)
    site.bucket.outage = ""
    await_shipped(node)
    assert values(site.restore(), "cart-1") == [1, 2]


def test_an_idle_node_stops_writing(site: Site) -> None:
    site.shipper(projector=True)

    def is_silent() -> bool:
        site.bucket.requests.clear()
        time.sleep(3)
        return all(request.startswith("GET ") for request in site.bucket.requests)

    wait_until(is_silent, SECONDS, "three intervals pass without a write")


def test_a_server_that_ignores_conditions_is_refused(site: Site) -> None:
    def accept_any(request: Relay) -> str:
        if request.command != "PUT":
            return ""
        request.reply(200, b"", {"ETag": base64.b64decode(request.headers["Content-MD5"]).hex()})
        return "answered"

    site.bucket.choose_fault = accept_any
    node = site.new_node(backup_url=site.bucket.url)
    node.start()
    await_log(node, "lacks conditional writes")


def test_a_missing_bucket_is_not_taken_for_an_empty_one(site: Site) -> None:
    done = run_rillctl("backup", "list", site.bucket.url.replace(site.bucket.name, "missing"))
    assert done.returncode == 74 and "NoSuchBucket" in done.stderr
