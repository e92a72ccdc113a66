"""Events that carry a mark, and a search for it in every byte of a folder."""

import pathlib

from events import event

MARK = "Qz7-SECRET"
# Several to a page, a few to a page, just too long for one, and many pages long.
SIZES = [1] * 40 + [30] * 40 + [95] * 12 + [110] * 6 + [500, 3000]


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


def files_with_mark(folder, follows_links=True):
    """Their names.  Links lead to the store's shared memory, unless it is a container's."""
    return sorted(str(file.relative_to(folder)) for file in pathlib.Path(folder).rglob("*")
                  if (follows_links or not file.is_symlink())
                  and file.is_file() and MARK.encode() in contents(file))
