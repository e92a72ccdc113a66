"""Events that carry a mark, and a search for it in every byte of a folder.

Events are stored in zstd frames, so the search also unpacks every frame that it finds, whether
or not anything refers to it.  Berkeley DB cuts long ones into pieces, which are put together
first.  The offsets are those of its db_page.h and db_auto.h.
"""

import pathlib
import re
import struct
from collections.abc import Iterator

import zstandard

from events import event

MARK = "Qz7-SECRET"
# Several to a page, a few to a page, just too long for one, and many pages long.
SIZES = [1] * 40 + [30] * 40 + [95] * 12 + [110] * 6 + [500, 3000]

FRAME = re.compile(re.escape(zstandard.FRAME_HEADER))
PAGE_BYTES = 4096
QUEUE_MAGIC, QUEUE_RECORD_AT = 0x042253, 29
PAGE_HEADER = struct.Struct("=8xIII2xHxB6x")  # number, previous, next, length, type
OVERFLOW_PAGE = 7
MAX_PREFIX = 64  # bytes of a row's value before its frame
LOG_HEADER = struct.Struct("=4xI4xI")  # length, type
OVERFLOW_RECORD, OVERFLOW_DATA_AT = 43, 52


def marked_event(dice, **more):
    """Any piece of its data that is twice as long as the mark contains the mark."""
    return event({"s": MARK * dice.choice(SIZES)}, **more)


def plain_event(dice):
    return event({"p": f"{dice.randrange(10**9):010}" * dice.choice(SIZES)})


def contents(file):
    try:
        return file.read_bytes()
    except FileNotFoundError:  # a log file that has just been removed
        return b""


def queue_records(file: bytes) -> bytes:
    """Those of a closed segment, back to back."""
    return b"".join(file[at + QUEUE_RECORD_AT:at + PAGE_BYTES]
                    for at in range(PAGE_BYTES, len(file), PAGE_BYTES))


def page_bodies(file: bytes) -> bytes:
    """A freed overflow page no longer names the next one, which is often its neighbour."""
    return b"".join(file[at + PAGE_HEADER.size:at + PAGE_BYTES] for at in range(0, len(file), PAGE_BYTES))


def logged_overflow(log: bytes) -> bytes:
    """The contents of the overflow pages that a transaction log adds and frees."""
    pieces, at = [], 0
    while at + OVERFLOW_DATA_AT <= len(log):
        length, kind = LOG_HEADER.unpack_from(log, at)
        if length == 0:
            break
        if kind == OVERFLOW_RECORD:
            size, = struct.unpack_from("=I", log, at + OVERFLOW_DATA_AT - 4)
            pieces.append(log[at + OVERFLOW_DATA_AT:at + OVERFLOW_DATA_AT + size])
        at += length
    return b"".join(pieces)


def overflow_chain(data: bytes, frame: int) -> bytes:
    """From the frame on, if it begins a chain of pages.  In the cache they may be anywhere."""
    for at in range(frame - PAGE_HEADER.size, max(frame - PAGE_HEADER.size - MAX_PREFIX, -1), -1):
        number, previous, following, length, kind = PAGE_HEADER.unpack_from(data, at)
        if (kind, previous, length) == (OVERFLOW_PAGE, 0, PAGE_BYTES - PAGE_HEADER.size):
            break
    else:
        return b""
    pieces, seen = [data[frame:at + PAGE_BYTES]], set()
    while following not in seen and following != 0:
        seen.add(following)
        links = re.escape(struct.pack("=II", following, number)) + b".{9}" + bytes([OVERFLOW_PAGE])
        if (found := re.search(links, data, re.DOTALL)) is None:
            break
        at = found.start() - 8
        number, _, following, length, _ = PAGE_HEADER.unpack_from(data, at)
        pieces.append(data[at + PAGE_HEADER.size:at + PAGE_HEADER.size + length])
    return b"".join(pieces)


def unpack(data: bytes, at: int = 0) -> tuple[bytes, bool]:
    """As much of a frame as can be read, and whether that is all of it."""
    reader, pieces = zstandard.ZstdDecompressor().decompressobj(), []
    try:
        while at < len(data) and not reader.eof:
            pieces.append(reader.decompress(data[at:at + 1024]))
            at += 1024
    except zstandard.ZstdError:
        pass
    return b"".join(pieces), reader.eof


def views(file: pathlib.Path) -> Iterator[bytes]:
    """The file as it is, and without what the library puts between the pieces of a value."""
    yield (data := contents(file))
    if file.name.startswith("log."):
        yield logged_overflow(data)
    elif data[12:16] == struct.pack("=I", QUEUE_MAGIC):
        yield queue_records(data)
    elif file.suffix == ".db":
        yield page_bodies(data)


def readable_parts(file: pathlib.Path) -> Iterator[bytes]:
    for view in views(file):
        yield view
        for found in FRAME.finditer(view):
            text, is_whole = unpack(view, found.start())
            yield text
            if not is_whole:
                yield unpack(overflow_chain(view, found.start()))[0]


def has_mark(file: pathlib.Path, mark: str = MARK) -> bool:
    return any(mark.encode() in part for part in readable_parts(file))


def files_with_mark(folder, follows_links=True):
    """Their names.  Links lead to the store's shared memory, unless it is a container's."""
    return sorted(str(file.relative_to(folder)) for file in pathlib.Path(folder).rglob("*")
                  if (follows_links or not file.is_symlink()) and file.is_file() and has_mark(file))
