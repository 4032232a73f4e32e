"""The handlers of a client, and running them."""

import asyncio
import math
from collections.abc import Callable
from contextlib import nullcontext
from functools import cached_property
from typing import Literal, TypeVar

from . import _signals
from ._calls import Handler
from ._client import Client
from ._message import Duration, seconds_within
from ._run import Run
from ._worker import Options

H = TypeVar("H", bound=Handler)

CONCURRENCY_MAX, LEASE_MAX = 10_000, 12 * 3600


class Queen(Client):
    """A client of one cluster, and the handlers of its jobs. The constructor describes the settings."""

    _run: Run | None = None
    _stop_requested = False

    @cached_property
    def _workers(self) -> list[Options]:
        return []

    def worker(
        self,
        queue: str,
        *,
        concurrency: int = 1,
        timeout: Duration | None = None,
        group: str | None = None,
        order: Literal["partition", "key", "none"] | None = None,
        lease: Duration = 30,
        shutdown_timeout: Duration = 30,
        cancel_timeout: Duration = 30,
        idle_timeout: Duration | None = None,
    ) -> Callable[[H], H]:
        """Register a plain or `async` function as the handler of a queue's jobs.

        It completes a job by returning, and fails it by raising. An `Outcome` chooses something else.

        Args:
            concurrency: How many jobs run at once. A plain function runs in that many threads.
            timeout: When a job is interrupted and fails. See `Job.interrupted`.
            group: The consumer group, whose workers share the jobs.
            order: Which jobs of a new group run in sequence. By default the queue decides.
            lease: How long the jobs of a dead worker wait. It does not limit a job, because the worker extends it.
            shutdown_timeout: How long running jobs may go on after a stop, before they are interrupted.
            cancel_timeout: How long an interrupted handler may go on. Its job then fails without it.
            idle_timeout: The worker stops when it has had no job for this long.
        """
        if not isinstance(queue, str) or not queue:
            raise TypeError('name the queue, as in @queen.worker("mail")')
        if not isinstance(concurrency, int) or not 1 <= concurrency <= CONCURRENCY_MAX:
            raise ValueError(f"concurrency is {concurrency!r}, must be a whole number from 1 to {CONCURRENCY_MAX}")

        def register(handler: H) -> H:
            if any((other.queue, other.group) == (queue, group) for other in self._workers):
                raise ValueError(f"queue {queue!r} already has a handler; give this one a queue or a group of its own")
            if self._run:
                raise RuntimeError("the workers are running; register every handler before run")
            options = Options(
                queue=queue,
                handler=handler,
                concurrency=concurrency,
                group=group,
                order=order,
                lease=math.ceil(seconds_within("lease", lease, 1, LEASE_MAX)),
                timeout=None if timeout is None else seconds_within("timeout", timeout, 0.001),
                shutdown_timeout=seconds_within("shutdown_timeout", shutdown_timeout),
                cancel_timeout=seconds_within("cancel_timeout", cancel_timeout),
                idle_timeout=None if idle_timeout is None else seconds_within("idle_timeout", idle_timeout),
                schema=self._schema,
                request_timeout=self._timeout,
            )
            self._workers.append(options)
            return handler

        return register

    def run(self, *, handle_signals: bool = True) -> None:
        """Work until a signal or `stop`. Then return the unstarted jobs, and wait for the others and their acks.

        While no broker is available, the workers log and retry. An error that a retry cannot fix, such as a refused
        login, stops them in the same way and is raised.
        """
        loop = asyncio.new_event_loop()  # asyncio.run would wait for an abandoned handler
        work = self.run_async(handle_signals=handle_signals)
        try:
            loop.run_until_complete(work)
        except RuntimeError as error:
            error.add_note("If an event loop is already running, use: await queen.run_async()")
            raise
        finally:
            work.close()
            loop.close()

    async def run_async(self, *, handle_signals: bool = True) -> None:
        """Like `run`, with the `async` handlers on the current event loop. Cancelling it is an orderly stop too."""
        if not self._workers or self._run:
            raise ValueError("the workers are running" if self._run else "register a handler with @queen.worker first")
        self._run = run = Run(self._workers, self._transport)
        if self._stop_requested:
            run.stop()
        try:
            with _signals.stopping(run.stop) if handle_signals else nullcontext():
                await run.wait()
        finally:
            self._run, self._stop_requested = None, False

    def stop(self) -> None:
        """Make the current or next `run` stop. Safe in any thread, in a handler and in a signal handler."""
        self._stop_requested = True
        if run := self._run:
            run.stop()
