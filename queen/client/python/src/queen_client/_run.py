"""One run of a worker, as the application sees it."""

import asyncio
import threading
from concurrent.futures import Future
from contextlib import suppress

from ._application import Application
from ._client import Client
from ._events import Events
from ._sources import Options
from ._worker import Worker

# Python runs a signal's handler in the main thread, and does not wake that if the signal has reached another.
SIGNAL_CHECK_INTERVAL = 0.5


class Run:
    """The worker has a thread of its own, so a handler that blocks does not cost its lease."""

    def __init__(
        self,
        client: Client,
        queues: list[tuple[Options, int]],
        concurrency: int | None,
        loop: asyncio.AbstractEventLoop,
    ):
        """Prepare a run of these handlers. A lower number beside one is a higher priority.

        A run without any waits for `add`.
        """
        self._loop, self._events = loop, Events()
        self._application = Application(self._events, loop)
        self._worker = Worker(client, concurrency, self._events, self._application)
        self._thread = threading.Thread(target=self._work, name="queen-scheduler", daemon=True)
        self._result: Future[None] = Future()
        self._worker.expects_queues = not queues
        self._worker.add(queues)

    def add(self, queues: list[tuple[Options, int]]) -> None:
        """Read more queues. Safe in any thread."""
        self._events.post(self._worker.add, queues)

    def fail(self, error: BaseException) -> None:
        """Stop, and then raise the error. Safe in any thread."""
        self._events.post(self._worker.fail, error)

    def stop(self, hurry: bool = False) -> None:
        """Safe in any thread, and in a signal handler."""
        self._events.post(self._worker.stop, hurry)

    def work(self) -> None:
        """Run the worker. The loop starts only for an async handler.

        Under gevent every thread would see it as running, and Django would refuse the queries of plain handlers.
        """
        try:
            self._thread.start()
            while not self._application.needs_loop.wait(SIGNAL_CHECK_INTERVAL):
                pass
            self._loop.run_until_complete(self._wait())
        finally:
            self.stop(hurry=True)  # after a KeyboardInterrupt, nothing else could reach the worker

    async def work_async(self) -> None:
        self._application.sentinel = sentinel = asyncio.create_task(asyncio.Event().wait())
        try:
            self._thread.start()
            await self._wait()
        finally:
            self.stop(hurry=True)
            sentinel.cancel()

    async def _wait(self) -> None:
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

    def _work(self) -> None:
        try:
            self._worker.run()
        except BaseException as error:  # noqa: BLE001
            self._result.set_exception(error)
        else:
            self._result.set_result(None)
        self._application.needs_loop.set()
