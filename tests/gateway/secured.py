"""rill-gateway with a certificate."""

import json
import socket

from node import free_port
from program import Gateway


def secure(connection, context):
    return context.wrap_socket(connection, server_hostname="localhost",
                               suppress_ragged_eofs=False)


class SecureGateway(Gateway):
    """Its port has tls=off, so that asking for metrics takes no handshake."""

    def __init__(self, worker, authority, section, *options):
        folder = worker.path.parent
        self.authority, self.tls_port = authority, free_port()
        config = folder / f"rill-{self.tls_port}.json"
        config.write_text(json.dumps({"data": "store", "tls": section}, default=str))
        super().__init__(folder, [worker], "--config", config,
                         "--listen", f"127.0.0.1:{self.tls_port}", *options)
        self.command[self.command.index(self.address)] += ",tls=off"

    def connect_plain(self, port=None):
        return socket.create_connection(("127.0.0.1", port or self.tls_port), timeout=60)

    def connect(self, **how):
        return secure(self.connect_plain(), self.authority.context(**how))

    def common_name(self):
        with self.connect() as client:
            return client.getpeercert()["subject"][0][0][1]
