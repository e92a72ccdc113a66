"""A header declares only functions that others call."""

import collections
import re

import source

# A declaration; the names of inline functions begin a line.
FUNCTION = re.compile(r"^(?!typedef|#)\w[\w *]*?\b(\w+)\(", re.M)


def words(paths):
    return collections.Counter(
        word for path in paths for word in re.findall(r"\w+", source.code(path)))


def is_for_tests(name, header):
    """Whether the comment on it says so."""
    return re.search(rf"[Ff]or tests[^/]*\*/\n[^;]*\b{name}\(", source.text(header))


def test_a_function_of_a_header_is_called_by_others():
    """Or only by tests, if its comment says that it is for tests."""
    everywhere = words(source.files(".c", ".h", folders=source.PROGRAM_FOLDERS))
    in_tests = words(source.files(".c", ".h", folders=("tests",)))
    wrong = set()
    for header in source.files(".h", folders=source.PROGRAM_FOLDERS):
        unit = header.with_suffix(".c")
        own = words([unit]) if (source.TOP / unit).exists() else {}
        for name in FUNCTION.findall(source.code(header)):
            if everywhere[name] <= 2 and not is_for_tests(name, header):
                wrong.add(f"{name}: nobody calls it")
            elif everywhere[name] == 1 + own.get(name, 0) and not in_tests[name]:
                wrong.add(f"{name}: static, since only {unit} calls it")
    assert wrong == set()
