"""A worker's requests. Each blocks a thread, and its response arrives in the scheduler thread."""

import json
from collections.abc import Callable
from typing import Any

from ._errors import BrokerError, QueenError, Unreachable
from ._events import Events
from ._http import Brokers, Request
from ._threads import Threads

ABORT_WAIT = 0.5


class Requests:
    def __init__(self, brokers: Brokers, events: Events):
        self._brokers, self._events = brokers, events
        self.threads = Threads("queen-request", events)

    def send(
        self,
        path: str,
        body: bytes | None,
        timeout: float,
        done: Callable[[Any], None],
        decode: Callable[[bytes], Any] = json.loads,
    ) -> Callable[[], None]:
        """Call `done` once, with the response or a QueenError. Return a function that aborts the request."""
        request, ended = Request(path, body, timeout), False

        def end(result: Any) -> None:
            nonlocal ended
            if ended:
                return
            ended = True
            timer.cancel()
            if isinstance(result, BaseException) and not isinstance(result, QueenError):
                result = BrokerError(f"cannot send a request: {result!r}", 400, {"code": "invalid_request"})
            done(result)

        def abort(unwanted: bool = True) -> None:
            request.abort(unwanted)
            # The thread can still deliver a response that has arrived. But nothing interrupts it while it connects.
            self._events.after(ABORT_WAIT, end, Unreachable("timed out", True))

        timer = self._events.after(timeout, abort, False)
        self.threads.run(lambda: self._brokers.send(request, decode), end)
        return abort
