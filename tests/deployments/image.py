"""The image that containers start from: the Containerfile's settings, and a root.

With RILL_IMAGE_ROOT, which tests/package/container.sh sets, the root is the image's real
one.  Otherwise it has this machine's /usr, what `make install` installs, and what
deploy/image/layout.sh adds.  Neither has the build folder or the source.
"""

import json
import os
import pathlib
import shutil
import subprocess

from node import BUILD, SOURCE

SYSTEM_FILES = {
    "etc/passwd": "root:x:0:0::/root:/bin/sh\nrill:x:100:101::/var/lib/rill:/bin/false\n",
    "etc/group": "root:x:0:\nrill:x:101:\n",
    "etc/nsswitch.conf": "passwd: files\ngroup: files\nhosts: files\n",
    "etc/host.conf": "multi on\n",
    "etc/login.defs": "",
}


def last_stage():
    """{instruction: [the rest of each of its lines]}"""
    stage = {}
    for line in (SOURCE / "Containerfile").read_text().replace("\\\n", " ").splitlines():
        instruction, _, rest = line.partition(" ")
        if instruction == "FROM":
            stage = {}
        stage.setdefault(instruction, []).append(rest)
    return stage


class Image:
    def __init__(self, folder):
        stage = last_stage()
        assert not {"USER", "CMD", "WORKDIR"} & set(stage), "container.py ignores these"
        self.entrypoint = json.loads(stage["ENTRYPOINT"][0])
        self.health_check = json.loads(stage["HEALTHCHECK"][0].partition("CMD")[2])
        self.environment = dict(line.split("=", 1) for line in stage["ENV"])
        self.volumes = " ".join(stage["VOLUME"]).split()
        self.borrowed = {}  # {a folder in containers, read-only: its source, for enter_root.sh}
        self.root = pathlib.Path(os.environ.get("RILL_IMAGE_ROOT", folder / "root"))
        if "RILL_IMAGE_ROOT" not in os.environ:
            self.make_root()
            self.install()
            self.add_layout()

    def make_root(self):
        for name in "dev etc opt proc run tmp usr var/lib var/log var/tmp".split():
            (self.root / name).mkdir(parents=True)
        for name in "tmp", "var/tmp":
            (self.root / name).chmod(0o1777)
        for name in "bin", "sbin", "lib", "lib64":
            (self.root / name).symlink_to(f"usr/{name}")
        for name, text in SYSTEM_FILES.items():
            (self.root / name).write_text(text)
        shutil.copy("/etc/ld.so.cache", self.root / "etc")
        self.borrowed = {path: path for path in ("/etc/alternatives", "/etc/ssl/certs")}

    def install(self):
        subprocess.run(["make", "--silent", "-C", BUILD, "install", f"DESTDIR={self.root}"],
                       env={"PATH": os.environ["PATH"]}, stdout=subprocess.DEVNULL, check=True)
        rillctl, = (path for path in self.root.rglob("rillctl") if os.access(path, os.X_OK))
        self.environment["PATH"] = (
            f"/{rillctl.parent.relative_to(self.root)}:{self.environment['PATH']}")
        self.borrowed["/usr"] = f"{self.root}/usr:/usr"

    def add_layout(self):
        shutil.copytree(SOURCE / "deploy/image", self.root / "tmp/image")
        subprocess.run(
            ["unshare", "--mount", "sh", "-c",
             "mount --bind -o ro /usr usr && chroot . /tmp/image/layout.sh"],
            cwd=self.root, check=True)

    def ids(self, user):
        """(uid, gid) of USER[:GROUP].  A user without an entry is in group 0."""
        name, _, group = user.partition(":")
        uid, gid = self.look_up("passwd", name) or (name, 0)
        if group:
            gid = (self.look_up("group", group) or [group])[0]
        return int(uid), int(gid)

    def look_up(self, database, name):
        lines = (self.root / "etc" / database).read_text().splitlines()
        entries = (line.split(":") for line in lines)
        return next((entry[2:4] for entry in entries if name in (entry[0], entry[2])), None)

    def make_volume(self, folder, target):
        """A new volume starts as a copy of the image's folder, with its owner and mode."""
        if folder.exists():
            return
        folder.parent.mkdir(parents=True, exist_ok=True)
        original = self.root / target.lstrip("/")
        if original.is_dir():
            subprocess.run(["cp", "-a", original, folder], check=True)
        else:
            folder.mkdir()
