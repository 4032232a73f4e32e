"""Tests of code that pushes or handles jobs. With pytest, the fixture `queen_jobs` is a `RecordedJobs`."""

from collections.abc import Iterator
from contextlib import contextmanager

from .. import _intercept
from .._http import parse_url
from ._job import FakeJob, make_job
from ._memory import PushedJob
from ._recorded import RecordedJobs

__all__ = ["FakeJob", "PushedJob", "RecordedJobs", "make_job", "use_broker"]


@contextmanager
def use_broker(url: str) -> Iterator[None]:
    """Send the requests of every `Queen` in the process to this broker, without a login, whatever its settings."""
    previous, _intercept.broker = _intercept.broker, parse_url(url)
    try:
        yield
    finally:
        _intercept.broker = previous
