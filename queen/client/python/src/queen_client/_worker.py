"""One pool of handlers for any number of queues. All its methods run in the scheduler thread."""

import math
import time

from ._acks import Acks
from ._application import Application
from ._client import Client
from ._errors import QueenError
from ._events import Events
from ._handlers import Handlers, running
from ._http import Brokers
from ._leases import PREFETCH_WAIT_MAX
from ._log import Log
from ._plan import SOURCES_MAX
from ._pops import Pops
from ._renewals import Renewals
from ._requests import Requests
from ._slots import Slots
from ._sources import Options, Source


class Worker:
    """Pops jobs, runs them, extends their leases and acknowledges them, until it is stopped."""

    def __init__(self, client: Client, concurrency: int | None, events: Events, application: Application):
        self.client, self.events, self.application, self._concurrency = client, events, application, concurrency
        self.brokers, self.log, self.slots = Brokers(client._transport), Log(), Slots(concurrency)
        self.requests = Requests(self.brokers, events)
        self.acks, self.renewals, self.handlers, self._pops = Acks(self), Renewals(self), Handlers(self), Pops(self)
        self.tick, self.request_timeout = PREFETCH_WAIT_MAX / 4, client._timeout
        self.stopping = False
        self.expects_queues = False  # it goes on while it has none
        self._error: BaseException | None = None  # the reason for an orderly stop
        self._warned_at = -math.inf

    def add(self, queues: list[tuple[Options, int]]) -> None:
        if len(self._pops.plan.sources) + len(queues) > SOURCES_MAX:
            self.fail(QueenError(f"a worker reads at most {SOURCES_MAX} queues; divide them among several processes"))
            return
        for options, level in queues:
            # Queues that arrive one by one are not named by the same pop, so a later one could overtake.
            self._pops.plan.add(Source(options, level, self._concurrency), backlog=self.expects_queues)
            self.tick = min(self.tick, options.lease / 20)
            # Short enough to reach another broker before a lease expires, unless the lease is very short.
            self.request_timeout = min(self.request_timeout, max(options.lease / 3, 5))

    def run(self) -> None:
        """An error in the worker's own code ends this at once. Its leases then expire."""
        plan = self._pops.plan
        with self.log:
            try:
                self.events.after(0, self._every_tick)
                while self.renewals.leases or plan.in_flight or (self._has_queues() and not self.stopping):
                    self.events.run_once()
                    self.handlers.start()
                    if not self.stopping:
                        self._pops.start()
                    self.acks.start()
            finally:
                self.application.threads.close()
                self.requests.threads.close()
        if self._error:
            raise self._error

    def stop(self, hurry: bool = False) -> None:
        """Begin the shutdown. With `hurry`, skip the rest of the shutdown timeout and most of the cancel timeout."""
        begins, self.stopping = not self.stopping, True
        if begins:
            self._pops.abort_polls()
        for source in self._pops.plan.sources:
            if begins:
                timeout = source.options.shutdown_timeout
                self.handlers.return_waiting(source, lambda _: True)
                self.events.after(timeout, self.handlers.shut_down, source, False)
                if jobs := len(running(source)):
                    self.warn(source, "stopping; waiting up to %g s for %d running jobs", timeout, jobs)
            if hurry:
                self.handlers.shut_down(source, True)

    def fail(self, error: BaseException) -> None:
        self._error = self._error or error
        self.stop()

    def request_failed(self, name: str, error: QueenError) -> None:
        if not self.brokers.retriable(error):
            self.fail(error)
        elif time.monotonic() - self._warned_at >= 1:
            self._warned_at = time.monotonic()
            self.log.write("%s failed; retrying: %s", name, error)

    def warn(self, source: Source, message: str, *args: object, error: BaseException | None = None) -> None:
        self.log.write("queue %r: " + message, source.queue, *args, error=error)

    def _has_queues(self) -> bool:
        return self.expects_queues or bool(self._pops.plan.sources)

    def _every_tick(self) -> None:
        now = time.monotonic()
        self.renewals.tick(now)
        self.handlers.tick(now)
        self.application.threads.end_idle(now)
        self.requests.threads.end_idle(now)
        self.events.after(self.tick, self._every_tick)
