"""Turns the signals that would kill the process into an orderly stop."""

import ctypes
import os
import signal
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

STOP_SIGNALS = ("SIGTERM", "SIGHUP", "SIGQUIT", "SIGUSR1", "SIGUSR2", "SIGINT")

_replaced: dict[int, tuple[Any, Any, int | None]] = {}  # the earlier handler, ours, and its C function
_getsig: Callable[[int], int | None] | None = None
if hasattr(ctypes, "pythonapi") and hasattr(ctypes.pythonapi, "PyOS_getsig"):  # CPython
    _getsig = ctypes.PYFUNCTYPE(ctypes.c_void_p, ctypes.c_int)(("PyOS_getsig", ctypes.pythonapi))
_forking = threading.local()


@contextmanager
def stopping(stop: Callable[[bool], None]) -> Iterator[None]:
    """Call `stop` at each signal, with True if it repeats an earlier one.

    Signals that the process ignores or handles stay as they are, also if C code such as faulthandler handles them.
    """
    times: list[float] = []

    def handle(number: int, _: object) -> None:
        times.append(time.monotonic())
        # A terminal and a parent process often deliver the same signal.
        stop(times[-1] - times[0] > 1 and signal.Signals(number).name != "SIGHUP")

    numbers, pythons = [], None  # the second is the C function through which Python handles every signal
    for number in [getattr(signal, name) for name in STOP_SIGNALS if hasattr(signal, name)]:
        handler, installed = signal.getsignal(number), _installed(number)
        unhandled = handler == signal.SIG_DFL and not installed
        if unhandled or (handler is signal.default_int_handler and pythons in (None, installed)):
            try:
                signal.signal(number, handle)
            except ValueError:  # only the main thread may
                break
            pythons = _installed(number)
            _replaced[number] = handler, handle, pythons
            numbers.append(number)
    try:
        yield
    finally:
        _restore(numbers)


def _installed(number: int) -> int | None:
    """Return the address of a signal's C handler. The module `signal` does not see one that C code has installed."""
    return _getsig(number) if _getsig else None


def _restore(numbers: list[int]) -> None:
    for number in numbers:
        earlier, ours, pythons = _replaced.pop(number, (None, None, None))
        if ours and signal.getsignal(number) is ours and _installed(number) == pythons:  # nobody has taken it since
            signal.signal(number, earlier)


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
