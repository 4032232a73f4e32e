"""Turns a caller's messages into what is stored. Pushes over HTTP and in SQL share it, so they take the same types."""

import json
import re
from collections.abc import Iterable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager
from contextvars import Context, copy_context
from dataclasses import dataclass, replace
from hashlib import sha256
from typing import Any
from uuid import uuid4

from ._message import Due, Encode, Id, Message, Outgoing, PushHook, id_text, milliseconds, timestamp, to_json

# A timer's name has up to 1,024 bytes, and no control characters.
_PLAIN = re.compile(r"(?:(?![#/])[ -~]){1,500}")


@dataclass
class Item:
    """A message, checked and encoded."""

    queue: str
    payload: bytes
    id: str | None
    key: bytes | None
    partition: str | None
    headers: dict[str, str | None]
    timer: str | None
    """The name of the timer that pushes it later."""
    when: dict[str, Any]
    """The timer's schedule, in the fields of the HTTP API."""


def timers_of_job(id: str) -> str:
    """Return how the names of an id's delayed jobs begin. The prefix tells the broker to keep the first push."""
    return f"queen-job:{_in_name(id)}/"


def timer_of_job(id: str, partition: str | None = None) -> str:
    """Return the name of a delayed job's timer. The same id in another partition is another job."""
    return timers_of_job(id) + _in_name(partition or "Default")


def _fallback_id(queue: str) -> str:
    """Return a random UUID whose digits tell the broker that the queue's dedupSource takes precedence over it."""
    random, mark = str(uuid4()), sha256(str(queue).encode(errors="replace")).hexdigest()
    return f"{random[:8]}-{mark[:4]}-8{mark[4:7]}{random[18:]}"


def _in_name(text: str) -> str:
    return text if _PLAIN.fullmatch(text) else "#" + sha256(text.encode(errors="surrogateescape")).hexdigest()


class Packer:
    """Yields the items of messages. The caller stores them inside the block, which the push hook surrounds."""

    def __init__(self, encode: Encode | None, hook: PushHook | None):
        self._encode, self._hook = encode, hook

    @contextmanager
    def jobs(self, messages: Iterable[Message]) -> Iterator[list[Item]]:
        listed = list(messages)
        if not all(isinstance(message, Message) for message in listed):
            raise TypeError("push_many takes a Message for each job, as in Message(queue, payload, id=7)")
        with self._hooked(listed, needs_id=True) as items:
            for item, message in zip(items, listed, strict=True):
                if message.delay is not None and (delay := milliseconds(message.delay)):
                    item.timer, item.when = timer_of_job(str(item.id), item.partition), {"delayMs": delay}
            yield items

    @contextmanager
    def timer(self, queue: str, name: Id, payload: Any, fields: Due, retried: bool = True) -> Iterator[Item]:
        rest: dict[str, Any] = dict(fields)
        at, every, cron, time_zone = (rest.pop(field, None) for field in ("at", "every", "cron", "time_zone"))
        message = Message(queue, payload, **rest)
        if [message.delay, at, every, cron].count(None) != 3:
            raise TypeError("pass exactly one of delay, at, every and cron")
        when = {
            "delayMs": None if message.delay is None else milliseconds(message.delay),
            "deliverAt": None if at is None else timestamp(at),
            "every": None if every is None else f"{milliseconds(every)}ms",
            "cron": cron,
            "timeZone": time_zone,
        }
        # A timer that fires once needs an id if it may fire between two attempts of its request.
        with self._hooked([message], needs_id=retried and every is None and cron is None) as [item]:
            yield replace(item, timer=id_text(name, "a timer's name"), when=when)

    @contextmanager
    def _hooked(self, messages: list[Message], needs_id: bool) -> Iterator[list[Item]]:
        with ExitStack() as stack:
            items = []
            for message in messages:
                id = None if message.id is None else id_text(message.id)
                if id is None and needs_id:
                    id = _fallback_id(message.queue)
                if self._hook:
                    message = Outgoing(**vars(message) | {"id": id, "headers": dict(message.headers or {})})
                    # The hooks of a batch are siblings: none sees the context variables, or the span, of another.
                    _enter(stack, self._hook(message), copy_context() if len(messages) > 1 else None)
                items.append(self._item(message, id))
            yield items

    def _item(self, message: Message, id: str | None) -> Item:
        if not isinstance(message.queue, str):
            raise TypeError(f"a queue's name must be a str, not {type(message.queue).__name__}")
        payload, key, partition = message.payload, message.key, message.partition
        return Item(
            queue=message.queue,
            payload=payload if isinstance(payload, bytes) else to_json(payload, self._encode),
            id=id,
            key=key if key is None or isinstance(key, bytes) else id_text(key, "a key").encode(),
            partition=None if partition is None else id_text(partition, "a partition"),
            headers={name: _header(name, value) for name, value in (message.headers or {}).items()},
            timer=None,
            when={},
        )


def _header(name: str, value: Any) -> str | None:
    if value is None or isinstance(value, str):
        return value
    return json.dumps(value) if isinstance(value, bool | float) else id_text(value, f"the header {name!r}")


def _enter(stack: ExitStack, hook: AbstractContextManager[object], context: Context | None) -> None:
    """Enter a hook. It sees the error of the push, but cannot suppress it: the caller would take the job for stored."""

    def call(method: Any, *args: Any) -> None:
        if context is None:
            method(*args)
        else:
            context.run(method, *args)

    call(hook.__enter__)
    stack.push(lambda *error: call(hook.__exit__, *error))
