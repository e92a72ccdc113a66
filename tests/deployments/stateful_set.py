"""Reads a StatefulSet and its headless Service as pods, and makes their volumes."""

import os
import re

import yaml

from container import Mount, Service

NAMESPACE = "default"


class StatefulSet:
    """Secrets are given as {name: {key: text}}."""

    def __init__(self, path, secrets):
        self.folder, self.secrets = path.parent, secrets
        found = {each["kind"]: each for each in yaml.safe_load_all(path.read_text()) if each}
        self.name = found["StatefulSet"]["metadata"]["name"]
        self.spec = found["StatefulSet"]["spec"]
        self.pod = self.spec["template"]["spec"]
        self.container, = self.pod["containers"]
        self.ids = self.pod["securityContext"]
        self.check_assumptions(found["Service"])

    def check_assumptions(self, service):
        """A Deployment starts all pods at once, with one group, and names them at once."""
        assert self.spec["podManagementPolicy"] == "Parallel"
        assert self.ids["fsGroup"] == self.ids["runAsGroup"]
        assert service["metadata"]["name"] == self.spec["serviceName"]
        assert service["spec"]["selector"] == self.spec["template"]["metadata"]["labels"]
        assert service["spec"]["clusterIP"] == "None"
        assert service["spec"]["publishNotReadyAddresses"]

    def pods(self):
        return [self.make_pod(f"{self.name}-{n}") for n in range(self.spec["replicas"])]

    def make_pod(self, name):
        domain = f"{self.spec['serviceName']}.{NAMESPACE}.svc"
        security = self.container["securityContext"]
        probe = "{scheme}://{0}:{port}{path}".format(
            name, **self.container["readinessProbe"]["httpGet"])
        return Service(
            name=name,
            environment=self.environment(name),
            arguments=self.container.get("args", []),
            health_check=["curl", "--fail", "--insecure", probe],
            user="{runAsUser}:{runAsGroup}".format(**self.ids),
            drops_capabilities="ALL" in security["capabilities"]["drop"],
            is_read_only=security["readOnlyRootFilesystem"],
            mounts=[self.make_mount(name, each) for each in self.container["volumeMounts"]],
            aliases=[domain, f"{name}.{domain}"])

    def environment(self, pod):
        fields = {"metadata.name": pod, "metadata.namespace": NAMESPACE}
        values = {}
        for source in self.container.get("envFrom", []):
            values |= self.secrets[source["secretRef"]["name"]]
        for variable in self.container["env"]:
            source = variable.get("valueFrom", {})
            if field := source.get("fieldRef"):
                value = fields[field["fieldPath"]]
            elif secret := source.get("secretKeyRef"):
                if secret.get("optional") and secret["key"] not in self.secrets.get(secret["name"], ()):
                    continue
                value = self.secrets[secret["name"]][secret["key"]]
            else:
                value = re.sub(r"\$\((\w+)\)", lambda use: values[use[1]], variable["value"])
            values[variable["name"]] = value
        return values

    def make_mount(self, pod, mount):
        volumes = {each["name"]: each for each in self.pod["volumes"]}
        volumes |= {each["metadata"]["name"]: {} for each in self.spec["volumeClaimTemplates"]}
        folder = self.folder / "volumes" / f"{mount['name']}-{pod}"
        folder.mkdir(parents=True)
        os.chown(folder, 0, self.ids["fsGroup"])
        folder.chmod(0o2775)
        if secret := volumes[mount["name"]].get("secret"):
            self.write_secret(folder, secret)
        return Mount(folder, mount["mountPath"], "ro" if mount.get("readOnly") else "rw")

    def write_secret(self, folder, secret):
        """Behind symbolic links, as the kubelet does."""
        for item in secret["items"]:
            path = folder / "..data" / item["path"]
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(self.secrets[secret["secretName"]][item["key"]])
            path.chmod(secret["defaultMode"])
        for path in (folder / "..data").iterdir():
            (folder / path.name).symlink_to(path.relative_to(folder))
