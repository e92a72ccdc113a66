"""What migrate reads from a data folder, as read_folder.c prints it."""

import subprocess
import uuid

from chunks import Event, Folder, Recorded
from node import BUILD

READER = BUILD / "tests/rillctl/read_folder"


def run_reader(path, *arguments):
    return subprocess.run([READER, path, *arguments], capture_output=True, text=True,
                          timeout=120, check=False)


def parse(line):
    fields = line.split(" ")
    guid, stream, kind, data, metadata = map(bytes.fromhex, fields[5:])
    return Recorded(*map(int, fields[:5]), uuid.UUID(bytes=guid), stream.decode(),
                    kind.decode(), data, metadata)


def read(path, *arguments):
    done = run_reader(path, *arguments)
    assert done.returncode == 0, done.stderr
    return [parse(line) for line in done.stdout.splitlines()[:-1]]


def refusal(path, *arguments):
    done = run_reader(path, "-q", *arguments)
    assert done.returncode == 1, done
    return done.stderr


def place_after(event):
    return f"{event.commit:016X}{event.prepare + 1:016X}"


def events(count):
    return [Event("Counted", {"n": n}, b"\xff" * (n % 3)) for n in range(count)]


def filled(path, **formats):
    """A folder with four completed chunks and an open one."""
    with Folder(path, chunk_size=2000, **formats) as folder:
        while folder.position < 8500:
            folder.append(f"order-{len(folder.events) % 4}", *events(3))
    return folder


def overwrite(path, offset, data):
    with open(path, "r+b") as file:
        file.seek(offset)
        file.write(data)
