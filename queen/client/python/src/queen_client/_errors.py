"""The errors of requests to a broker."""

from collections.abc import Mapping, Sequence
from typing import Any

from ._message import Pushed

# An item of a push or an ack has a code, but no HTTP status. Other codes stand for 400.
_ITEM_CODES = {
    401: ("unauthorized",),
    403: ("forbidden",),
    404: ("unknown_queue", "unresolvable"),
    409: ("lease_lost", "policy"),
    413: ("message_too_large",),
    429: ("quota_exceeded",),
    500: ("internal", "schema_damaged"),
    503: ("outcome_unknown", "unavailable", "storage_full", "timed_out", "overloaded", "closing", "not_coordinator"),
}


class QueenError(Exception):
    """A request has failed."""


class BrokerError(QueenError):
    """A broker, or a proxy before it, has refused a request.

    `code` is stable, unlike the message. It is empty if the response did not come from a broker.
    """

    def __init__(self, message: str, status: int = 0, body: Mapping[str, Any] | None = None, retry_after: int = 0):
        super().__init__(message)
        self.status, self.body, self.retry_after = status, body or {}, retry_after
        self.code: str = self.body.get("code", "")


class Unreachable(QueenError):
    """No response has arrived. A producer raises this only if no attempt was sent."""

    def __init__(self, message: str, sent: bool = False):
        super().__init__(message)
        self.sent = sent


class OutcomeUnknown(QueenError):
    """The request may have taken effect. Repeat it, with this `id` if it has one."""

    def __init__(self, message: str, id: str | None = None):
        super().__init__(message)
        self.id = id


class BatchError(QueenError):
    """Some messages of `push_many` have failed. `results` has a result or an error for each message."""

    def __init__(self, message: str, results: Sequence[Pushed | QueenError] = ()):
        super().__init__(message)
        self.results = results


def item_error(result: Mapping[str, Any]) -> BrokerError:
    """Return the error of one item of a push or an ack."""
    message = result.get("error", "").removeprefix(f"items[{result.get('index')}]").lstrip(".: ")
    status = next((status for status, codes in _ITEM_CODES.items() if result.get("code") in codes), 400)
    return BrokerError(message, status, result)


def may_have_applied(error: QueenError) -> bool:
    if isinstance(error, BrokerError):
        return error.status >= 500 and error.code != "storage_full"
    return not isinstance(error, Unreachable) or error.sent
