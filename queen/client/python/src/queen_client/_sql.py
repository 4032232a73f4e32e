"""Pushes and timers in the application's transaction."""

import json
from collections.abc import Iterable
from typing import Any, Unpack

from . import _intercept
from ._drivers import adapter_of, execute, execute_async
from ._items import Item
from ._message import Due, Fields, Id, Message, id_text
from ._producer import Producer

Statement = tuple[str, list[Any]]

# The casts select among the functions' overloads, and let each driver send only text and bytes.
_TEXT, _BYTES = "CAST(? AS text)", "CAST(? AS bytea)"
_FIELDS = f"{_TEXT}, {_TEXT}, {_BYTES}, CAST({_TEXT} AS jsonb)"
_DUE = f"coalesce(CAST({_TEXT} AS timestamptz), clock_timestamp() + CAST({_TEXT} AS interval))"

_ONE_JOB = f'SELECT "{{schema}}".push_bytes({_TEXT}, {_BYTES}, {_FIELDS})'
_ONE_TIMER = f'SELECT "{{schema}}".schedule_bytes({_TEXT}, {_TEXT}, {_BYTES}, {_DUE}, {_FIELDS})'
_CANCEL_TIMER = f'SELECT 1 WHERE "{{schema}}".cancel_timer({_TEXT}, {_TEXT})'
_MANY_JOBS = f"""SELECT CASE WHEN timer IS NULL
    THEN "{{schema}}".push_bytes(queue, decode(payload, 'hex'), id, part, decode(key, 'hex'), headers)
    ELSE "{{schema}}".schedule_bytes(
        queue, timer, decode(payload, 'hex'), clock_timestamp() + delay, id, part, decode(key, 'hex'), headers)
    END
FROM ROWS FROM (json_to_recordset(CAST({_TEXT} AS json))
    AS (queue text, timer text, payload text, delay interval, id text, part text, key text, headers jsonb)
) WITH ORDINALITY ORDER BY ordinality"""


class Outbox:
    """Writes that take effect if and only if the connection's transaction commits. See `Queen.using`.

    The arguments are those of `Queen`. Errors are the driver's own. A push returns only the job's id, because a broker
    stores and deduplicates the job after the commit.
    """

    def __init__(self, client: Producer, connection: Any, schema: str):
        adapter_of(connection)  # refuses an unknown object
        self._client, self._packer, self._connection, self._schema = client, client._packer, connection, schema

    def push(self, queue: str, payload: Any, **fields: Unpack[Fields]) -> str:
        return self.push_many([Message(queue, payload, **fields)])[0]

    def push_many(self, messages: Iterable[Message]) -> list[str]:
        """Push jobs in order, with one statement. If one is refused, that statement fails."""
        with self._packer.jobs(messages) as items:
            self._store(items)
        return [str(item.id) for item in items]

    def schedule(self, queue: str, name: Id, payload: Any, **fields: Unpack[Due]) -> None:
        """Push a job after a `delay`, or `at` a time. Only `Queen.schedule` can declare a repeating timer."""
        with self._packer.timer(queue, name, payload, _once(fields), retried=False) as item:
            self._store([item])

    def cancel_timer(self, queue: str, name: Id) -> bool:
        timer = id_text(name, "a timer's name")
        if recorder := _intercept.recorder:
            return recorder.transaction(self._client, self._connection).cancel_timer(queue, timer)
        return execute(self._connection, _CANCEL_TIMER.format(schema=self._schema), [queue, timer])

    async def push_async(self, queue: str, payload: Any, **fields: Unpack[Fields]) -> str:
        return (await self.push_many_async([Message(queue, payload, **fields)]))[0]

    async def push_many_async(self, messages: Iterable[Message]) -> list[str]:
        with self._packer.jobs(messages) as items:
            await self._store_async(items)
        return [str(item.id) for item in items]

    async def schedule_async(self, queue: str, name: Id, payload: Any, **fields: Unpack[Due]) -> None:
        with self._packer.timer(queue, name, payload, _once(fields), retried=False) as item:
            await self._store_async([item])

    async def cancel_timer_async(self, queue: str, name: Id) -> bool:
        timer = id_text(name, "a timer's name")
        if recorder := _intercept.recorder:
            return (await recorder.transaction_async(self._client, self._connection)).cancel_timer(queue, timer)
        return await execute_async(self._connection, _CANCEL_TIMER.format(schema=self._schema), [queue, timer])

    def _store(self, items: list[Item]) -> None:
        if recorder := _intercept.recorder:
            recorder.transaction(self._client, self._connection).store(items)
        else:
            execute(self._connection, *self._statement(items))

    async def _store_async(self, items: list[Item]) -> None:
        if recorder := _intercept.recorder:
            (await recorder.transaction_async(self._client, self._connection)).store(items)
        else:
            await execute_async(self._connection, *self._statement(items))

    def _statement(self, items: list[Item]) -> Statement:
        if len(items) != 1:
            return _MANY_JOBS.format(schema=self._schema), [json.dumps([_row(item) for item in items])]
        [item] = items
        fields = [item.id, item.partition, item.key, json.dumps(item.headers) if item.headers else None]
        if item.timer is None:
            return _ONE_JOB.format(schema=self._schema), [item.queue, item.payload, *fields]
        due = [item.when.get("deliverAt"), _delay(item)]
        return _ONE_TIMER.format(schema=self._schema), [item.queue, item.timer, item.payload, *due, *fields]


def _once(fields: Due) -> Due:
    if (fields.get("delay") is None) == (fields.get("at") is None) or fields.keys() & {"every", "cron", "time_zone"}:
        raise TypeError("pass either delay or at; only Queen.schedule can declare a repeating timer")
    return fields


def _delay(item: Item) -> str | None:
    delay = item.when.get("delayMs")
    return None if delay is None else f"{delay / 1000:f} seconds"


def _row(item: Item) -> dict[str, Any]:
    return {
        "queue": item.queue,
        "timer": item.timer,
        "payload": item.payload.hex(),
        "delay": _delay(item),
        "id": item.id,
        "part": item.partition,
        "key": None if item.key is None else item.key.hex(),
        "headers": item.headers or None,
    }
