"""Accounts between which money moves, and what must be true of them.

A transfer is one request with an event for each of the two accounts.  The
event has the balance that it leaves, so both accounts must be as they were
read.  A request whose outcome is in doubt is sent again until that is known.
"""

import collections
import itertools
import json
import time
import uuid

from events import ADMIN, JSON

ACCOUNTS, OPENED_WITH = 100, 1000
RETRY_SECONDS = 0.02
TIMEOUT_SECONDS = 60  # within which it is known what came of a transfer
PAGE = 4096

EVENT = "application/vnd.eventstore.event+json"
LINES = "application/x-ndjson"

Account = collections.namedtuple("Account", "name version balance")


def item(account, transfer, amount):
    return {"stream": account.name, "expectedVersion": account.version,
            "events": [{"eventId": str(uuid.uuid4()), "eventType": "moved",
                        "data": {"transfer": transfer, "amount": amount,
                                 "balance": account.balance + amount}}]}


def open_accounts(node):
    """Each with the same money, all in one request."""
    accounts = [Account(f"account-{n}", -1, 0) for n in range(ACCOUNTS)]
    answer = node.request("POST", "/streams", json.dumps(
        {"append": [item(a, "opening", OPENED_WITH) for a in accounts]}),
        {"Content-Type": JSON})
    assert answer.status == 201, answer.body


class Customer:
    """Moves money at random: to be mixed into a client of a suite, which has
    ask(), random and troubles."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.acknowledged = []  # transfers
        self.times = []         # when they were
        self.seconds = []       # that each request took, retries included

    def act(self):
        payer, payee = map(self.look_at, self.random.sample(range(ACCOUNTS), 2))
        if payer is None or payee is None:
            time.sleep(RETRY_SECONDS)
        elif payer.balance > 0:
            self.move(payer, payee, self.random.randint(1, payer.balance))

    def look_at(self, number):
        name = f"account-{number}"
        reply = self.ask("GET", f"/streams/{name}/head", None,
                         {"Accept": EVENT, "ES-RequireMaster": "True"})
        if reply is None:
            return None
        newest = json.loads(reply.body)
        return Account(name, newest["eventNumber"], newest["data"]["balance"])

    def move(self, payer, payee, amount):
        transfer = str(uuid.uuid4())
        body = json.dumps({"append": [item(payer, transfer, -amount),
                                      item(payee, transfer, amount)]})
        begun = time.monotonic()
        while (reply := self.ask("POST", "/streams", body,
                                 {"Content-Type": JSON})) is None:
            if time.monotonic() > begun + TIMEOUT_SECONDS:
                self.troubles.append(f"{payer} to {payee}: no answer in "
                                     f"{TIMEOUT_SECONDS} s")
                return
            time.sleep(RETRY_SECONDS)
        self.times.append(time.monotonic())
        self.seconds.append(self.times[-1] - begun)
        if reply.status == 201:
            self.acknowledged.append(transfer)
        elif reply.status != 409:
            self.troubles.append(f"{payer} to {payee}: {reply}")


def movements(node):
    """Of all accounts, as $all has them: (stream, data of the event)."""
    found, path = [], f"/streams/%24all/{'0' * 32}/forward/{PAGE}"
    while path:
        answer = node.request("GET", path, seconds=60,
                              headers={"Accept": LINES, **ADMIN})
        assert answer.status == 200, answer.body
        found += map(json.loads, answer.body.splitlines())
        link = answer.headers.get("link")
        path = link and link[1:link.index(">")].removeprefix(node.base)
    return [(event["streamId"], event["data"]) for event in found
            if event["streamId"].startswith("account-")]


def check(found, acknowledged):
    """No transfer is half done, or twice; no money is made or lost."""
    balances, transfers = collections.Counter(), []
    for transfer, moved in itertools.groupby(
            found, lambda movement: movement[1]["transfer"]):
        for stream, data in moved:
            balances[stream] += data["amount"]
            assert balances[stream] == data["balance"] >= 0, (stream, data)
        transfers.append(transfer)
        assert sum(balances.values()) == ACCOUNTS * OPENED_WITH, transfer
    assert len(transfers) == len(set(transfers)), "a transfer was done twice"
    assert set(transfers) == {"opening", *acknowledged}
