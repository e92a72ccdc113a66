"""Connectors, with a webhook as the destination.  tests/sinks has PostgreSQL and Kafka."""

from connectors import connector, delivering_node, receiver

__all__ = ["connector", "delivering_node", "receiver"]
