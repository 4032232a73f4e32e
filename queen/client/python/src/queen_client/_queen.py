"""The client: its settings, and its workers."""

import asyncio
import math
import os
import re
import ssl
from collections.abc import Callable, Sequence
from contextlib import nullcontext
from pathlib import Path
from typing import Any, Literal, Self, TypeVar

from . import _signals
from ._calls import Handler
from ._http import Brokers, Transport
from ._message import Duration, seconds
from ._producer import Producer
from ._run import Run
from ._sql import Outbox
from ._worker import Options

H = TypeVar("H", bound=Handler)

CONCURRENCY_MAX, LEASE_MAX = 10_000, 12 * 3600


class Queen(Producer):
    """A client of one cluster. It connects at its first request, and is safe for threads and across a fork.

    Args:
        urls: The brokers. A failed request is repeated at the next. A string may list several with commas,
            and a URL may have a login. Without this argument the client reads the variables QUEEN_URL, QUEEN_USER,
            QUEEN_PASSWORD, QUEEN_PASSWORD_FILE and QUEEN_CA, and the default is http://127.0.0.1:6632.
        login: A user and a password.
        token: A bearer token, or a function that returns the current one for each request.
        tls: The CAs and the client certificate. With it, every URL uses HTTPS.
        schema: The brokers' --database-schema, for `using` and `Job.complete`.
        timeout: The limit of one request.
        retry_for: How long a push, a timer or a declaration is retried. Keep it below the deduplication window.
    """

    def __init__(
        self,
        urls: str | Sequence[str] | None = None,
        *,
        login: tuple[str, str] | None = None,
        token: str | Callable[[], str] | None = None,
        tls: ssl.SSLContext | None = None,
        schema: str = "queen",
        timeout: Duration = 60,
        retry_for: Duration = 120,
    ):
        if urls is None:
            urls = os.environ.get("QUEEN_URL") or "http://127.0.0.1:6632"
            if not login and (user := os.environ.get("QUEEN_USER")):
                file = os.environ.get("QUEEN_PASSWORD_FILE")
                login = (user, Path(file).read_text().rstrip("\r\n") if file else os.environ.get("QUEEN_PASSWORD", ""))
            if not tls and (ca := os.environ.get("QUEEN_CA")):
                tls = ssl.create_default_context(cafile=ca)
        if not re.fullmatch(r"\w[\w$-]*", schema):
            raise ValueError(f"schema is {schema!r}, but the brokers allow only letters, digits, _, $ and -")
        listed = urls.split(",") if isinstance(urls, str) else urls
        self._transport, self._schema = Transport(listed, login, token, tls), schema
        super().__init__(
            Brokers(self._transport), _seconds("timeout", timeout, 0.001), _seconds("retry_for", retry_for)
        )
        self._workers: list[Options] = []
        self._run: Run | None = None
        self._stop_requested = False

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Close the idle connections."""
        self._transport.close()

    def using(self, connection: Any) -> Outbox:
        """Push and schedule in the application's transaction, on Queen's database.

        The connection may be one of psycopg, psycopg2, asyncpg, Django or SQLAlchemy, or a cursor or a session.
        """
        return Outbox(connection, self._schema)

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
                lease=math.ceil(_seconds("lease", lease, 1, LEASE_MAX)),
                timeout=None if timeout is None else _seconds("timeout", timeout, 0.001),
                shutdown_timeout=_seconds("shutdown_timeout", shutdown_timeout),
                cancel_timeout=_seconds("cancel_timeout", cancel_timeout),
                idle_timeout=None if idle_timeout is None else _seconds("idle_timeout", idle_timeout),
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


def _seconds(name: str, duration: Duration, least: float = 0, most: float = 10 * 365 * 86400) -> float:
    if not least <= seconds(duration, name) <= most:
        raise ValueError(f"{name} is {duration}, must be from {least} to {most} seconds")
    return seconds(duration)
