"""Steps that an operator takes on a good day.  None restarts a node."""

import concurrent.futures
import json
import re
import signal
import time

import checker
from client import Client
from history import Finding, mail_of
from run import GONE_FOR_GOOD, Run
from residue import readable_parts
from shipping import parts_of_object
from tokens import Key

MODEL = """DROP TABLE IF EXISTS payments;
CREATE TABLE payments (stream text, number bigint, amount integer, mail text);
CREATE INDEX ON payments (stream);

-- on: paid
INSERT INTO payments VALUES (@$stream, @$number, @amount, @mail);
"""
# 0.5 cannot follow these.
REMOVALS = """
-- on: $deleted
DELETE FROM payments WHERE stream = @$stream;

-- on: $erased
DELETE FROM payments WHERE stream = @$stream AND number = @$number;

-- on: $fieldsErased
UPDATE payments SET mail = NULL WHERE stream = @$stream AND number = @$number;
"""


def choose_customer(run: Run) -> int:
    """One who has left, and whose events the projection has copied."""
    run.keep_writing()
    with run.quiet():
        run.workload.first_customer += 2
        run.until(run.lagging_projection)
    left = {each.customer for each in run.history.live_orders() if each.customer < run.workload.first_customer}
    if not (left := sorted(left - run.history.without_mail)):
        return choose_customer(run)
    return run.chance.choice([left[-1], run.chance.choice(left)])


def choose_stream(run: Run) -> str:
    """No writer has it open, and all consumers have had it."""
    customer = choose_customer(run)
    with run.quiet():
        run.until(run.lagging_consumers)
    return run.chance.choice([each.stream for each in run.history.live_orders() if each.customer == customer])


def erase(run: Run, customer: int, only_mail: bool = False) -> None:
    """Now and then the operator interrupts the command, and repeats it."""
    run.say(f"  erase {'the address of ' * only_mail}customer {customer}")
    command = ["erase", "--tag", f"customer:{customer}", "--including-copies", *["--field", "/mail"] * only_mail]
    if run.chance.random() < 0.3:
        interrupt(run, command, 0.15)
    run.master.rillctl(*command)
    # A scavenged event no longer leads to its copies, so the manual says to search for them.
    deleted = {each.stream.replace("order-", "receipt-") for each in run.history.sent()
               if each.customer == customer and each.stream in run.history.deleted}
    if deleted:
        found = run.master.attempt("rillctl", "find", "--everywhere", mail_of(customer)).stdout
        for stream in deleted.intersection(re.findall(r"receipt-\w+", found)):
            run.master.rillctl("erase", stream, "--all")
    (run.history.without_mail if only_mail else run.history.erased).add(customer)
    run.await_replication()
    run.history.forgotten |= {customer}


def interrupt(run: Run, command: list[str], seconds: float) -> None:
    with run.master.launch("rillctl", *command) as process:
        time.sleep(run.chance.uniform(0, seconds))
        process.send_signal(signal.SIGINT)
        process.communicate()


def purge(run: Run) -> None:
    """Then no file of a node, and no object of the bucket, may have an erased address."""
    if run.chance.random() < 0.3:
        interrupt(run, ["purge"], 3)
    if GONE_FOR_GOOD.search((done := run.master.attempt("rillctl", "purge")).stdout + done.stderr):
        run.repeat(run.master, "purge")
    elif done.returncode != 0:
        raise Finding(f"the purge ends with {done.returncode}: {done.stdout}{done.stderr}")
    run.settle()
    places = {f"{file} of {member.name}": readable_parts(file)
              for member in run.members for file in [member.log, *member.data.rglob("*")] if file.is_file()}
    places |= {f"{key} in the bucket": parts_of_object(data) for key, data in run.deployment.bucket.objects().items()}
    run.require("the files, after a purge", checker.check_residue(run.history, places))
    run.check_restore(run.safe_until(run.master))


def erase_a_customer(run: Run) -> None:
    customer = choose_customer(run)
    erase(run, customer)
    purge(run)
    if (found := run.master.attempt("rillctl", "find", "--everywhere", mail_of(customer))).returncode != 66:
        raise Finding(f"the address is still found: {found.stdout}{found.stderr}")


def erase_an_address(run: Run) -> None:
    """The next purge may be much later, but no restore brings it back."""
    erase(run, choose_customer(run), only_mail=True)
    run.await_backup()
    run.check_restore(run.safe_until(run.master))


def delete_and_scavenge(run: Run) -> None:
    for options in [], ["--hard"]:
        stream = choose_stream(run)
        run.master.rillctl("delete", stream, *options)
        run.history.deleted.add(stream)
    (member := run.chance.choice(run.members)).rillctl("scavenge")
    run.await_replication()
    run.require(f"$all of {member.name}", (f"{checker.name(each)} is not scavenged" for each in run.fetch(lambda: run.admin.read(member, "$all"))
                                          if each.stream in run.history.deleted and each.has_data))


def back_up_to_a_folder(run: Run) -> None:
    """A restored store needs a new one."""
    member, folder = run.chance.choice(run.members), run.deployment.folder / f"backup-{run.restores}"
    began = time.time()
    run.await_replication()
    member.rillctl("backup", folder)
    run.check_restore(began, folder)


def drill_and_verify(run: Run) -> None:
    run.master.rillctl("backup", "drill")
    run.chance.choice(run.members).rillctl("verify")


def rebuild_the_read_model(run: Run) -> None:
    """A customer is erased and a backup made meanwhile."""
    customer = choose_customer(run)
    run.master.rillctl("connectors", "rebuild", "payments", f"sql={MODEL}{REMOVALS}", "--no-wait")
    erase(run, customer, only_mail=run.chance.random() < 0.5)
    back_up_to_a_folder(run)
    run.until(lambda: [f"the rebuild does not end: {each['rebuild']}" for each in run.admin.get(run.master, "/connectors")["items"]
                       if each.get("rebuild")])


def step_down(run: Run) -> None:
    (former := run.master).rillctl("step-down")
    if run.master is former:
        raise Finding(f"{former.name} has stepped down, and is still master")


def rotate_the_issuers_key(run: Run) -> None:
    old, new = run.deployment.key, Key(name=f"{run.chance.getrandbits(32):x}")
    old_token = run.deployment.token("sales")
    run.deployment.issuer.keys = [old, new]
    run.deployment.key = new
    run.keep_writing()
    run.deployment.issuer.keys = [new]
    run.until(lambda: [f"{each.name} accepts a withdrawn key" for each in run.members if run.admin.ask(
        each, "GET", "/users/$current", headers={"Authorization": f"Bearer {old_token}"}).status != 401])


def renew_a_certificate_late(run: Run) -> None:
    member = run.chance.choice(run.members)
    run.deployment.renew_certificate(member, days=1)
    run.notice("certificate_expiring", on=[member])
    run.deployment.renew_certificate(member)


def have_a_busy_day(run: Run) -> None:
    """Ten times the appends, and more readers of offloaded events than a worker has threads."""
    def read(stream: str) -> list[checker.Stored]:
        return Client(run.deployment, "sales", seconds=60).read(member, stream)

    member, orders = run.chance.choice(run.members), run.history.live_orders()
    streams = [run.chance.choice(orders).stream for _ in range(48)]
    run.await_replication()
    unfinished = run.workload.progress(100)
    with concurrent.futures.ThreadPoolExecutor(len(streams)) as readers:
        found = {f"{each.number}@{each.stream}" for page in readers.map(read, streams) for each in page}
    run.require(member.name, (f"{checker.name(each)} was not read" for each in orders
                              if each.stream in streams and checker.name(each) not in found))
    run.until(unfinished)


def let_the_creator_leave(run: Run) -> None:
    """An administrator creates the read model again, by a script, and later loses the account or the role."""
    login, master = f"admin{run.chance.getrandbits(32):x}", run.master
    master.attempt("sh", "-c", f"echo secret | rillctl user create {login} --name Administrator --group '$admins'")
    master.rillctl("connectors", "stop", "payments")
    run.repeat(master, "connectors", "delete", "payments")
    run.keep_writing()
    create_read_model(run, MODEL + REMOVALS, "env", f"RILL_USER={login}", "RILL_PASSWORD=secret")
    master.rillctl("connectors", "start", "payments")
    master.rillctl("user", *run.chance.choice([["delete", login], ["set", login, "--group", "guest"]]))


def create_read_model(run: Run, sql: str, *prefix: str) -> None:
    done = run.master.attempt(*prefix, "rillctl", "connectors", "create", "payments", "sql-sink", f"sql={sql}",
                              f"connectionString={run.deployment.postgres.url}", "subscription:filter:expression=^order-")
    if done.returncode != 0:
        raise Finding(f"the read model cannot be created: {done.stderr}")


def reset_the_projection(run: Run) -> None:
    """It hides its receipts, and emits them again.  A later erasure must find both."""
    with run.quiet():
        run.until(run.lagging_consumers)
        run.history.reset_projection(run.end_of(run.master))
        run.master.rillctl("projections", "reset", "receipts")
    erase(run, choose_customer(run), only_mail=run.chance.random() < 0.5)


def deploy_a_broken_projection(run: Run) -> None:
    master, bug = run.master, "throw new Error('not yet');"
    source = master.rillctl("projections", "source", "receipts")
    (master.folder / "p.js").write_text(source.replace("state.count++;", f"state.count++;{bug}"))
    master.rillctl("projections", "change", "receipts", "p.js")
    problem = run.notice("projection_faulted")
    run.follow(problem, "rillctl projections source")
    file = problem.member.folder / "p.js"
    file.write_text(file.read_text().replace(bug, ""))
    run.follow(problem, "rillctl projections change")


def deploy_a_broken_consumer(run: Run) -> None:
    """It parks messages with the address as the reason, and a customer is erased before the replay."""
    run.workload.consumer.has_bug = True
    run.keep_writing(10)
    problem = run.notice("messages_parked")
    erase(run, choose_customer(run))
    run.history.inspect("the list of parked messages", run.follow(problem, "rillctl parked list"), run.history.forgotten)
    with run.workload.consumer.working:
        run.workload.consumer.has_bug = False
    run.follow(problem, "rillctl parked replay")


def write_a_broken_policy(run: Run) -> None:
    """HTTP refuses it, and nothing opens."""
    policy = json.dumps({"streamPolicies": {"open": {"$r": ["$all"]}}, "streamRules": [{"startsWith": "payroll-", "policy": "open"}]})
    reply = run.admin.ask(run.master, "POST", "/streams/%24policies", policy,
                          {"ES-EventType": "$policy-updated", "ES-EventId": "6f0b3c1e-52d4-4c5e-9a57-0d1f6b7e8a90"})
    if reply.status != 400:
        raise Finding(f"an invalid policy gets {reply.status}: {reply.text}")


STEPS = [erase_a_customer, erase_an_address, delete_and_scavenge, back_up_to_a_folder, drill_and_verify, rebuild_the_read_model,
         step_down, rotate_the_issuers_key, renew_a_certificate_late, have_a_busy_day, let_the_creator_leave,
         reset_the_projection, deploy_a_broken_projection, deploy_a_broken_consumer, write_a_broken_policy]
