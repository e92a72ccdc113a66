"""Each event is applied once, whatever happens to the connector, the store or the database."""

import os
import pathlib
import signal

import pytest

from connectors import SECONDS, Connector, ask
from destinations import Postgres
from events import await_accounts, started
from kills import cluster, master_of
from models import KEEPING, SUMS, Model
from node import Node, wait_until


def filled(model: Model, sql: str = SUMS) -> Model:
    model.start(sql).append('{"n": 1}')
    assert model.current() == ["a|1"]
    return model


@pytest.mark.parametrize("sql, command", [(SUMS, "/start"), (SUMS, "/start/0"), (KEEPING, "/start"), (KEEPING, "/start/0"),
                                          (KEEPING.replace("IF NOT EXISTS", ""), "/start/0")],
                         ids=["drops", "drops-0", "keeps", "keeps-0", "creates-0"])
def test_a_connector_that_is_created_again_keeps_its_model_right(model: Model, sql: str, command: str) -> None:
    filled(model, sql).connector.stop()
    model.append('{"n": 10}')
    model.create_again(sql, command)
    model.append('{"n": 100}')
    assert model.current() == ["a|111"]


def test_a_table_that_only_a_function_writes_counts_too(model: Model) -> None:
    setup, _, insert = KEEPING.splitlines()
    sql = (f"{setup} CREATE OR REPLACE FUNCTION book(n numeric) RETURNS void LANGUAGE plpgsql AS "
           f"$$BEGIN {insert.replace('@$key', repr('a')).replace('@', '')} END$$;\n-- on: tested\nSELECT book(@n)")
    filled(model, sql).create_again(sql, "/start/0")
    assert model.current() == ["a|1"]


def test_a_table_that_a_crash_would_empty_causes_a_warning(model: Model) -> None:
    assert "is UNLOGGED" in filled(model, SUMS.replace("CREATE", "CREATE UNLOGGED")).connector.status["warning"]


def test_other_sql_is_not_applied_on_top_of_old_rows(model: Model) -> None:
    filled(model, KEEPING).create_again(KEEPING.replace("@n", "2 * @n"), "/start/0")
    model.await_stop("events would be applied twice")
    assert model.rows("TABLE sums") == ["a|1"]


def test_other_sql_that_goes_on_with_old_rows_warns(model: Model) -> None:
    filled(model).create_again(SUMS.replace("@n", "2 * @n"), "/start")
    model.connector.await_claim(lambda status: "had other SQL" in status.get("warning", ""))


@pytest.mark.parametrize("setup", ["DROP TABLE sums; CREATE TABLE sums (id text PRIMARY KEY, total numeric);", "TRUNCATE sums;", "DELETE FROM sums;"])
def test_a_start_at_the_end_removes_no_rows(model: Model, setup: str) -> None:
    model.rows("CREATE TABLE sums (id text PRIMARY KEY, total numeric); INSERT INTO sums VALUES ('old', 1)")
    model.create(setup + SUMS[SUMS.index("\n"):]).start()
    model.await_stop("The setup would remove the rows of public.sums")
    assert model.rows("TABLE sums") == ["old|1"]


@pytest.mark.parametrize("sql", [SUMS, "DELETE FROM sums;" + SUMS[SUMS.index("\n"):]], ids=["drop", "delete"])
def test_a_setup_does_not_empty_the_table_of_another_connector_while_that_exists(model: Model, postgres: Postgres, sql: str) -> None:
    other = Model(Connector(filled(model).connector.node), postgres, model.database).start(sql)
    other.await_stop(f'would lose the rows of the connector "{model.connector.id}"')
    assert model.rows("TABLE sums") == ["a|1"]
    model.connector.stop()
    model.connector.do("DELETE")
    other.connector.start()
    assert other.current() == []
    other.connector.stop()


def test_a_second_start_from_the_first_event_fills_the_model_anew(model: Model) -> None:
    filled(model).connector.restart({}, "/start/0")
    assert model.current() == ["a|1"]


@pytest.mark.parametrize("command", ["/start/0", "/reset"])
def test_events_that_are_applied_again_cause_a_warning(model: Model, command: str) -> None:
    filled(model, KEEPING).connector.restart({}, command)
    assert model.current() == ["a|2"]
    assert "applied a second time" in model.connector.status["warning"]


def test_another_store_takes_a_model_only_by_force(model: Model, postgres: Postgres, tmp_path: pathlib.Path) -> None:
    filled(model)
    with started(Node(tmp_path / "staging", connector=True)) as node:
        staging = Model(Connector(node, model.connector.id), postgres, model.database).start(SUMS)
        staging.await_stop("the connector of another store")
        staging.connector.start("/reset")
        staging.await_stop("the connector of another store")
        model.append('{"n": 10}')
        assert model.current() == ["a|11"]
        staging.connector.start("/reset?force=true")
        assert staging.current() == []
        model.await_stop("the connector of another store")


def test_a_quiet_connector_fills_a_database_that_was_restored(model: Model) -> None:
    dump = filled(model).dump()
    model.append('{"n": 10}')
    assert model.current() == ["a|11"]
    model.rows(dump)
    model.await_rows("a|11")


def test_a_database_from_before_a_reset_is_reset_again(model: Model) -> None:
    dump = filled(model).dump()
    model.connector.restart({"sql": SUMS.replace("@n", "2 * @n")}, "/reset")
    assert model.current() == ["a|2"]
    model.rows(dump)
    model.await_rows("a|2")


def test_a_database_from_before_a_start_at_a_position_stops_it(model: Model) -> None:
    dump = filled(model).dump()
    position = model.append('{"n": 10}')
    model.current()
    model.connector.restart({}, f"/start/{position + 1}")
    model.append('{"n": 100}')
    model.connector.await_status(delivered=3)
    model.rows(dump)
    model.await_stop("it may lack earlier events")


def test_tables_without_their_checkpoint_stop_it(model: Model) -> None:
    filled(model, KEEPING).connector.await_status(delivered=1)
    model.rows("DELETE FROM rill_checkpoints")
    model.await_stop("Restore rill_checkpoints together with the tables")
    assert model.rows("TABLE sums") == ["a|1"]


@pytest.mark.parametrize("is_restored", [True, False])
def test_an_empty_database_is_left_alone_until_a_restore_or_a_restart(model: Model, is_restored: bool) -> None:
    dump = filled(model).dump()
    model.rows("DROP TABLE sums, rill_checkpoints")
    model.connector.await_error("waits for it to be restored")
    assert model.rows(r"\dt") == []
    if is_restored:
        model.rows(dump)
    else:
        model.connector.restart({})
    model.append('{"n": 10}')
    assert model.current() == ["a|11"]


def test_connectors_that_share_a_table_can_each_delete_their_own_rows(model: Model, postgres: Postgres) -> None:
    model.rows("CREATE TABLE sums (id text PRIMARY KEY, total numeric)")
    sections = SUMS[SUMS.index("\n"):]
    other = Model(Connector(model.connector.node), postgres, model.database).start(sections)
    filled(model, "DELETE FROM sums WHERE id = 'a';" + sections)
    other.append('{"n": 2}', "b")
    other.current()
    other.connector.stop()
    model.connector.restart({}, "/reset")
    assert model.current() == ["a|1", "b|2"]


@pytest.mark.parametrize("hardening", ["", "REVOKE SELECT ON pg_locks FROM PUBLIC", "DROP EXTENSION plpgsql"])
def test_a_user_who_may_only_insert_is_enough(model: Model, hardening: str) -> None:
    user = model.connector.id
    model.rows(f"CREATE ROLE {user} LOGIN PASSWORD 'pw'; CREATE TABLE t (n int); GRANT INSERT ON t TO {user};"
               f"GRANT CREATE ON SCHEMA public TO {user}; {hardening}")
    model.start("-- on: tested\nINSERT INTO t VALUES (@n)", **{"authentication:username": user, "authentication:password": "pw"})
    model.append('{"n": 1}')
    assert model.current("TABLE t") == ["1"]
    assert ("warning" in model.connector.status) == bool(hardening)


def test_the_table_of_all_events_is_filled_again_if_it_is_gone(model: Model) -> None:
    model.start("", table="events").append("[0]")
    model.current("DROP TABLE events")
    model.append("[1]")
    assert model.current("SELECT data FROM events ORDER BY position") == ["[0]", "[1]"]


def test_a_checkpoint_without_a_store_is_adopted(model: Model) -> None:
    filled(model).connector.stop()
    store = model.rows("SELECT store FROM rill_checkpoints; DROP FUNCTION rill_wait;"
                       "ALTER TABLE rill_checkpoints DROP store, DROP reached, DROP model, DROP tables")
    model.connector.start()
    model.append('{"n": 10}')
    assert model.current("TABLE sums; SELECT store FROM rill_checkpoints") == ["a|11", *store]


def test_a_user_who_may_not_change_the_checkpoints_table_goes_on_with_a_warning(model: Model) -> None:
    user = model.connector.id
    model.rows(f"""CREATE ROLE {user} LOGIN PASSWORD 'pw'; CREATE TABLE sums (id text PRIMARY KEY, total numeric);
        CREATE TABLE rill_checkpoints (connector text PRIMARY KEY, run bigint NOT NULL, position bigint NOT NULL, event_id uuid);
        GRANT SELECT, INSERT, UPDATE ON sums, rill_checkpoints TO {user}""")
    model.start(SUMS[SUMS.index("\n"):], **{"authentication:username": user, "authentication:password": "pw"}).append('{"n": 1}')
    assert model.current() == ["a|1"]
    assert "cannot name this store" in model.connector.status["warning"]


def test_a_session_that_hangs_is_replaced(model: Model) -> None:
    model.start(SUMS, **{"resilience:commandTimeout": "1"}).current()
    pid, = model.rows("SELECT pid FROM pg_stat_activity WHERE datname = current_database() AND application_name = 'rill-connector'")
    os.kill(int(pid), signal.SIGSTOP)
    try:
        model.connector.await_claim(lambda status: "has not answered" in status.get("lastError", ""))
    finally:
        os.kill(int(pid), signal.SIGCONT)
    model.append('{"n": 1}')
    assert model.current() == ["a|1"]


def test_a_deferred_constraint_names_its_event(model: Model) -> None:
    positions = [model.append(f'{{"n": {n}}}') for n in (1, 2, 1, 3)]
    model.start("CREATE TABLE t (n int UNIQUE DEFERRABLE INITIALLY DEFERRED);\n-- on: tested\nINSERT INTO t VALUES (@n)")
    model.connector.await_error(f"at position {positions[2] + 1}: PostgreSQL: duplicate key")
    assert model.rows("TABLE t") == ["1", "2"]


def test_sql_waits_for_its_own_write(model: Model) -> None:
    reader = filled(model).connector.id
    model.rows(f"CREATE ROLE {reader}; GRANT SELECT ON sums TO {reader}")
    for n in range(10):
        position = model.append('{"n": 1}')
        argument = f"commit_position => {position + 1}" if n % 2 else position
        assert model.rows(f"SET ROLE {reader}; SELECT rill_wait('{reader}', {argument}, timeout => '1 min'); TABLE sums") == ["", f"a|{n + 2}"]


def test_sql_waits_for_an_event_that_the_filter_leaves_out(model: Model) -> None:
    position = Connector(filled(model).connector.node).append({})
    assert model.rows(f"SELECT rill_wait('{model.connector.id}', commit_position => {position}, timeout => '1 min')") == [""]


def test_sql_that_waits_in_vain_fails(model: Model) -> None:
    filled(model).connector.stop()
    position = model.append('{"n": 1}')
    call = f"SELECT rill_wait('{model.connector.id}', {position}, '10 ms')"
    assert "has not reached that position" in model.refusal(call)
    assert "call rill_wait before it begins" in model.refusal("BEGIN ISOLATION LEVEL REPEATABLE READ;" + call)
    assert "there is no connector 'absent'" in model.refusal("SELECT rill_wait('absent', 0, '10 ms')")


def test_sql_does_not_trust_the_positions_of_another_history(model: Model) -> None:
    filled(model).rows("UPDATE rill_checkpoints SET position = 99999999, reached = 99999999")
    model.await_stop("not from this store's history")
    assert "has not reached" in model.refusal(f"SELECT rill_wait('{model.connector.id}', {model.append('{}')}, '10 ms')")


def test_the_advice_for_another_history_leads_to_a_reset(model: Model) -> None:
    filled(model).rows("UPDATE rill_checkpoints SET position = 99999999, reached = 99999999")
    model.await_stop("not from this store's history")
    [problem] = [each for each in ask(model.connector.node, "GET", "/problems").json()["problems"] if each.get("name") == model.connector.id]
    assert "do what the cause says" in problem["advice"]
    assert problem["cause"].endswith(f"run: rillctl connectors reset {model.connector.id}")


def test_a_test_shows_what_recent_events_do_and_leaves_the_model_alone(model: Model) -> None:
    filled(model).append("{}", kind="other")
    model.set(sql=SUMS + "UPDATE sums SET total = 0 WHERE id = @absent;\n-- on: Tested\nSELECT")
    with model.session("BEGIN; LOCK sums IN ROW SHARE MODE; SELECT FROM sums FOR UPDATE;"):
        result = model.connector.do("POST", "/test")
    assert result["ok"], result
    assert [each["outcome"] for each in result["events"]] == ["INSERT 1, UPDATE 0", "no section"]
    assert result["warnings"] == ['No event for "tested" had a value for @absent.', 'No recent event is for the section "Tested".']
    assert model.current() == ["a|1"]


def test_a_test_of_a_stuck_connector_tries_the_event_that_it_waits_at(model: Model) -> None:
    position = filled(model).append('{"n": "many"}')
    model.connector.await_error("invalid input")
    assert f"at position {position + 1}: PostgreSQL: invalid input" in model.connector.do("POST", "/test")["message"]
    model.set(sql=SUMS.replace("@n", "length(@n)"))
    assert "tried on 1 waiting event" in model.connector.do("POST", "/test")["message"]


def test_a_test_tries_the_setup_of_a_running_model(model: Model) -> None:
    filled(model).set(sql=SUMS.replace("CREATE TABLE", "CREATE TABEL"))
    assert "Statement 2 of the setup failed" in model.connector.do("POST", "/test")["message"]


def test_a_replica_can_test_a_model(postgres: Postgres, tmp_path: pathlib.Path) -> None:
    with cluster(tmp_path) as nodes:
        model = Model(Connector(master_of(nodes)), postgres)
        model.create(SUMS)
        model.append('{"n": 1}')
        replica = Connector(next(node for node in nodes if node is not model.connector.node), model.connector.id)
        wait_until(replica.node.answers, SECONDS, "the replica answers")
        await_accounts(replica.node)
        result = replica.do("POST", "/test")
        assert [each["outcome"] for each in result["events"]] == ["INSERT 1"], result


def test_a_test_says_that_a_changed_model_needs_a_rebuild(model: Model) -> None:
    filled(model).set(sql=SUMS.replace("total", "amount"))
    result = model.connector.do("POST", "/test")
    assert result["ok"] and "needs a rebuild" in result["message"]
    wait_until(lambda: model.rows(r"\dn rill*") == [], SECONDS, "nothing is left")
