"""The results of handlers, and the hook around them."""

import asyncio
import json
import threading
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from decimal import Decimal
from functools import reduce

import psycopg
import pytest
from conftest import SCHEMA
from django.core.cache import caches

from queen_client import Message, Queen, RetryAfter

variable = ContextVar("variable", default=None)


def plain(function):
    return function


def coroutine(function):
    async def handler(job):
        await asyncio.sleep(0)
        return function(job)

    return handler


def decorated(function):
    return lambda job: coroutine(function)(job)


kinds = pytest.mark.parametrize("kind", [plain, coroutine, decorated])


def nested(levels):
    return reduce(lambda inner, _: [inner], range(levels), 0)


def run_each(queen, queue, values, kind=plain):
    """Run a job that returns each value, and return their outcomes and results."""
    queen.push_many(Message(queue, n, id=n) for n in range(len(values)))
    queen.worker(queue, idle_timeout=0)(kind(lambda job: values[job.payload]))
    queen.run()
    return [(job.outcome, job.result) for job in (queen.job(queue, n) for n in range(len(values)))]


@kinds
def test_a_return_value_is_the_result(queen, queue, kind):
    values = [{"é": [1]}, False, None, "[" * 600, "x" * (65536 - 2), nested(500)]
    got = run_each(queen, queue, [*values, Decimal("1.50")], kind)
    assert got == [("completed", value) for value in [*values, "1.50"]]


def test_a_value_that_cannot_be_stored_costs_only_its_own_result(queen, queue, caplog):
    circular = []
    circular.append(circular)
    values = [object(), b"x", float("nan"), "\ud800", "é" * 40_000, nested(501), nested(5000), circular]
    assert run_each(queen, queue, [*values, 1]) == [("completed", None)] * len(values) + [("completed", 1)]
    assert len(caplog.messages) == 1 and "without its result" in caplog.text
    errors = [queen.job(queue, n).result_error for n in range(len(values) + 1)]
    assert all(errors[:-1]) and errors[-1] is None
    assert "object" in errors[0] and "the limit is 65536" in errors[4]


@pytest.mark.parametrize(("status", "code"), [(400, "invalid_request"), (413, ""), (503, "storage_full")])
def test_a_refused_result_fails_no_job(proxy, queue, caplog, status, code):
    def refuse(request, forward):
        if b'"result"' in (request.body or b""):
            return status, json.dumps({"code": code, "error": "no"}).encode()
        return forward()

    with Queen(proxy(refuse)) as client:
        assert run_each(client, queue, [1, 2, 3]) == [("completed", None)] * 3
        assert all("was refused" in client.job(queue, n).result_error for n in range(3))
    assert caplog.text.count("without its result") == 1


@pytest.mark.parametrize("result", [None, {"total": Decimal(3)}])
def test_the_result_of_complete_replaces_the_return_value(broker, queen, queue, result):
    @queen.worker(queue, idle_timeout=0)
    def complete(job):
        with psycopg.connect(broker.database) as connection:
            job.complete(connection, result=result)
        return "ignored"

    queen.push(queue, 1, id="a")
    queen.run()
    job = queen.job(queue, "a")
    assert (job.outcome, job.result) == ("completed", result and {"total": "3"})


def test_a_job_knows_its_last_attempt(queen, queue):
    flags = []

    @queen.worker(queue + "-twice")
    def fail(job):
        flags.append(job.last_attempt)
        if job.attempt == 2:
            queen.stop()
        raise RetryAfter(0)

    queen.declare(queue + "-twice", {"retryLimit": 1})
    queen.push(queue + "-twice", 1)
    queen.run()
    assert flags == [False, True]


@kinds
def test_the_job_hook_surrounds_the_handler_and_cannot_hide_its_error(broker, queue, kind):
    seen = []

    @contextmanager
    def hook(job):
        token = variable.set((job.id, threading.current_thread()))
        with suppress(ZeroDivisionError):
            yield
        variable.reset(token)
        seen.append("left")

    def handler(job):
        id, thread = variable.get()
        seen.append((id, kind is decorated or thread is threading.current_thread()))
        return 1 / job.payload

    with Queen(broker.url, schema=SCHEMA, job_hook=hook) as client:
        client.push_many(Message(queue, n, id=n) for n in range(2))
        client.worker(queue, idle_timeout=0)(kind(handler))
        client.run()
        assert [client.job(queue, 0).state, client.job(queue, 1).result] == ["dead", 1]
    assert seen == [("0", True), "left", ("1", True), "left"]


@kinds
@pytest.mark.parametrize("run", [Queen.run, lambda queen: asyncio.run(queen.run_async())])
def test_each_job_gets_a_copy_of_the_callers_context(queen, queue, kind, run):
    seen = []

    def handler(job):
        seen.append(variable.get())
        variable.set("of a job")

    queen.push_many([Message(queue, 1), Message(queue, 2)])
    queen.worker(queue, idle_timeout=0)(kind(handler))
    token = variable.set("of the caller")
    run(queen)
    variable.reset(token)
    assert seen == ["of the caller"] * 2


def test_each_thread_keeps_its_own_django_cache(queen, queue, django_settings):
    seen, together, callers = [], threading.Barrier(2), caches["default"]

    @queen.worker(queue, concurrency=2, idle_timeout=0)
    def handler(job):
        seen.append((threading.current_thread(), caches["default"]))
        together.wait(120)

    queen.push_many(Message(queue, n) for n in range(6))
    queen.run()
    threads, used = map(set, zip(*seen, strict=True))
    assert len(threads) == len(used) == len(set(seen)) < 6 and callers not in used
