#!/usr/bin/python3
"""Prints how long a new container takes to pass the image's health check.  As root.

The time includes making the container.  RILL_IMAGE_ROOT or RILL_BUILDDIR says what runs.
"""

import contextlib
import io
import pathlib
import statistics
import sys
import tempfile
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "support"))

import netns  # noqa: E402
from container import Service  # noqa: E402
from deployment import Deployment  # noqa: E402
from image import Image  # noqa: E402

STARTS = 5


def seconds_until_healthy(image, folder, setting):
    service = Service("db", {setting: "true", "KURRENTDB_RUN_PROJECTIONS": "All"})
    with contextlib.redirect_stdout(io.StringIO()), \
            contextlib.closing(Deployment(image, [service], folder)) as deployment:
        start = time.monotonic()
        deployment.up()
        return time.monotonic() - start


def main(folder):
    netns.Client().enter()
    image = Image(folder)
    for setting in "KURRENTDB_INSECURE", "KURRENTDB_DEV":
        times = [seconds_until_healthy(image, folder, setting) for _ in range(STARTS)]
        print(f"{setting}: healthy after {statistics.median(times):.2f} s "
              f"(median of {STARTS}; at most {max(times):.2f} s)")


with tempfile.TemporaryDirectory() as temporary:
    main(pathlib.Path(temporary))
