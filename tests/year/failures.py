"""Steps in which a member's processes, network, disk or clock fail."""

import contextlib
import os
import re
import shutil
import signal
import time

import checker
from deployment import Member
from history import Finding
from netns import PRIVATE, PUBLIC, run as execute
from node import program_of
from run import Run
from routines import choose_customer, erase, purge
from wallclock import WallClock

YEAR = 365 * 86400


def choose_member(run: Run) -> Member:
    """The master as often as a replica."""
    master, replicas = run.await_cluster()
    member = run.chance.choice([master, replicas[0]])
    run.say(f"  {member.name}, {'the master' if member is master else 'a replica'}")
    return member


def kill_a_process(run: Run) -> None:
    """rill starts some of them again.  For the others it exits, and a service manager would start it."""
    for _ in range(3):
        member = choose_member(run)
        pids = {pid: program_of(pid) for pid in member.machine.pids()}
        program = run.chance.choice(["rill", "rill-agent", "rill.fcgi", "rill-gateway", "rill-connector", "rill-projector", "lighttpd"])
        run.say(f"  kill {program}")
        process, member.process = member.process, None
        with contextlib.suppress(ProcessLookupError, IndexError):
            os.kill(run.chance.choice(sorted(pid for pid in pids if pids[pid] == program)), signal.SIGKILL)
        run.until(run.workload.progress(8), attends=False)
        run.until(lambda: [] if process.poll() is not None or run.admin.ask(member, "GET", "/health/live").status == 204
                  else [f"{member.name} neither serves nor exits"], attends=False)
        if process.poll() is None:
            member.process = process
        else:
            member.crash()
            member.start()


def crash_a_machine(run: Run) -> None:
    member = choose_member(run)
    member.crash()
    run.keep_writing(10)
    run.notice("member_unreachable")
    member.start()


def crash_all_machines(run: Run) -> None:
    for member in run.members:
        member.machine.signal_all(signal.SIGSTOP)
    for member in run.members:
        member.crash()
    for member in run.chance.sample(run.members, 3):
        member.start()


def crash_during_a_purge(run: Run) -> None:
    erase(run, choose_customer(run))
    member = choose_member(run)
    with run.master.launch("rillctl", "purge") as command:
        time.sleep(run.chance.uniform(0, 3))
        member.crash()
        command.kill()
    run.keep_writing()
    member.start()
    run.settle()
    purge(run)


def pause_a_machine(run: Run) -> None:
    member = choose_member(run)
    member.machine.signal_all(signal.SIGSTOP)
    run.until(run.workload.progress(10), attends=False)
    member.machine.signal_all(signal.SIGCONT)


def cut_a_machine_off(run: Run) -> None:
    member = choose_member(run)
    run.deployment.networks.cut_off([member.machine], *run.chance.choice([[PRIVATE], [PRIVATE, PUBLIC]]))
    run.notice("member_unreachable")
    run.until(run.workload.progress(10), attends=False)
    run.deployment.networks.heal()


def lose_a_disk(run: Run) -> None:
    member = choose_member(run)
    member.crash()
    member.wipe()
    run.keep_writing()
    member.start()


def lose_all_disks(run: Run) -> None:
    """The cluster restores itself, and may lose what the backup had not yet called safe."""
    safe_until = run.safe_until(run.master)
    for member in run.members:
        member.machine.signal_all(signal.SIGSTOP)
    for member in run.members:
        member.crash()
        member.wipe()
    run.workload.turn_off()
    for member in run.members:
        member.start()
    accept_loss(run, safe_until)


def accept_loss(run: Run, safe_until: float) -> None:
    """After a restore, while the applications are off.  The read model may have events that the store has lost."""
    master, run.restores = run.master, run.restores + 1
    log = run.fetch(lambda: run.admin.read(master, "$all"))
    run.require("the restored store", checker.check_log(run.history, log, safe_until))
    stored = {(each.stream, each.id) for each in log}
    lost = [each for each in run.history.sent() if each.key not in stored and each.stream not in run.history.deleted]
    run.say(f"  {len(lost)} events are given up")
    run.history.give_up(lost)
    for each in run.history.sent():
        each.acknowledged_at = each.acknowledged_at or time.time()
    run.workload.start_over()
    run.workload.turn_on()
    run.keep_writing()
    with run.quiet():
        run.until(lambda: mend_the_read_model(run) or run.lagging_consumers())


def mend_the_read_model(run: Run) -> list[str]:
    for problem in run.problems([run.master]):
        if problem.kind == "connector_failing" and "restore" in problem.cause:
            run.shown[problem.kind] += 1
            run.follow(problem, "rillctl connectors reset")
            return [str(problem)]
    return []


def fill_the_small_disk(run: Run) -> None:
    member = run.members[-1]
    free = shutil.disk_usage(member.disk).free
    execute("mount", "-o", f"remount,size={shutil.disk_usage(member.disk).used + (600 << 20)}", member.disk)
    run.notice("disk_nearly_full", on=[member])
    with open(member.disk / "filler", "wb", buffering=0) as filler, contextlib.suppress(OSError):
        while True:
            filler.write(bytes(1 << 20))
    run.until(run.workload.progress(30), attends=False)
    (member.disk / "filler").unlink()
    execute("mount", "-o", f"remount,size={shutil.disk_usage(member.disk).used + free}", member.disk)


def flip_a_bit(run: Run) -> None:
    """In segments, their stubs, and the cache.  An erasure and a purge are the next jobs to come by."""
    member = choose_member(run)
    with run.damaging(member):
        for path in [*run.chance.sample(member.segments(), 3), *list(member.data.glob("cache/*-*"))[:2]]:
            with contextlib.suppress(FileNotFoundError), open(path, "r+b") as file:  # the node may have just removed it
                if content := file.read():
                    at = run.chance.choice([n for n, byte in enumerate(content) if byte])  # or it would often be padding
                    os.pwrite(file.fileno(), bytes([content[at] ^ 4]), at)
                    run.say(f"  at {at} of {path.name}")
    erase(run, choose_customer(run))
    purge(run)


def lose_a_page(run: Run) -> None:
    """Of a table, while the member is down.  The operator does what verify says."""
    member = choose_member(run)
    member.stop()
    with open(member.data / run.chance.choice(["streams.db", "positions.db", "event_ids.db", "indexes.db"]), "r+b") as table:
        table.seek(4096)
        table.write(run.chance.randbytes(4096))
    done = member.attempt("rillctl", "verify")
    if done.returncode != 65 or not (advice := re.search("`(mv .*?)`", done.stderr)):
        raise Finding(f"verify ends with {done.returncode}: {done.stdout}{done.stderr}")
    member.attempt("sh", "-c", advice[1])
    member.start()
    run.await_cluster()
    shutil.rmtree(advice[1].split()[-1])


def start_with_a_wrong_clock(run: Run) -> None:
    """It may refuse to start, since its certificate is not valid yet."""
    member = choose_member(run)
    clock = WallClock(member.folder / "clock")
    clock.set(offset := run.chance.choice([YEAR, -YEAR]))
    run.say(f"  a year {'ahead' if offset > 0 else 'behind'}")
    member.stop()
    member.configure(run.deployment.settings_of(member, priority=1))
    member.start(**clock.environment)
    process, member.process = member.process, None
    run.until(lambda: [] if process.poll() is not None or run.admin.ask(member, "GET", "/health/live").status == 204
              else [f"{member.name} neither serves nor exits"], attends=False)
    if process.poll() is None:
        member.process = process
        run.make_master(member)
        run.keep_writing(10)
        member.stop()
    elif offset > 0:
        raise Finding(f"{member.name} does not start with its clock a year ahead")
    member.configure(run.deployment.settings_of(member))
    member.start()


STEPS = [kill_a_process, crash_a_machine, crash_all_machines, crash_during_a_purge, pause_a_machine, cut_a_machine_off, lose_a_disk,
         lose_all_disks, fill_the_small_disk, flip_a_bit, lose_a_page, start_with_a_wrong_clock]
