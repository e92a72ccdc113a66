"""User-defined indexes, by HTTP."""

import json
import urllib.parse

from events import ADMIN, JSON, new_name
from node import Answer, Node, wait_until

SECONDS = 120


def field(name: str, selector: str = "", kind: str = "STRING") -> dict:
    return {"name": name, "selector": selector or f"rec => rec.value.{name}",
            "type": f"INDEX_FIELD_TYPE_{kind}"}


def computed(source: str) -> str:
    """The same function, in a form that Rill does not compile."""
    return f"/* computed */ {source}"


class Index:
    def __init__(self, node: Node, name: str = "") -> None:
        self.node, self.name = node, name or new_name("index")

    def ask(self, method: str, rest: str = "", body: object = None, who: dict = ADMIN) -> Answer:
        return self.node.request(method, f"/v2/indexes/{self.name}{rest}",
                                 None if body is None else json.dumps(body),
                                 {"Content-Type": JSON, **who})

    def do(self, method: str, rest: str = "", body: object = None, who: dict = ADMIN) -> dict:
        answer = self.ask(method, rest, body, who)
        assert answer.status == 200, answer.body
        return answer.json()

    def create(self, source: str, *fields: dict, who: dict = ADMIN) -> "Index":
        self.do("POST", "", {"filter": source, "fields": fields}, who)
        return self

    def status(self) -> dict:
        """Empty if the node does not have the index, or is not ready."""
        answer = self.node.request("GET", "/indexes/user", headers=ADMIN)
        listed = answer.json()["indexes"] if answer.status == 200 else []
        return next((each for each in listed if each["name"] == self.name), {})

    def filled(self) -> "Index":
        wait_until(lambda: self.status().get("complete"), SECONDS, f"{self.name} is filled")
        return self

    def path(self, values: str = "", page: str = "") -> str:
        return f"/streams/%24all{page}?" + urllib.parse.urlencode({"index": self.name + values})

    def read(self, values: str = "", who: dict = ADMIN, back: bool = False) -> list[dict]:
        """All entries, the oldest first.  values is empty, or begins with a colon."""
        where = self.path(values, "/head/backward/100" if back else "/0/forward/100")
        entries = []
        while where:
            answer = self.node.request("GET", where + "&embed=body", None, {"Accept": JSON, **who})
            assert answer.status == 200, answer.body
            page = answer.json()
            entries += page["entries"][::1 if back else -1]
            where = next((link["uri"][link["uri"].index("/streams"):] for link in page["links"]
                          if link["relation"] == ("next" if back else "previous")), "")
        return entries[::-1 if back else 1]

    def numbers(self, values: str = "", **options: object) -> list[int]:
        return [entry["eventNumber"] for entry in self.read(values, **options)]
