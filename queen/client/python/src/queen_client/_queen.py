"""The handlers of a client, and running them."""

import asyncio
import math
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing, contextmanager, nullcontext
from functools import cached_property
from typing import Literal, TypeVar

from . import _signals
from ._calls import Handler
from ._client import Client
from ._message import Duration, seconds_within
from ._run import Run
from ._sources import Options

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
        concurrency: int | None = None,
        timeout: Duration | None = None,
        group: str | None = None,
        order: Literal["partition", "key", "none"] | None = None,
        lease: Duration = 30,
        shutdown_timeout: Duration = 30,
        cancel_timeout: Duration | None = None,
        idle_timeout: Duration | None = None,
    ) -> Callable[[H], H]:
        """Register a plain or `async` function as the handler of a queue's jobs.

        It completes a job by returning its result, and fails it by raising. An `Outcome` chooses something else.

        Args:
            concurrency: How many of its jobs run at once. By default that is the concurrency of `run`, or else 1.
            timeout: When a job is interrupted and fails. See `Job.interrupted`.
            group: The consumer group, whose workers share the jobs.
            order: Which jobs of a new group run in sequence. By default the queue decides.
            lease: How long the jobs of a dead worker wait. It does not limit a job, because the worker extends it.
            shutdown_timeout: How long running jobs may go on after a stop, before they are interrupted.
            cancel_timeout: How long an interrupted handler may go on. Its job then fails without it.
                The default is 30 seconds. But a stop waits only 2, and then returns the job without a failure.
            idle_timeout: The queue leaves the pool when it has had no job for this long. `run` ends with the last.
        """
        if not isinstance(queue, str) or not queue:
            raise TypeError('name the queue, as in @queen.worker("mail")')
        _check_concurrency(concurrency)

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
                cancel_timeout=None if cancel_timeout is None else seconds_within("cancel_timeout", cancel_timeout),
                idle_timeout=None if idle_timeout is None else seconds_within("idle_timeout", idle_timeout),
            )
            self._workers.append(options)
            return handler

        return register

    def run(
        self, *, queues: Sequence[str] | None = None, concurrency: int | None = None, handle_signals: bool = True
    ) -> None:
        """Work until a signal or `stop`. Then return the unstarted jobs, and wait for the others and their acks.

        While no broker is available, the worker logs and retries. An error that a retry cannot fix, such as a refused
        login, stops it in the same way and is raised. Each job gets a copy of the caller's context variables.

        Args:
            queues: The queues to work on. A free handler takes from the first that has a job.
                By default, all queues with a handler take turns.
            concurrency: How many jobs of all queues run at once. By default, only each handler's own limit applies.
        """
        with self._blocking_run(self._select(queues), concurrency, handle_signals) as run:
            run.work()

    async def run_async(
        self, *, queues: Sequence[str] | None = None, concurrency: int | None = None, handle_signals: bool = True
    ) -> None:
        """Like `run`, with the `async` handlers on the current event loop. Cancelling it is an orderly stop too."""
        with self._new_run(self._select(queues), concurrency, handle_signals, asyncio.get_running_loop()) as run:
            await run.work_async()

    def stop(self) -> None:
        """Make the current or next `run` stop. Safe in any thread, in a handler and in a signal handler."""
        self._stop_requested = True
        if run := self._run:
            run.stop()

    def _select(self, queues: Sequence[str] | None) -> list[tuple[Options, int]]:
        """Return the handlers of these queues, each with the position of its queue."""
        if not self._workers:
            raise ValueError("register a handler with @queen.worker first")
        if queues is None:
            return [(options, 0) for options in self._workers]
        if isinstance(queues, str) or not isinstance(queues, Sequence):
            raise TypeError(f'queues is {queues!r}, must be a list in order of priority, such as ["reset", "news"]')
        if not queues:
            raise ValueError("queues is empty; name a queue, or omit it to work on all")
        handled, levels = {options.queue for options in self._workers}, dict[str, int]()
        for queue in queues:
            if queue not in handled:
                raise ValueError(f"queue {queue!r} has no handler; register one with @queen.worker({queue!r})")
            if queue in levels:
                raise ValueError(f"queues has {queue!r} twice; list it once")
            levels[queue] = len(levels)
        return [(options, levels[options.queue]) for options in self._workers if options.queue in levels]

    @contextmanager
    def _blocking_run(self, queues: list[tuple[Options, int]], concurrency: int | None, signals: bool) -> Iterator[Run]:
        if asyncio._get_running_loop():
            raise RuntimeError("an event loop is already running; use: await queen.run_async()")
        # asyncio.run would wait for an abandoned handler.
        with closing(asyncio.new_event_loop()) as loop, self._new_run(queues, concurrency, signals, loop) as run:
            yield run

    @contextmanager
    def _new_run(
        self, queues: list[tuple[Options, int]], concurrency: int | None, signals: bool, loop: asyncio.AbstractEventLoop
    ) -> Iterator[Run]:
        _check_concurrency(concurrency)
        if self._run:
            raise ValueError("the workers are running")
        self._run = run = Run(self, queues, concurrency, loop)
        if self._stop_requested:
            run.stop()
        try:
            with _signals.stopping(run.stop) if signals else nullcontext():
                yield run
        finally:
            self._run, self._stop_requested = None, False


def _check_concurrency(concurrency: int | None) -> None:
    if concurrency is not None and not (isinstance(concurrency, int) and 1 <= concurrency <= CONCURRENCY_MAX):
        raise ValueError(f"concurrency is {concurrency!r}, must be a whole number from 1 to {CONCURRENCY_MAX}")
