"""One call of a handler, and the rules that turn its end into the job's outcome."""

import asyncio
import inspect
import traceback
from collections.abc import Awaitable, Callable
from contextlib import AbstractContextManager, suppress
from contextvars import copy_context
from typing import Any

from ._job import Job, Outcome
from ._results import encode_result

Handler = Callable[[Job], Any]

REASON_BYTES_MAX = 4096


class Call:
    """A call has a plain part, and an asynchronous part if the handler returns an awaitable. Neither raises."""

    def __init__(self, handler: Handler, job: Job, hook: Callable[[Job], AbstractContextManager[object]] | None):
        self.job, self._handler, self._hook = job, handler, hook
        self.cause: Outcome | None = None  # of its interruption
        self.cancelled = False  # its task, perhaps by the application
        self.result: bytes | None = None  # as JSON
        self.result_error: str | None = None  # why the return value cannot be stored
        self.awaitable: Awaitable[Any] | None = None  # `finish` must follow `begin`
        self._error: BaseException | None = None
        self._entered: AbstractContextManager[object] | None = None

    def run(self) -> None:
        """Run the whole call in this thread, which must have no running event loop if the handler is async."""
        context = copy_context()
        context.run(self.begin)
        if self.awaitable is not None:
            with asyncio.Runner() as runner:
                runner.run(self.finish(), context=context)

    async def run_async(self) -> None:
        self.begin()
        if self.awaitable is not None:
            await self.finish()

    def begin(self) -> None:
        try:
            if self._hook:
                manager = self._hook(self.job)
                manager.__enter__()
                self._entered = manager
            value = self._handler(self.job)
            if value is not None and inspect.isawaitable(value):
                self.awaitable = value
                return
            if inspect.isgenerator(value) or inspect.isasyncgen(value):
                raise TypeError("the handler is a generator, so its body has not run; remove its yield")
        except BaseException as error:  # noqa: BLE001
            self._end(None, error)
        else:
            self._end(value, None)

    async def finish(self) -> None:
        assert self.awaitable is not None
        try:
            value = await self.awaitable
        except BaseException as error:  # noqa: BLE001
            self._end(None, error)
        else:
            self._end(value, None)

    def outcome(self) -> BaseException | None:
        """Return the exception that decides the ack of a call that has ended, or None to complete the job."""
        error, cause = self._error, self.cause
        if isinstance(error, BaseExceptionGroup) and len(error.exceptions) == 1:  # from a TaskGroup
            error = error.exceptions[0]
        if isinstance(error, Outcome) or cause is None:
            return error
        # A handler that could notice the interruption may have returned before its work was done.
        if error is not None or self.cancelled or self.job._watching or cause.status == "failed":
            cause.__cause__ = error
            return cause
        return None

    def never_started(self) -> None:
        """Record that the call's task was cancelled before its first step."""
        if inspect.iscoroutine(self.awaitable):
            self.awaitable.close()
        self._end(None, asyncio.CancelledError())

    def _end(self, value: Any, error: BaseException | None) -> None:
        if value is not None and not self.job._completing:
            try:
                self.result = encode_result(value, self.job._encode)
            except BaseException as refusal:  # noqa: BLE001
                self.result_error = _summary(refusal)
        # A hook may replace the handler's exception. It cannot suppress it, because the work has not been done.
        try:
            if self._entered is not None and error is None:
                self._entered.__exit__(None, None, None)
            elif self._entered is not None and error is not None:
                self._entered.__exit__(type(error), error, error.__traceback__)
        except BaseException as replacement:  # noqa: BLE001
            error = replacement
        self._error = error


def status_of(error: BaseException | None) -> str:
    """Return the status of the ack for a call's outcome."""
    return "completed" if error is None else error.status if isinstance(error, Outcome) else "failed"


def _summary(error: BaseException) -> str:
    text = "".join(traceback.format_exception_only(error)).strip()
    return text.encode(errors="replace")[:REASON_BYTES_MAX].decode(errors="ignore")


def reason(error: BaseException) -> str:
    """Return the error text of an ack: the exception in one line, and then its traceback."""
    text, cause = type(error).__name__, error.__cause__ if isinstance(error, Outcome) else error
    with suppress(Exception):  # this runs the application's code
        text = (isinstance(error, Outcome) and str(error)) or "".join(traceback.format_exception_only(error)).strip()
        if cause is not None:
            text += "\n\n" + "".join(traceback.format_exception(cause))
    data, half = text.encode(errors="replace"), REASON_BYTES_MAX // 2 - 2
    return (data if len(data) <= REASON_BYTES_MAX else data[:half] + b"..." + data[-half:]).decode(errors="ignore")
