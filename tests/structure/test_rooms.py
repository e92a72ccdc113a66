"""The rooms of a layer: each calls only itself and those below."""

import re
import subprocess

import source

# From the bottom up.
ROOMS = {
    "store": ["base", "events", "settings", "bdb", "streams", "subscriptions", "node",
              "accounts", "projections", "upkeep", "ctl"],
    "fcgi": ["server", "auth", "service", "http", "grpc", "tcp", "worker"],
}

DEFINED = set("TDRBCV")


class Part:
    """What the compiler made of a file."""

    def __init__(self, path):
        self.name, self.room = path.stem, path.parent.name.replace("migrate", "ctl")
        self.defines = set()  # what others can use
        self.needs = set()    # what others must have


def objects(layer):
    """Without those of sources that are gone, which a build folder keeps."""
    return [path for path in sorted((source.BUILD / layer).glob("*/**/*.o"))
            if (source.TOP / path.relative_to(source.BUILD)).with_suffix(".c").exists()]


def parts(paths):
    found = {str(path): Part(path) for path in paths}
    listed = subprocess.run(["nm", "-A", "-P", *found], text=True, check=True,
                            stdout=subprocess.PIPE).stdout
    for line in listed.splitlines():
        path, _, rest = line.partition(": ")
        name, kind = rest.split()[:2]
        if kind in DEFINED:
            found[path].defines.add(name)
        elif kind == "U":
            found[path].needs.add(name)
    return list(found.values())


def calls_upwards(found, rooms):
    where = {name: part for part in found for name in part.defines}
    wrong = []
    for part in found:
        for name in sorted(part.needs & where.keys()):
            other = where[name]
            if rooms.index(other.room) > rooms.index(part.room):
                wrong.append(f"{part.room}/{part.name} uses {name} "
                             f"of {other.room}/{other.name}")
    return wrong


def test_no_room_calls_one_above_it():
    for layer, rooms in ROOMS.items():
        found = parts(objects(layer))
        assert {part.room for part in found} == set(rooms), layer
        assert calls_upwards(found, rooms) == []


def test_a_call_upwards_is_found(tmp_path):
    """Between two files that the compiler has seen."""
    for room, text in (("low", "int above(void); int f(void);"
                               "int f(void) { return above(); }"),
                       ("high", "int above(void);"
                                "int above(void) { return 1; }")):
        (tmp_path / room).mkdir()
        subprocess.run([*source.CC, "-x", "c", "-c", "-", "-o",
                        tmp_path / room / "part.o"],
                       input=text, text=True, check=True)
    found = parts(sorted(tmp_path.glob("*/*.o")))
    assert calls_upwards(found, ["low", "high"]) == [
        "low/part uses above of high/part"]
    assert calls_upwards(found, ["high", "low"]) == []


def test_no_room_includes_one_above_it():
    """Types and constants come from below as well."""
    wrong = []
    for layer, rooms in ROOMS.items():
        for path in source.files(".c", ".h", folders=[layer]):
            for _, name in source.includes(path):
                other = re.match(rf"{layer}/(\w+)/", name)
                if other and (rooms.index(other[1])
                              > rooms.index(path.parts[1])):
                    wrong.append(f"{path} includes {name}")
    assert wrong == []


def test_only_rooms_have_code():
    for layer, rooms in ROOMS.items():
        loose = [str(path) for path in source.files(".c", ".h", folders=[layer])
                 if path.parts[1] not in rooms]
        assert loose == []
