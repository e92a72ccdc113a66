"""Signatures, as the verifier of the Standard Webhooks project sees them."""

import importlib
import sys

from connectors import Connector, Receiver, Request, encoded
from node import SOURCE

sys.path.append(str(SOURCE / ".clients/python/standardwebhooks"))
standard = importlib.import_module("standardwebhooks")

OLD, NEW = ("whsec_" + encoded(letter * 32) for letter in "on")


def verifies(request: Request, key: str) -> bool:
    try:
        return standard.Webhook(key).verify(request.body, dict(request.headers)) == request.data
    except standard.WebhookVerificationError:
        return False


def test_a_key_is_rotated_without_a_gap(connector: Connector, receiver: Receiver) -> None:
    connector.create(receiver.settings)
    for n, change in enumerate([{"signature:secret": OLD}, {"signature:secondSecret": NEW},
                                {"signature:secret": "", "batchSize": 5, "format": "cloudEvents"}], 1):
        connector.restart(change)
        connector.append({"name": "Zoë"})
        receiver.accepted(n)
    assert [(verifies(each, OLD), verifies(each, NEW)) for each in receiver.requests] == [(True, False), (True, True), (False, True)]
