"""A worker's log, which has a thread of its own. So a slow or blocked log handler delays no lease."""

import logging
import queue
import threading
from collections.abc import Callable
from contextlib import suppress

logger = logging.getLogger("queen")

BACKLOG_MAX, FLUSH_TIMEOUT = 2000, 5.0


class Log:
    def __init__(self) -> None:
        self._records: queue.Queue[Callable[[], None] | None] = queue.Queue(BACKLOG_MAX)
        self._writer = threading.Thread(target=self._write_all, name="queen-log", daemon=True)

    def __enter__(self) -> None:
        self._writer.start()

    def __exit__(self, *_: object) -> None:
        with suppress(queue.Full):
            self._records.put(None, timeout=FLUSH_TIMEOUT)
            self._writer.join(FLUSH_TIMEOUT)

    def write(self, message: str, *args: object, error: BaseException | None = None) -> None:
        """Log a warning, or an error with its traceback. A record that does not fit is dropped."""
        level = logging.WARNING if error is None else logging.ERROR
        with suppress(queue.Full):
            self._records.put_nowait(lambda: logger.log(level, message, *args, exc_info=error))

    def _write_all(self) -> None:
        while write := self._records.get():
            with suppress(Exception):
                write()
