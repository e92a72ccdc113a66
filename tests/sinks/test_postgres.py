"""The sql-sink, against PostgreSQL."""

import json
import os
import pathlib
import re
import shutil
import signal

import pytest

from authority import Authority
from connectors import FILTER, SECONDS, Connector, ask, encoded
from destinations import PASSWORD, Postgres, output_of
from erasing import erase
from events import ADMIN, fill, set_metadata, started
from node import BUILD, SOURCE, Node, rillctl, wait_until


def summing(connector: Connector, postgres: Postgres) -> Connector:
    """Its table has the sum of all n, which shows an event that is applied twice."""
    return connector.create({**postgres.settings, "sql": f"""
        DROP TABLE IF EXISTS {connector.id}; CREATE TABLE {connector.id} AS SELECT 0 AS total;
        -- on: tested
        UPDATE {connector.id} SET total = total + @n"""})


def await_total(connector: Connector, postgres: Postgres, total: int) -> None:
    connector.await_status(state="CONNECTOR_STATE_RUNNING", lag=0)
    assert postgres.rows(f"TABLE {connector.id}") == [str(total)]


def test_without_a_mapping_one_table_gets_every_event(connector: Connector, postgres: Postgres) -> None:
    position = connector.append({"a": "x\t\\'"}, metadata={"by": "ann"})
    connector.append(None, dataBase64="AP8K")
    connector.append(["\0"], metadata={"kept": 1})
    connector.append([1], metadata={"bad": "\ud800"})
    connector.create(postgres.settings).start("/start/0").await_status(delivered=4)
    assert postgres.rows(f"SELECT data, metadata, length(raw_data), length(raw_metadata) FROM rill_{connector.id} ORDER BY position") == [
        r'''{"a": "x\t\\'"}|{"by": "ann"}||''', "||3|", '|{"kept": 1}|10|', "[1]|||17"]
    line = json.loads(ask(connector.node, "GET", f"/streams/{connector.id}-a/0/forward/1?format=ndjson").body)
    assert postgres.rows(f"SELECT position, stream, type, id, created - '{line['updated']}' BETWEEN '-1us' AND '0' FROM rill_{connector.id} WHERE number = 0") == [
        f"{position}|{connector.id}-a|tested|{line['eventId']}|t"]


def test_a_rewind_keeps_the_tables_rows_and_a_reset_replaces_them(connector: Connector, postgres: Postgres) -> None:
    connector.create({**postgres.settings, "table": f"public.{connector.id}"}).start().append([0])
    connector.await_status(delivered=1)
    postgres.rows(f"UPDATE {connector.id} SET data = '[1]'")
    for command, delivered, data in [("/start/0", 2, "[1]"), ("/reset", 1, "[0]")]:
        connector.restart({}, command)
        connector.await_status(delivered=delivered)
        assert postgres.rows(f"SELECT data FROM {connector.id}") == [data]


def test_a_commit_right_before_a_kill_leaves_no_lag(connector: Connector, postgres: Postgres) -> None:
    connector.create({**postgres.settings, "autocommit:interval": str(2000 * SECONDS)}).start().append([0])
    connector.await_status(delivered=1)
    position = connector.append([1])
    wait_until(lambda: len(postgres.rows(f"TABLE rill_{connector.id}")) == 2, SECONDS, "it is committed")
    os.kill(*connector.pids(), signal.SIGKILL)
    assert int(connector.await_status(lag=0)["position"]) >= position


def test_values_are_parameters(connector: Connector, postgres: Postgres) -> None:
    connector.create({**postgres.settings, "sql": f"""
        CREATE TABLE {connector.id} (key text, name text, price numeric, item int, who text, missing int, tags jsonb, rest text);
        -- on: order placed
        INSERT INTO {connector.id} VALUES (@$key, @customer.name, @Price, @items.1, @$metadata.$by, @absent.x, @items, '@a;' /* @b; */);
        UPDATE {connector.id} SET rest = rest || $$@c;$$ || E'\\'@d' || @$number WHERE tags @> '[7]'"""}).start()
    connector.append({}, kind="unmapped")
    connector.append({"customer": {"name": "'); DROP TABLE x; --"}, "price": 12345678901234567891, "items": [7, 8]},
                     "4-2", "order placed", metadata={"$by": "a\0b"})
    connector.await_status(delivered=2)
    assert postgres.rows(f"TABLE {connector.id}") == ["4-2|'); DROP TABLE x; --|12345678901234567891|8|a\ufffdb||[7, 8]|@a;@c;'@d0"]


def test_kurrentdbs_settings_work(connector: Connector, postgres: Postgres) -> None:
    postgres.rows(f"CREATE SCHEMA {connector.id}; CREATE TABLE {connector.id}.trips (id uuid, at timestamp, took interval, city text)")
    mappings = {"tested": {"Statement": "INSERT INTO trips VALUES (@id, @at, @took, @city)", "Extractor":
                           "({ value: v }) => ({ id: Guid(v.trip), at: DateTime(v.at), took: TimeSpan(v.took), city: v.to.toUpperCase() })"}}
    connector.create({"InstanceTypeName": "sql-sink", "Type": "PostgreSql", "Reducer:Mappings": encoded(json.dumps(mappings)), "ConnectionString":
                      f'Host=localhost:{postgres.port};Database=postgres;User ID=shop;Password="{PASSWORD}";Pooling=true;Search Path={connector.id};'})
    connector.start().append({"trip": "0" * 32, "at": "2026-01-31T08:00:00", "took": "1.02:00:00", "to": "Oslo"})
    connector.await_status(delivered=1)
    assert postgres.rows(f"TABLE {connector.id}.trips") == ["00000000-0000-0000-0000-000000000000|2026-01-31 08:00:00|1 day 02:00:00|OSLO"]


def test_it_waits_at_an_event_that_fails_until_that_is_skipped(connector: Connector, postgres: Postgres) -> None:
    _, bad, _ = (connector.append({"n": n}) for n in (1, "private-value", 10))
    status = summing(connector, postgres).start("/start/0").await_error(f"at position {bad}: PostgreSQL: invalid input")
    assert (status["lag"], postgres.rows(f"TABLE {connector.id}")) == (2, ["1"])
    assert "private-value" not in connector.node.output
    connector.restart({}, f"/start/{bad}")
    await_total(connector, postgres, 11)


def test_a_reset_rebuilds_the_read_model_without_erased_events(connector: Connector, postgres: Postgres) -> None:
    summing(connector, postgres).start().append({"n": 1})
    connector.append({"n": 10})
    await_total(connector, postgres, 11)
    erase(connector.node, stream=f"{connector.id}-a", number=0)
    connector.restart({}, "/reset")
    await_total(connector, postgres, 10)


def test_the_checkpoint_in_the_database_counts(connector: Connector, postgres: Postgres) -> None:
    summing(connector, postgres).start().append({"n": 1})
    await_total(connector, postgres, 1)
    postgres.rows(f"CREATE TABLE old{connector.id} AS SELECT * FROM rill_checkpoints WHERE connector = '{connector.id}'")
    connector.append({"n": 10})
    await_total(connector, postgres, 11)
    postgres.rows(f"UPDATE {connector.id} SET total = 1; DELETE FROM rill_checkpoints WHERE connector = '{connector.id}';"
                  f"INSERT INTO rill_checkpoints TABLE old{connector.id}")
    connector.append({"n": 100})
    await_total(connector, postgres, 111)


@pytest.mark.parametrize("change, error", [("event_id = gen_random_uuid()", "not from this store's history"),
                                           ("position = 99999999", "not from this store's history"),
                                           ("run = run + 1", "A later run")])
def test_a_checkpoint_of_another_history_stops_it(connector: Connector, postgres: Postgres, change: str, error: str) -> None:
    summing(connector, postgres).start().append({"n": 1})
    await_total(connector, postgres, 1)
    postgres.rows(f"UPDATE rill_checkpoints SET {change} WHERE connector = '{connector.id}'")
    connector.restart({})
    assert error in connector.await_status(state="CONNECTOR_STATE_STOPPED")["errorDetails"]["message"]


def test_a_rare_event_far_ahead_counts_as_lag(connector: Connector, postgres: Postgres) -> None:
    connector.create({**postgres.settings, FILTER + "filterType": "regex"}).start().stop()
    for _ in range(3):
        fill(connector.node, "unwanted", 4000)
    connector.append([0])
    assert connector.status["lag"] > 0
    connector.start().await_status(lag=0, delivered=1)


def test_a_test_checks_the_sql_and_leaves_nothing(connector: Connector, postgres: Postgres) -> None:
    assert summing(connector, postgres).do("POST", "/test")["ok"]
    assert postgres.rows(f"SELECT to_regclass('{connector.id}')") == [""]
    for change, error in [({"sql": "-- on: paid\nDELETE FROM absent"}, 'The SQL for "paid" is wrong'),
                          ({"authentication:password": "wrong"}, "password authentication failed"),
                          ({"connectionString": "postgresql://a:pass@word@127.0.0.1/x"}, "percent-encoded")]:
        connector.do("PUT", "/settings", {**postgres.settings, **change})
        assert error in connector.do("POST", "/test")["message"]


def test_only_listed_hosts_are_reached(tmp_path: pathlib.Path, postgres: Postgres) -> None:
    with started(Node(tmp_path / "node", connector=True, connector_hosts=["127.0.0.2"])) as node:
        for string in (postgres.url, f"host={postgres.folder} port={postgres.port} user=shop dbname=postgres"):
            Connector(node).create({**postgres.settings, "connectionString": string}).start().await_error("not listed in connector_hosts")


def test_only_verify_full_falls_back_on_the_hosts_certificates(tmp_path: pathlib.Path, monkeypatch: pytest.MonkeyPatch) -> None:
    postgres, trusted, other = Postgres(), Authority(tmp_path), Authority(tmp_path, "other")
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("SSL_CERT_FILE", str(trusted.root))

    def certify(authority: Authority) -> None:
        for source, name in zip(authority.node(), ["server.crt", "server.key"]):
            path = postgres.folder / "data" / name
            path.write_bytes(source.read_bytes())
            path.chmod(0o600)
            shutil.chown(path, postgres.folder.owner())

    def outcome(query: str) -> dict:
        return Connector(node).create({**postgres.settings, "connectionString": f"{postgres.url}?{query}"}).do("POST", "/test")

    certify(trusted)
    postgres.command += ["-c", "ssl=on"]
    with postgres, started(Node(tmp_path / "node", connector=True)) as node:
        assert outcome("sslmode=verify-full")["ok"]
        assert outcome("sslmode=verify-full&sslrootcert=system")["ok"]
        assert "verify failed" in outcome(f"sslmode=verify-full&sslrootcert={other.root}")["message"]
        assert "root.crt" in outcome("sslmode=verify-ca")["message"]
        postgres.stop()
        certify(other)
        postgres.start()
        assert "verify failed" in outcome("sslmode=verify-full")["message"]
        assert outcome("sslmode=require")["ok"]
        (tmp_path / ".postgresql").mkdir()
        shutil.copy(other.root, tmp_path / ".postgresql/root.crt")
        assert outcome("sslmode=verify-full")["ok"]


def test_the_manuals_commands_give_a_read_model(tmp_path: pathlib.Path, postgres: Postgres) -> None:
    """The node stands for the first of the five, which is the README's."""
    page = (SOURCE / "docs/postgresql.md").read_text()
    sql, commands, printed = (re.search(rf"```{kind}\n(.*?)```", page, re.S)[1] for kind in ("sql", "sh", "text"))
    (tmp_path / "orders.sql").write_text(sql)
    with started(Node(tmp_path / "node", connector=True)) as node:
        def run(line: str) -> str:
            return output_of("bash", "-c", line.replace("rillctl", f"{BUILD}/store/rillctl"), cwd=tmp_path,
                             env={**os.environ, "DATABASE_URL": postgres.url, "RILL_URL": node.base, "RILL_PASSWORD": "changeit"})
        *before, query = commands.splitlines()
        run("\n".join(["set -e", *before]))
        wait_until(lambda: postgres.rows("SELECT to_regclass('orders')") == ["orders"] and run(query).split() == printed.split(),
                   SECONDS, "the row is there")


@pytest.mark.parametrize("is_scavenged", [False, True])
def test_the_table_loses_erased_fields_and_keeps_the_rest(connector: Connector, postgres: Postgres, is_scavenged: bool) -> None:
    stream = f"{connector.id}-a"
    connector.append({"to": "Åre", "n": 1}, metadata={"ip": "10.0.0.1"})
    connector.append({"to": "Lund", "n": "\0"})
    connector.append(None, dataBase64="AP8K")
    connector.create(postgres.settings).start("/start/0").await_status(delivered=3)
    if is_scavenged:
        set_metadata(connector.node, stream, {"$tb": 2}, ADMIN)
        assert rillctl(connector.node.data / "run/rill.json", "scavenge")[0] == 0
    erase(connector.node, stream=stream, fields=["/to", {"field": "/ip", "in": "metadata", "value": "é"}])
    wanted = ['{"n": 1, "to": null}|{"ip": "é"}|', r'||{"to": null, "n": "\\u0000"}', r"||\000\377"]
    query = f"SELECT data, metadata, rtrim(encode(raw_data, 'escape'), E'\\n') FROM rill_{connector.id} ORDER BY position"
    wait_until(lambda: postgres.rows(query) == wanted, SECONDS, "the table has followed")


def test_an_erasure_of_fields_has_a_section_of_its_own(connector: Connector, postgres: Postgres) -> None:
    connector.create({**postgres.settings, "sql": f"""
        CREATE TABLE {connector.id} (number bigint, address text, total int);
        -- on: tested
        INSERT INTO {connector.id} VALUES (@$number, @address, @total);
        -- on: $erased
        DELETE FROM {connector.id} WHERE number = @$number;
        -- on: $fieldsErased
        UPDATE {connector.id} SET address = NULL WHERE number = @$number AND '/address' = ANY (@$fields::text[])"""}).start()
    for _ in range(3):
        connector.append({"address": "Lund", "total": 5})
    connector.await_status(delivered=3)
    erase(connector.node, stream=f"{connector.id}-a", number=0, fields=["/address"])
    erase(connector.node, stream=f"{connector.id}-a", number=2, fields=["/total"])
    erase(connector.node, stream=f"{connector.id}-a", number=1)
    wait_until(lambda: postgres.rows(f"TABLE {connector.id} ORDER BY 1") == ["0||5", "2|Lund|5"], SECONDS, "it has followed")


def test_a_row_that_a_transformation_may_have_written_is_blanked(connector: Connector, postgres: Postgres) -> None:
    function = encoded("function transform(record) { record.value = {contact: record.value.mail}; return record; }")
    connector.create({**postgres.settings, "transformer:enabled": "true", "transformer:function": function}).start()
    connector.append({"mail": "ann@example.com"})
    connector.await_status(delivered=1)
    connector.restart({"transformer:enabled": "false"})
    erase(connector.node, stream=f"{connector.id}-a", fields=["/mail"])
    wait_until(lambda: postgres.rows(f"SELECT data IS NULL FROM rill_{connector.id}") == ["t"], SECONDS, "it is blanked")
