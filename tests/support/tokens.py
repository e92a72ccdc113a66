"""Tokens that no real provider would issue, signed by PyJWT; and a server for their keys."""

import base64
import functools
import http.server
import json
import ssl
import threading
import time

import jwt
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa

from events import get
from node import Node

ISSUER = "https://id.example"


def encode(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def bearer(token: str) -> dict[str, str]:
    return {"Authorization": f"Bearer {token}"}


def metadata(token: str) -> list[tuple[str, str]]:
    """The same for gRPC."""
    return [("authorization", f"Bearer {token}")]


@functools.cache
def rsa_key(bits: int) -> rsa.RSAPrivateKey:
    return rsa.generate_private_key(65537, bits)


class Key:
    def __init__(self, algorithm: str = "ES256", name: str | None = None, bits: int = 2048) -> None:
        self.algorithm, self.name = algorithm, name or algorithm
        if algorithm.startswith("ES"):
            curve = {"ES256": ec.SECP256R1, "ES384": ec.SECP384R1, "ES512": ec.SECP521R1}[algorithm]()
            self.private = ec.generate_private_key(curve)
            # PyJWT 2.6 drops leading zeros, which RFC 7518 forbids.
            point, size = self.private.public_key().public_numbers(), (curve.key_size + 7) // 8
            public = {"kty": "EC", "crv": f"P-{curve.key_size}",
                      "x": encode(point.x.to_bytes(size, "big")), "y": encode(point.y.to_bytes(size, "big"))}
        else:
            self.private = ed25519.Ed25519PrivateKey.generate() if algorithm == "EdDSA" else rsa_key(bits)
            public = json.loads(jwt.algorithms.get_default_algorithms()[algorithm].to_jwk(self.private.public_key()))
        self.jwk = {**public, "kid": self.name, "alg": algorithm}

    def sign_bytes(self, payload: bytes, **header: object) -> str:
        return jwt.api_jws.encode(payload, self.private, header.pop("alg", self.algorithm), {"kid": self.name, **header})

    def sign(self, header: dict | None = None, seconds: int = 3600, **claims: object) -> str:
        """A claim that is None is left out."""
        claims = {"iss": ISSUER, "aud": "rill", "sub": "ann", "exp": int(time.time()) + seconds, **claims}
        payload = json.dumps({name: value for name, value in claims.items() if value is not None})
        return self.sign_bytes(payload.encode(), **(header or {}))


def key_set(*keys: Key) -> str:
    return json.dumps({"keys": [key.jwk for key in keys]})


def issuer(**more: object) -> dict:
    """An item of the setting issuers."""
    return {"name": "corp", "issuer": ISSUER, "audience": "rill", **more}


def identify(node: Node, token: str) -> list[str]:
    """Its login, and then its groups."""
    answer = get(node, "/users/$current", "application/json", bearer(token))
    assert answer.status == 200, answer.body
    return [answer.json()["data"]["loginName"], *answer.json()["data"]["groups"]]


def refusal_of(node: Node, token: str) -> str:
    answer = get(node, "/users/$current", "application/json", bearer(token))
    assert answer.status == 401, answer.body
    return answer.body.decode()


class KeyHandler(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.server.requests.append((self.path, self.headers["Authorization"]))
        self.server.is_responsive.wait()
        body = key_set(*self.server.keys) if self.path == "/keys" else json.dumps(self.server.discovery)
        self.send_response(301 if self.path in self.server.redirects else self.server.status)
        self.send_header("Location", self.server.redirects.get(self.path, "/elsewhere"))
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body.encode())

    def log_message(self, *_: object) -> None:
        pass


class KeyServer(http.server.ThreadingHTTPServer):
    """Discovery and keys on loopback.  A test changes its attributes to make it misbehave."""

    def __init__(self, *keys: Key, tls: ssl.SSLContext | None = None, host: str = "127.0.0.1") -> None:
        super().__init__((host, 0), KeyHandler)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.url = f"{'https' if tls else 'http'}://{host}:{self.server_port}"
        self.keys, self.status, self.requests, self.redirects = list(keys), 200, [], {}
        self.discovery = {"issuer": self.url, "jwks_uri": f"{self.url}/keys"}
        self.is_responsive = threading.Event()
        self.is_responsive.set()
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def handle_error(self, *_: object) -> None:
        """Nodes are killed amid their requests."""

    def __exit__(self, *_: object) -> None:
        self.is_responsive.set()
        self.shutdown()
        self.server_close()
