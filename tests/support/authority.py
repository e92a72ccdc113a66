"""A certificate authority for tests, made with the openssl command."""

import collections
import pathlib
import ssl
import subprocess
import tempfile
import time

DAY = 86400
CA = "basicConstraints=critical,CA:TRUE\nkeyUsage=keyCertSign"
CONFIG = """[ca]
default_ca=own
[own]
database=index
serial=serial
new_certs_dir=.
default_md=sha256
policy=any
[any]
commonName=optional
[extensions]
"""

Pair = collections.namedtuple("Pair", "certificate key")


def openssl(*arguments, folder=None):
    """What it prints, as bytes."""
    done = subprocess.run(["openssl", *arguments], cwd=folder, stdin=subprocess.DEVNULL,
                          capture_output=True, timeout=120, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout


def date(when):
    return time.strftime("%Y%m%d%H%M%SZ", time.gmtime(when))


class Authority:
    """A root, or an intermediate of its parent."""

    def __init__(self, folder, name="root", parent=None, expires=None):
        self.folder = folder
        self.own = parent and parent.own
        self.own = self.issue(name, CA, expires)
        self.root = parent.root if parent else self.own.certificate

    def issue(self, name, extensions, expires=None, rsa=False):
        folder = pathlib.Path(tempfile.mkdtemp(dir=self.folder))
        pair = Pair(folder / "own.crt", folder / "own.key")
        (folder / "index").touch()
        (folder / "config").write_text(CONFIG + extensions)
        kind = ["rsa:2048"] if rsa else ["ec", "-pkeyopt", "ec_paramgen_curve:P-256"]
        openssl("req", "-newkey", *kind, "-nodes", "-utf8", "-subj", f"/CN={name}",
                "-keyout", pair.key, "-out", "request", folder=folder)
        signer = ["-cert", self.own.certificate] if self.own else ["-selfsign"]
        openssl("ca", "-batch", "-notext", "-rand_serial", "-preserveDN", "-config", "config",
                "-extensions", "extensions", *signer, "-keyfile", (self.own or pair).key,
                "-startdate", date(time.time() - 10 * DAY),
                "-enddate", date(expires or time.time() + 365 * DAY),
                "-in", "request", "-out", pair.certificate, folder=folder)
        return pair

    def node(self, name="node", **more):
        return self.issue(name, "extendedKeyUsage=serverAuth,clientAuth\n"
                          "subjectAltName=DNS:localhost,IP:127.0.0.1", **more)

    def user(self, login, **more):
        return self.issue(login, "extendedKeyUsage=clientAuth", **more)

    def section(self, pair=None, **more):
        """The section "tls" of rill.json."""
        pair = pair or self.node()
        return {"certificate_file": str(pair.certificate), "key_file": str(pair.key),
                "ca_file": str(self.root), **more}

    def context(self, user=None, alpn=(), version=None):
        """For a client that trusts the root, and notices a missing close_notify."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.options &= ~ssl.OP_IGNORE_UNEXPECTED_EOF
        context.load_verify_locations(self.root)
        if user:
            context.load_cert_chain(*user)
        if alpn:
            context.set_alpn_protocols(alpn)
        if version:
            context.minimum_version = context.maximum_version = version
        return context
