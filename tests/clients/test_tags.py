"""Tags, as the clients that have AppendRecords write, read and check them."""

import pytest

from events import new_id, new_name


@pytest.mark.parametrize("language", ["python-kurrentdb", "node-kurrentdb"])
def test_a_check_on_a_tag_guards_the_events_of_all_streams(language, start, node):
    application = start(node.connection)
    tag = f"course:{new_id()}"
    index = f"$tag-{tag}"
    first, late, second = (
        {"id": new_id(), "type": "student-enrolled", "data": {},
         "metadata": {"$tags": f"{tag},student:{new_id()}"}} for _ in range(3))

    def enroll(event, expect):
        return application.record(new_name("student"), event=event, check=index, expect=expect)

    assert "position" in enroll(first, "none")
    assert enroll(late, "none")["error"] == "check failed"
    assert "position" in enroll(second, 0)
    assert enroll(late, 0)["error"] == "check failed"

    written = {"ids": [first["id"], second["id"]]}
    assert application.linked(index) == written
    if language == "python-kurrentdb":
        assert application.indexed(name=f"$idx-tag-{tag}") == written
