"""What no file of the project contains."""

import ctypes
import re

import source

# Unbounded, or state shared by all threads.
FUNCTIONS = re.compile(
    r"\b(v?sprintf|strcpy|stpcpy|strcat|strtok|ato[fil]|atoll|gets|localtime|"
    r"gmtime|ctime|asctime|system|popen|alloca)\s*\(")


def hits(pattern, paths):
    found = []
    for path in paths:
        text = source.code(path)
        for match in pattern.finditer(text):
            line = text.count("\n", 0, match.start()) + 1
            found.append(f"{path}:{line}: {match.group()}")
    return found


def test_no_function_that_cannot_be_used_safely():
    assert hits(FUNCTIONS, source.files(".c", ".h")) == []


def test_nobody_includes_fcgi_stdio():
    """It redefines FILE and printf."""
    wrong = [str(path) for path in source.files(".c", ".h")
             if any(name == "fcgi_stdio.h" for _, name in source.includes(path))]
    assert wrong == []


def test_a_shell_that_traps_signals_reads_without_a_time_limit():
    """read -t of bash 5.2 may leave them blocked: it restores a signal mask
    that it has not saved, where its time has passed before the first look."""
    wrong = []
    for path in source.files(".sh", ".in", folders=("www",)):
        text = source.text(path)
        for match in re.finditer(r"^[^#\n]*\bread (-\w+ )*-\w*t\b", text,
                                 re.M):
            opened = re.findall(r"^\w.*([({])(?: #.*)?$", text[:match.start()],
                                re.M)
            if opened[-1:] != ["("]:
                wrong.append(f"{path}: {match.group().strip()}")
    assert wrong == []


def test_no_program_defines_a_function_of_the_c_library():
    """It would replace the library's for the whole process, other libraries included."""
    library = ctypes.CDLL("libc.so.6")
    defined = {(name, str(path)) for path in source.files(".c", folders=source.PROGRAM_FOLDERS)
               for name in re.findall(r"^(?!static\b)\w[\w *]*\n(\w+)\(", source.code(path), re.M)}
    assert ("main", "launcher/main.c") in defined
    assert {(name, path) for name, path in defined if hasattr(library, name)} == {
        # These must reach Berkeley DB: the file says why.
        (f"pthread_rwlock_{kind}lock", "store/bdb/shared_latch.c") for kind in ("rd", "wr")}
