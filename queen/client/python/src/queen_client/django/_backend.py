"""The backend of Django's tasks."""

import copy
import json
import sys
from collections.abc import Mapping
from contextlib import suppress
from typing import Any, ParamSpec, TypeVar

from django.core.exceptions import ImproperlyConfigured
from django.db import DEFAULT_DB_ALIAS, DatabaseError, connections
from django.db.backends.base.base import BaseDatabaseWrapper
from django.db.transaction import TransactionManagementError
from django.utils import timezone

from .._drivers import sqlstate
from .._items import timer_of_job
from .._job import Outcome
from .._message import seconds_within, to_json
from .._queen import Queen
from .._sql import Outbox
from ._api import BaseTaskBackend, Task, TaskResult, TaskResultDoesNotExist, TaskResultStatus, signals
from ._broker import Reader
from ._execute import execute
from ._lookup import declared
from ._names import Names
from ._records import Result, aware, from_payload, new_result, note_attempt, payload_of, update
from ._transactions import on_commit, uncommitted

P = ParamSpec("P")
R = TypeVar("R")

_OPTIONS: dict[str, Any] = {"DATABASE": DEFAULT_DB_ALIAS, "PUSH": "sql", "PROJECT": None, "CLIENT": {}}
_NO_SCHEMA = ("3F000", "42883")
_NO_PRIVILEGE = "42501"
_READ_RETRY_FOR = 5  # seconds; a read holds up a web worker, and giving it up loses nothing

# Django creates a backend for each thread and each request, so what lasts is kept here by alias.
_clients: dict[str, tuple[Mapping[str, Any], Queen, Reader]] = {}
_test_results: dict[str, dict[str, Result]] = {}


class QueenBackend(BaseTaskBackend):
    """Stores tasks in Queen, where `manage.py queen_work` runs them. During tests, it keeps them in memory."""

    supports_defer = supports_async_task = supports_get_result = supports_priority = True

    def __init__(self, alias: str, params: dict[str, Any]):
        super().__init__(alias, params)
        options = _OPTIONS | dict(self.options)
        where = f'TASKS["{alias}"]["OPTIONS"]'
        if unknown := options.keys() - _OPTIONS.keys():
            raise ImproperlyConfigured(f"{where} has {sorted(unknown)}, but the options are {list(_OPTIONS)}")
        if options["PUSH"] not in ("sql", "http"):
            raise ImproperlyConfigured(f'{where}["PUSH"] is {options["PUSH"]!r}, must be "sql" or "http"')
        if options["PUSH"] == "http" and not options["PROJECT"]:
            reason = "which keeps its queues apart from those of other projects on the same brokers"
            raise ImproperlyConfigured(f'{where} has "PUSH": "http", so it needs a "PROJECT" such as "shop", {reason}')
        self._database, self._in_sql = options["DATABASE"], options["PUSH"] == "sql"
        self._client_options: Mapping[str, Any] = options["CLIENT"]
        self._names = Names(options["PROJECT"], alias)

    def validate_task(self, task: "Task[..., Any]") -> None:
        super().validate_task(task)
        declared.setdefault(task.module_path, task)

    def enqueue(self, task: "Task[P, R]", args: Any, kwargs: Any) -> "TaskResult[P, R]":
        self.validate_task(task)
        queue, connection = self._names.queue(task.queue_name, task.priority), connections[self._database]
        result: TaskResult[P, R] = new_result(
            task, self._names.new_id(queue, task.module_path), timezone.now(), args, kwargs
        )
        payload = payload_of(result)
        if _testing():
            kept = from_payload(json.loads(to_json(payload, None)), result.id, self.alias)  # as a worker would get it
            on_commit(connection, kept, lambda: _keep(connection, kept))
        elif self._in_sql:
            self._push_in_sql(connection, queue, result, payload)
            if connection.in_atomic_block:
                on_commit(connection, _copy(result), lambda: None)
        else:
            self._push_on_commit(connection, queue, _copy(result))
        signals.task_enqueued.send(type(self), task_result=result)
        return result

    def get_result(self, result_id: str) -> Result:
        local = self.results if _testing() else uncommitted(connections[self._database], self.alias)
        if found := next((result for result in local if result.id == result_id), None):
            return _copy(found)
        queue = None if _testing() else self._names.queue_of(str(result_id))
        if queue and (found := self._connect()[1].result(queue, result_id, self.alias)):
            return found
        raise TaskResultDoesNotExist(result_id)

    @property
    def results(self) -> list[Result]:
        """In a test: the enqueued tasks, including those of the open transaction."""
        if not _testing():
            raise RuntimeError("only a test keeps its tasks in memory; use Django's test runner or pytest-django")
        kept = _test_results.get(self.alias, {})
        return [*kept.values(), *(r for r in uncommitted(connections[self._database], self.alias) if r.id not in kept)]

    def run_enqueued(self) -> list[Result]:
        """In a test: run each waiting or newly enqueued task once, by priority and despite `run_after`."""
        ran: dict[str, Result] = {}
        while waiting := [r for r in self.results if r.status == TaskResultStatus.READY and r.id not in ran]:
            result = max(waiting, key=lambda result: result.task.priority)
            ran[result.id] = result
            note_attempt(result, result.attempts + 1, "test", timezone.now())
            with suppress(Outcome):
                execute(result, payload_of(result), type(self), last_attempt=False)
        return list(ran.values())

    def clear(self) -> None:
        """In a test: forget the committed tasks. Those of a `TestCase` end with its transaction."""
        _test_results.pop(self.alias, None)

    def _connect(self) -> tuple[Queen, Reader]:
        known = _clients.get(self.alias)
        if not known or known[0] != self._client_options:
            client = Queen(**self._client_options)
            retry_for = seconds_within("retry_for", self._client_options.get("retry_for", _READ_RETRY_FOR))
            known = _clients[self.alias] = self._client_options, client, Reader(client, retry_for)
        return known[1:]

    def _push_in_sql(self, connection: BaseDatabaseWrapper, queue: str, result: Result, payload: object) -> None:
        client = self._connect()[0]
        if connection.vendor != "postgresql":
            raise self._no_schema(client)
        try:
            _push(client.using(connection), queue, result, payload)
        except DatabaseError as error:
            if sqlstate(error) in _NO_SCHEMA:
                raise self._no_schema(client) from error
            if sqlstate(error) == _NO_PRIVILEGE:
                raise self._no_privilege(client, queue) from error
            raise

    def _push_on_commit(self, connection: BaseDatabaseWrapper, queue: str, result: Result) -> None:
        client, payload = self._connect()[0], payload_of(result)
        to_json(payload, None)  # after the commit, it would be too late to refuse it
        if not connection.in_atomic_block and connection.connection and not connection.get_autocommit():
            raise TransactionManagementError("with autocommit off, enqueue a task inside transaction.atomic()")
        on_commit(connection, result, lambda: _push(client, queue, result, payload))

    def _no_schema(self, client: Queen) -> ImproperlyConfigured:
        return ImproperlyConfigured(
            f"the database {self._database!r} does not have Queen's schema {client._schema!r}. Either start the "
            f"brokers with --database-url set to this PostgreSQL database, or push over HTTP after each commit: "
            f'set "PUSH": "http" and a "PROJECT" in TASKS["{self.alias}"]["OPTIONS"]'
        )

    def _no_privilege(self, client: Queen, queue: str) -> ImproperlyConfigured:
        return ImproperlyConfigured(
            f"the role of the database {self._database!r} may not push to the queue {queue!r}. As the brokers' role, "
            f"""run SELECT "{client._schema}".grant_push('ROLE') with the name of Django's role"""
        )


def _push(target: Queen | Outbox, queue: str, result: Result, payload: object) -> None:
    if run_after := result.task.run_after:
        target.schedule(queue, timer_of_job(result.id), payload, id=result.id, at=aware(run_after))
    else:
        target.push(queue, payload, id=result.id)


def _keep(connection: BaseDatabaseWrapper, result: Result) -> None:
    if not connection.in_atomic_block:  # captureOnCommitCallbacks calls this without a commit
        _test_results.setdefault(result.backend, {}).setdefault(result.id, result)


def _copy(result: Result) -> Result:
    lists = {name: copy.deepcopy(getattr(result, name)) for name in ("args", "kwargs", "errors", "worker_ids")}
    return update(copy.copy(result), **lists)


def _testing() -> bool:
    """Report whether Django's test environment is set up, in which it also keeps mail in memory."""
    return hasattr(getattr(sys.modules.get("django.test.utils"), "_TestState", None), "saved_data")
