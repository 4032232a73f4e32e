"""Messages and timers, and their encoding for HTTP."""

import json
import math
from base64 import b64encode
from collections.abc import Callable, Mapping
from contextlib import AbstractContextManager, suppress
from dataclasses import KW_ONLY, dataclass
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from typing import Any, TypedDict
from uuid import UUID

Duration = float | timedelta  # a number is in seconds
Id = str | int | UUID
Encode = Callable[[Any], Any]
PushHook = Callable[["Message"], AbstractContextManager[object]]


class Fields(TypedDict, total=False):
    """The optional fields of a `Message`."""

    id: Id | None
    key: Id | bytes | None
    partition: str | None
    headers: Mapping[str, str | None] | None


class Due(Fields, total=False):
    """The fields of a timer that fires once."""

    delay: Duration | None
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
    """The queue stores an id once within its deduplication window. By default it is random."""
    key: Id | bytes | None = None
    """In a queue with order=key, the jobs of a key run in sequence."""
    partition: str | None = None
    headers: Mapping[str, str | None] | None = None


@dataclass(frozen=True)
class Pushed:
    """A stored message. `duplicate` means that its id was already stored, perhaps by a retry of the same call."""

    id: str
    partition: str
    offset: int
    duplicate: bool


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


def id_text(id: Id) -> str:
    # The str of another type, such as a model or bytes, would deduplicate by something that the caller does not expect.
    if not isinstance(id, Id) or isinstance(id, bool):
        raise TypeError(f"an id, a key or a timer's name must be a str, an int or a UUID, not {type(id).__name__}")
    return id if isinstance(id, str) else str(id)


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


def payload_bytes(message: Message) -> bytes:
    if isinstance(message.payload, bytes):
        return message.payload
    return to_json(message.payload, None)


def key_bytes(message: Message) -> bytes | None:
    return message.key if message.key is None or isinstance(message.key, bytes) else id_text(message.key).encode()


def encode(message: Message, payload_field: str, **more: Any) -> bytes:
    """Return an item of a push or a timer request. Bytes go in base64, so that none can spoil a batch."""
    key = key_bytes(message)
    item = {
        "queue": message.queue,
        "partition": message.partition,
        payload_field: b64encode(payload_bytes(message)).decode(),
        "keyBase64": None if key is None else b64encode(key).decode(),
        "headers": dict(message.headers) if message.headers else None,
        **more,
    }
    return json.dumps({name: value for name, value in item.items() if value is not None}, ensure_ascii=False).encode()
