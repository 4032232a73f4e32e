"""Pushes, timers and declarations over HTTP. Each is retried until its outcome is known or the time is up."""

import asyncio
import functools
import json
import logging
import os
import time
from base64 import b64encode
from collections.abc import Callable, Iterable, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextvars import ContextVar, copy_context
from datetime import datetime
from threading import Event
from typing import Any, TypeVar, Unpack
from urllib.parse import quote
from uuid import uuid4

from ._errors import BatchError, BrokerError, OutcomeUnknown, QueenError, item_error, may_have_applied
from ._http import Brokers, Request, item_results
from ._message import Fields, Id, Message, Pushed, Schedule, Timer, encode, id_text, milliseconds, timestamp

log = logging.getLogger("queen")

# A batch is smaller than a segment of the log. So the broker stores all its valid messages for a partition or none,
# and a retry cannot reorder them.
BATCH_MESSAGES_MAX, BATCH_BYTES_MAX = 1000, 512 << 10

ASYNC_REQUESTS_MAX = 32

T = TypeVar("T")
_cancelled: ContextVar[Event] = ContextVar("cancelled")


@functools.cache
def _executor(pid: int) -> ThreadPoolExecutor:
    """Retries in asyncio's default executor would hold up the application's DNS lookups."""
    return ThreadPoolExecutor(ASYNC_REQUESTS_MAX, f"queen-producer-{pid}")


async def _in_thread(call: Callable[[], T]) -> T:
    """Run a call in a thread. A cancellation ends it after the request in flight."""
    context, cancelled = copy_context(), Event()
    context.run(_cancelled.set, cancelled)
    try:
        return await asyncio.get_running_loop().run_in_executor(_executor(os.getpid()), context.run, call)
    finally:
        cancelled.set()


class Retries:
    """The attempts of one request."""

    def __init__(self, brokers: Brokers, retry_for: float):
        self._brokers, self._deadline, self._failures = brokers, time.monotonic() + retry_for, 0

    def wait(self, error: QueenError) -> bool:
        """Wait before the next attempt, and report whether there is one."""
        self._failures += 1
        left = self._deadline - time.monotonic()
        if left <= 0 or not self._brokers.retriable(error):
            return False
        if self._failures.bit_count() == 1:  # ever more rarely
            log.warning("request failed; retrying for %.0f s: %s", left, error)
        return not _cancelled.get(Event()).wait(min(self._brokers.pause(self._failures, error), left))


class Producer:
    """The methods of `Queen` that write over HTTP. Each `_async` form runs the plain one in a thread."""

    def __init__(self, brokers: Brokers, timeout: float, retry_for: float):
        self._brokers, self._timeout, self._retry_for = brokers, timeout, retry_for

    def declare(self, queue: str, options: Mapping[str, Any] | None = None) -> bool:
        """Create a job queue, and return whether it is new.

        A queue that a first push created is converted. One that was set up as something else raises a `BrokerError`.

        `options` has the names and units of the manual, as in `{"order": "key", "retryDelay": "30s"}`.
        A duration may also be a `timedelta`.
        """
        body = {"queue": queue, "mode": "declare", "preset": "jobs", "options": dict(options or {})}
        try:
            response = self._call(
                "configure", json.dumps(body, default=lambda d: f"{milliseconds(d)}ms").encode(), harmless=True
            )
        except BrokerError as error:
            if error.code != "queue_exists" and not (error.code == "forbidden" and self._exists(queue)):
                raise
            response = error.body
        if response.get("warning"):
            log.warning("%s", response["warning"])
        return bool(response.get("created"))

    def push(self, queue: str, payload: Any, **fields: Unpack[Fields]) -> Pushed:
        """Store a job, and return once PostgreSQL has committed it. See `Message` for the fields."""
        [result] = self._push([Message(queue, payload, **fields)])
        if isinstance(result, QueenError):
            raise result
        return result

    def push_many(self, messages: Iterable[Message]) -> list[Pushed]:
        """Store jobs in order, with few requests. If some fail, `BatchError` tells which."""
        results = self._push(list(messages))
        if errors := [r for r in results if isinstance(r, QueenError)]:
            raise BatchError(f"{len(errors)} of {len(results)} messages failed; the first: {errors[0]}", results)
        return [r for r in results if isinstance(r, Pushed)]

    def schedule(self, queue: str, name: Id, payload: Any, **fields: Unpack[Schedule]) -> Timer:
        """Push a job later: after a `delay`, `at` a time, `every` interval, or by `cron` in a `time_zone`.

        This replaces the queue's pending timer of that name. Repeating the call for a repeating timer changes nothing.
        """
        delay, at, every = fields.pop("delay", None), fields.pop("at", None), fields.pop("every", None)
        cron, time_zone = fields.pop("cron", None), fields.pop("time_zone", None)
        if [delay, at, every, cron].count(None) != 3:
            raise TypeError("pass exactly one of delay, at, every and cron")
        rest: Fields = fields
        message = Message(queue, payload, **rest)
        id = None if message.id is None else id_text(message.id)
        if id is None and every is None and cron is None:
            id = str(uuid4())  # the timer may fire between two attempts
        operation = encode(
            message,
            "payload",
            op="schedule",
            timerKey=id_text(name),
            txn=id,
            delayMs=None if delay is None else milliseconds(delay),
            deliverAt=None if at is None else timestamp(at),
            every=None if every is None else f"{milliseconds(every)}ms",
            cron=cron,
            timeZone=time_zone,
        )
        [result] = self._call("timers", b"[%s]" % operation, id)["results"]
        if result.get("warning") == "duplicate":
            log.warning("timer %r of queue %r will store nothing while the id %r is a duplicate", name, queue, id)
        return Timer(result["status"], datetime.fromisoformat(result["deliverAt"]))

    def cancel_timer(self, queue: str, name: Id) -> bool:
        """Cancel a timer, and return whether it was pending. After a retry, False may be due to the first attempt."""
        body = json.dumps([{"op": "cancel", "queue": queue, "timerKey": id_text(name)}]).encode()
        return bool(self._call("timers", body)["results"][0]["status"] == "cancelled")

    async def declare_async(self, queue: str, options: Mapping[str, Any] | None = None) -> bool:
        return await _in_thread(lambda: self.declare(queue, options))

    async def push_async(self, queue: str, payload: Any, **fields: Unpack[Fields]) -> Pushed:
        return await _in_thread(lambda: self.push(queue, payload, **fields))

    async def push_many_async(self, messages: Iterable[Message]) -> list[Pushed]:
        listed = list(messages)
        return await _in_thread(lambda: self.push_many(listed))

    async def schedule_async(self, queue: str, name: Id, payload: Any, **fields: Unpack[Schedule]) -> Timer:
        return await _in_thread(lambda: self.schedule(queue, name, payload, **fields))

    async def cancel_timer_async(self, queue: str, name: Id) -> bool:
        return await _in_thread(lambda: self.cancel_timer(queue, name))

    def _exists(self, queue: str) -> bool:
        try:
            return bool(self._call("resources/queues/" + quote(queue, safe=""), None, harmless=True))
        except BrokerError:
            return False

    def _call(self, path: str, body: bytes | None, id: str | None = None, harmless: bool = False) -> Any:
        retries, unknown = Retries(self._brokers, self._retry_for), False
        while True:
            try:
                return self._brokers.send(Request(path, body, self._timeout))
            except QueenError as error:
                unknown = unknown or may_have_applied(error)
                if retries.wait(error):
                    continue
                if unknown and not (harmless and isinstance(error, BrokerError)):
                    raise OutcomeUnknown(f"the request may have taken effect: {error}", id) from error
                raise

    def _push(self, messages: list[Message]) -> list[Pushed | QueenError]:
        if not all(isinstance(m, Message) for m in messages):
            raise TypeError("push_many takes a Message for each job, as in Message(queue, payload, id=7)")
        ids = [str(uuid4()) if m.id is None else id_text(m.id) for m in messages]
        encoded = [b64encode(id.encode(errors="surrogateescape")).decode() for id in ids]
        items = [encode(m, "dataBase64", transactionIdBase64=id) for m, id in zip(messages, encoded, strict=True)]
        results: dict[int, Pushed | QueenError] = {}
        unknown: set[int] = set()
        pending = list(range(len(items)))
        retries, bytes_max = Retries(self._brokers, self._retry_for), BATCH_BYTES_MAX
        while pending:
            if (cancelled := _cancelled.get(None)) and cancelled.is_set():
                raise asyncio.CancelledError
            batch: list[int] = []
            size = 0
            for i in pending[:BATCH_MESSAGES_MAX]:
                if batch and size + len(items[i]) > bytes_max:
                    break
                batch.append(i)
                size += len(items[i])
            got = self._attempt([ids[i] for i in batch], [items[i] for i in batch])
            if len(batch) > 1 and isinstance(got[0], BrokerError) and (got[0].status, got[0].code) == (413, ""):
                bytes_max = size // 2  # a proxy has a lower limit than the broker
                continue
            results.update(zip(batch, got, strict=True))
            failed = {i: error for i, error in zip(batch, got, strict=True) if isinstance(error, QueenError)}
            unknown.update(i for i, error in failed.items() if may_have_applied(error))
            again = [i for i, error in failed.items() if self._brokers.retriable(error)]
            pending[: len(batch)] = again
            if not again:
                retries = Retries(self._brokers, self._retry_for)
            elif not retries.wait(failed[again[0]]):
                results.update(dict.fromkeys(pending[len(again) :], failed[again[0]]))
                break
        for i in unknown:
            if isinstance(cause := results[i], QueenError):
                results[i] = error = OutcomeUnknown(f"message {ids[i]!r} may have been stored: {cause}", ids[i])
                error.__cause__ = cause
        return [results[i] for i in range(len(items))]

    def _attempt(self, ids: list[str], items: list[bytes]) -> list[Pushed | QueenError]:
        try:
            response = self._brokers.send(Request("push", b'{"items":[%s]}' % b",".join(items), self._timeout))
        except QueenError as error:
            response = error
        results = item_results(response, len(items))
        if isinstance(results, QueenError):
            return [results] * len(items)
        got = [
            item_error(r)
            if r.get("offset") is None or r["status"] == "error"
            else Pushed(id, r["partition"], r["offset"], r["status"] == "duplicate")
            for id, r in zip(ids, results, strict=True)
        ]
        retriable = [e for e in got if isinstance(e, QueenError) and self._brokers.retriable(e)]
        if retriable and isinstance(response, BrokerError) and response.code == "items_failed":
            self._brokers.failed(retriable[0])  # another broker may be able to store them
        return list(got)
