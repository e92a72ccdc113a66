"""What rill advises on a machine without lighttpd."""

import pathlib
import platform
import re
import subprocess

from node import BUILD, START_SECONDS
from skips import require_user_namespaces

HIDE_LIGHTTPD = """
for file in /usr/local/sbin/lighttpd /usr/sbin/lighttpd /sbin/lighttpd $(command -v lighttpd); do
    [ ! -e "$file" ] || mount --bind /dev/null "$file"
done
PATH=$0 exec "$@"
"""


def refusal(folder: pathlib.Path) -> str:
    """The folder is all of PATH."""
    require_user_namespaces()
    done = subprocess.run(
        ["unshare", "--map-root-user", "--mount", "sh", "-ec", HIDE_LIGHTTPD, folder,
         BUILD / "launcher/rill", "--temporary", "--port", "0", "--tcp", "off"],
        text=True, capture_output=True, timeout=START_SECONDS, check=False)
    assert done.returncode != 0 and "lighttpd is missing" in done.stderr
    return done.stderr


def test_with_apt_it_names_the_package(tmp_path: pathlib.Path) -> None:
    (tmp_path / "apt-get").touch(0o755)
    assert "apt install lighttpd" in refusal(tmp_path)


def test_without_apt_it_names_the_archive(tmp_path: pathlib.Path) -> None:
    said = refusal(tmp_path)
    assert re.search(rf"rill-[\d.]+-linux-{platform.machine()}\.tar\.xz.* docs/archive\.md", said)
    assert "apt" not in said
