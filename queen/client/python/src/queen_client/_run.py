"""One run of a client's workers: their thread and their log."""

import asyncio
import logging
import threading
from collections.abc import Callable, Sequence
from concurrent.futures import Future
from contextlib import suppress
from queue import Full, Queue
from typing import Any

from ._calls import call_soon
from ._http import Brokers, Transport
from ._worker import Options, Worker

log = logging.getLogger("queen")

LOG_BACKLOG_MAX, LOG_FLUSH_TIMEOUT = 2000, 5.0


class Run:
    """The workers have a thread and an event loop of their own, so a handler that blocks does not cost its lease."""

    def __init__(self, options: Sequence[Options], transport: Transport):
        self._loop = asyncio.new_event_loop()
        # Nothing else knows this task, so its cancellation means that the application cancels all, as asyncio.run does.
        self._sentinel = asyncio.create_task(asyncio.Event().wait())
        # A slow or blocked log handler must not delay the workers either. Records that do not fit are dropped.
        self._records: Queue[Callable[[], None] | None] = Queue(LOG_BACKLOG_MAX)
        self._workers = [Worker(o, Brokers(transport), self._sentinel, self._log) for o in options]
        self._result: Future[None] = Future()
        self._loop.set_exception_handler(self._crash)

    def stop(self, hurry: bool = False) -> None:
        """Safe in any thread, and in a signal handler."""
        for worker in self._workers:
            call_soon(self._loop, worker.stop, hurry)

    async def wait(self) -> None:
        threading.Thread(target=self._work, name="queen-workers", daemon=True).start()
        result = asyncio.wrap_future(self._result)
        try:
            await asyncio.shield(result)
        except asyncio.CancelledError:
            self.stop()
            with suppress(asyncio.CancelledError):
                await asyncio.shield(result)
            self.stop(hurry=True)
            await asyncio.shield(result)
            raise
        finally:
            self.stop(hurry=True)  # after a KeyboardInterrupt, nothing else could reach the workers
            self._sentinel.cancel()

    def _work(self) -> None:
        async def run(worker: Worker) -> None:
            try:
                await worker.run(self.stop)
            except BaseException:
                self.stop()
                raise

        async def run_all() -> BaseException | None:
            errors = await asyncio.gather(*map(run, self._workers), return_exceptions=True)
            await asyncio.gather(*asyncio.all_tasks() - {asyncio.current_task()}, return_exceptions=True)
            return next(filter(None, errors), None)

        writer = threading.Thread(target=self._write_log, name="queen-log", daemon=True)
        writer.start()
        error = self._loop.run_until_complete(run_all())
        self._loop.close()
        with suppress(Full):
            self._records.put(None, timeout=LOG_FLUSH_TIMEOUT)
            writer.join(LOG_FLUSH_TIMEOUT)
        if error:
            self._result.set_exception(error)
        else:
            self._result.set_result(None)

    def _crash(self, _: object, context: dict[str, Any]) -> None:
        for worker in self._workers:
            worker.crash(context.get("exception", RuntimeError(context["message"])))

    def _log(self, *args: Any, **kwargs: Any) -> None:
        with suppress(Full):
            self._records.put_nowait(lambda: log.log(*args, **kwargs))

    def _write_log(self) -> None:
        while write := self._records.get():
            with suppress(Exception):
                write()
