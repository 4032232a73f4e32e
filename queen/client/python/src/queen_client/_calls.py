"""Calls of handlers. Plain ones run in threads, and async ones on the application's event loop."""

import asyncio
import inspect
import sys
import threading
import traceback
from collections.abc import Awaitable, Callable
from contextlib import suppress
from queue import SimpleQueue
from typing import Any

from ._job import Job, Outcome

Handler = Callable[[Job], Any]

REASON_BYTES_MAX = 4096


class Threads:
    """A pool that grows on demand. Unlike ThreadPoolExecutor, it lets the process exit while a thread hangs."""

    def __init__(self, name: str):
        self._name, self._count = name, 0
        self._busy: set[asyncio.Future[Any]] = set()
        self._work: SimpleQueue[Callable[[], None] | None] = SimpleQueue()

    def run(self, function: Callable[[], Any]) -> asyncio.Future[Any]:
        """Return the future of a function's result, or of the exception that it raises as a value."""
        loop = asyncio.get_running_loop()
        future = loop.create_future()

        def finish(result: Any) -> None:
            self._busy.remove(future)
            if not future.done():
                future.set_result(result)

        def work() -> None:
            try:
                result = function()
            except BaseException as error:  # noqa: BLE001
                result = error
            call_soon(loop, finish, result)

        if len(self._busy) == self._count:
            threading.Thread(target=self._serve, name=f"{self._name}-{self._count}", daemon=True).start()
            self._count += 1
        self._busy.add(future)
        self._work.put(work)
        return future

    def close(self) -> None:
        for _ in range(self._count):
            self._work.put(None)

    def _serve(self) -> None:
        while work := self._work.get():
            work()
            del work  # it holds the job


class Call:
    """One run of a handler, seen from the worker's event loop. `ended` gets the handler's exception, or None."""

    def __init__(self, handler: Handler, job: Job, threads: Threads, application: asyncio.AbstractEventLoop):
        self.job, self._application = job, application
        self.cause: Outcome | None = None  # of its interruption
        self._loop = asyncio.get_running_loop()
        self.ended: asyncio.Future[BaseException | None] = self._loop.create_future()
        self._task: asyncio.Task[Any] | None = None
        self.cancelled = False  # its task, perhaps by the application
        if inspect.iscoroutinefunction(handler):
            call_soon(application, self._start, lambda: handler(job))
        else:
            threads.run(lambda: _call_plain(handler, job)).add_done_callback(lambda done: self._returned(done.result()))

    def interrupt(self, cause: Outcome) -> None:
        self.cause = cause
        self.job._interrupted.set()
        call_soon(self._application, self._cancel)

    def outcome(self) -> BaseException | None:
        """Return the exception that decides the ack of a call that has ended, or None to complete the job."""
        error, cause = self.ended.result(), self.cause
        if isinstance(error, BaseExceptionGroup) and len(error.exceptions) == 1:  # from a TaskGroup
            error = error.exceptions[0]
        if isinstance(error, Outcome) or cause is None:
            return error
        # A handler that could notice the interruption may have returned before its work was done.
        if error is not None or self.cancelled or self.job._watching or cause.status == "failed":
            cause.__cause__ = error
            return cause
        return None

    def _returned(self, result: Any) -> None:
        if inspect.isawaitable(result):  # from a plain decorator around an async function
            call_soon(self._application, self._start, lambda: result)
        else:
            self.ended.set_result(result)

    # The remaining methods run on the application's loop.

    def _start(self, begin: Callable[[], Awaitable[Any]]) -> None:
        async def run() -> BaseException | None:
            try:
                await begin()
            except BaseException as error:  # noqa: BLE001
                return error
            return None

        def done(task: asyncio.Task[BaseException | None]) -> None:
            self.cancelled = self.cancelled or task.cancelling() > 0
            error = asyncio.CancelledError() if task.cancelled() else task.result()
            call_soon(self._loop, self.ended.set_result, error)

        self._task = self._application.create_task(run())
        self._task.add_done_callback(done)
        if self.cause:
            self._cancel()

    def _cancel(self) -> None:
        if self._task and self._task.cancel():
            self.cancelled = True


def reason(error: BaseException) -> str:
    """Return the error text of an ack: the exception in one line, and then its traceback."""
    text, cause = type(error).__name__, error.__cause__ if isinstance(error, Outcome) else error
    with suppress(Exception):  # this runs the application's code
        text = (isinstance(error, Outcome) and str(error)) or "".join(traceback.format_exception_only(error)).strip()
        if cause is not None:
            text += "\n\n" + "".join(traceback.format_exception(cause))
    data, half = text.encode(errors="replace"), REASON_BYTES_MAX // 2 - 2
    return (data if len(data) <= REASON_BYTES_MAX else data[:half] + b"..." + data[-half:]).decode(errors="ignore")


def call_soon(loop: asyncio.AbstractEventLoop, function: Callable[..., object], *args: Any) -> None:
    """Call a function on another thread's loop, unless that has ended."""
    with suppress(RuntimeError):
        loop.call_soon_threadsafe(function, *args)


def _call_plain(handler: Handler, job: Job) -> Any:
    _close_django_connections()
    try:
        result = handler(job)
    finally:
        _close_django_connections()
    if inspect.isgenerator(result) or inspect.isasyncgen(result):
        raise TypeError("the handler is a generator, so its body has not run; remove its yield")
    return result if inspect.isawaitable(result) else None


def _close_django_connections() -> None:
    """Do what Django does around a request. Otherwise a thread would keep a broken connection for good."""
    if (db := sys.modules.get("django.db")) and hasattr(db, "close_old_connections"):
        with suppress(Exception):  # the handler's own queries will report the cause
            db.close_old_connections()
