"""Steps in which the other side fails: the bucket, PostgreSQL, the webhook's receiver or the issuer.  None restarts a node."""

import os
import signal
import urllib.parse

from node import children
from run import Run
from routines import choose_customer, erase
from workload import CUSTOMERS


def lose_the_bucket_for_a_while(run: Run) -> None:
    """What the master still calls safe must restore."""
    run.deployment.bucket.outage = "503 ServiceUnavailable"
    run.keep_writing(20)
    problem = run.notice("backup_failing", "backup_late")
    run.check_restore(run.safe_until(run.master))
    run.deployment.bucket.outage = ""
    run.await_backup()
    run.follow(problem, "rillctl backup drill")


def put_a_maintenance_page_before_the_bucket(run: Run) -> None:
    """A proxy answers every request with 200."""
    run.deployment.bucket.outage = "200 Maintenance"
    run.keep_writing(20)
    run.deployment.bucket.outage = ""
    run.await_backup()
    run.check_restore(run.safe_until(run.master))


def have_an_unreliable_bucket(run: Run) -> None:
    run.deployment.bucket.fault_rate = 0.2
    run.keep_writing(20)
    run.deployment.bucket.fault_rate = 0
    run.check_restore(run.safe_until(run.master))


def clean_up_the_bucket(run: Run) -> None:
    """Somebody's job removes the newest commits.  The next drill fails, and the master must then mend the backup."""
    bucket = run.deployment.bucket
    run.await_backup()
    shipped = [each.removeprefix("PUT /") for each in bucket.requests if each.startswith("PUT /") and "/commits/" in each]
    run.keep_writing()
    run.await_backup()
    run.say(f"  remove {urllib.parse.unquote(shipped[-1])}")
    bucket.weed.call("DELETE", shipped[-1])
    master = run.master
    run.repeat(master, "backup", "drill")
    run.await_backup()
    run.check_restore(run.safe_until(run.master))


def lose_the_receiver_for_a_weekend(run: Run) -> None:
    """A customer whose events wait for it is erased."""
    run.workload.receiver.status = 503
    run.keep_writing(30)
    run.notice("connector_failing")
    with run.quiet():
        run.workload.first_customer += CUSTOMERS
        run.until(run.lagging_projection)
    waiting = [each for each in run.history.live_orders() if each.key not in run.workload.receiver.delivered]
    erase(run, waiting[0].customer)
    run.workload.receiver.status = 200


def kill_postgresql(run: Run) -> None:
    run.deployment.postgres.kill()
    run.notice("connector_failing")
    run.deployment.postgres.start()


def let_postgresql_hang(run: Run) -> None:
    pids = [run.deployment.postgres.process.pid, *children(run.deployment.postgres.process.pid)]
    for pid in pids:
        os.kill(pid, signal.SIGSTOP)
    try:
        run.notice("connector_failing")
    finally:
        for pid in pids:
            os.kill(pid, signal.SIGCONT)


def restore_postgresql(run: Run) -> None:
    """The dump still has a customer who is erased since."""
    customer = choose_customer(run)
    run.deployment.postgres.dump()
    erase(run, customer, only_mail=run.chance.random() < 0.5)
    run.keep_writing(20)
    run.deployment.postgres.restore_and_rename()


def fail_postgresql_over(run: Run) -> None:
    """The standby lacks the last commits."""
    run.deployment.postgres.make_standby()
    run.keep_writing(20)
    run.deployment.postgres.fail_over()


def rename_the_table(run: Run) -> None:
    run.deployment.postgres.rows("ALTER TABLE payments RENAME TO payments_old")
    problem = run.notice("connector_failing")
    run.deployment.postgres.rows("ALTER TABLE payments_old RENAME TO payments")
    run.follow(problem, "rillctl connectors restart")


def lose_the_issuer_for_a_while(run: Run) -> None:
    run.deployment.issuer.status = 503
    run.notice("issuer_failing")
    run.keep_writing()
    run.deployment.issuer.status = 200


STEPS = [lose_the_bucket_for_a_while, put_a_maintenance_page_before_the_bucket, have_an_unreliable_bucket, clean_up_the_bucket,
         lose_the_receiver_for_a_weekend, kill_postgresql, let_postgresql_hang, restore_postgresql, fail_postgresql_over,
         rename_the_table, lose_the_issuer_for_a_while]
