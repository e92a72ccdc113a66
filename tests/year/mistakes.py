"""Steps in which the operator makes a mistake with copies, files or settings, or undoes one."""

import dataclasses
import json
import re
import time

from deployment import Member
from failures import accept_loss, choose_member
from netns import run as execute
from run import Run
from routines import choose_customer, choose_stream, erase, purge


def copy_folder(source: object, target: object) -> None:
    execute("cp", "--archive", source, target)


def use_the_spare(run: Run, *options: str) -> Member:
    """It has production's settings and keys, but no cluster.  Somebody appends an order there, which no receiver may get."""
    spare = run.deployment.spare
    settings = {**run.deployment.settings_of(spare), "connector_key_file": str(run.deployment.secret)}
    del settings["cluster"]
    spare.configure(settings)
    spare.start(*options)
    (spare.folder / "order.json").write_text(json.dumps({"amount": 1, "customer": -1}))
    run.repeat(spare, "append", "order-staging", "order.json", "--type", "paid")
    return spare


def give_staging_productions_settings(run: Run) -> None:
    run.deployment.spare.wipe()
    spare = use_the_spare(run)
    run.notice("backup_not_main", on=[spare])
    problem = run.notice("backup_shared")
    run.keep_writing(10)
    spare.stop()
    spare.wipe()
    timeline = re.search(r"timeline (\d+)", problem.cause, re.I)[1]
    done = problem.member.attempt(*problem.command("rillctl backup forget").replace("TIMELINE", timeline).split())
    if done.returncode != 0:  # it asks whether that store is gone for good
        run.follow(dataclasses.replace(problem, advice=done.stderr), "rillctl backup forget")
    run.check_restore(run.safe_until(run.master))


def rehearse_on_a_clone(run: Run) -> None:
    """With --copy, a deletion and a purge there change nothing here."""
    stream, member = choose_stream(run), choose_member(run)
    member.stop()
    run.deployment.spare.wipe()
    copy_folder(member.data, run.deployment.spare.data)
    member.start()
    spare = use_the_spare(run, "--copy")
    spare.rillctl("erase", stream, "--all")
    spare.attempt("rillctl", "purge")
    spare.stop()
    spare.wipe()
    run.check_restore(run.safe_until(run.master))


def roll_a_disk_back(run: Run) -> None:
    """Its snapshot still has a customer who is erased and purged since."""
    customer, member = choose_customer(run), choose_member(run)
    member.crash()
    copy_folder(member.data, member.disk / "snapshot")
    member.start()
    run.settle()
    erase(run, customer)
    purge(run)
    member.crash()
    member.wipe()
    (member.disk / "snapshot").rename(member.data)
    member.start()
    run.settle()
    purge(run)


def start_before_the_disk_is_mounted(run: Run) -> None:
    member = choose_member(run)
    member.stop()
    member.data.rename(member.disk / "unmounted")
    member.start()
    run.keep_writing()
    if run.chance.random() < 0.7:
        run.await_cluster()
    member.crash()
    member.wipe()
    (member.disk / "unmounted").rename(member.data)
    member.start()


def clean_up_old_files(run: Run) -> None:
    """A job removes a member's oldest segment."""
    member = choose_member(run)
    run.until(lambda: [] if member.segments() else ["no segment is closed"])
    run.say(f"  remove {(oldest := member.segments()[0]).name}")
    with run.damaging(member):
        oldest.unlink(missing_ok=True)
        if run.chance.random() < 0.5:
            run.restart(member)
    run.check([member])


def put_old_files_back(run: Run) -> None:
    """Segments from before a purge come back from somebody's copy, with the erased customer in them."""
    customer, member = choose_customer(run), choose_member(run)
    old = {each.name: each.read_bytes() for each in member.segments()}
    erase(run, customer)
    purge(run)
    if strays := old.keys() - {each.name for each in member.segments()}:
        for name in strays:
            (member.data / name).write_bytes(old[name])
        run.notice("set_aside", on=[member])
        run.settle()
        purge(run)


def leave_a_setting_out(run: Run) -> None:
    """The member then becomes master."""
    member, setting = choose_member(run), run.chance.choice(["backup_url", "issuers"])
    run.say(f"  {setting}")
    left_out = {setting, "local_segments_mb"} if setting == "backup_url" else {setting}
    member.configure({key: value for key, value in run.deployment.settings_of(member, priority=1).items() if key not in left_out})
    run.restart(member)
    run.make_master(member)
    run.notice({"backup_url": "backup_off", "issuers": "member_differs"}[setting])
    run.until(run.workload.progress(10), attends=False)
    member.configure(run.deployment.settings_of(member))
    run.restart(member)
    run.await_backup()
    run.check_restore(run.safe_until(run.master))


def change_the_clusters_secret(run: Run) -> None:
    """The connectors' secrets depend on it."""
    run.deployment.change_secret(run.deployment.secret)
    for member in (order := run.chance.sample(run.members, 3)):
        member.stop()
        member.start()
        if member is not order[-1]:
            run.notice("member_differs")
            run.keep_writing()


def shrink_to_one_node_and_grow(run: Run) -> None:
    """As docs/cluster-members.md and docs/clusters.md say."""
    first, *others = run.chance.sample(run.members, 3)
    with run.quiet():
        run.await_replication()
        for member in [*others, first]:
            member.stop()
        start_alone(first)
    grow(run, first, others)


def shrink_to_the_node_that_stopped_first(run: Run) -> None:
    """The others have acknowledged more events since, and only the backup still has them."""
    first, *others = run.chance.sample(run.members, 3)
    first.stop()
    run.keep_writing()
    with run.quiet():
        run.await_backup()
        for member in others:
            member.stop()
        start_alone(first)
        run.until(lambda: [] if any("catch-up" in each.advice for each in run.problems()) else ["catch-up is not advised"], attends=False)
        run.follow(run.notice("not_serving"), "rillctl backup catch-up")
    grow(run, first, others)


def start_alone(member: Member) -> None:
    member.configure({key: value for key, value in member.settings.items() if key != "cluster"})
    member.start()


def grow(run: Run, first: Member, others: list[Member]) -> None:
    """The first runs alone, and takes appends for a while."""
    run.restores += 1
    run.keep_writing(10)
    first.stop()
    first.configure(run.deployment.settings_of(first))
    for member in others:
        member.wipe()
    found_cluster(run, first, others)


def found_cluster(run: Run, first: Member, others: list[Member]) -> None:
    """The first has the events."""
    first.start()
    run.until(lambda: [] if first.host in first.attempt("rillctl", "cluster").stdout else [f"{first.name} is not listed"], attends=False)
    for member in others:
        member.start()


def get_one_stream_back(run: Run) -> None:
    stream, master = choose_stream(run), run.master
    moment = run.end_of(master)
    run.await_backup()
    master.rillctl("delete", stream)
    run.keep_writing()
    said = master.rillctl("restore", run.deployment.bucket.url, "--stream", stream, "--until", moment, with_notices=True)
    for command in re.findall(r"`rillctl (.*?)`", said):
        master.rillctl(*command.split())


def undo_a_mistake(run: Run) -> None:
    """As docs/restoring.md says.  An erasure after the moment must outlast the restore."""
    stream, customer = choose_stream(run), choose_customer(run)
    run.keep_writing()
    with run.quiet():
        run.until(run.lagging_consumers)
        moment, safe_until = run.end_of(run.master), time.time()
        run.master.rillctl("delete", stream, "--hard")
    run.keep_writing()
    erase(run, customer)
    if run.chance.random() < 0.5:
        run.say("  and purge")
        run.history.deleted.add(stream)  # which no restore can undo then
        purge(run)
    run.await_backup()
    run.workload.turn_off()
    first, *others = run.chance.sample(run.members, 3)
    for member in run.members:
        member.stop()
        member.wipe()
    if "projection(s) will start over" in first.rillctl("restore", run.deployment.bucket.url, "--until", moment, with_notices=True):
        run.history.reset_projection(moment)
    found_cluster(run, first, others)
    accept_loss(run, safe_until)


STEPS = [give_staging_productions_settings, rehearse_on_a_clone, roll_a_disk_back, start_before_the_disk_is_mounted, clean_up_old_files,
         put_old_files_back, leave_a_setting_out, change_the_clusters_secret, shrink_to_one_node_and_grow, shrink_to_the_node_that_stopped_first,
         get_one_stream_back, undo_a_mistake]
