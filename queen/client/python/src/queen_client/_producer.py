"""The methods of `Queen` that push, schedule and control jobs."""

from collections.abc import Iterable, Mapping, Sequence
from functools import partial
from typing import Any, Protocol, Unpack

from . import _intercept
from ._blocking import in_thread
from ._errors import BatchError, QueenError
from ._items import Item, Packer
from ._message import Duration, Fields, Id, JobStatus, Message, Pushed, Schedule, Timer, id_text, seconds_within


class Backend(Protocol):
    """Where the jobs are: at the brokers, or in a test's memory."""

    def declare(self, queue: str, options: Mapping[str, Any] | None) -> bool: ...
    def push(self, items: Sequence[Item]) -> list[Pushed | QueenError]: ...
    def schedule(self, item: Item) -> Timer: ...
    def cancel_timer(self, queue: str, name: str) -> bool: ...
    def job(self, queue: str, id: str, wait: float, group: str | None, partition: str | None) -> JobStatus | None: ...
    def cancel(self, queue: str, id: str, group: str | None, partition: str | None) -> bool: ...
    def retry(self, queue: str, id: str, group: str | None, partition: str | None) -> bool: ...


class Producer:
    """Each method has a form that ends in `_async`, which waits in a thread."""

    def __init__(self, backend: Backend, packer: Packer):
        self._remote, self._packer = backend, packer
        _intercept.clients.add(self)

    @property
    def _backend(self) -> Backend:
        return recorder.backend(self) if (recorder := _intercept.recorder) else self._remote

    def declare(self, queue: str, options: Mapping[str, Any] | None = None) -> bool:
        """Create a job queue, and return whether it is new.

        An existing queue gets the options whose values have changed since the last declaration.
        A queue that a first push created is converted. One that was set up as something else raises a `BrokerError`.

        `options` has the names and units of the manual, as in `{"order": "key", "retryDelay": "30s"}`.
        A duration may also be a `timedelta`.
        """
        return self._backend.declare(queue, options)

    def push(self, queue: str, payload: Any, **fields: Unpack[Fields]) -> Pushed:
        """Store a job, and return once PostgreSQL has committed it. See `Message` for the fields."""
        with self._packer.jobs([Message(queue, payload, **fields)]) as items:
            return _only(self._backend.push(items))

    def push_many(self, messages: Iterable[Message]) -> list[Pushed]:
        """Store jobs in order, with few requests. If some fail, `BatchError` tells which."""
        with self._packer.jobs(messages) as items:
            return _all(self._backend.push(items))

    def schedule(self, queue: str, name: Id, payload: Any, **fields: Unpack[Schedule]) -> Timer:
        """Push a job later: after a `delay`, `at` a time, `every` interval, or by `cron` in a `time_zone`.

        This replaces the queue's pending timer of that name. Repeating the call for a repeating timer changes nothing.
        """
        with self._packer.timer(queue, name, payload, fields) as item:
            return self._backend.schedule(item)

    def cancel_timer(self, queue: str, name: Id) -> bool:
        """Cancel a timer, and return whether it was pending. After a retry, False may be due to the first attempt."""
        return self._backend.cancel_timer(queue, id_text(name, "a timer's name"))

    def job(
        self, queue: str, id: Id, wait: Duration | None = None, group: str | None = None, partition: Id | None = None
    ) -> JobStatus | None:
        """Return the state of a job, or None if no job has the id.

        Args:
            wait: Return once the job is finished or dead, or after this time with its state then.
            group: The consumer group. Each has its own state and result.
            partition: Needed only if several partitions have the id.
        """
        limit = 0 if wait is None else seconds_within("wait", wait)
        return self._backend.job(queue, _job_id(id), limit, group, _partition(partition))

    def cancel(self, queue: str, id: Id, group: str | None = None, partition: Id | None = None) -> bool:
        """Make a group skip a job, and return whether that changed it. A delayed job is deleted, for all groups.

        After a retry of the request, False may be due to its first attempt.
        """
        return self._backend.cancel(queue, _job_id(id), group, _partition(partition))

    def retry(self, queue: str, id: Id, group: str | None = None, partition: Id | None = None) -> bool:
        """Run a retrying, held or dead job now, and return whether it was in one of these states."""
        return self._backend.retry(queue, _job_id(id), group, _partition(partition))

    async def declare_async(self, queue: str, options: Mapping[str, Any] | None = None) -> bool:
        return await in_thread(partial(self._backend.declare, queue, options))

    async def push_async(self, queue: str, payload: Any, **fields: Unpack[Fields]) -> Pushed:
        with self._packer.jobs([Message(queue, payload, **fields)]) as items:
            return _only(await in_thread(partial(self._backend.push, items)))

    async def push_many_async(self, messages: Iterable[Message]) -> list[Pushed]:
        with self._packer.jobs(messages) as items:
            return _all(await in_thread(partial(self._backend.push, items)))

    async def schedule_async(self, queue: str, name: Id, payload: Any, **fields: Unpack[Schedule]) -> Timer:
        with self._packer.timer(queue, name, payload, fields) as item:
            return await in_thread(partial(self._backend.schedule, item))

    async def cancel_timer_async(self, queue: str, name: Id) -> bool:
        return await in_thread(lambda: self.cancel_timer(queue, name))

    async def job_async(
        self, queue: str, id: Id, wait: Duration | None = None, group: str | None = None, partition: Id | None = None
    ) -> JobStatus | None:
        return await in_thread(lambda: self.job(queue, id, wait, group, partition), waits=bool(wait))

    async def cancel_async(self, queue: str, id: Id, group: str | None = None, partition: Id | None = None) -> bool:
        return await in_thread(lambda: self.cancel(queue, id, group, partition))

    async def retry_async(self, queue: str, id: Id, group: str | None = None, partition: Id | None = None) -> bool:
        return await in_thread(lambda: self.retry(queue, id, group, partition))


def _only(results: list[Pushed | QueenError]) -> Pushed:
    [result] = results
    if isinstance(result, QueenError):
        raise result
    return result


def _all(results: list[Pushed | QueenError]) -> list[Pushed]:
    if errors := [r for r in results if isinstance(r, QueenError)]:
        raise BatchError(f"{len(errors)} of {len(results)} messages failed; the first: {errors[0]}", results)
    return [r for r in results if isinstance(r, Pushed)]


def _job_id(id: Id) -> str:
    if id == "":  # its path would be that of the list of jobs
        raise ValueError("the job's id is empty")
    return id_text(id)


def _partition(partition: Id | None) -> str | None:
    return None if partition is None else id_text(partition, "a partition")
