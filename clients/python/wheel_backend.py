"""Builds the wheel for `pip install`, without downloading a build tool.

The wheel has rill.py as rill/__init__.py, because type checkers ignore the type hints of
an installed module unless it is a package with a py.typed file.

deploy/bundle/make-wheel adds the server to the same wheel.
"""

from __future__ import annotations

import base64
import csv
import hashlib
import io
import pathlib
import re
import stat
import zipfile

HERE = pathlib.Path(__file__).resolve().parent
VERSION = re.findall(r'^__version__ = "(.+)"$', (HERE / "rill.py").read_text(encoding="utf-8"), re.M)[0]
NAME = f"rill_event_store-{VERSION}"
DIST_INFO = f"{NAME}.dist-info"


class Wheel:
    """The client and the fixtures, and whatever the caller adds before write()."""

    def __init__(self, summary: str, license_expression: str) -> None:
        self.files: dict[str, pathlib.Path | str] = {  # a file to copy, or the text
            "rill/__init__.py": HERE / "rill.py", "rill/testing.py": HERE / "testing.py",
            "rill/py.typed": "", "pytest_rill.py": HERE / "pytest_rill.py"}
        self.metadata = [
            "Metadata-Version: 2.4", "Name: rill-event-store", f"Version: {VERSION}",
            f"Summary: {summary}", f"License-Expression: {license_expression}",
            "Requires-Python: >=3.9", "Classifier: Framework :: Pytest",
            "Classifier: Private :: Do Not Upload"]
        self.entry_points = ["[pytest11]", "rill = pytest_rill"]
        self.platforms = ["any"]

    def write(self, folder: str | pathlib.Path) -> str:
        """Returns the file's name. The same files give the same bytes."""
        description = ["Wheel-Version: 1.0", "Generator: rill",
                       f"Root-Is-Purelib: {'true' if self.platforms == ['any'] else 'false'}",
                       *(f"Tag: py3-none-{platform}" for platform in self.platforms)]
        files = {**self.files, **{
            f"{DIST_INFO}/{name}": "\n".join(lines) + "\n" for name, lines in
            [("METADATA", self.metadata), ("WHEEL", description), ("entry_points.txt", self.entry_points)]}}
        name = f"{NAME}-py3-none-{'.'.join(self.platforms)}.whl"
        with zipfile.ZipFile(pathlib.Path(folder, name), "w") as archive:
            rows = [add_file(archive, path, content) for path, content in files.items()]
            record = io.StringIO()
            csv.writer(record, lineterminator="\n").writerows([*rows, (f"{DIST_INFO}/RECORD", "", "")])
            add_file(archive, f"{DIST_INFO}/RECORD", record.getvalue())
        return name


def add_file(archive: zipfile.ZipFile, path: str, content: pathlib.Path | str) -> tuple[str, str, int]:
    """Returns its row of RECORD."""
    if isinstance(content, str):
        data, is_program = content.encode(), False
    else:
        data, is_program = content.read_bytes(), bool(content.stat().st_mode & stat.S_IXUSR)
    entry = zipfile.ZipInfo(path)
    entry.external_attr = (stat.S_IFREG | (0o755 if is_program else 0o644)) << 16
    archive.writestr(entry, data, zipfile.ZIP_DEFLATED)
    digest = base64.urlsafe_b64encode(hashlib.sha256(data).digest()).decode().rstrip("=")
    return path, f"sha256={digest}", len(data)


def build_wheel(wheel_directory: str, config_settings: object = None,
                metadata_directory: str | None = None) -> str:
    return Wheel("A client for the Rill event store", "BSD-2-Clause").write(wheel_directory)
