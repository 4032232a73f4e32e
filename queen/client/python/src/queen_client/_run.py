"""One run of a client's workers: their thread, their log and the process's signals."""

import asyncio
import logging
import os
import signal
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Future
from contextlib import contextmanager, suppress
from queue import Full, Queue
from typing import Any

from ._calls import call_soon
from ._http import Brokers, Transport
from ._worker import Options, Worker

log = logging.getLogger("queen")

STOP_SIGNALS = ("SIGTERM", "SIGINT", "SIGHUP", "SIGQUIT", "SIGUSR1", "SIGUSR2")
LOG_BACKLOG_MAX, LOG_FLUSH_TIMEOUT = 2000, 5.0


class Run:
    """The workers have a thread and an event loop of their own, so a handler that blocks does not cost its lease."""

    def __init__(self, options: Sequence[Options], transport: Transport):
        self._loop, application = asyncio.new_event_loop(), asyncio.get_running_loop()
        # A slow or blocked log handler must not delay the workers either. Records that do not fit are dropped.
        self._records: Queue[Callable[[], None] | None] = Queue(LOG_BACKLOG_MAX)
        self._workers = [Worker(o, Brokers(transport), application, self._log) for o in options]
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
            await asyncio.shield(result)
            raise
        finally:
            self.stop(hurry=True)  # after a KeyboardInterrupt, nothing else could reach the workers

    @contextmanager
    def stopped_by_signals(self) -> Iterator[None]:
        """Handle the signals that would kill the process. Those that it ignores or handles stay as they are."""
        previous: dict[int, Any] = {}
        first_at: list[float] = []
        pid = os.getpid()

        def handle(number: int, _: object) -> None:
            if os.getpid() != pid:  # a handler has forked, as multiprocessing does
                signal.signal(number, previous[number])
                signal.raise_signal(number)
                return
            first_at.append(time.monotonic())
            call_soon(self._loop, self._log, logging.INFO, "stopping after %s", signal.Signals(number).name)
            # A terminal and a parent process often deliver the same signal.
            self.stop(hurry=time.monotonic() - first_at[0] > 1 and signal.Signals(number).name != "SIGHUP")

        if threading.current_thread() is threading.main_thread():
            for number in filter(None, (getattr(signal, name, None) for name in STOP_SIGNALS)):
                if signal.getsignal(number) in (signal.SIG_DFL, signal.default_int_handler):
                    previous[number] = signal.signal(number, handle)
        try:
            yield
        finally:
            for number, handler in previous.items():
                signal.signal(number, handler)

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
