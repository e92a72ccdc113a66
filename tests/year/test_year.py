"""Two minutes of the year, from installed programs: make check-year, as root, after tests/s3/install.sh."""

import os
import pathlib
import subprocess
import sys

from node import BUILD, SOURCE
from releases import released
from skips import machine_cannot


def test_two_minutes_have_no_finding(tmp_path: pathlib.Path) -> None:
    if os.geteuid() != 0:
        machine_cannot("mount a disk, without root")
    subprocess.run(["make", "--silent", "-C", BUILD, "install", f"DESTDIR={tmp_path}"], check=True)
    [rill] = tmp_path.rglob("bin/rill")
    done = subprocess.run([sys.executable, "-B", SOURCE / "tests/year/year.py", rill.parent.parent, released("0.5"), "--minutes", "2",
                           "--seed", os.environ["RILL_SEED"], "--steps", "erase_a_customer", "crash_a_machine"],
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    print(done.stdout)
    assert done.returncode == 0 and done.stdout.endswith("no finding\n")
