"""A real Prometheus with the shipped rules.  Only their waiting times, "for", are removed."""

import contextlib
import json
import pathlib
import subprocess
import urllib.request

import yaml

from node import SOURCE, Node, free_port, wait_until

SECONDS = 120  # RillBackupLate needs a lag of a minute


class Prometheus:
    def __init__(self, folder: pathlib.Path, nodes: list[Node]) -> None:
        rules = yaml.safe_load((SOURCE / "monitoring/alerts.yml").read_text())
        for rule in rules["groups"][0]["rules"]:
            rule.pop("for", None)
        folder.mkdir()
        (folder / "alerts.yml").write_text(json.dumps(rules))
        (folder / "prometheus.yml").write_text(json.dumps({
            "global": {"scrape_interval": "1s", "evaluation_interval": "500ms"},
            "rule_files": ["alerts.yml"],
            "scrape_configs": [{
                "job_name": "rill", "scheme": nodes[0].base.partition(":")[0],
                "tls_config": {"insecure_skip_verify": True},
                "basic_auth": {"username": "admin", "password": "changeit"},
                "static_configs": [{"targets": [node.base.partition("//")[2] for node in nodes]}]}]}))
        self.address = f"127.0.0.1:{free_port()}"
        self.process = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", "prometheus", "--config.file=prometheus.yml", "--log.level=warn",
             "--storage.tsdb.path=data", f"--web.listen-address={self.address}"], cwd=folder)
        wait_until(lambda: len(self.get("query?query=rill_up").get("result", ())) == len(nodes), SECONDS, "it scrapes")

    def close(self) -> None:
        self.process.kill()
        self.process.wait()

    def get(self, path: str) -> dict:
        assert self.process.poll() is None, "Prometheus has exited"
        with contextlib.suppress(OSError), urllib.request.urlopen(f"http://{self.address}/api/v1/{path}") as answer:
            return json.load(answer)["data"]
        return {}

    def firing(self) -> dict[str, str]:
        """The summary of each alert, by its name."""
        return {each["labels"]["alertname"]: each["annotations"]["summary"] for each in self.get("alerts")["alerts"]}

    def await_alert(self, name: str) -> str:
        return wait_until(lambda: self.firing().get(name), SECONDS, f"{name} fires")

    def await_end(self, name: str) -> None:
        wait_until(lambda: name not in self.firing(), SECONDS, f"{name} ends")
