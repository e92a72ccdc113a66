"""A node whose ports have TLS."""

import http.client

from node import Answer, Node


class SecureNode(Node):
    """It signs users in by the certificates of its authority."""

    def __init__(self, data, authority, **more):
        super().__init__(data, tls=authority.section(client_certificates=True), **more)
        self.authority = authority

    @property
    def base(self):
        return f"https://{self.host}:{self.port}"

    def request(self, method, path, body=None, headers=None, seconds=30):
        connection = http.client.HTTPSConnection(
            self.host, self.port, timeout=seconds, context=self.authority.context())
        try:
            connection.request(method, path, body, headers or {})
            return Answer(connection.getresponse())
        finally:
            connection.close()
