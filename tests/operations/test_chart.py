"""The Helm chart: what helm renders is valid for Kubernetes, and its pods serve."""

import contextlib
import json
import pathlib
import re
import shutil
import socketserver
import subprocess
import sys
import threading
from collections.abc import Callable, Iterator

import pytest
import yaml

from authority import Authority
from deployment import Deployment
from image import Image
from node import SOURCE, START_SECONDS, wait_until
from seaweed import KEY_ID, SECRET, S3Bucket, Seaweed
from stateful_set import StatefulSet

CHART = SOURCE / "deploy/helm/rill"
MONITORED = "monitoring.serviceMonitor=true,monitoring.prometheusRule=true"
BACKED_UP = "backup.credentialsSecret=aws,backup.keySecret=encryption,backup.url=s3://"
MOUNTED = ("extraVolumes[0].name=keys,extraVolumes[0].configMap.name=west,"
           "extraVolumeMounts[0].name=keys,extraVolumeMounts[0].mountPath=/keys")
# In a process of its own, since pytest has loaded an older attrs than this needs.
VALIDATE = """import json, sys, kubernetes_validate
for each in json.load(sys.stdin):
    kubernetes_validate.validate(each, "1.34", strict=True)"""


def render(values: str, *options: str) -> list[dict]:
    text = subprocess.check_output(["helm", "template", "rill", CHART, "--namespace=default",
                                    "--set", f"image.repository=rill,{values}", *options])
    return list(filter(None, yaml.safe_load_all(text)))


def find(objects: list[dict], kind: str, name: str = "rill") -> dict:
    found, = (each["spec"] for each in objects if (each["kind"], each["metadata"]["name"]) == (kind, name))
    return found


@pytest.mark.parametrize("values", [MONITORED, MOUNTED, "replicas=1,insecure=true", f"tls.secret=own,storage.className=ssd,{BACKED_UP}b/p"])
def test_it_fits_kubernetes_schemas(values: str) -> None:
    built_in = [each for each in render(values) if "." not in each["apiVersion"]]
    assert len(built_in) >= 3
    subprocess.run([sys.executable, "-c", VALIDATE], input=json.dumps(built_in), text=True, check=True,
                   env={"PYTHONPATH": SOURCE / ".clients/operations/python"})


@pytest.mark.parametrize("values", ["replicas=2", "backup.bucket=b", "backup.url=/folder", "image.repository="])
def test_a_wrong_value_is_refused(values: str) -> None:
    with pytest.raises(subprocess.CalledProcessError):
        render(values)


def test_no_pod_gets_the_authoritys_secret() -> None:
    objects = render("")
    assert find(objects, "Certificate", "rill-ca")["secretName"] not in json.dumps(find(objects, "StatefulSet"))


def test_pods_get_their_token_only_for_an_issuer_that_reads_it() -> None:
    example = re.search(r'\{"name": "k8s".*?(?=```)', (SOURCE / "docs/tokens.md").read_text(), re.S)[0]
    mounts = [each["automountServiceAccountToken"] for issuers in ("[]", f"[{json.dumps(json.loads(example))}]")
              for each in render("", f"--set-json=settings.issuers={issuers}") if each["kind"] == "ServiceAccount"]
    assert mounts == [False, True]


def test_further_volumes_are_mounted() -> None:
    pod = find(render(MOUNTED), "StatefulSet")["template"]["spec"]
    assert {"name": "keys", "configMap": {"name": "west"}} in pod["volumes"]
    assert {"name": "keys", "mountPath": "/keys"} in pod["containers"][0]["volumeMounts"]


def test_the_rules_are_the_shipped_ones() -> None:
    assert find(render(MONITORED), "PrometheusRule") == yaml.safe_load((SOURCE / "monitoring/alerts.yml").read_text())


@pytest.fixture(name="image", scope="module")
def an_image(own_network: None, tmp_path_factory: pytest.TempPathFactory) -> Image:
    return Image(tmp_path_factory.mktemp("image"))


@pytest.fixture(name="deployment")
def an_empty_deployment(image: Image, tmp_path: pathlib.Path) -> Iterator[Deployment]:
    with contextlib.closing(Deployment(image, [], tmp_path)) as made:
        yield made


@pytest.fixture(name="install")
def a_way_to_start_pods(deployment: Deployment, tmp_path: pathlib.Path) -> Callable:
    def install(objects: list[dict], secrets: dict) -> None:
        (tmp_path / "rendered.yaml").write_text(yaml.safe_dump_all(objects))
        deployment.services = StatefulSet(tmp_path / "rendered.yaml", secrets).pods()
        deployment.up()
    return install


def issue(request: dict, authority: Authority) -> dict:
    """The Secret that cert-manager would make for a Certificate."""
    usages = ",".join(f"{side}Auth" for side in ("server", "client") if f"{side} auth" in request["usages"])
    pair = authority.issue(request["commonName"], rsa=True,
                           extensions=f"extendedKeyUsage={usages}\nsubjectAltName=DNS:{',DNS:'.join(request['dnsNames'])}")
    return {request["secretName"]: {"tls.crt": pair.certificate.read_text(), "tls.key": pair.key.read_text(),
                                    "ca.crt": authority.root.read_text()}}


def test_a_cluster_serves_while_its_pods_are_replaced(deployment: Deployment, install: Callable, tmp_path: pathlib.Path) -> None:
    objects, authority = render(MONITORED), Authority(tmp_path)
    install(objects, {"rill-passwords": {"admin": "first", "ops": "second"}, **issue(find(objects, "Certificate"), authority)})
    connection = f"kurrentdb+discover://admin:first@rill.default.svc:2113?tlsCaFile={authority.root}&maxDiscoverAttempts=300"
    assert deployment.client(connection, "append", "project") == {"append": "ok", "project": {"n": 1}}
    for earlier, pod in enumerate(reversed(deployment.services), 1):
        assert deployment[pod.name].stop() == 0
        assert all(json.loads(line)["@l"] for line in deployment[pod.name].output.splitlines())
        deployment.remove(pod.name)
        deployment.hosts.write_text("".join(line for line in deployment.hosts.read_text().splitlines(True) if pod.name not in line))
        deployment.assert_serves(connection, earlier)
        wait_until(deployment.start(pod).is_healthy, START_SECONDS, f"{pod.name} is ready")
    host = find(objects, "ServiceMonitor")["endpoints"][0]["tlsConfig"]["serverName"]
    scrape = deployment["rill-0"].execute("curl", "--cacert", "/certs/ca/ca.crt", "-uops:second", f"https://{host}:2113/metrics")
    assert "\nrill_gateway_tls_certificate_expiry" in scrape.stdout and "\nrill_projection_stalled" in scrape.stdout


@pytest.fixture(name="bucket")
def a_bucket_that_pods_reach(deployment: Deployment, tmp_path_factory: pytest.TempPathFactory) -> Iterator[S3Bucket]:
    weed = Seaweed(tmp_path_factory.mktemp("weed"))
    with S3Bucket(weed) as bucket, socketserver.TCPServer((deployment.gateway, 9000), None) as door:
        door.process_request = bucket.process_request
        threading.Thread(target=door.serve_forever, daemon=True).start()
        yield bucket
        door.shutdown()
        bucket.shutdown()
    weed.stop()


def test_a_node_that_loses_its_volume_comes_back_from_the_bucket(deployment: Deployment, install: Callable, bucket: S3Bucket) -> None:
    objects = render(f"replicas=1,insecure=true,{BACKED_UP}{bucket.name}/rill")
    secrets = {"encryption": {"key": "0123456789abcdef" * 4}, "aws": {
        "AWS_ACCESS_KEY_ID": KEY_ID, "AWS_SECRET_ACCESS_KEY": SECRET, "AWS_EC2_METADATA_DISABLED": "true",
        "AWS_ENDPOINT_URL": f"http://{deployment.gateway}:9000"}}
    connection = "kurrentdb://rill.default.svc:2113?tls=false"
    install(objects, secrets)
    wait_until(lambda: deployment["rill-0"].execute("rillctl", "backup", "drill").returncode == 0, START_SECONDS, "there is a snapshot")
    deployment.assert_serves(connection)
    deployment.down()
    shutil.rmtree(deployment.folder / "volumes")
    install(objects, secrets)
    deployment.assert_serves(connection, earlier=1)
