"""The values that a producer takes and returns."""

import json
import math
from collections.abc import Callable, Mapping
from contextlib import AbstractContextManager, suppress
from dataclasses import KW_ONLY, dataclass, field
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from typing import Any, TypedDict
from uuid import UUID

Duration = float | timedelta  # a number is in seconds
Id = str | int | UUID
Encode = Callable[[Any], Any]
PushHook = Callable[["Outgoing"], AbstractContextManager[object]]


class Fields(TypedDict, total=False):
    """The optional fields of a `Message`."""

    id: Id | None
    key: Id | bytes | None
    partition: Id | None
    headers: Mapping[str, str | None] | None
    delay: Duration | None


class Due(Fields, total=False):
    """The fields of a timer that fires once."""

    at: datetime | None


class Schedule(Due, total=False):
    """The fields of any timer."""

    every: Duration | None
    cron: str | None
    time_zone: str | None


@dataclass(frozen=True)
class Message:
    """A job to push. The payload is stored as JSON, unless it is `bytes`."""

    queue: str
    payload: Any
    _: KW_ONLY
    id: Id | None = None
    """The queue stores an id once in its deduplication window. By default it is from dedupSource, or random."""
    key: Id | bytes | None = None
    """In a queue with order=key, the jobs of a key run in sequence."""
    partition: Id | None = None
    headers: Mapping[str, str | None] | None = None
    delay: Duration | None = None
    """The job waits this long as a timer. Until then, another delayed push with its id replaces it."""


@dataclass(frozen=True)
class Outgoing(Message):
    """What a push hook gets: a copy of the message, whose headers it may change."""

    headers: dict[str, str | None] = field(default_factory=dict)


@dataclass(frozen=True)
class Pushed:
    """A stored message. `duplicate` means that its id was already stored, perhaps by a retry of the same call."""

    id: str
    partition: str | None
    """None, like the offset, for a delayed job."""
    offset: int | None
    duplicate: bool


@dataclass(frozen=True)
class JobStatus:
    """A job as one consumer group sees it."""

    queue: str
    id: str
    state: str
    """One of delayed, waiting, running, retrying, held, finished and dead."""
    outcome: str | None = None
    """Why it is finished, such as completed or canceled."""
    result: Any = None
    """What the handler of a completed job has returned."""
    error: str | None = None
    """The last error."""
    attempts: int = 0
    """Its deliveries, until it is finished."""
    failures: int = 0
    next_run_at: datetime | None = None
    """When a delayed or retrying job is due."""
    created_at: datetime | None = None
    partition: str | None = None
    offset: int | None = None
    result_error: str | None = None
    """Why the return value of a completed job could not be stored."""


@dataclass(frozen=True)
class Timer:
    """A pending timer. `status` is "scheduled", "rescheduled" or "unchanged"."""

    status: str
    due_at: datetime


def seconds(duration: Duration, name: str = "a duration") -> float:
    value = duration.total_seconds() if isinstance(duration, timedelta) else duration
    if not isinstance(value, int | float) or not math.isfinite(value):
        raise TypeError(f"{name} must be a number of seconds or a timedelta, not {duration!r}")
    return value


def seconds_within(name: str, duration: Duration, least: float = 0, most: float = 10 * 365 * 86400) -> float:
    if not least <= seconds(duration, name) <= most:
        raise ValueError(f"{name} is {duration}, must be from {least} to {most} seconds")
    return seconds(duration)


def milliseconds(duration: Duration) -> int:
    return math.ceil(max(seconds(duration), 0) * 1000)


def timestamp(at: datetime) -> str:
    if at.utcoffset() is None:
        raise ValueError(f"{at!r} has no time zone; pass an aware datetime")
    return at.isoformat()


def id_text(id: Id, name: str = "an id") -> str:
    # The str of another type, such as a model or bytes, would deduplicate by something that the caller does not expect.
    if not isinstance(id, Id) or isinstance(id, bool):
        raise TypeError(f"{name} must be a str, an int or a UUID, not {type(id).__name__}")
    if isinstance(id, str):
        return str.__str__(id)  # str() would give the name of an Enum's member
    return str(int(id) if isinstance(id, int) else id)


def to_json(value: Any, encode: Encode | None) -> bytes:
    """Encode a payload or a result. Raises `TypeError`, `ValueError`, `RecursionError`, or the error of `encode`."""

    def replace(unknown: Any) -> Any:
        if encode:
            with suppress(TypeError):
                return encode(unknown)
        if isinstance(unknown, UUID | Decimal):
            return str(unknown)
        if isinstance(unknown, date | time):
            return unknown.isoformat()
        raise TypeError(f"JSON has no {type(unknown).__name__}; convert the value, or pass Queen(encode=...)")

    return json.dumps(value, default=replace, ensure_ascii=False, allow_nan=False, separators=(",", ":")).encode()
