"""Passwords and data as editors on Windows save them."""

from rillctl_client import assert_refused, rillctl, said

ADMIN = {"RILL_USER": "admin", "RILL_PASSWORD": "changeit"}


def test_a_password_file_may_have_a_byte_order_mark(node, tmp_path):
    (tmp_path / "password").write_bytes(b"\xef\xbb\xbfchangeit\r\n")
    said(rillctl(node, "read", "$all", "-n", 1, "--passfile", tmp_path / "password", **ADMIN))


def test_a_password_file_in_utf16_is_refused_by_name(node, tmp_path):
    (tmp_path / "password").write_text("changeit\n", encoding="utf-16")
    assert_refused(rillctl(node, "streams", "--passfile", tmp_path / "password", **ADMIN),
                   65, "UTF-16")


def test_a_new_password_gets_neither_the_mark_nor_the_line_end(node, name):
    said(rillctl(node, "user", "add", name, "--url", node.base, text="\ufeffsecret\r\n", **ADMIN))
    said(rillctl(node, "streams", name, RILL_USER=name, RILL_PASSWORD="secret"))


def test_json_in_utf16_is_not_stored_as_bytes_in_silence(node, name, tmp_path):
    (tmp_path / "event").write_text('{"a": 1}', encoding="utf-16")
    assert "is JSON in UTF-16" in rillctl(node, "append", name, tmp_path / "event").stderr
    said(rillctl(node, "append", name, tmp_path / "event", "--bytes"))
