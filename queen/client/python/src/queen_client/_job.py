"""What a handler sees: the job, and the exceptions that choose its outcome."""

import threading
from base64 import b64decode
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from datetime import datetime
from typing import Any

from ._drivers import execute, execute_async, sqlstate
from ._message import Duration, Encode, milliseconds
from ._results import encode_result

DELAY_MS_MAX = 90 * 24 * 3600 * 1000  # the broker would refuse a whole batch for one longer delay


class Outcome(Exception):
    """The base of the exceptions with which a handler chooses the job's outcome. Let them propagate."""

    status = "failed"
    delay_ms: int | None = None


class DeadLetter(Outcome):
    """Dead-letter the job at once, because a retry cannot help."""

    status = "dlq"


class RetryAfter(Outcome):
    """Fail the job, and retry it after this delay instead of the queue's."""

    def __init__(self, delay: Duration, reason: str = ""):
        super().__init__(delay, reason)  # pickle passes these again
        self.delay_ms = min(milliseconds(delay), DELAY_MS_MAX)

    def __str__(self) -> str:
        return str(self.args[1] or f"retry after {self.delay_ms} ms")


class Snooze(Outcome):
    """Run the job again after a delay, without a failure. This run counts towards the queue's maxDeliveries."""

    status = "retry"

    def __init__(self, delay: Duration):
        super().__init__(delay)
        # Without a delay the job would stay first in its partition, and could shut out all others.
        self.delay_ms = min(max(milliseconds(delay), 1), DELAY_MS_MAX)


class Postpone(Snooze):
    """Like `Snooze`, but this run does not count. So nothing limits how often a job is postponed."""

    status = "postpone"


class LeaseLost(Outcome):
    """The job was canceled, or may already be running at another worker."""

    status = "retry"


class AlreadyCompleted(Outcome):
    """Another attempt of the job has committed."""

    status = "completed"


class InProgress(Outcome):
    """Another attempt has completed the job in a transaction that is still open."""

    status, delay_ms = "postpone", 1000


class Shutdown(Outcome):
    """The delivery does not count. Otherwise a deployment could make a job a dead letter."""

    status = "postpone"


_REFUSALS = {"QJ001": LeaseLost, "QJ002": AlreadyCompleted, "QJ003": InProgress}
# This fails outside a transaction, where the job would be completed apart from its effect.
_REQUIRE_TRANSACTION = "SAVEPOINT queen_complete"


class Job:
    """A job that a handler is running. Its id, key and headers are those of the `Message`."""

    def __init__(self, message: Mapping[str, Any], schema: str, encode: Encode | None = None):
        self.id: str = message.get("transactionId") or _binary(message, "transactionId").decode(
            errors="surrogateescape"
        )
        self.payload: Any = _value(message, "data")
        """The decoded JSON, or `bytes` if the payload is not JSON."""
        self.attempt: int = message["deliveryCount"]
        """The number of this delivery, from 1."""
        self.last_attempt: bool = message.get("lastAttempt", False)
        """Whether a failure of this attempt is final."""
        self.queue: str = message["queue"]
        self.partition: str = message["partition"]
        self.offset: int = message["offset"]
        self.key: str | bytes | None = _value(message, "key")
        self.headers: dict[str, str | bytes | None] = {
            h.get("key") or _binary(h, "key").decode(errors="replace"): _value(h, "value")
            for h in message.get("headers") or ()
        }
        self._created_at: str = message["createdAt"]
        self._place = [message["leaseId"], int(message["partitionId"]), self.offset]
        self._schema, self._encode = schema, encode
        self._interrupted = threading.Event()
        self._watching = False  # the handler can notice an interruption, so it may return early
        self._completing = False  # complete was called, so only the commit of its transaction completes the job

    def __repr__(self) -> str:
        return f"<Job {self.id!r} of queue {self.queue!r}, attempt {self.attempt}>"

    @property
    def created_at(self) -> datetime:
        return datetime.fromisoformat(self._created_at)

    @property
    def interrupted(self) -> threading.Event:
        """Set after a timeout, a lost lease, a cancellation or the shutdown timeout. Return or raise soon then.

        That does not complete the job. An `async` handler is also cancelled.
        """
        self._watching = True
        return self._interrupted

    def complete(self, connection: Any, *, result: Any = None) -> None:
        """Complete the job in the connection's open transaction. Of all its attempts, at most one commits that.

        Raises `LeaseLost`, `AlreadyCompleted` or `InProgress`, which must roll the transaction back.
        If the handler returns and that transaction has not committed, the job fails.
        `result` replaces the handler's return value. One that cannot be stored raises `TypeError` or `ValueError`.
        """
        self._completing = True
        with _refusals():
            execute(connection, _REQUIRE_TRANSACTION)
            execute(connection, *self._completion(result))

    async def complete_async(self, connection: Any, *, result: Any = None) -> None:
        self._completing = True
        with _refusals():
            await execute_async(connection, _REQUIRE_TRANSACTION)
            await execute_async(connection, *self._completion(result))

    def _completion(self, result: Any) -> tuple[str, list[Any]]:
        call = f'SELECT "{self._schema}".complete(CAST(? AS text), CAST(? AS bigint), CAST(? AS bigint)'
        if result is None:
            return call + ")", self._place
        return call + ", CAST(? AS text))", [*self._place, encode_result(result, self._encode).decode()]


@contextmanager
def _refusals() -> Iterator[None]:
    try:
        yield
    except Exception as error:
        state = sqlstate(error)
        if state == "25P01":
            raise RuntimeError("complete needs an open transaction, such as that of transaction.atomic()") from error
        if state in _REFUSALS:
            raise _REFUSALS[state](str(error).partition("\n")[0]) from error
        raise


def _binary(fields: Mapping[str, Any], name: str) -> bytes:
    return b64decode(fields.get(name + "Base64", ""))


def _value(fields: Mapping[str, Any], name: str) -> Any:
    return _binary(fields, name) if name + "Base64" in fields else fields.get(name)
