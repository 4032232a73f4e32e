"""The tools for an application's tests."""

import asyncio
import contextlib
import os
import subprocess
import sys
import uuid
from datetime import UTC, datetime, timedelta
from unittest.mock import Mock

import django.db
import psycopg
import pytest
import sqlalchemy.orm
from drivers import Rollback, roll_back

from queen_client import DeadLetter, Message, Postpone, Queen, QueenError
from queen_client.testing import RecordedJobs, make_job, use_broker


@pytest.fixture
def app(refusing):
    """A client whose broker and schema do not exist."""
    return Queen(refusing, retry_for=0, schema="absent")


def payloads(jobs):
    return [job.payload for job in jobs.pushed]


def test_a_made_job_has_what_a_real_one_has(broker, queen, queue):
    made, real = [], []
    fields = {"key": b"\xff", "partition": 7, "headers": {"a": "b"}}
    for id, payload in enumerate([{"name": uuid.uuid4(), "pair": (1, 2)}, b"\xff"]):
        queen.push(queue, payload, id=id, **fields)
        made.append(make_job(payload, queue=queue, id=id, **fields))
    queen.worker(queue, idle_timeout=0)(real.append)
    queen.run()
    for name in ("id", "payload", "key", "partition", "headers", "queue", "attempt"):
        assert [getattr(job, name) for job in made] == [getattr(job, name) for job in real]


@pytest.mark.parametrize("connection", [None, Mock()])
def test_a_made_job_completes_without_a_database(connection):
    job = make_job(1, attempt=3, last_attempt=True)
    assert (job.attempt, job.last_attempt, job.completed) == (3, True, False)
    job.complete(connection, result=(1, 2))
    assert (job.completed, job.result) == (True, [1, 2])


def test_only_what_is_not_rolled_back_counts(queen_jobs, app, transact):
    def outbox(connection):
        return app.using(connection), ()

    def expect(*listed):
        assert payloads(queen_jobs) == list(listed)
        roll_back()

    with pytest.raises(Rollback):
        transact(outbox, "push", "q", "lost", id=7, then=lambda: expect("lost"))
    assert transact(outbox, "push_many", [Message("q", "kept", id=7), Message("q", "repeated", id=7)]) == ["7", "7"]
    transact(outbox, "schedule", "q", "t", "later", delay=60)
    with pytest.raises(Rollback):
        transact(outbox, "cancel_timer", "q", "t", then=lambda: expect("kept"))
    assert payloads(queen_jobs) == ["kept", "later"]

    job = make_job()
    with pytest.raises(Rollback):
        transact(lambda connection: (job, (connection,)), "complete", then=roll_back)
    assert not job.completed
    transact(lambda connection: (job, (connection,)), "complete", result=5)
    assert (job.completed, job.result) == (True, 5)


@contextlib.contextmanager
def psycopg_savepoints(url):
    with psycopg.connect(url) as connection:
        yield connection, connection.transaction


@contextlib.contextmanager
def django_savepoints(url):
    yield django.db.connection, django.db.transaction.atomic


@contextlib.contextmanager
def sqlalchemy_savepoints(url):
    with sqlalchemy.orm.Session(sqlalchemy.create_engine("sqlite://")) as session:
        yield session, session.begin_nested


@pytest.mark.parametrize("savepoints", [psycopg_savepoints, django_savepoints, sqlalchemy_savepoints])
def test_a_savepoint_takes_back_only_its_own_pushes(broker, django_settings, queen_jobs, app, savepoints):
    with savepoints(broker.database) as (connection, block), block():
        app.using(connection).push("q", "before")
        with contextlib.suppress(Rollback), block():
            with block():
                app.using(connection).push("q", "released, and then lost")
            roll_back()
        with block():
            app.using(connection).push("q", "released")
        with contextlib.suppress(Rollback), block():
            roll_back()
        assert payloads(queen_jobs) == ["before", "released"]


def test_an_id_is_another_job_in_each_partition(queen_jobs, app):
    for id, delay in (7, None), (8, 60):
        assert [app.push("q", p, id=id, partition=p, delay=delay).duplicate for p in "aba"] == [False, False, True]
    with pytest.raises(ValueError, match="pass partition"):
        app.cancel("q", 8)
    assert app.cancel("q", 8, partition="b") and app.job("q", 8, partition="b") is None
    assert payloads(queen_jobs) == ["a", "b", "a"]


def test_timers_fire_in_the_order_of_their_due_times(queen_jobs, app):
    app.worker("q")(lambda job: job.payload)
    app.schedule("q", "c", "cron", cron="@daily")
    app.push("q", "3 hours", delay=3 * 3600)
    app.schedule("q", "e", "2 hours", every=2 * 3600)
    app.schedule("q", "a", "1 hour", at=datetime.now(UTC) + timedelta(hours=1))
    app.push("q", "now")
    results = [status.result for status in queen_jobs.run(delayed=True)]
    assert results == ["now", "1 hour", "2 hours", "3 hours", "cron"]
    assert [status.result for status in queen_jobs.run(delayed=True)] == ["2 hours", "cron"]


def test_fired_timers_keep_their_order_after_a_failure(queen_jobs, app):
    app.worker("q")(lambda job: 1 / (job.attempt - 1) if job.id == "reminder" else None)
    app.push("q", 1, id="expiry", delay=3 * 3600)
    app.push("q", 1, id="reminder", delay=3600)
    with pytest.raises(ZeroDivisionError):
        queen_jobs.run(delayed=True)
    assert [status.id for status in queen_jobs.run()] == ["reminder", "expiry"]


def test_pushes_and_timers_are_listed_as_a_broker_would_keep_them(queen_jobs, app):
    assert app.declare("q")
    assert [app.push("q", n, id=7, key="k").duplicate for n in (1, 2)] == [False, True]
    assert [app.push("q", n, id=8, delay=60).duplicate for n in (3, 4)] == [False, True]
    asyncio.run(app.push_async("other", 5, id=7))
    assert [app.schedule("q", "t", 6, every=60).status for _ in range(2)] == ["scheduled", "unchanged"]
    app.push("q", 7, id=9, delay=60)
    assert app.job("q", 9).state == "delayed"
    assert app.cancel("q", 9) and app.job("q", 9) is None
    assert [(job.queue, job.payload, job.key, job.delay, job.timer) for job in queen_jobs.pushed] == [
        ("q", 1, "k", None, None),
        ("q", 3, None, timedelta(minutes=1), None),
        ("other", 5, None, None, None),
        ("q", 6, None, None, "t"),
    ]


def test_run_follows_jobs_that_push_jobs(queen_jobs, app, refusing):
    hooked = []
    worker = Queen(refusing, job_hook=lambda job: contextlib.nullcontext(hooked.append(job.payload)))

    @worker.worker("count-down")
    async def count(job):
        if job.payload > 0:
            await worker.push_async("count-down", job.payload - 1)
        return job.payload * 10

    app.push("count-down", 2, id=7)
    app.push("count-down", -1, delay=60)
    app.schedule("count-down", "t", -2, cron="@daily")
    app.push("count-down", 9, id="canceled")
    app.push("unhandled", 1, id=7)
    assert app.cancel("count-down", "canceled")
    assert [status.result for status in queen_jobs.run()] == [20, 10, 0]
    assert (app.job("count-down", 7, wait=3600).result, app.job("unhandled", 7).state) == (20, "waiting")
    assert queen_jobs.run() == []
    assert [status.result for status in asyncio.run(queen_jobs.run_async(delayed=True))] == [-10, -20]
    assert hooked == [2, 1, 0, -1, -2]


def test_run_raises_a_failure_and_records_an_outcome(queen_jobs, app):
    errors = iter([Postpone(60), KeyError("bug"), DeadLetter("no stock")])

    @app.worker("q")
    def handle(job):
        if error := next(errors, None):
            raise error

    app.push("q", 1, id=7)
    assert [(status.state, status.attempts) for status in queen_jobs.run()] == [("retrying", 0)]
    with pytest.raises(KeyError, match="bug"):
        queen_jobs.run()
    assert [(status.state, status.attempts, status.error) for status in queen_jobs.run()] == [("dead", 2, "no stock")]
    assert app.retry("q", 7)
    assert [status.outcome for status in queen_jobs.run()] == ["completed"]


def test_run_enforces_the_rules_of_complete(django_settings, queen_jobs, app):
    @app.worker("q")
    def handle(job):
        with django.db.transaction.atomic() if job.attempt > 1 else contextlib.nullcontext():
            job.complete(django.db.connection, result="stored")
            if job.attempt == 2:
                django.db.transaction.set_rollback(True)
        return "ignored"

    app.push("q", 1)
    for message in ("needs an open transaction", "did not commit"):
        with pytest.raises(RuntimeError, match=message):
            queen_jobs.run()
    assert [status.result for status in queen_jobs.run()] == ["stored"]


def test_run_does_not_guess_among_clients_or_go_on_forever(queen_jobs, app, refusing):
    workers = [Queen(refusing), Queen(refusing)]
    for worker in workers:
        worker.worker("twice")(lambda job: app.push("twice", 1) and None)
    app.push("twice", 1)
    with pytest.raises(ValueError, match="2 clients"):
        queen_jobs.run()
    with pytest.raises(RuntimeError, match="still push new jobs"):
        queen_jobs.run(workers[0])


def test_a_recording_test_reaches_no_broker(broker, queen, queue):
    queen.push(queue, "real", id="real")
    queen.worker(queue, idle_timeout=0)(print)
    with RecordedJobs() as jobs:
        queen.push(queue, "test", id="test")
        with pytest.raises((QueenError, RuntimeError), match="queen_jobs.run"):
            queen.run()
    with pytest.raises(RuntimeError, match="inside the with block"):
        jobs.run()
    assert (queen.job(queue, "real").state, queen.job(queue, "test")) == ("waiting", None)


def test_use_broker_redirects_a_client_that_already_exists(broker, proxy, refusing, queue):
    early, logins = Queen(refusing, login=("developer", "secret"), retry_for=0), []
    with use_broker(proxy(lambda request, forward: logins.append(request.headers["Authorization"]) or forward())):
        assert early.push(queue, 1).offset == 0
    assert logins == [None]
    with pytest.raises(QueenError, match=refusing):
        early.push(queue, 2)


DJANGO_TESTS = """
import pytest
from django.db import connection, transaction
from django.test import TestCase
from queen_client import Queen
from queen_client.testing import RecordedJobs

queen = Queen()

@queen.worker("mail")
def send(job):
    with transaction.atomic():
        job.complete(connection, result=job.payload)

def check(jobs):
    with transaction.atomic():
        queen.using(connection).push("mail", "lost")
        transaction.set_rollback(True)
    with transaction.atomic():
        queen.using(connection).push("mail", "kept")
    assert [job.payload for job in jobs.pushed] == ["kept"]
    assert [status.result for status in jobs.run()] == ["kept"]

@pytest.mark.django_db
def test_in_a_transaction(queen_jobs):
    check(queen_jobs)

@pytest.mark.django_db(transaction=True)
def test_with_commits(queen_jobs):
    check(queen_jobs)

class Tests(TestCase):
    def test_without_the_fixture(self):
        check(self.enterContext(RecordedJobs()))
"""


@pytest.mark.slow
def test_pytest_django_finds_the_fixture(tmp_path, refusing):
    (tmp_path / "test_app.py").write_text(DJANGO_TESTS)
    (tmp_path / "settings.py").write_text('DATABASES = {"default": {"ENGINE": "django.db.backends.sqlite3"}}')
    command = [sys.executable, "-m", "pytest", "-q", "--ds=settings"]
    environment = os.environ | {"QUEEN_URL": refusing}
    ran = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)
    assert "3 passed" in ran.stdout, ran.stdout + ran.stderr
