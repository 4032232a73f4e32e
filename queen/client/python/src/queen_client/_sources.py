"""The queues that a worker reads."""

import inspect
import math
import time
from collections import deque
from dataclasses import dataclass

from ._calls import Handler
from ._leases import Lane, Lease
from ._sizes import Sizes

DEFAULT_GROUP = "__QUEUE_MODE__"


@dataclass(frozen=True)
class Options:
    """The arguments of `Queen.worker`, with durations in seconds."""

    queue: str
    handler: Handler
    concurrency: int | None
    group: str | None
    order: str | None
    lease: int
    timeout: float | None
    shutdown_timeout: float
    cancel_timeout: float | None
    idle_timeout: float | None


class Source:
    """One queue and group in the pool. A lower level has priority, and the sources of a level take turns."""

    def __init__(self, options: Options, level: int, pool: int | None):
        self.options, self.level = options, level
        self.queue, self.group = options.queue, options.group or DEFAULT_GROUP
        self.is_async = inspect.iscoroutinefunction(options.handler)
        self.cap = min(options.concurrency or pool or 1, pool or options.concurrency or 1)
        self.sizes = Sizes(self.cap)

        self.leases: set[Lease] = set()
        self.waiting: deque[Lane] = deque()
        self.running = 0  # the handlers that its lanes occupy, including the abandoned ones
        self.abandoned = 0
        self.active_at = time.monotonic()

        self.fresh = True  # no pop has reported on it yet
        self.missing = False
        self.overdue = False  # its shutdown timeout has passed
        self.broker_warning = ""  # the last one that was logged
        self.result_warned = False
        self.check_order_at = math.inf if self.cap == 1 or options.order else 0.0

    @property
    def free(self) -> int:
        """The handlers below its cap for which it has no job. Prefetch makes this negative."""
        return self.cap - self.running - len(self.waiting)
