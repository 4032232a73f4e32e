"""The events and timers of the scheduler thread, which owns all state of a worker. So that state has no locks."""

import heapq
import queue
import time
from collections.abc import Callable
from itertools import count
from typing import Any

TIMERS_SWEEP_MIN = 256


class Timer:
    __slots__ = ("call",)

    def __init__(self, call: tuple[Callable[..., object], tuple[Any, ...]]):
        self.call: tuple[Callable[..., object], tuple[Any, ...]] | None = call

    def cancel(self) -> None:
        self.call = None


class Events:
    """It uses no asyncio, because gevent's threads are greenlets, and all of those share one running loop."""

    def __init__(self) -> None:
        self._posted: queue.SimpleQueue[tuple[Callable[..., object], tuple[Any, ...]]] = queue.SimpleQueue()
        self._timers: list[tuple[float, int, Timer]] = []
        self._numbers, self._sweep_at = count(), TIMERS_SWEEP_MIN

    def post(self, function: Callable[..., object], *args: Any) -> None:
        """Call a function in the scheduler thread. Safe in any thread, and in a signal handler."""
        self._posted.put((function, args))

    def after(self, delay: float, function: Callable[..., object], *args: Any) -> Timer:
        if len(self._timers) >= self._sweep_at:  # most timeouts are canceled long before they are due
            self._timers = sorted(entry for entry in self._timers if entry[2].call)
            self._sweep_at = 2 * len(self._timers) + TIMERS_SWEEP_MIN
        timer = Timer((function, args))
        heapq.heappush(self._timers, (time.monotonic() + delay, next(self._numbers), timer))
        return timer

    def wake_after(self, delay: float) -> float:
        """End a wait after the delay, and return that time."""
        at = time.monotonic() + delay
        self.after(delay, lambda: None)
        return at

    def run_once(self) -> None:
        """Wait for an event or a timer, and then run all that are due. There must be a timer."""
        try:
            function, args = self._posted.get(timeout=max(self._timers[0][0] - time.monotonic(), 0))
        except queue.Empty:
            pass
        else:
            function(*args)
            for _ in range(self._posted.qsize()):
                function, args = self._posted.get()
                function(*args)
        now = time.monotonic()
        while self._timers and self._timers[0][0] <= now:
            if call := heapq.heappop(self._timers)[2].call:
                call[0](*call[1])
