"""Pushes, timers and completions on the connections of each driver."""

import asyncio
import contextlib
import itertools
import sqlite3
import uuid
from datetime import UTC, datetime
from decimal import Decimal

import asyncpg
import django.db
import psycopg
import psycopg2
import psycopg2.pool
import psycopg_pool
import pytest
import sqlalchemy
import sqlalchemy.orm
from drivers import Model, Rollback, async_engine, roll_back, with_async_psycopg, with_psycopg

from queen_client import AlreadyCompleted, InProgress, LeaseLost, Message, Snooze

pytestmark = pytest.mark.usefixtures("django_settings")


def test_a_job_exists_only_if_its_transaction_commits(broker, queen, queue, transact):
    def outbox(connection):
        return queen.using(connection), ()

    text = "100% :a ? $1 ' \\ é"
    with pytest.raises(Rollback):
        transact(outbox, "push", queue, "lost", then=roll_back)
    transact(outbox, "push", queue, {"text": text}, id=7, key=text, partition="Default", headers={"h": text})
    transact(outbox, "push", queue, "duplicate", id="7")
    transact(outbox, "push", queue, b"\xff\x00")
    first, second = broker.take(queue, 2)
    assert (first["data"], first["transactionId"], first["key"]) == ({"text": text}, "7", text)
    assert (first["headers"], second["dataBase64"]) == ([{"key": "h", "value": text}], "/wA=")

    transact(outbox, "schedule", queue, 1, "later", at=datetime(2099, 1, 1, tzinfo=UTC))
    assert broker.api(f"timers/{queue}/1")["deliverAt"] == "2099-01-01T00:00:00.000Z"
    transact(outbox, "schedule", queue, 1, "later", delay=10 * 366 * 86400)
    assert broker.api(f"timers/{queue}/1")["deliverAt"].startswith(str(datetime.now(UTC).year + 10)[:3])
    assert [transact(outbox, "cancel_timer", queue, 1) for _ in range(2)] == [True, False]
    transact(outbox, "schedule", queue, uuid.uuid4(), "soon", delay=0.001)
    assert broker.take(queue, 1)[0]["data"] == "soon"


def test_many_jobs_with_the_types_of_any_push(broker, queen, queue, transact):
    def outbox(connection):
        return queen.using(connection), ()

    name = uuid.uuid4()
    fields = {"key": name, "partition": name, "headers": {"n": 1, "name": name, "text": "100% :a ? é"}}
    queen.push(queue, {"price": Decimal("1.10")}, **fields)
    ids = [transact(outbox, "push", queue, {"price": Decimal("1.10")}, **fields)]
    messages = [Message(queue, {"price": Decimal("1.10")}, id=name, **fields), Message(queue, 1, id=7, delay=3600)]
    messages += [Message(queue, n, partition=name) for n in range(20)]
    with pytest.raises(Rollback):
        transact(outbox, "push_many", messages, then=roll_back)
    assert queen.job(queue, 7) is None
    assert transact(outbox, "push_many", []) == []
    ids += transact(outbox, "push_many", messages)
    assert ids[1:3] == [str(name), "7"]
    assert queen.job(queue, ids[-1]).offset == 22
    got = sorted(broker.take(queue, 23), key=lambda m: m["offset"])
    assert [m["transactionId"] for m in got[1:]] == ids[:2] + ids[3:]
    for message in got[:3]:
        assert (message["data"], message["key"], message["partition"]) == ({"price": "1.10"}, str(name), str(name))
        assert {h["key"]: h["value"] for h in message["headers"]} == {k: str(v) for k, v in fields["headers"].items()}

    delayed = queen.job(queue, 7)
    assert transact(outbox, "push", queue, "duplicate", id=7, delay=0.001) == "7"
    assert delayed.state == "delayed" and queen.job(queue, 7) == delayed and queen.cancel(queue, 7)
    transact(outbox, "push", queue, "sooner", id=7, delay=0.001)
    assert [m["data"] for m in broker.take(queue, 1)] == ["sooner"]
    assert not broker.api(f"timers/{queue}/queen-job:7/Default")["found"]


def test_one_attempt_of_a_job_commits(broker, queen, queue, transact):
    seen = []

    def complete(job, **fields):
        try:
            transact(lambda connection: (job, (connection,)), "complete", **fields)
            seen.append("committed")
        except (Rollback, AlreadyCompleted, InProgress, LeaseLost) as error:
            seen.append(type(error))

    def compete(job):
        with pytest.raises(InProgress), psycopg.connect(broker.database) as other:
            job.complete(other)

    @queen.worker(queue, idle_timeout=0, lease=600)
    def handle(job):
        if job.id == "canceled":
            broker.api(f"jobs/{queue}/canceled/cancel", {})
            return complete(job)
        complete(job, then=roll_back)
        complete(job, then=lambda: compete(job))
        complete(job)
        raise Snooze(3600)  # the commit decides

    queen.push(queue, 1, id="a")
    queen.push(queue, 2, id="canceled")
    queen.run()
    assert seen == [Rollback, "committed", AlreadyCompleted, LeaseLost]
    assert broker.await_job(queue, "a", "completed")


def test_complete_outside_a_transaction_is_refused(broker, queen, queue):
    queen.push(queue, 1, id="a")
    queen.worker(queue, idle_timeout=0)(lambda job: job.complete(django.db.connection))
    queen.run()
    assert "needs an open transaction" in broker.await_job(queue, "a", "dead")["lastError"]


def django_cursor(_):
    return django.db.connection.cursor()


def psycopg_cursor(url):
    return psycopg.connect(url, autocommit=True).cursor()


def psycopg_raw_cursor(url):
    return psycopg.connect(url, autocommit=True, cursor_factory=psycopg.RawCursor).cursor()


def psycopg_server_cursor(url):
    return psycopg.connect(url, autocommit=True).cursor("rows", withhold=True)


def psycopg2_cursor(url):
    connection = psycopg2.connect(url)
    connection.autocommit = True
    return connection.cursor()


@pytest.mark.parametrize(
    "open_cursor", [django_cursor, psycopg_cursor, psycopg_raw_cursor, psycopg_server_cursor, psycopg2_cursor]
)
def test_a_cursor_keeps_its_rows(broker, queen, queue, open_cursor):
    with open_cursor(broker.database) as cursor:
        cursor.execute("SELECT generate_series(1, 3)")
        for (n,) in itertools.islice(cursor, 9):
            queen.using(cursor).push(queue, n)
    assert [message["data"] for message in broker.take(queue, 3)] == [1, 2, 3]


def test_an_async_cursor_keeps_its_rows(broker, queen, queue):
    async def main():
        async with with_async_psycopg(broker.database) as connection:
            cursor = await connection.execute("SELECT generate_series(1, 3)")
            for _ in range(3):
                await queen.using(cursor).push_async(queue, (await cursor.fetchone())[0])

    asyncio.run(main())
    assert [message["data"] for message in broker.take(queue, 3)] == [1, 2, 3]


def test_a_result_is_read_in_a_pipeline_and_despite_a_row_factory(broker, queen, queue):
    def own_rows(_):
        return lambda values: values[5]

    with psycopg.connect(broker.database, row_factory=own_rows) as connection, connection.pipeline():
        queen.using(connection).schedule(queue, 1, "later", delay=3600)
        assert [queen.using(connection).cancel_timer(queue, 1) for _ in range(2)] == [True, False]
        with pytest.raises(psycopg.errors.ProgramLimitExceeded, match="maxMessageBytes"):
            queen.using(connection).push(queue, "x" * 1_100_000)
        connection.rollback()


def swallow_an_error(connection, job):
    job.complete(connection)
    with contextlib.suppress(psycopg.errors.DivisionByZero):
        connection.execute("SELECT 1 / 0")
    connection.commit()


def complete_after_the_block(connection, job):
    with connection.transaction():
        connection.execute("SELECT 1")
    job.complete(connection)


@pytest.mark.parametrize("handle", [swallow_an_error, complete_after_the_block])
def test_a_job_whose_transaction_does_not_commit_fails(broker, queen, queue, handle, caplog):
    queen.push(queue, 1, id="a")
    with contextlib.closing(psycopg.connect(broker.database)) as connection:
        queen.worker(queue, idle_timeout=0)(lambda job: handle(connection, job))
        queen.run()
    assert "did not commit" in broker.await_job(queue, "a", "dead")["lastError"]
    assert "did not commit" in caplog.text


def test_a_connection_of_the_wrong_kind_is_refused(broker, queen, queue):
    async def main():
        async with with_async_psycopg(broker.database) as connection:
            with pytest.raises(TypeError, match="ends in _async"):
                queen.using(connection).push(queue, 1)
        with with_psycopg(broker.database) as connection, pytest.raises(TypeError, match="without _async"):
            await queen.using(connection).push_async(queue, 1)

    asyncio.run(main())


def test_a_pool_is_refused_because_it_would_outlast_a_rollback(broker, queen):
    async def main():
        engine = sqlalchemy.create_engine("postgresql+psycopg://")
        for pool in (
            engine,
            sqlalchemy.orm.sessionmaker(engine),
            async_engine(broker.database),
            asyncpg.create_pool(broker.database),
            psycopg_pool.ConnectionPool(broker.database, open=False),
            psycopg2.pool.SimpleConnectionPool(0, 1, broker.database),
        ):
            with pytest.raises(TypeError, match=f"not {type(pool).__name__}: .* rollback.* psycopg2, pg8000"):
                queen.using(pool)

    asyncio.run(main())


def test_an_unknown_object_is_refused_with_the_supported_ones(queen):
    with contextlib.closing(sqlite3.connect(":memory:")) as other:
        for unknown in (None, "postgresql://", other):
            with pytest.raises(TypeError, match=f"psycopg2, pg8000 .* not {type(unknown).__name__}"):
                queen.using(unknown)


def test_a_session_with_two_databases_must_name_one(broker, queen, queue):
    class Other(sqlalchemy.orm.DeclarativeBase):
        pass

    class Order(Model):
        __table__ = sqlalchemy.Table(
            queue, Model.metadata, sqlalchemy.Column("id", sqlalchemy.Integer, primary_key=True)
        )

    engine = sqlalchemy.create_engine(broker.database.replace(":", "+psycopg:", 1), poolclass=sqlalchemy.NullPool)
    binds = {Model: engine, Other: sqlalchemy.create_engine("sqlite://")}
    with sqlalchemy.orm.Session(binds=binds) as session, session.begin():
        with pytest.raises(TypeError, match="has 2 databases"):
            queen.using(session).push(queue, 1)
        queen.using(session.connection(bind_arguments={"mapper": Order})).push(queue, 2)
    assert [message["data"] for message in broker.take(queue, 1)] == [2]


@pytest.mark.parametrize(
    "is_write",
    [
        lambda session, clause: session._flushing,
        lambda session, clause: isinstance(clause, sqlalchemy.Update | sqlalchemy.Delete),
    ],
)
def test_a_session_that_reads_from_a_replica_pushes_with_its_writes(broker, queen, queue, is_write):
    url = broker.database.replace(":", "+psycopg:", 1)
    primary = sqlalchemy.create_engine(url, poolclass=sqlalchemy.NullPool)
    replica = primary.execution_options(postgresql_readonly=True)

    class Routing(sqlalchemy.orm.Session):
        def get_bind(self, mapper=None, clause=None, **_):
            return primary if is_write(self, clause) else replica

    with Routing() as session:
        queen.using(session).push(queue, "lost")
        session.rollback()
        queen.using(session).push(queue, "kept")
        assert session.scalar(sqlalchemy.text("SHOW transaction_read_only")) == "on"
        session.commit()
    assert [message["data"] for message in broker.take(queue, 1)] == ["kept"]


def test_a_broken_django_connection_fails_only_one_job(broker, queen, queue):
    @queen.worker(queue, idle_timeout=0)
    def query(job):
        with django.db.connection.cursor() as cursor:
            cursor.execute(job.payload)

    queen.push(queue, "SELECT pg_terminate_backend(pg_backend_pid())", id="a")
    queen.push(queue, "SELECT 1", id="b")
    queen.run()
    assert [broker.api(f"jobs/{queue}/{id}")["state"] for id in "ab"] == ["dead", "finished"]


def test_a_timer_leaves_its_id_to_the_queues_source(broker, queen, queue):
    queen.declare(queue + "-keyed", {"dedupSource": "key"})
    with psycopg.connect(broker.database) as connection:
        queen.using(connection).schedule(queue + "-keyed", "a", 1, key="order-7", delay=0.001)
    assert broker.take(queue + "-keyed", 1)[0]["transactionId"] == "order-7"


def test_the_dedup_source_gives_the_id_of_a_job_that_has_none(broker, queen, transact):
    def outbox(connection):
        return queen.using(connection), ()

    queen.declare(queue := f"keyed-{uuid.uuid4()}", {"dedupSource": "key"})
    pushed = [queen.push(queue, n, key="k") for n in range(2)]
    assert [(p.id, p.duplicate) for p in pushed] == [("k", False), ("k", True)]
    transact(outbox, "push", queue, 2, key="k")
    keyless = transact(outbox, "push", queue, 3)
    assert [job["transactionId"] for job in broker.take(queue, 2)] == ["k", keyless]
