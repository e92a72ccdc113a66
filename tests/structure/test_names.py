"""Names that say what: a file is not alone in having a refuse() or a struct read."""

import collections
import ctypes
import re

import source

MOST_FILES = 2  # that may have a static function of the same single word

# In how many there are more.  These numbers only go down: refuse_login(), print_member().
MORE_FILES = {
    "describe": 3,
    "forget": 3,
}


def matches(pattern):
    """{name: the files that have it}"""
    found = collections.defaultdict(set)
    for path in source.files(".c", ".h", folders=source.PROGRAM_FOLDERS):
        for name in re.findall(pattern, source.code(path), re.M):
            found[name].add(str(path))
    return found


def test_few_files_have_a_function_of_the_same_single_word():
    functions = matches(r"^static [\w *]+\n([a-z]+)\(")
    often = {name: sorted(files) for name, files in functions.items()
             if len(files) > MORE_FILES.get(name, MOST_FILES)}
    assert often == {}, "name it for what it is done to"


def test_no_struct_is_called_as_a_function_of_the_c_library():
    library = ctypes.CDLL("libc.so.6")
    alike = {name: files for name, files in matches(r"\bstruct (\w+) \{").items()
             if hasattr(library, name)}
    assert alike == {}


def test_no_program_defines_a_function_of_the_c_library():
    """It would replace the library's for the whole process, other libraries included."""
    library = ctypes.CDLL("libc.so.6")
    defined = matches(r"^(?!static\b)\w[\w *]*\n(\w+)\(")
    assert "main" in defined
    assert {name: files for name, files in defined.items() if hasattr(library, name)} == {
        # These must reach Berkeley DB: the file says why.
        f"pthread_rwlock_{kind}lock": {"store/bdb/shared_latch.c"} for kind in ("rd", "wr")}
