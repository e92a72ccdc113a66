"""lighttpd behind the gateway, as the package runs them, and Rill as a site of
Debian's lighttpd."""

import pathlib
import re
import shutil
import subprocess
import sys

import pytest

import confine
import front
import test_answers
import test_trust
from calls import Client
from events import await_accounts
from node import BUILD
from skips import machine_cannot
from test_units import GATEWAY_UNIT, LIGHTTPD_UNIT, may_confine

# Tests, run here for these as well.
stream = test_answers.stream
test_answers_arrive = test_answers.test_answers_arrive_as_they_are
test_paths = test_answers.test_paths_are_passed_on_raw
test_headers = test_answers.test_a_long_query_and_long_headers_arrive
test_body = test_answers.test_a_body_beyond_the_limit_is_refused_by_rill
test_get_with_a_body = test_answers.test_get_may_have_a_body
test_connection = test_answers.test_a_connection_serves_many_requests
test_forged_header = test_trust.test_nobody_makes_himself_an_administrator

SOCKET = "/run/rill-lighttpd/http.socket"
DEBIANS = pathlib.Path("/etc/lighttpd/lighttpd.conf")


def replaced(text, changes):
    """Each of them must have something to change."""
    for old, new in changes.items():
        assert old in text, old
        text = text.replace(old, str(new))
    return text


class Own(front.Lighttpd):
    """Both under all that their units forbid, with what is installed for them."""

    gateway = None

    def check(self):
        super().check()
        if not may_confine(self.backend.folder):
            machine_cannot("give a program file systems of its own: not root, "
                           "or in a container")

    def prepare(self):
        self.check()
        self.folder.mkdir()
        folder = self.backend.folder  # there it is confine.PROGRAMS_AT
        rest = (BUILD / "www/lighttpd-rest.conf").read_text()
        web = re.search(r'"/web/" => "(.*)/"', rest)[1]
        (folder / "rest.conf").write_text(replaced(rest, {
            web: f"{confine.PROGRAMS_AT}/web",
            "/run/rill/fcgi.socket": f"{confine.PROGRAMS_AT}/worker.socket"}))
        own = (BUILD / "www/lighttpd-own.conf").read_text()
        included = re.search(r'^include "(.*)"', own, re.M)[1]
        (folder / "lighttpd.conf").write_text(replaced(own, {
            SOCKET: "/var/lib/rill/http.socket",
            included: f"{confine.PROGRAMS_AT}/rest.conf"}))
        shutil.copy(BUILD / "gateway/rill-gateway", folder)
        # What both write is in the state folder, which is the same for them.
        (self.folder / "state").mkdir()
        front.give_away(self.folder / "state")

    def start_unit(self, template, changes):
        name = template.name.removesuffix(".service.in")
        unit, root = self.folder / name, self.folder / f"{name}-root"
        root.mkdir()
        unit.write_text(replaced(confine.filled_in(template), changes))
        with open(self.log, "ab") as log:
            return subprocess.Popen(
                ["setpriv", "--pdeathsig", "TERM", sys.executable,
                 confine.__file__, unit, root, str(front.other_user().pw_uid),
                 self.folder / "state", self.backend.folder],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def launch(self):
        self.prepare()
        self.process = self.start_unit(LIGHTTPD_UNIT, {})
        self.gateway = self.start_unit(GATEWAY_UNIT, {
            "${LISTEN}": f"127.0.0.1:{self.port}", " $OPTIONS": "",
            " $CONFIG": "", "${HTTP}": "/var/lib/rill/http.socket",
            "/run/rill/fcgi.socket": f"{confine.PROGRAMS_AT}/worker.socket"})

    def stop(self, *how):
        front.end(self.gateway)
        return super().stop(*how)


class Debians(front.Lighttpd):
    """Its main configuration, with the site beside it."""

    cleans_names = (*front.Lighttpd.cleans_names, "/streams/a%0Ab")

    def check(self):
        super().check()
        if not DEBIANS.exists():
            machine_cannot(f"do as Debian's lighttpd does: no {DEBIANS}")

    def configuration(self):
        main = re.sub(r'^include "/etc/.*', f'include "{self.folder}/site"',
                      DEBIANS.read_text(), flags=re.M)
        for name, value in {
                "errorlog": f'"{self.log}"', "port": self.tls_port,
                "pid-file": f'"{self.folder}/pid"',
                "document-root": f'"{self.folder}"',
                "upload-dirs": f'( "{self.folder}" )'}.items():
            main = re.sub(rf"^(server\.{name}) .*", rf"\1 = {value}", main,
                          flags=re.M)
        site = (BUILD / "www/lighttpd-debian.conf").read_text()
        web = re.search(r'"/web/" => "(.*)/"', site)[1]
        (self.folder / "site").write_text(replaced(site, {
            web: self.backend.folder / "web", ":2113": f":{self.port}",
            "/run/rill/fcgi.socket": self.backend.socket_path}))
        return main


@pytest.fixture(params=[Own, Debians], ids=front.name_of)
def node(request, fronts):
    server = fronts(request.param)
    await_accounts(server)
    return server


def test_the_ui_is_served(node):
    assert b"<!doctype html>" in node.request("GET", "/web/").body.lower()


def test_names_that_debian_refuses_elsewhere_are_names_here(node):
    for name in "backup~", "a.inc", "a.php":
        assert node.append(name, {}).status == 201



def test_a_client_that_speaks_grpc_uses_the_same_port(fronts):
    server = fronts(Own)
    with Client(f"{server.host}:{server.port}") as client:
        assert client.features().methods
