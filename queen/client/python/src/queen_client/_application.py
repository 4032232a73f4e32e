"""Runs calls where the application expects them: plain handlers in threads, and async ones on its event loop."""

import asyncio
import sys
import threading
from collections.abc import Callable, Coroutine
from contextlib import suppress
from contextvars import Context, ContextVar, copy_context
from typing import Any

from ._calls import Call
from ._events import Events
from ._job import Shutdown
from ._threads import Threads

# Django keeps its caches in variables of this name. They belong to a thread, because a cache's client may be unsafe
# for threads, and has connections that should outlast a job.
_THREAD_VARIABLE = "asgiref.local"


class _PerThread(threading.local):
    def __init__(self) -> None:
        self.variables: dict[ContextVar[Any], Any] = {}


class Application:
    """Create it in the caller of `run`. Each call gets a copy of that caller's context variables.

    A plain call gets Django's from its thread instead.
    """

    def __init__(self, events: Events, loop: asyncio.AbstractEventLoop):
        self._events, self._loop, self._context = events, loop, copy_context()
        self._plain_context, self._per_thread = Context(), _PerThread()
        for variable, value in self._context.items():
            if variable.name != _THREAD_VARIABLE:
                self._plain_context.run(variable.set, value)
        self.threads = Threads("queen-handler", events, _close_connections)
        self.needs_loop = threading.Event()
        # Nothing else knows this task, so its cancellation means that the application cancels all, as asyncio.run does.
        self.sentinel: asyncio.Task[Any] | None = None
        self._tasks: dict[Call, asyncio.Task[None]] = {}  # belongs to the loop

    def start(self, call: Call, is_async: bool, done: Callable[[], None]) -> None:
        """Start a call, and then run `done` in the scheduler thread."""
        context = (self._context if is_async else self._plain_context).copy()

        def begun(_: object) -> None:
            if call.awaitable is None:
                done()
            else:  # from a plain decorator around an async function
                self._on_loop(self._start_task, call, call.finish, context, done)

        if is_async:
            self._on_loop(self._start_task, call, call.run_async, context, done)
        else:
            self.threads.run(lambda: context.run(_begin, call, self._per_thread), begun)

    def cancel(self, call: Call) -> None:
        if self.needs_loop.is_set():
            self._on_loop(self._cancel_task, call)

    def _on_loop(self, function: Callable[..., None], *args: Any) -> None:
        with suppress(RuntimeError):  # the loop has been closed
            self._loop.call_soon_threadsafe(function, *args)
        if not self.needs_loop.is_set():
            self.needs_loop.set()

    # The remaining methods run on the application's loop.

    def _start_task(
        self, call: Call, part: Callable[[], Coroutine[Any, Any, None]], context: Context, done: Callable[[], None]
    ) -> None:
        started = False

        def ended(task: asyncio.Task[None]) -> None:
            del self._tasks[call]
            call.cancelled = call.cancelled or task.cancelling() > 0
            if task.cancelled() and not started:
                context.run(call.never_started)
            if call.cancelled and not call.cause and self.sentinel and self.sentinel.cancelling():
                call.cause = Shutdown()
            self._events.post(done)

        async def run() -> None:
            nonlocal started
            started = True
            await part()

        self._tasks[call] = task = self._loop.create_task(run(), context=context)
        task.add_done_callback(ended)
        if call.cause:
            self._cancel_task(call)

    def _cancel_task(self, call: Call) -> None:
        if (task := self._tasks.get(call)) and not call.cancelled and task.cancel():
            call.cancelled = True


def _begin(call: Call, thread: _PerThread) -> None:
    for variable, value in thread.variables.items():
        variable.set(value)
    # Django does the same around a request. Otherwise a thread would keep a broken connection for good.
    _close_old_connections()
    call.begin()
    _close_old_connections()
    kept = copy_context().items() if call.awaitable is None else ()  # otherwise they move to the loop with the call
    thread.variables = {variable: value for variable, value in kept if variable.name == _THREAD_VARIABLE}


def _close_old_connections() -> None:
    if db := sys.modules.get("django.db"):
        with suppress(Exception):  # the handler's own queries will report the cause
            db.close_old_connections()


def _close_connections() -> None:
    if db := sys.modules.get("django.db"):
        with suppress(Exception):
            db.connections.close_all()
