"""Pushes and timers in the application's transaction."""

import json
from typing import Any, Unpack

from ._drivers import execute, execute_async
from ._message import Due, Fields, Id, Message, id_text, key_bytes, payload_bytes, seconds, timestamp

Statement = tuple[str, list[Any]]

# The casts select among the functions' overloads, and let each driver send only text and bytes.
_TEXT, _BYTES = "CAST(? AS text)", "CAST(? AS bytea)"
_FIELDS = f"{_TEXT}, {_TEXT}, {_BYTES}, CAST({_TEXT} AS jsonb)"
_DUE = f"coalesce(CAST({_TEXT} AS timestamptz), clock_timestamp() + CAST({_TEXT} AS interval))"


class Outbox:
    """Writes that take effect if and only if the connection's transaction commits. See `Queen.using`.

    The arguments are those of `Queen`. Errors are the driver's own. A push returns nothing, because a broker
    stores and deduplicates the job after the commit.
    """

    def __init__(self, connection: Any, schema: str):
        self._connection, self._schema = connection, schema

    def push(self, queue: str, payload: Any, **fields: Unpack[Fields]) -> None:
        execute(self._connection, *self._push(queue, payload, fields))

    def schedule(self, queue: str, name: Id, payload: Any, **fields: Unpack[Due]) -> None:
        """Push a job after a `delay`, or `at` a time. Only `Queen.schedule` can declare a repeating timer."""
        execute(self._connection, *self._schedule(queue, name, payload, fields))

    def cancel_timer(self, queue: str, name: Id) -> bool:
        return execute(self._connection, *self._cancel_timer(queue, name))

    async def push_async(self, queue: str, payload: Any, **fields: Unpack[Fields]) -> None:
        await execute_async(self._connection, *self._push(queue, payload, fields))

    async def schedule_async(self, queue: str, name: Id, payload: Any, **fields: Unpack[Due]) -> None:
        await execute_async(self._connection, *self._schedule(queue, name, payload, fields))

    async def cancel_timer_async(self, queue: str, name: Id) -> bool:
        return await execute_async(self._connection, *self._cancel_timer(queue, name))

    def _push(self, queue: str, payload: Any, fields: Fields) -> Statement:
        message = Message(queue, payload, **fields)
        sql = f'SELECT "{self._schema}".push_bytes({_TEXT}, {_BYTES}, {_FIELDS})'
        return sql, [queue, payload_bytes(message), *_values(message)]

    def _schedule(self, queue: str, name: Id, payload: Any, fields: Due) -> Statement:
        delay, at = fields.pop("delay", None), fields.pop("at", None)
        if (delay is None) == (at is None):
            raise TypeError("pass either delay or at; only Queen.schedule can declare a repeating timer")
        rest: Fields = fields
        message = Message(queue, payload, **rest)
        due = [None if at is None else timestamp(at), None if delay is None else f"{seconds(delay):f} seconds"]
        sql = f'SELECT "{self._schema}".schedule_bytes({_TEXT}, {_TEXT}, {_BYTES}, {_DUE}, {_FIELDS})'
        return sql, [queue, id_text(name), payload_bytes(message), *due, *_values(message)]

    def _cancel_timer(self, queue: str, name: Id) -> Statement:
        return f'SELECT 1 WHERE "{self._schema}".cancel_timer({_TEXT}, {_TEXT})', [queue, id_text(name)]


def _values(message: Message) -> list[Any]:
    id = None if message.id is None else id_text(message.id)
    return [id, message.partition, key_bytes(message), json.dumps(dict(message.headers)) if message.headers else None]
