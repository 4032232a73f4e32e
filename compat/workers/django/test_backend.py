"""The contract of Django's backends, and what Queen adds to it."""

import asyncio
import os
import socket
import subprocess
import sys
import time
from datetime import timedelta
from pathlib import Path
from unittest import mock

import pytest
from django.core.exceptions import ImproperlyConfigured
from django.core.management import CommandError, call_command
from django.db import connection, transaction
from django.utils import timezone
from queen_client import Queen, RetryAfter, Unreachable, _remote
from queen_client.django import QueenBackend
from queen_client.django._api import TaskResultDoesNotExist, task_backends
from shop import tasks

HERE = Path(__file__).parent


def until(condition):
    deadline = time.monotonic() + 120
    while not (value := condition()):
        assert time.monotonic() < deadline
        time.sleep(0.02)
    return value


def refreshed(result, condition):
    until(lambda: result.refresh() or condition(result))
    return result


def finished(result):
    return refreshed(result, lambda result: result.is_finished)


def queue_of(result):
    return f"django.{result.backend}.{result.id.rpartition('.')[0]}"


def test_a_task_is_ready_and_then_successful(worker):
    before = timezone.now()
    result = tasks.add.enqueue(1, b=2)
    assert (result.status, result.attempts, result.started_at, result.errors) == ("READY", 0, None, [])
    got = tasks.add.get_result(finished(result).id)
    assert (got.status, got.return_value, got.args, got.kwargs, got.attempts) == ("SUCCESSFUL", 3, [1], {"b": 2}, 1)
    assert before <= got.enqueued_at <= got.started_at == got.last_attempted_at <= got.finished_at
    assert got.task == tasks.add and got.worker_ids[0].endswith(f":{worker.pid}") and got == result


def test_a_result_outlasts_its_job(start, name):
    result = tasks.add.using(queue_name=name).enqueue(4)
    with start("--queue", name):
        finished(result)
    subprocess.run(["queen", "queue", "purge", queue_of(result), "--yes"], check=True)
    assert tasks.add.get_result(result.id) == result


def test_coroutines_and_the_async_methods(worker):
    async def main():
        result = await tasks.add_later.aenqueue(2, 3)
        await asyncio.to_thread(finished, result)
        await result.arefresh()
        return await tasks.add_later.aget_result(result.id)

    assert asyncio.run(main()).return_value == 5


def test_a_task_gets_its_context_and_the_database(worker):
    result = tasks.describe.using(priority=-100).enqueue()
    assert finished(result).return_value == [result.id, "RUNNING", 1, -100, "default"]
    assert finished(tasks.query.enqueue()).return_value == 5


@pytest.mark.parametrize(("alias", "database"), [("default", "default"), ("http", "other")])
def test_a_task_exists_only_if_its_transaction_commits(start, name, alias, database):
    task = tasks.add.using(backend=alias, queue_name=name if alias == "default" else None)
    with transaction.atomic(database):
        kept = task.enqueue(1)
        with transaction.atomic(database):
            dropped = task.enqueue(2)
            assert task.get_result(dropped.id) == dropped
            transaction.set_rollback(True, database)
    with start("--backend", alias, "--queue", task.queue_name, "--concurrency=1"):
        assert finished(kept).return_value == 1
        finished(task.enqueue(3))
    with pytest.raises(TaskResultDoesNotExist):
        dropped.refresh()


def test_a_waiting_task_is_found_before_any_worker_has_started(name):
    for run_after in (None, timezone.now() + timedelta(days=400)):
        result = tasks.add.using(queue_name=name, priority=-100, run_after=run_after).enqueue([1], b={"a": None})
        assert tasks.add.get_result(result.id) == result and len(result.id) < 64


def test_run_after_delays_a_task(worker):
    due = timezone.now() + timedelta(seconds=1)
    assert finished(tasks.add.using(run_after=due, priority=55).enqueue(1)).started_at >= due
    assert finished(tasks.add.using(run_after=due - timedelta(days=1)).enqueue(1)).return_value == 1


def test_naive_times_are_those_of_the_time_zone(worker):
    source = """
import django; django.setup()
from datetime import datetime, timedelta
from test_backend import finished, tasks
due = datetime.now() + timedelta(seconds=0.5)
assert due <= finished(tasks.add.using(run_after=due).enqueue(1)).started_at <= datetime.now()
"""
    subprocess.run([sys.executable, "-c", source], cwd=HERE, env=os.environ | {"NAIVE": "1"}, check=True)


def test_priorities_are_exact_across_queues(start, name, tmp_path):
    path, priorities = tmp_path / "order", [0, -1, 100, 7, -100, 1, 99, 0, 100]
    results = [
        tasks.record.using(queue_name=name + str(n % 2), priority=priority).enqueue(str(path), priority)
        for n, priority in enumerate(priorities)
    ]
    for result in results:
        result.refresh()  # it has left the outbox
    with start("--queue", name + "0", "--queue", name + "1", "--concurrency=1"):
        list(map(finished, results))
    assert list(map(int, path.read_text().split())) == sorted(priorities, reverse=True)


def test_a_worker_finds_a_new_priority(start):
    sent = tasks.add.using(backend="http").enqueue(1)
    with start("--backend=http"):
        finished(sent)
        assert finished(tasks.add.using(backend="http", priority=-42).enqueue(2)).return_value == 2


def test_a_worker_converts_a_pushed_queue_silently(start, name, capfd):
    result = tasks.add.using(queue_name=name, priority=3).enqueue(1)
    result.refresh()
    with start("--queue", name):
        finished(result)
    assert "nobody had configured" not in capfd.readouterr().err


@pytest.fixture
def refusing():
    """The URL of a port that refuses connections."""
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield f"http://127.0.0.1:{reserved.getsockname()[1]}"


def test_a_worker_names_its_queues_and_waits_for_a_broker_until_a_signal(start, refusing, tmp_path):
    log = tmp_path / "log"
    written = log.read_text
    with log.open("a") as output, start("--queue=default", "--queue=typo", output=output, QUEEN_URL=refusing):
        until(lambda: written().count("cannot look for new queues; retrying") > 1)
    assert "queues default, typo" in written()
    assert written().count("no known task") == written().count("no known task uses the queue 'typo'") == 1


@pytest.mark.parametrize(("client", "limit"), [({}, 5), ({"retry_for": 1}, 1)])
def test_a_read_without_a_broker_gives_up_soon(refusing, client, limit):
    backend = QueenBackend("unreachable", {"OPTIONS": {"CLIENT": {"urls": refusing, **client}}})
    with mock.patch.object(_remote, "Retries", wraps=_remote.Retries) as retries, pytest.raises(Unreachable):
        backend.get_result("default.0." + "0" * 32)
    retries.assert_called_once_with(mock.ANY, limit)


def test_a_running_task_is_returned_by_a_stop(start, name, tmp_path):
    result = tasks.hold.using(queue_name=name).enqueue(str(tmp_path / "release"))
    with start("--queue", name, "--shutdown-timeout=0"):
        until((tmp_path / "release.started").exists)
        result.refresh()
        assert (result.status, result.attempts) == ("RUNNING", 1)
    result.refresh()
    assert (result.status, result.attempts, result.errors) == ("READY", 0, [])


def test_the_task_of_a_dead_worker_runs_again(start, name):
    result = tasks.crash_once.using(queue_name=name).enqueue()
    with start("--queue", name, "--lease=3") as first:
        first.wait(120)
    with start("--queue", name):
        assert finished(result).return_value == result.attempts == 2


def test_an_exception_fails_a_task_at_once_and_a_replay_runs_it_again(start, name, tmp_path):
    result = tasks.fail.using(queue_name=name).enqueue(str(tmp_path / "repaired"))
    with start("--queue", name):
        got = tasks.fail.get_result(finished(result).id)
    [error] = got.errors
    assert (got.status, got.attempts, got.args, error.exception_class) == ("FAILED", 1, result.args, KeyError)
    assert (
        error.traceback.startswith("Traceback") and "in fail" in error.traceback and got.started_at and got.finished_at
    )
    subprocess.run(["queen", "queue", "purge", queue_of(result), "--yes"], check=True)
    assert tasks.fail.get_result(result.id) == got
    (tmp_path / "repaired").touch()
    assert Queen().retry(queue_of(result), result.id)
    assert tasks.fail.get_result(result.id).status == "READY"
    with start("--queue", name):
        assert refreshed(result, lambda result: result.status == "SUCCESSFUL").return_value == "repaired"


def test_a_task_can_ask_for_a_retry(worker):
    assert finished(tasks.retry.enqueue(0)).return_value == 3
    result = refreshed(tasks.retry.enqueue(3600), lambda result: result.errors)
    assert (result.status, result.attempts, result.errors[0].exception_class) == ("READY", 2, RetryAfter)


def test_a_canceled_task_has_failed(name):
    result = tasks.add.using(queue_name=name).enqueue(1)
    assert Queen().cancel(queue_of(result), result.id)
    assert finished(result).status == "FAILED" and "canceled" in result.errors[0].traceback
    subprocess.run(["queen", "queue", "purge", queue_of(result), "--yes"], check=True)
    assert tasks.add.get_result(result.id).status == "FAILED"


@pytest.mark.parametrize(("kind", "error"), [("object", TypeError), ("large", ValueError), ("nan", ValueError)])
def test_a_value_that_cannot_be_stored_fails_its_task(worker, kind, error):
    assert [e.exception_class for e in finished(tasks.produce.enqueue(kind)).errors] == [error]


def test_values_are_normalized_and_large_arguments_cost_no_result(worker):
    assert [finished(tasks.produce.enqueue(kind)).return_value for kind in ("none", "tuple")] == [None, [1, "a"]]
    got = tasks.measure.get_result(finished(tasks.measure.enqueue("x" * 100_000)).id)
    assert (got.return_value, got.args) == (100_000, None)


@pytest.mark.parametrize("alias", ["default", "http"])
def test_bad_arguments_are_refused_before_the_commit(alias):
    with transaction.atomic(), transaction.atomic("other"):
        for argument in (object(), float("nan")):
            with pytest.raises((TypeError, ValueError)):
                tasks.add.using(backend=alias).enqueue(argument)


@pytest.mark.parametrize(("succeed", "status"), [(1, "SUCCESSFUL"), (0, "FAILED")])
def test_the_signals_are_sent(worker, tmp_path, succeed, status):
    with transaction.atomic():
        result = tasks.observed.enqueue(str(tmp_path / "signals"), succeed)
    finished(result)
    assert (tmp_path / "signals").read_text().splitlines() == [
        "task_enqueued QueenBackend READY",
        "task_started QueenBackend RUNNING",
        f"task_finished QueenBackend {status}",
    ]


@pytest.mark.parametrize("id", ["", "7", 7, "../x", "default.0." + "0" * 32, "nowhere.5." + "0" * 32])
def test_an_unknown_id_has_no_result(worker, id):
    with pytest.raises(TaskResultDoesNotExist):
        task_backends["default"].get_result(id)


def test_backends_and_tasks_keep_their_results_apart():
    result = tasks.add.enqueue(1)
    with pytest.raises(TaskResultDoesNotExist):
        task_backends["http"].get_result(result.id)
    with pytest.raises(Exception, match="does not match"):
        tasks.fail.get_result(result.id)


def test_a_task_outside_tasks_py_runs(worker):
    from elsewhere.reports import report

    assert finished(report.enqueue()).return_value == "reported"


@pytest.mark.parametrize("path", ["shop.tasks.note", "elsewhere.script.main", "elsewhere.script.x.y", "os.mkdir", "."])
def test_a_payload_reaches_nothing_but_tasks(worker, evidence, path):
    payload = {"task": path, "args": [str(evidence), 0], "kwargs": {}, "queue_name": "default", "priority": 0}
    payload |= {"takes_context": False, "run_after": None, "enqueued_at": None}
    queen, queue = Queen(), "django.default.default.0"
    id = queen.push(queue, payload).id
    assert "is not a task" in until(lambda: queen.job(queue, id).error) and not evidence.exists()
    queen.cancel(queue, id)


@pytest.mark.parametrize("alias", ["schemaless", "sqlite"])
def test_a_database_without_queen_names_both_fixes(alias):
    with pytest.raises(ImproperlyConfigured, match='--database-url.*"PUSH": "http"'):
        tasks.add.using(backend=alias).enqueue(1)


def test_a_role_that_may_not_push_learns_the_fix():
    with pytest.raises(ImproperlyConfigured, match="grant_push"), transaction.atomic(), connection.cursor() as cursor:
        cursor.execute("CREATE SCHEMA absent; REVOKE ALL ON SCHEMA absent FROM CURRENT_USER")  # as before grant_push
        tasks.add.using(backend="schemaless").enqueue(1)


@pytest.mark.parametrize("options", [{"URL": ""}, {"PUSH": "kafka"}, {"PUSH": "http"}])
def test_bad_options_are_refused(options):
    with pytest.raises(ImproperlyConfigured):
        QueenBackend("default", {"OPTIONS": options})


@pytest.mark.parametrize("arguments", [["--backend=none"], ["--backend=http", "--queue=mail"], ["--concurrency=0"]])
def test_the_command_refuses_bad_arguments(arguments):
    with pytest.raises(CommandError):
        call_command("queen_work", *arguments)


@pytest.mark.parametrize("runner", [["django", "test", "shop"], ["pytest", "--noconftest", "shop/tests.py"]])
def test_a_projects_tests_use_no_broker(runner):
    real = tasks.add.using(queue_name="of-the-developer").enqueue(1)
    variables = {"SQLITE": "1", "REAL_ID": real.id, "PYTEST_ADDOPTS": "-p no:cacheprovider"}
    subprocess.run([sys.executable, "-m", *runner], cwd=HERE, env=os.environ | variables, check=True)
    assert (
        "of-a-test" not in subprocess.run(["queen", "queue", "list"], capture_output=True, check=True).stdout.decode()
    )
