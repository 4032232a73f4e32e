"""Turns the signals that would kill the process into an orderly stop."""

import os
import signal
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

STOP_SIGNALS = ("SIGTERM", "SIGINT", "SIGHUP", "SIGQUIT", "SIGUSR1", "SIGUSR2")

_replaced: dict[int, Any] = {}  # the earlier handlers
_forking = threading.local()


@contextmanager
def stopping(stop: Callable[[bool], None]) -> Iterator[None]:
    """Call `stop` at each signal, with True if it repeats an earlier one.

    Signals that the process ignores or handles stay as they are.
    """
    times: list[float] = []

    def handle(number: int, _: object) -> None:
        times.append(time.monotonic())
        # A terminal and a parent process often deliver the same signal.
        stop(times[-1] - times[0] > 1 and signal.Signals(number).name != "SIGHUP")

    numbers = [getattr(signal, name) for name in STOP_SIGNALS if hasattr(signal, name)]
    numbers = [n for n in numbers if signal.getsignal(n) in (signal.SIG_DFL, signal.default_int_handler)]
    if threading.current_thread() is not threading.main_thread():
        numbers = []
    _replaced.update((number, signal.signal(number, handle)) for number in numbers)
    try:
        yield
    finally:
        _restore(numbers)


def _restore(numbers: list[int]) -> None:
    for number in numbers:
        if number in _replaced:
            signal.signal(number, _replaced.pop(number))


# A child of a handler must die of SIGTERM, or multiprocessing would wait for it for ever. Python drops a signal that
# arrives before the child has its handlers back, so the signals are blocked until then.


def _before_fork() -> None:
    _forking.mask = signal.pthread_sigmask(signal.SIG_BLOCK, list(_replaced))


def _after_fork(in_child: bool = False) -> None:
    if in_child:
        _restore(list(_replaced))
    signal.pthread_sigmask(signal.SIG_SETMASK, _forking.mask)


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_before_fork, after_in_parent=_after_fork, after_in_child=lambda: _after_fork(True))
