"""rillctl switch choose and settings, which prepare a move from folders with the package."""

import json
import shutil
import subprocess
from pathlib import Path

import pytest

import sanitizers
from authority import Authority
from chunks import Volume
from node import BUILD, START_SECONDS

SOURCE = Path(__file__).resolve().parents[2]
CLUSTER = """ClusterSize: 3
DiscoverViaDns: false
GossipSeed: b.example:2113,c.example:2113
NodeIp: 0.0.0.0
NodeHostAdvertiseAs: a.example
ReplicationIp: 127.0.0.1
"""


def switch(*arguments: object) -> tuple[int, str]:
    done = subprocess.run([BUILD / "store/rillctl", "switch", *map(str, arguments)], text=True,
                          env=sanitizers.environment(), stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, timeout=START_SECONDS, check=False)
    return done.returncode, done.stdout


def choose(*words: object) -> str:
    status, said = switch("choose", *words)
    assert status == 0, said
    return said


def summaries(said: str) -> list[str]:
    return said.split("switch choose FOLDER")[1].split()


def taken(said: str) -> str:
    return said.split("\nTake ")[1].split(".\n")[0].rpartition("/")[2]


@pytest.mark.parametrize("histories, best", [
    ({"a": "xy", "b": "xyz", "c": "x"}, "b"),
    ({"deposed": "x" + "y" * 20, "elected": "x|z"}, "elected"),
])
def test_the_most_recent_log_is_chosen_from_machine_to_machine(
        tmp_path: Path, histories: dict[str, str], best: str) -> None:
    earlier: list[str] = []
    for name, history in histories.items():
        said = choose(Volume(tmp_path / name).live(history).path, *earlier)
        assert ("Take" in said) == bool(earlier)
        earlier = summaries(said)
        shutil.rmtree(tmp_path / name)
    assert taken(said) == best
    assert f"up to {2 * len(histories) - 1} voting members" in said


def test_one_member_does_not_count_twice(tmp_path: Path) -> None:
    folder = Volume(tmp_path / "a").live("x").path
    status, said = switch("choose", folder, *summaries(choose(folder)))
    assert status == 65 and "given twice" in said


def test_a_member_of_another_cluster_is_refused(tmp_path: Path) -> None:
    status, said = switch("choose", Volume(tmp_path / "a").live("x").path, "b:/db@9,999,00000001")
    assert status == 65 and "not of one cluster" in said


def test_a_summary_that_was_cut_off_is_refused(tmp_path: Path) -> None:
    word = summaries(choose(Volume(tmp_path / "a").live("x").path))[0]
    status, said = switch("choose", word[:-1])
    assert status == 65 and "whole summary" in said


def test_a_running_member_is_not_compared(tmp_path: Path) -> None:
    volume = Volume(tmp_path / "a").live("x")
    with volume.running():
        status, said = switch("choose", volume.path)
    assert status == 69 and "stop all members" in said


class Machine:
    """The files of a new package, beside KurrentDB's."""

    def __init__(self, root: Path) -> None:
        self.root = root
        self.config = root / "etc/rill/rill.json"
        self.gateway = root / "etc/default/rill-gateway"
        for path, origin in ((self.config, "lib/config/rill.json"),
                             (self.gateway, "gateway/rill-gateway.default")):
            path.parent.mkdir(parents=True)
            path.write_text((SOURCE / origin).read_text())

    def translate(self, settings: str, *options: str) -> tuple[int, str]:
        (self.root / "kurrentdb.conf").write_text(settings)
        return switch("settings", self.root / "kurrentdb.conf", "--config", self.config, *options)

    def settings(self, settings: str) -> dict:
        status, said = self.translate(settings)
        assert status == 0, said
        return json.loads(self.config.read_text())

    def files(self) -> dict[Path, bytes]:
        return {path: path.read_bytes() for path in (self.root / "etc").rglob("*") if path.is_file()}


@pytest.fixture
def machine(tmp_path: Path) -> Machine:
    return Machine(tmp_path)


def test_the_node_gets_kurrentdbs_addresses_and_keeps_its_own_folder(machine: Machine) -> None:
    written = machine.settings(CLUSTER + "Insecure: true\nDb: /var/lib/kurrentdb\n")
    assert (written["data"], written["threads"]) == ("/var/lib/rill", 32)
    assert (written["url"], written["sign_in"]) == ("http://a.example:2113", "off")
    assert written["cluster"]["gossip_seeds"] == ["b.example:2113", "c.example:2113"]
    assert "\nLISTEN=0.0.0.0:2113\n" in machine.gateway.read_text()


def test_a_secure_node_needs_none_of_kurrentdbs_files(machine: Machine) -> None:
    (folder := machine.root / "certs").mkdir()
    tls = Authority(folder).section()
    shutil.copy(tls["ca_file"], folder)
    shutil.copy(tls["key_file"], folder)
    certificate = Path(tls["certificate_file"]).read_bytes()
    written = machine.settings(
        f"{CLUSTER}CertificateFile: {tls['certificate_file']}\n"
        f"CertificatePrivateKeyFile: {tls['key_file']}\nTrustedRootCertificatesPath: {folder}\n")
    shutil.rmtree(folder)
    assert written["sign_in"] == "required" and written["cluster"]["use_tls"]
    assert Path(written["tls"]["certificate_file"]).read_bytes() == certificate
    key = Path(written["tls"]["key_file"])
    assert key.stat().st_mode & 0o007 == 0
    assert [path for path, held in machine.files().items() if b"PRIVATE KEY" in held] == [key]


def test_a_secret_goes_into_a_file_of_its_own(machine: Machine) -> None:
    written = machine.settings(CLUSTER + "DisableTls: true\nClusterSecret: hush\n")
    holders = [path for path, held in machine.files().items() if b"hush" in held]
    assert holders == [Path(written["cluster"]["secret_file"])]
    assert holders[0].stat().st_mode & 0o007 == 0


def test_a_second_run_keeps_the_first_version(machine: Machine) -> None:
    first = machine.config.read_text()
    assert machine.settings(CLUSTER + "Insecure: true\n") == machine.settings(CLUSTER + "Insecure: true\n")
    assert machine.config.with_name("rill.json.before-switch").read_text() == first


def test_a_second_run_drops_what_is_no_longer_set(machine: Machine) -> None:
    assert machine.settings("Insecure: true\nUnsafeDisableFlushToDisk: true\n")["durability"] == "os"
    assert machine.settings("Insecure: true\n")["durability"] == "disk"


def test_a_second_run_trusts_only_its_own_authorities(machine: Machine) -> None:
    for name in "staging", "production":
        (folder := machine.root / name).mkdir()
        tls = Authority(folder).section()
        shutil.copy(tls["ca_file"], folder / f"{name}.crt")
        written = machine.settings(
            f"CertificateFile: {tls['certificate_file']}\nCertificatePrivateKeyFile: {tls['key_file']}\n"
            f"TrustedRootCertificatesPath: {folder}\n")
    assert [path.name for path in Path(written["tls"]["ca_file"]).iterdir()] == ["production.crt"]


def test_a_default_password_is_not_dropped_in_silence(machine: Machine, monkeypatch: pytest.MonkeyPatch) -> None:
    environment = {**sanitizers.environment(), "KURRENTDB_DEFAULT_ADMIN_PASSWORD": "hush"}
    monkeypatch.setattr(sanitizers, "environment", lambda: environment)
    status, said = machine.translate("DisableTls: true\n")
    assert status == 0 and "default passwords are not written" in said


def test_a_dry_run_prints_the_settings_and_writes_nothing(machine: Machine) -> None:
    before = machine.files()
    status, said = machine.translate("Insecure: true\nNodePort: 2200\n", "--dry-run")
    assert status == 0 and '"url": "http://127.0.0.1:2200"' in said
    assert machine.files() == before


def test_a_member_of_a_cluster_is_not_taken_out_of_it(machine: Machine) -> None:
    machine.settings(CLUSTER + "Insecure: true\n")
    before = machine.files()
    status, said = machine.translate("Insecure: true\nNodePort: 2200\n")
    assert status != 0 and "member of a cluster" in said
    assert machine.files() == before
