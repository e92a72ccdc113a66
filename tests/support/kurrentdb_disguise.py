"""How a Rill's records look if they are to pass for KurrentDB's.  For kurrentdb_proxy.py."""

import base64
import ctypes
import functools
import hashlib
import json
import re

from calls import pb

END = 2**63 - 1  # this and larger numbers are no positions
POSITION_TEXT = re.compile(r"C:(\d+)/P:\d+")
METADATA_FIELDS = {"$maxAge", "$maxCount", "$tb", "$cacheControl", "$tmp", "$acl",
                   "$userStreamAcl", "$systemStreamAcl"}
# Around a document that is to have no effect.
VOID = b'{"$void":%s}'
CATEGORY_ACL, IGNORED_ACL = b'"$categoryAcl"', b'"$ignoredCategoryAcl"'
# CATEGORY-repeated-link has the entries that an index shows twice.
REPEATED = b"-repeated-link"

libcrypt = ctypes.PyDLL("libcrypt.so.1")  # keeps the interpreter's lock: crypt() has one buffer
libcrypt.crypt.restype = ctypes.c_char_p


class InvalidPosition(Exception):
    """No record begins there."""


class Positions:
    """Offsets in a log, of which only a record's own is valid."""

    RECORD_BYTES = 1000
    LINK_BYTES = 500  # from an event to its link in $ce-

    def __init__(self) -> None:
        self.rollbacks: list[int] = []  # the last of Rill's positions that each has kept

    def show(self, own: int) -> int:
        if not 0 < own < END:
            return own
        return own * self.RECORD_BYTES + 37 * sum(own > kept for kept in self.rollbacks)

    def take(self, shown: int) -> int:
        own = shown // self.RECORD_BYTES if shown < END else shown
        if self.show(own) != shown:
            raise InvalidPosition(shown)
        return own

    def is_of_link(self, shown: int) -> bool:
        return shown < END and shown - self.show(shown // self.RECORD_BYTES) == self.LINK_BYTES

    def show_pair(self, position) -> None:
        position.commit, position.prepare = self.show(position.commit), self.show(position.prepare)

    @staticmethod
    def convert_text(text: str, convert) -> str:
        return POSITION_TEXT.sub(lambda found: "C:{0}/P:{0}".format(convert(int(found[1]))), text)


def parse(data: bytes) -> dict:
    """Empty unless it is a JSON object."""
    try:
        document = json.loads(data)
    except ValueError:
        return {}
    return document if isinstance(document, dict) else {}


def has_null(document: dict) -> bool:
    known = [value for name, value in document.items() if name in METADATA_FIELDS]
    return any(value is None or isinstance(value, dict) and None in value.values() for value in known)


def old_hash(password: bytes, salt: bytes) -> str:
    return base64.b64encode(hashlib.pbkdf2_hmac("sha1", password, salt, 1000, 20)).decode()


@functools.cache
def is_hash_of(crypt_hash: str, password: bytes) -> bool:
    return libcrypt.crypt(password, crypt_hash.encode()) == crypt_hash.encode()


def is_settings(stream: bytes) -> bool:
    return stream.startswith(b"$$") or stream == b"$settings"


def is_checkpoint(stream: bytes) -> bool:
    return stream.startswith(b"$persistentsubscription-") and stream.endswith(b"-checkpoint")


class Disguise:
    """Changes events in place, on their way in and out.  It outlives a restart."""

    def __init__(self) -> None:
        self.positions = Positions()
        self.has_links_in_all = False  # as while $by_category runs
        self.passwords = {b"changeit"}  # all that the service Users was given
        self.appended_accounts: set[bytes] = set()  # the data of clients' own events

    def take(self, stream: bytes, event) -> None:
        """One that a client proposes."""
        if is_settings(stream):
            event.data = VOID % event.data if has_null(parse(event.data)) \
                else event.data.replace(CATEGORY_ACL, IGNORED_ACL)
        elif is_checkpoint(stream):
            event.data = Positions.convert_text(event.data.decode(), self.positions.take).encode()
        elif stream.startswith(b"$user-"):
            self.appended_accounts.add(event.data)

    def show(self, entry) -> None:
        """A ReadEvent or a GroupEvent."""
        if entry.HasField("link") and entry.link.data.endswith(REPEATED):
            self.repeat_link(entry)
        if entry.HasField("position"):
            entry.position = self.positions.show(entry.position)
        for name in "event", "link":
            if entry.HasField(name):
                self.show_record(getattr(entry, name))

    def show_record(self, record) -> None:
        record.ClearField("flags")
        self.positions.show_pair(record)
        stream = record.stream.name
        if stream.startswith(b"$ce-") and self.has_links_in_all and record.commit < END:
            record.commit = record.prepare = record.commit + Positions.LINK_BYTES
        elif is_settings(stream):
            before, after = VOID.split(b"%s")
            record.data = record.data[len(before):-len(after)] if record.data.startswith(before) \
                else record.data.replace(IGNORED_ACL, CATEGORY_ACL)
        elif is_checkpoint(stream):
            record.data = Positions.convert_text(record.data.decode(), self.positions.show).encode()
        elif stream.startswith(b"$user-") and record.data not in self.appended_accounts:
            record.data = self.with_old_hash(record.data)

    def with_old_hash(self, data: bytes) -> bytes:
        account = parse(data)
        own = account.pop("password", None)
        for password in list(self.passwords) if own else ():
            if is_hash_of(own, password):
                salt = hashlib.sha256(own.encode()).digest()[:16]
                return json.dumps({**account, "salt": base64.b64encode(salt).decode(),
                                   "hash": old_hash(password, salt)}).encode()
        return data

    @staticmethod
    def repeat_link(entry) -> None:
        """It was read with links resolved: the event holds the one to show."""
        entry.event.CopyFrom(pb.RecordedEvent.FromString(entry.event.data))
        entry.link.data = b"%d@%s" % (entry.event.number, entry.event.stream.name)
