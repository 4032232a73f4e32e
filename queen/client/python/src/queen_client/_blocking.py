"""A producer's blocking calls, run in threads for `async` code."""

import asyncio
import functools
import os
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextvars import ContextVar, copy_context
from threading import Event
from typing import TypeVar

from ._http import Request

REQUESTS_MAX = 32
WAITS_MAX = 10_000  # a broker's limit; waits have their own threads, so that they hold up no push

T = TypeVar("T")


class _Cancellation(Event):
    request: Request | None = None


_cancellation: ContextVar[_Cancellation] = ContextVar("cancellation")


@functools.cache
def _executor(pid: int, threads: int) -> ThreadPoolExecutor:
    """Retries in asyncio's default executor would hold up the application's DNS lookups."""
    return ThreadPoolExecutor(threads, f"queen-producer-{pid}")


async def in_thread(call: Callable[[], T], waits: bool = False) -> T:
    """Run a call in a thread. A cancellation ends it at its next `pause`."""
    context, cancellation = copy_context(), _Cancellation()
    context.run(_cancellation.set, cancellation)
    executor = _executor(os.getpid(), WAITS_MAX if waits else REQUESTS_MAX)
    try:
        return await asyncio.get_running_loop().run_in_executor(executor, context.run, call)
    finally:
        cancellation.set()
        if cancellation.request:
            cancellation.request.abort(unwanted=True)


def pause(seconds: float) -> None:
    """Sleep, unless the task that awaits this call is cancelled."""
    if cancellation := _cancellation.get(None):
        if cancellation.wait(seconds):
            raise asyncio.CancelledError
    elif seconds:
        time.sleep(seconds)


def abort_if_cancelled(request: Request) -> Request:
    """Let a cancellation end a request that only reads."""
    if cancellation := _cancellation.get(None):
        cancellation.request = request
        pause(0)
    return request
