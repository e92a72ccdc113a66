"""The official clients read and follow a user-defined index."""

from collections.abc import Callable

from applications import Application
from node import Node
from test_streams import event, ids, written
from test_subscriptions import events_of, has, is_live
from user_indexes import Index, field


def test_an_index_is_followed(application: Application, start: Callable, node: Node, language: str) -> None:
    past, other, new = event(), {**event(), "type": "other"}, event()
    stream = written(application, past, other)
    index = Index(node).create(f"rec => rec.position.stream == '{stream}'", field("type", "rec => rec.schema.name"))
    name = f"$idx-user-{index.name}:{past['type']}"
    follower = start(node.connection)
    follower.tell("follow", prefixes=[name])
    assert ids(events_of(follower.news(is_live))) == [past["id"]]
    application.append(stream, events=[new])
    assert ids(events_of(follower.news(has(new)))) == [new["id"]]
    if language == "python-kurrentdb":
        assert application.indexed(name=name) == {"ids": [past["id"], new["id"]]}
