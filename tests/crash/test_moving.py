"""From one Rill to another, with kills on the way, while the first is written to.

RILL_KILLS sets how many there are, and RILL_SEED repeats the choices of a run.
RILL_LINES names an export that the first one has to begin with.
"""

import os
import random
import re
import signal
import subprocess
import time

from clients import Load
from node import BUILD, wait_until
from parts import Parts
from test_kill import SEED, check_whole, tell

KILLS = int(os.environ.get("RILL_KILLS", "6"))
LINES = os.environ.get("RILL_LINES")
MAX_PAUSE = 4 if LINES else 0.8  # seconds before the next kill
SECONDS = 600  # to bring over what there is in the end

# The source's first accounts replace the target's, and get the numbers after those.
FIRST_NUMBER = re.compile(r'(\$user(?:s|-admin)",)"number":\d+,')


class Migrator:
    """rillctl migrate, started again whenever it is not there."""

    def __init__(self, source, target):
        login = target.data / "login"
        login.write_text("changeit\n")
        self.command = [
            str(BUILD / "store/rillctl"), "--config", str(target.config),
            "migrate", source.base, "--user", "admin", "--passfile",
            str(login)]
        self.process = None

    def run(self):
        if self.process is None or self.process.poll() is not None:
            self.process = subprocess.Popen(
                [*self.command, "--follow"], stdout=subprocess.DEVNULL,
                stderr=subprocess.DEVNULL)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def finish(self):
        return subprocess.run([*self.command, "--verify"], timeout=SECONDS,
                              capture_output=True, text=True, check=False)


def kill_one(pids):
    """False: none is there just now."""
    try:
        os.kill(pids()[0], signal.SIGKILL)
    except (IndexError, ProcessLookupError):
        return False
    return True


def lines(node):
    """Of an export, with their positions."""
    status, output = node.rillctl("export")
    assert status == 0, output
    return [FIRST_NUMBER.sub(r"\1", line) for line in output.splitlines()
            if not line.startswith('{"stream":"$migration-')]


def test_all_comes_over_whatever_is_killed(parts, tmp_path, capsys):
    source, target = parts, Parts(tmp_path / "target", workers=1)
    source.start()
    target.start()
    if LINES:
        assert source.rillctl("import", LINES)[0] == 0
    migrator, chance = Migrator(source, target), random.Random(SEED)
    victims = [source.worker_pids, target.custodian_pids, target.worker_pids]
    with Load(source.port, SEED) as load:
        for n in range(KILLS):
            migrator.run()
            load.await_progress()
            time.sleep(chance.uniform(0, MAX_PAUSE))
            if n % 2 == 0:
                migrator.kill()
            else:
                pids = victims[n // 2 % len(victims)]
                wait_until(lambda: kill_one(pids), 10, "it is there")
    migrator.kill()
    assert load.troubles == []
    begun = time.monotonic()
    done = migrator.finish()
    tell(capsys, [f"RILL_SEED={SEED} RILL_KILLS={KILLS}: "
                  f"{len(load.acknowledged)} appends meanwhile; at last "
                  f"{time.monotonic() - begun:.1f} s: " +
                  done.stdout.replace("\n", "; ")])
    assert done.returncode == 0, done.stdout + done.stderr
    assert ", 0 differ" in done.stdout
    assert lines(target) == lines(source)
    check_whole(source)
    check_whole(target)
    target.stop()
