"""The client's settings and connections."""

import os
import re
import ssl
from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager
from pathlib import Path
from typing import Any, Self

from ._http import Brokers, Transport
from ._items import Packer
from ._job import Job
from ._message import Duration, Encode, PushHook, seconds_within
from ._producer import Producer
from ._remote import Remote
from ._sql import Outbox

JobHook = Callable[[Job], AbstractContextManager[object]]


class Client(Producer):
    """The part of `Queen` that has no workers."""

    def __init__(
        self,
        urls: str | Sequence[str] | None = None,
        *,
        login: tuple[str, str] | None = None,
        token: str | Callable[[], str] | None = None,
        tls: ssl.SSLContext | None = None,
        schema: str = "queen",
        timeout: Duration = 60,
        retry_for: Duration = 120,
        encode: Encode | None = None,
        job_hook: JobHook | None = None,
        push_hook: PushHook | None = None,
    ):
        """Create a client. It connects at its first request, and is safe for threads and across a fork.

        Args:
            urls: The brokers. A failed request is repeated at the next. A string may list several with commas,
                and a URL may have a login. Without this argument the client reads QUEEN_URL, QUEEN_USER,
                QUEEN_PASSWORD, QUEEN_PASSWORD_FILE and QUEEN_CA, and the default is http://127.0.0.1:6632.
            login: A user and a password.
            token: A bearer token, or a function that returns the current one for each request.
            tls: The CAs and the client certificate. With it, every URL uses HTTPS.
            schema: The brokers' --database-schema, for `using` and `Job.complete`.
            timeout: The limit of one request.
            retry_for: How long a push, a timer or a declaration is retried. Keep it below the deduplication window.
            encode: Replaces a value that JSON lacks, in a payload or a result, or raises `TypeError`.
                Otherwise a UUID, a Decimal, a datetime, a date and a time become strings.
            job_hook: Returns a context manager for a job. The handler runs inside it, in the same thread or task.
            push_hook: Returns a context manager around the push of a message. It may change the headers.
        """
        if urls is None:
            urls = os.environ.get("QUEEN_URL") or "http://127.0.0.1:6632"
            if not login and (user := os.environ.get("QUEEN_USER")):
                file = os.environ.get("QUEEN_PASSWORD_FILE")
                login = (user, Path(file).read_text().rstrip("\r\n") if file else os.environ.get("QUEEN_PASSWORD", ""))
            if not tls and (ca := os.environ.get("QUEEN_CA")):
                tls = ssl.create_default_context(cafile=ca)
        if not re.fullmatch(r"\w[\w$-]*", schema):
            raise ValueError(f"schema is {schema!r}, but the brokers allow only letters, digits, _, $ and -")
        listed = urls.split(",") if isinstance(urls, str) else urls
        self._transport, self._schema = Transport(listed, login, token, tls), schema
        self._timeout = seconds_within("timeout", timeout, 0.001)
        self._encode, self._job_hook = encode, job_hook
        remote = Remote(Brokers(self._transport), self._timeout, seconds_within("retry_for", retry_for))
        super().__init__(remote, Packer(encode, push_hook))

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Close the idle connections."""
        self._transport.close()

    def using(self, connection: Any) -> Outbox:
        """Push and schedule in the application's transaction, on Queen's database.

        Pass a connection, cursor or session of psycopg, psycopg2, pg8000, asyncpg, Django or SQLAlchemy.
        """
        return Outbox(self, connection, self._schema)
