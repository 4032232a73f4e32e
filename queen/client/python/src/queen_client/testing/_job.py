"""A job that no broker has leased."""

import json
from collections.abc import Mapping
from datetime import UTC, datetime
from typing import Any
from unittest.mock import NonCallableMock

from .._items import Item, Packer
from .._job import AlreadyCompleted, Job
from .._message import Encode, Id, Message
from .._results import encode_result
from ._marks import Mark, committed, mark, mark_async


class FakeJob(Job):
    """A `Job` whose `complete` needs no schema of Queen's. It also takes None or a mock as the connection."""

    def __init__(self, item: Item, attempt: int, last_attempt: bool, encode: Encode | None, offset: int = 0):
        message = {
            "transactionId": item.id,
            "queue": item.queue,
            "partition": item.partition or "Default",
            "partitionId": 0,
            "offset": offset,
            "leaseId": "",
            "deliveryCount": attempt,
            "lastAttempt": last_attempt,
            "createdAt": datetime.now(UTC).isoformat(),
            "headers": [{"key": name, "value": value} for name, value in item.headers.items()],
            "data": payload_of(item),
            "key": key_of(item),
        }
        super().__init__(message, "queen", encode)
        self._mark: Mark | None = None
        self._result: Any = None

    @property
    def completed(self) -> bool:
        """Whether `complete` was called in a transaction that has not rolled back."""
        return self._mark is not None and self._mark() != "aborted"

    @property
    def result(self) -> Any:
        """The result that `complete` has stored."""
        return self._result if self.completed else None

    def complete(self, connection: Any, *, result: Any = None) -> None:
        self._complete(None if _is_mock(connection) else mark(connection), result)

    async def complete_async(self, connection: Any, *, result: Any = None) -> None:
        self._complete(None if _is_mock(connection) else await mark_async(connection), result)

    def _complete(self, made: Mark | None, result: Any) -> None:
        self._completing = True
        if made and made() == "committed":
            raise RuntimeError("complete needs an open transaction, such as that of transaction.atomic()")
        if self._mark and self._mark() == "committed":
            raise AlreadyCompleted("the job is already completed")
        self._result = None if result is None else json.loads(encode_result(result, self._encode))
        self._mark = made or committed


def make_job(
    payload: Any = None,
    *,
    queue: str = "test",
    id: Id | None = None,
    key: Id | bytes | None = None,
    partition: Id | None = None,
    headers: Mapping[str, str | None] | None = None,
    attempt: int = 1,
    last_attempt: bool = False,
    encode: Encode | None = None,
) -> FakeJob:
    """Return a job to pass to a handler. As in a real job, the payload has been through JSON."""
    message = Message(queue, payload, id=id, key=key, partition=partition, headers=headers)
    with Packer(encode, None).jobs([message]) as [item]:
        return FakeJob(item, attempt, last_attempt, encode)


def payload_of(item: Item) -> Any:
    try:
        return json.loads(item.payload.decode())
    except ValueError:
        return item.payload


def key_of(item: Item) -> str | bytes | None:
    try:
        return None if item.key is None else item.key.decode()
    except UnicodeDecodeError:
        return item.key


def _is_mock(connection: Any) -> bool:
    return connection is None or isinstance(connection, NonCallableMock)
