"""Threads whose number follows the work that runs."""

import queue
import threading
import time
from collections import deque
from collections.abc import Callable
from typing import Any

from ._events import Events

IDLE_MAX = 10.0  # an unused thread ends after that many seconds
JOIN_TIMEOUT = 1.0

Work = tuple[Callable[[], Any], Callable[[Any], None]]
Inbox = queue.SimpleQueue[Work | None]


class Threads:
    """A pool that belongs to the scheduler thread. It reuses the thread that was idle last, so that the others end.

    ThreadPoolExecutor uses all its threads in turn, never ends one, and keeps the process alive while one hangs.
    """

    def __init__(self, name: str, events: Events, at_exit: Callable[[], None] = lambda: None):
        self._name, self._events, self._at_exit = name, events, at_exit
        self._threads: dict[Inbox, threading.Thread] = {}
        self._idle: deque[tuple[float, Inbox]] = deque()

    def run(self, function: Callable[[], Any], done: Callable[[Any], None]) -> None:
        """Call `function` in a thread. Then `done` gets its result or its exception, in the scheduler thread."""
        if self._idle:
            inbox = self._idle.pop()[1]
        else:
            inbox = queue.SimpleQueue()
            self._threads[inbox] = threading.Thread(target=self._serve, args=[inbox], name=self._name, daemon=True)
            self._threads[inbox].start()
        inbox.put((function, done))

    def end_idle(self, now: float) -> None:
        while self._idle and now - self._idle[0][0] > IDLE_MAX:
            inbox = self._idle.popleft()[1]
            inbox.put(None)
            del self._threads[inbox]

    def close(self) -> None:
        """End each thread after its work. Wait only for the idle ones."""
        for inbox in self._threads:
            inbox.put(None)
        deadline = time.monotonic() + JOIN_TIMEOUT
        for _, inbox in self._idle:
            self._threads[inbox].join(max(deadline - time.monotonic(), 0))

    def _serve(self, inbox: Inbox) -> None:
        while work := inbox.get():
            try:
                result = work[0]()
            except BaseException as error:  # noqa: BLE001
                result = error
            self._events.post(self._finished, inbox, work[1], result)
            del work, result  # they hold the job
        self._at_exit()

    def _finished(self, inbox: Inbox, done: Callable[[Any], None], result: Any) -> None:
        self._idle.append((time.monotonic(), inbox))
        done(result)
