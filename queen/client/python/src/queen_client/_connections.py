"""Single HTTP exchanges on urllib3's pools. This adds aborts, and tells whether a failed request was sent."""

import os
import socket
import ssl
import time
from contextlib import suppress
from contextvars import ContextVar
from typing import TYPE_CHECKING, Any
from urllib.parse import SplitResult

import urllib3
from urllib3.connection import HTTPConnection, HTTPSConnection
from urllib3.exceptions import HTTPError, ProtocolError, SSLError
from urllib3.util.connection import create_connection

from ._errors import Unreachable

if TYPE_CHECKING:
    from ._http import Request

IDLE_CONNECTIONS_MAX = 128  # for each broker
IDLE_SECONDS_MAX = 60.0  # a NAT or a firewall may drop an older connection silently
ADDRESS_SECONDS_MAX = 2.0  # to connect to an address, if the name has another


class _Exchange:
    """What a connection needs to know of its current request, and what it reports."""

    def __init__(self, request: "Request", failed_at: dict[str, float]):
        self.request, self.failed_at = request, failed_at
        self.address: str | None = None
        self.sent = False


# urllib3 passes no argument of ours from a pool to its connection.
_exchange: ContextVar[_Exchange] = ContextVar("exchange")


class Connections:
    """The kept connections to all brokers. Safe for threads and across a fork. It uses no proxy."""

    def __init__(self, tls: ssl.SSLContext | None):
        self._tls = tls
        self._pools: dict[tuple[int, str], urllib3.HTTPConnectionPool] = {}
        self._failed_at: dict[str, dict[str, float]] = {}  # by origin and address

    def close(self) -> None:
        for key in list(self._pools):
            if key[0] == os.getpid() and (pool := self._pools.pop(key, None)):
                pool.close()

    def exchange(self, url: SplitResult, request: "Request", headers: dict[str, str]) -> urllib3.BaseHTTPResponse:
        """Return the whole response, or raise `Unreachable`. A request without a body is a GET."""
        key = (os.getpid(), where := origin(url))
        pool = self._pools.get(key) or self._pools.setdefault(key, self._new_pool(url))
        exchange = _Exchange(request, self._failed_at.setdefault(where, {}))
        token = _exchange.set(exchange)
        try:
            method, target = "GET" if request.body is None else "POST", url.path + (url.query and "?" + url.query)
            return pool.urlopen(method, target, request.body, headers, redirect=False, timeout=request.timeout)
        except HTTPError as error:
            if not request.unwanted:
                # The other kept connections may be dead too, and each would cost a retry. They close with their pool.
                self._pools.pop(key, None)
                if exchange.address:
                    exchange.failed_at[exchange.address] = time.monotonic()
            cause = _cause(error)
            # With TLS 1.3, the refusal of a client certificate arrives after the request was written.
            sent = exchange.sent and not is_tls_refusal(cause)
            raise Unreachable(f"{where}: {'timed out' if request.aborted else cause}", sent) from cause
        finally:
            request.socket = None
            _exchange.reset(token)

    def _new_pool(self, url: SplitResult) -> urllib3.HTTPConnectionPool:
        host, options = str(url.hostname), dict[str, Any](maxsize=IDLE_CONNECTIONS_MAX, retries=False)
        if url.scheme == "http":
            return _Pool(host, url.port or 80, **options)
        self._tls = self._tls or ssl.create_default_context()
        if not self._tls.check_hostname:  # urllib3 would check it itself
            options["assert_hostname"] = False
        return _TLSPool(host, url.port or 443, ssl_context=self._tls, **options)


class _Connection(HTTPConnection):
    _address: str | None = None
    _used_at = 0.0

    @property
    def is_connected(self) -> bool:
        return time.monotonic() - self._used_at < IDLE_SECONDS_MAX and super().is_connected

    def _new_conn(self) -> socket.socket:
        """Try the name's addresses, those that have failed last. urllib3 would give each the whole timeout."""
        exchange = _exchange.get()
        deadline = time.monotonic() + exchange.request.timeout
        found = socket.getaddrinfo(self._dns_host, self.port, type=socket.SOCK_STREAM)
        flags = socket.NI_NUMERICHOST | socket.NI_NUMERICSERV  # the text keeps the scope of an IPv6 address
        addresses = [socket.getnameinfo(info[4], flags)[0] for info in found]
        addresses.sort(key=lambda address: exchange.failed_at.get(address, 0))
        while True:
            self._address = exchange.address = address = addresses.pop(0)
            left = max(deadline - time.monotonic(), 0.001)
            limit = min(left / (len(addresses) + 1), ADDRESS_SECONDS_MAX) if addresses else left
            try:
                sock = create_connection((address, self.port), limit, socket_options=self.socket_options)
            except OSError:
                if not addresses or exchange.request.aborted:
                    raise
                exchange.failed_at[address] = time.monotonic()
            else:
                sock.settimeout(exchange.request.timeout)
                return sock

    def request(self, *args: Any, **options: Any) -> None:
        exchange = _exchange.get()
        if self.sock is None:
            self.connect()
        exchange.address, exchange.sent, exchange.request.socket = self._address, False, self.sock
        if exchange.request.aborted:
            raise TimeoutError("timed out")
        # A server that refuses a large request responds and hangs up before it has read the body.
        with suppress(ConnectionError, ssl.SSLEOFError, ssl.SSLZeroReturnError):
            super().request(*args, **options)
            exchange.sent = True

    def getresponse(self) -> Any:
        exchange = _exchange.get()
        response = super().getresponse()
        exchange.request.socket = None  # before the pool gets the connection, so that no abort hits the next request
        self._used_at = time.monotonic()
        if exchange.request.aborted or not exchange.sent:
            self.close()
        return response


class _TLSConnection(_Connection, HTTPSConnection):
    pass


class _Pool(urllib3.HTTPConnectionPool):
    ConnectionCls = _Connection


class _TLSPool(urllib3.HTTPSConnectionPool):
    ConnectionCls = _TLSConnection


def origin(url: SplitResult) -> str:
    return f"{url.scheme}://{url.netloc.rpartition('@')[2]}"


def is_tls_refusal(error: BaseException | None) -> bool:
    return isinstance(error, ssl.SSLError) and not isinstance(error, ssl.SSLEOFError | ssl.SSLZeroReturnError)


def _cause(error: BaseException) -> BaseException:
    """Return the error of the socket that urllib3 has wrapped."""
    while isinstance(error, ProtocolError | SSLError) and error.args and isinstance(error.args[-1], BaseException):
        error = error.args[-1]
    return error
