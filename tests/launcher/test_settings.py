"""How KurrentDB's flags, variables and YAML file become Rill's settings."""

import re

import pytest

from node import SOURCE

CLUSTER = ["--cluster-size=3", "--gossip-seed=b:2113, c:2114"]


def port_of(outcome):
    assert outcome.status == 0, outcome.said
    return int(re.search(r"would listen on \S+:(\d+),", outcome.said)[1])


@pytest.mark.parametrize("name", [
    "KURRENTDB_NODE_PORT", "EVENTSTORE_NodePort", "EVENTSTORE_HTTP_PORT",
    "EVENTSTORE_EXT_HTTP_PORT", "KurrentDB__NodePort"])
def test_a_variable_has_many_spellings(what_if, name):
    assert port_of(what_if("--insecure", **{name: "3001"})) == 3001


@pytest.mark.parametrize("flags, sign_in", [
    (["--insecure"], "off"), (["--insecure+"], "off"), (["--insecure", "True"], "off"),
    (["--Insecure=TRUE"], "off"), (["--insecure-"], "required"),
    (["--insecure", "false"], "required"), (["--insecure", "--insecure=false"], "required")])
def test_a_switch_has_many_forms(what_if, flags, sign_in):
    assert what_if("--disable-tls", *flags).settings["sign_in"] == sign_in


@pytest.mark.parametrize("switch", ["--dev", "--enable-atom-pub-over-http", "--skip-db-verify"])
def test_the_word_after_a_switch_is_the_data_folder(what_if, tmp_path, switch):
    assert f"its data in {tmp_path} " in what_if("--insecure", switch, tmp_path).said


def test_flags_beat_variables_which_beat_the_file_and_rills_options(what_if, tmp_path):
    (tmp_path / "conf").write_text("Insecure: true\nNodePort: 3002\n")
    flags = ["--port", "3001", "--config", tmp_path / "conf"]
    old, new = {"EVENTSTORE_NODE_PORT": "3003"}, {"KURRENTDB_HTTP_PORT": "3004"}
    assert port_of(what_if(*flags)) == 3002
    assert port_of(what_if(*flags, **old)) == 3003
    assert port_of(what_if(*flags, **new, **old)) == 3004
    assert port_of(what_if(*flags, "--node-port", "3005", **new, **old)) == 3005


def test_every_setting_is_logged_but_no_password(what_if):
    outcome = what_if("--dev", KURRENTDB_DEFAULT_ADMIN_PASSWORD="hunter2",
                      KURRENTDB_LICENSING__LICENSE_KEY="hunter2", EVENTSTORE_CACHED_CHUNKS="2",
                      EVENTSTORE_PASSWORD="hunter2")
    assert outcome.status == 0 and "hunter2" not in outcome.said
    assert "using KURRENTDB_DEFAULT_ADMIN_PASSWORD" in outcome.said
    for name in "LICENSE_KEY", "CACHED_CHUNKS", "EVENTSTORE_PASSWORD":
        assert f"{name} has no meaning in Rill" in outcome.said


@pytest.mark.parametrize("name, value, cause", [
    ("AUTHENTICATION_TYPE", "ldaps", "only its own accounts"),
    ("ENCRYPTION_AT_REST__ENABLED", "true", "does not encrypt"),
    ("AUTHORIZATION__DEFAULT_POLICY_TYPE", "prefixes", "acl or streampolicy"),
    ("AUTHENTICATION_TYPE", "oauth", "needs OAuth:Issuer and OAuth:Audience"),
    ("INSECURE", "yes", "true or false"),
    ("NODE_PORT", "70000", "a port"),
    ("NODE_IP", "192.0.2.1", "no such address"),
    ("RUN_PROJECTIONS", "Some", "None, System or All"),
    ("CLUSTER_SIZE", "3", "needs GossipSeed"),
    ("CLUSTER_SIZE", "0", "1 to 9"),
    ("GOSSIP_SEED", "a:1,b:1", "ClusterSize above 1"),
    ("GOSSIP_SEED", "a", "HOST:PORT"),
    ("READ_ONLY_REPLICA", "true", "ClusterSize above 1"),
    ("DEFAULT_ADMIN_PASSWORD", "two\nlines", "one line"),
    ("CLUSTER_SZIE", "3", "did you mean ClusterSize"),
    ("NO_SUCH_THING", "1", "ALLOW_UNKNOWN_OPTIONS")])
def test_what_cannot_be_honored_stops_the_start(what_if, name, value, cause):
    said = what_if("--disable-tls", **{f"KURRENTDB_{name}": value}).refusal
    assert re.search(f"KURRENTDB_{name}.*{cause}", said)


def test_a_misspelt_old_variable_stops_the_start_if_it_matters(what_if):
    assert "ClusterSize" in what_if("--insecure", EVENTSTORE_CLUSTER_SIZ="3").refusal
    assert what_if("--disable-tls", EVENTSTORE_START_STANDARD_PROJECTION="true").status == 0


def test_unknown_options_can_be_allowed(what_if):
    assert what_if("--insecure", "--allow-unknown-options", "--what", "ever").status == 0


def test_the_variables_of_a_kubernetes_service_are_no_settings(what_if):
    assert port_of(what_if("--disable-tls", KURRENTDB_PORT="tcp://10.0.0.1:1",
                           KURRENTDB_HTTP_PORT="tcp://10.0.0.1:1", KURRENTDB_SERVICE_HOST="10.0.0.1",
                           KURRENTDB_PORT_2113_TCP_PORT="2113")) == 2113


def test_a_secure_node_needs_a_certificate(what_if):
    assert "needs a certificate" in what_if(KURRENTDB_RUN_PROJECTIONS="All").refusal
    assert "needs a certificate" in what_if(EVENTSTORE_INSECURE="false").refusal
    assert "FILE=/none: No such file" in what_if(KURRENTDB_CERTIFICATE_FILE="/none").refusal


def test_only_the_names_of_version_5_keep_anonymous_access(what_if):
    assert what_if(EVENTSTORE_RUN_PROJECTIONS="All").settings["sign_in"] == "required"
    old = {"EVENTSTORE_EXT_HTTP_PREFIXES": "http://*:2113/"}
    settings = what_if(**old).settings
    assert (settings["sign_in"], settings["state_names"]) == ("optional", "master")
    assert what_if(EVENTSTORE_GOSSIP_SEED="b:2112").settings["sign_in"] == "optional"
    assert what_if("--dev", **old).settings["sign_in"] == "required"


def test_a_password_on_an_insecure_node_stops_the_start(what_if):
    assert "no password" in what_if("--insecure", KURRENTDB_DEFAULT_ADMIN_PASSWORD="x").refusal


def test_a_secure_cluster_does_not_admit_strangers(what_if):
    assert "ClusterSecret" in what_if("--disable-tls", *CLUSTER).refusal


def test_a_cluster_advertises_what_it_is_told(what_if):
    settings = what_if("--insecure", *CLUSTER, "--int-ip=0.0.0.0", "--int-host-advertise-as=a",
                       "--replication-port=1200", "--node-priority", "-2", "--read-only-replica",
                       "--advertise-host-to-client-as=public", "--node-host-advertise-as=a",
                       "--advertise-http-port-to-client-as=80").settings
    assert (settings["url"], settings["strict_url"]) == ("http://public:80", True)
    assert settings["cluster"] == {"listen": "a:1200", "bind": "0.0.0.0:1200", "size": 3,
                                   "gossip_seeds": ["b:2113", "c:2114"], "votes": False,
                                   "priority": -2}


@pytest.mark.parametrize("by_dns, seeds", [("true", ["all:2113"]), ("false", ["b:2113", "c:2114"])])
def test_a_dns_name_replaces_the_seeds(what_if, by_dns, seeds):
    outcome = what_if("--insecure", *CLUSTER, "--cluster-dns=all", f"--discover-via-dns={by_dns}")
    assert outcome.settings["cluster"]["gossip_seeds"] == seeds


def test_set_changes_a_default_but_cannot_contradict_a_setting(what_if):
    assert what_if("--dev", "--set", "strict_leader=false").settings["strict_leader"] is False
    assert '"sign_in"' in what_if("--set", "sign_in=required", KURRENTDB_INSECURE="true").refusal


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_the_file_has_lists_and_sections(what_if, tmp_path, encoding):
    (tmp_path / "conf").write_text(
        "---\n# A node.\nInsecure: True\nClusterSize: 3\nIndex:\nGossipSeed:\n  - b:1\n  - 'c:2'\n"
        "TcpPlugin:\n  NodeTcpPortAdvertiseAs: 7\n".replace("\n", "\r\n"), encoding)
    settings = what_if(KURRENTDB_CONFIG=tmp_path / "conf").settings
    assert (settings["cluster"]["gossip_seeds"], settings["tcp_port"]) == (["b:1", "c:2"], 7)


@pytest.mark.parametrize("text, cause", [
    ("Dev: true\nDb: a: b\n", ":2: invalid YAML"), ("Dev=true\n", ":1: expected lines"),
    ("Dev: true\nDb: {a: b}\n", ":2: expected text"), ("a: &a {b: *a}\n", "nests them too deeply"),
    ("Dev: true\nInsecur: false\n", ":2: Insecur; did you mean Insecure"),
    ("a:\n\tb: 1\n", "not tabs"), ("#" * 300_000, "is larger than")], ids=lambda text: text[:12])
def test_a_bad_file_is_refused_with_its_line(what_if, tmp_path, text, cause):
    (tmp_path / "conf").write_text(text)
    assert cause in what_if("--config", tmp_path / "conf").refusal


def test_the_manual_has_every_setting_that_acts_or_stops_the_start():
    table = re.sub(r'"\s+"', "", (SOURCE / "launcher/settings/table.c").read_text())
    rows = re.findall(r'\{SETTING_(?!IGNORED)\w+,\s+(?:\.names =\s+)?"([^"]+)"', table)
    names = " ".join(rows).replace("*", "").split()
    page = (SOURCE / "docs/kurrentdb-settings.md").read_text()
    assert len(names) > 50 and [name for name in names if f"`{name}`" not in page] == []
