"""Pushes, timers and completions on the connections of each driver."""

import asyncio
import contextlib
import itertools
import uuid
from datetime import UTC, datetime

import asyncpg
import django.db
import psycopg
import psycopg2
import pytest
import sqlalchemy
import sqlalchemy.orm
from django.conf import settings
from psycopg.conninfo import conninfo_to_dict
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine

from queen_client import AlreadyCompleted, InProgress, LeaseLost, Snooze

# Each of these yields what an application would pass, inside a transaction that an exception rolls back.


@contextlib.contextmanager
def with_psycopg(url):
    with psycopg.connect(url, row_factory=psycopg.rows.dict_row) as connection:
        yield connection


@contextlib.contextmanager
def with_psycopg2_cursor(url):
    with contextlib.closing(psycopg2.connect(url)) as connection, connection, connection.cursor() as cursor:
        yield cursor


@contextlib.contextmanager
def with_django(url):
    with django.db.transaction.atomic():
        yield django.db.connection


@contextlib.contextmanager
def with_sqlalchemy_connection(url):
    with sqlalchemy.create_engine(url.replace(":", "+psycopg2:", 1), poolclass=sqlalchemy.NullPool).begin() as c:
        yield c


@contextlib.contextmanager
def with_sqlalchemy_scoped_session(url):
    engine = sqlalchemy.create_engine(url.replace(":", "+psycopg:", 1), poolclass=sqlalchemy.NullPool)
    session = sqlalchemy.orm.scoped_session(sqlalchemy.orm.sessionmaker(engine))
    with session.begin():
        yield session


@contextlib.asynccontextmanager
async def with_async_psycopg(url):
    async with await psycopg.AsyncConnection.connect(url) as connection:
        yield connection


@contextlib.asynccontextmanager
async def with_async_asyncpg(url):
    async with asyncpg.create_pool(url, min_size=1) as pool, pool.acquire() as connection, connection.transaction():
        yield connection


@contextlib.asynccontextmanager
async def with_async_sqlalchemy_session(url):
    engine = create_async_engine(
        "postgresql+asyncpg://", async_creator=lambda: asyncpg.connect(url), poolclass=sqlalchemy.NullPool
    )
    async with AsyncSession(engine) as session, session.begin():
        yield session


DRIVERS = [name for name in globals() if name.startswith("with_")]


@pytest.fixture(scope="session", autouse=True)
def django_settings(broker):
    options = conninfo_to_dict(broker.database)
    database = {"ENGINE": "django.db.backends.postgresql", "NAME": options.pop("dbname"), "OPTIONS": options}
    settings.configure(DATABASES={"default": database | {"CONN_MAX_AGE": None}})
    django.setup()


@pytest.fixture(params=DRIVERS)
def transact(request, broker):
    """Call a method in a transaction. target(connection) returns its object and its first arguments."""
    transaction = globals()[request.param]

    def run(target, method, *args, then=lambda: None, **fields):
        async def run_async():
            async with transaction(broker.database) as connection:
                receiver, extra = target(connection)
                result = await getattr(receiver, method + "_async")(*extra, *args, **fields)
                await asyncio.to_thread(then)
                return result

        if "async" in request.param:
            return asyncio.run(run_async())
        with transaction(broker.database) as connection:
            receiver, extra = target(connection)
            result = getattr(receiver, method)(*extra, *args, **fields)
            then()
            return result

    return run


class Rollback(Exception):
    pass


def roll_back():
    raise Rollback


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
    with pytest.raises(TypeError, match="not Engine"):
        queen.using(sqlalchemy.create_engine("postgresql+psycopg://")).push(queue, 1)


def test_a_broken_django_connection_fails_only_one_job(broker, queen, queue):
    @queen.worker(queue, idle_timeout=0)
    def query(job):
        with django.db.connection.cursor() as cursor:
            cursor.execute(job.payload)

    queen.push(queue, "SELECT pg_terminate_backend(pg_backend_pid())", id="a")
    queen.push(queue, "SELECT 1", id="b")
    queen.run()
    assert [broker.api(f"jobs/{queue}/{id}")["state"] for id in "ab"] == ["dead", "finished"]
