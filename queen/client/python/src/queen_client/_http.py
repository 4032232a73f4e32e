"""Requests to a cluster's brokers: logins, redirects and failover."""

import _socket
import json
import random
import socket
import ssl
from base64 import b64encode
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Any
from urllib.parse import SplitResult, unquote, urljoin, urlsplit

from urllib3 import BaseHTTPResponse

from . import _intercept
from ._connections import Connections, is_tls_refusal, origin
from ._errors import BrokerError, QueenError, Unreachable

REQUESTS_MAX = 10  # of one attempt, with its redirects
# The pause between retries doubles from the first to the second, in seconds.
BACKOFF_MIN, BACKOFF_MAX = 0.025, 2.0


class Request:
    """One attempt of a request below /api/v1/. Another thread may abort it."""

    def __init__(self, path: str, body: bytes | None, timeout: float):
        self.path, self.body, self.timeout = path, body, timeout
        self.aborted = False
        self.unwanted = False  # the abort is no fault of the broker
        self.socket: socket.socket | None = None

    def abort(self, unwanted: bool) -> None:
        """End the request. A response that has already arrived is still delivered."""
        self.unwanted, self.aborted = unwanted, True
        if sock := self.socket:
            # SSLSocket's method would pull the TLS state from under the reader, and gevent's would cancel its read.
            with suppress(OSError, TypeError):  # gevent replaces a closed socket
                _socket.socket.shutdown(getattr(sock, "_sock", sock), socket.SHUT_RDWR)


class Transport:
    """The addresses, the login and the connections. Safe for threads and across a fork."""

    def __init__(
        self,
        urls: Sequence[str],
        login: tuple[str, str] | None,
        token: str | Callable[[], str] | None,
        tls: ssl.SSLContext | None,
    ):
        self.urls = [parse_url(url) for url in urls]
        if not self.urls:
            raise ValueError("urls is empty; list at least one broker, such as http://127.0.0.1:6632")
        if tls:  # a login must not travel in the clear because of a mistyped scheme
            self.urls = [url._replace(scheme="https") for url in self.urls]
        self._login, self._token, self._connections = login, token, Connections(tls)

    def close(self) -> None:
        self._connections.close()

    def send(self, base: SplitResult, request: Request) -> bytes:
        """Return the body of a successful response. A request without a body is a GET."""
        if _intercept.recorder:
            raise RuntimeError("this test records its jobs, so no worker may reach a broker; call queen_jobs.run()")
        base, login = (_intercept.broker, {}) if _intercept.broker else (base, self._authorization(base))
        url = urlsplit(f"{origin(base)}{base.path.rstrip('/')}/api/v1/{request.path}")
        headers = {"Content-Type": "application/json", "User-Agent": "queen-python", **login}
        for _ in range(REQUESTS_MAX):
            response = self._connections.exchange(url, request, headers)
            if response.status < 300:
                return response.data
            location = response.headers.get("Location")
            if response.status >= 400 or not location:
                raise _refusal(url, response)
            try:
                target = parse_url(urljoin(url.geturl(), location))
            except ValueError:
                raise _refusal(url, response) from None
            # The other statuses would turn a write into a GET.
            if response.status not in (307, 308) or not _same_server(url, target):
                break
            url = target
        where = origin(target) + target.path.partition("/api/v1/")[0]
        raise BrokerError(f"{origin(url)} redirects to {where!r}; use that as the broker's URL", response.status)

    def _authorization(self, url: SplitResult) -> dict[str, str]:
        if self._token:
            try:
                token = (self._token() if callable(self._token) else self._token).strip()
            except Exception as error:
                raise Unreachable(f"cannot get a token: {error!r}") from error
            if not (token.isascii() and token.isprintable()):  # the error of http.client would show it
                raise BrokerError("the token has characters that a header cannot carry", 401)
            return {"Authorization": "Bearer " + token}
        user, password = self._login or (unquote(url.username or ""), unquote(url.password or ""))
        return {"Authorization": "Basic " + b64encode(f"{user}:{password}".encode()).decode()} if user else {}


class Brokers:
    """Sends requests to one broker, and moves to the next when that one fails."""

    def __init__(self, transport: Transport):
        self._transport = transport
        self._current = 0
        self._reached = False  # a request has succeeded, so the addresses and the TLS settings are right
        self.count = len(transport.urls)

    def send(self, request: Request, decode: Callable[[bytes], Any] = json.loads) -> Any:
        at = self._current
        url = self._transport.urls[at]
        try:
            body = self._transport.send(url, request)
            try:
                response = decode(body)
            except (ValueError, LookupError, TypeError) as error:
                raise QueenError(f"{origin(url)} does not respond like a Queen broker") from error
        except QueenError as error:
            if not request.unwanted:
                self.failed(error, at)
            raise
        self._reached = True
        return response

    def failed(self, error: QueenError, at: int | None = None) -> None:
        """Move on from a broker, by default the current one, unless the error would be the same at the next."""
        if at in (None, self._current) and self.retriable(error) and not over_quota(error):
            self._current = (self._current + 1) % self.count

    def retriable(self, error: QueenError) -> bool:
        """Report whether the same request may succeed later or at another broker.

        A response that no broker sent, or a refused TLS handshake, is a configuration error at first. After a
        request has succeeded it is an outage, such as a proxy without a backend.
        """
        if isinstance(error, BrokerError):
            if error.status >= 500 or error.status in (408, 429) or error.code == "body_unreadable":
                return True
            return self._reached and not error.code and error.status not in (401, 403, 413)
        return self._reached or (isinstance(error, Unreachable) and not is_tls_refusal(error.__cause__))

    def pause(self, failures: int, error: QueenError) -> float:
        """Return how long to wait after that many failures in a row."""
        limit = min(BACKOFF_MIN * 2.0 ** min(failures - 1, 16), BACKOFF_MAX)
        pause = random.uniform(limit / 2, limit)
        if isinstance(error, BrokerError) and (failures >= self.count or over_quota(error)):
            return max(pause, error.retry_after)
        return pause


def over_quota(error: QueenError) -> bool:
    return isinstance(error, BrokerError) and error.status == 429


def item_results(response: Any, count: int) -> list[Any] | QueenError:
    """Return the results of a push or an ack, or its error. The results may be in the error."""
    results = response.body.get("items") if isinstance(response, BrokerError) else response
    if isinstance(results, list) and len(results) == count and all(isinstance(r, dict) for r in results):
        return results
    return response if isinstance(response, QueenError) else QueenError("the response does not have every result")


def parse_url(url: str) -> SplitResult:
    with suppress(ValueError):
        parts = urlsplit(url.strip())
        plain = (origin(parts) + parts.path).isascii() and " " not in parts.geturl()
        if parts.scheme in ("http", "https") and (parts.hostname or "").encode("idna") and parts.port != 0 and plain:
            return parts
    # The URL is not quoted, because it may hold a password.
    raise ValueError("a broker's URL must look like http://127.0.0.1:6632, with special characters percent-encoded")


def _same_server(url: SplitResult, target: SplitResult) -> bool:
    """Report whether a redirect may take the login and the body along."""
    if url.scheme != target.scheme:
        return url.hostname == target.hostname and target.scheme == "https"
    default = 443 if url.scheme == "https" else 80
    return (url.hostname, url.port or default) == (target.hostname, target.port or default)


def _refusal(url: SplitResult, response: BaseHTTPResponse) -> BrokerError:
    body, wait = response.data, response.headers.get("Retry-After", "")
    retry_after = min(int(wait), 3600) if wait.isdecimal() else 0
    with suppress(ValueError, LookupError, TypeError):
        fields = json.loads(body)
        if isinstance(fields["code"], str):
            return BrokerError(fields["error"], response.status, fields, retry_after)
    message = f"{origin(url)} responded with status {response.status}: {body[:100].decode(errors='replace').strip()!r}"
    return BrokerError(message, response.status, None, retry_after)
