"""Marks in an application's transaction, which tell later whether a write at that point was rolled back.

They need no table of Queen's. Django and SQLAlchemy report their transactions, so they may use any database.
With a plain driver, a second connection asks PostgreSQL, because the first may be closed or asynchronous.
"""

import asyncio
import sys
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from typing import Any, Literal
from uuid import uuid4
from weakref import WeakKeyDictionary

from .._drivers import Adapter, adapter_of, resolve, sqlalchemy_connection

State = Literal["in progress", "committed", "aborted"]  # as in pg_xact_status
Mark = Callable[[], State]


def committed() -> State:
    return "committed"


def mark(given: Any) -> Mark:
    adapter, connection = resolve(given, is_async=False)
    if adapter.driver == "django":
        return _mark_django(connection)
    if adapter.driver == "sqlalchemy":
        return _mark_sqlalchemy(connection)
    rows = [adapter.run(connection, *statement) for statement in _statements()]
    return _ServerMark(adapter, connection, rows[-1])


async def mark_async(given: Any) -> Mark:
    adapter, connection = resolve(given, is_async=True)
    if adapter.driver == "sqlalchemy":
        made: Mark = await connection.run_sync(_mark_sqlalchemy)
        return made
    run: Any = adapter.run
    rows = [await run(connection, *statement) for statement in _statements()]
    return _ServerMark(adapter, connection, rows[-1])


def _mark_django(given: Any) -> Mark:
    db = sys.modules["django.db"]
    connection = db.connections[given.alias] if given is db.connection else given  # the proxy depends on the thread
    if not connection.in_atomic_block and not connection.get_autocommit():
        return mark(connection.connection)
    called = []

    def queen_mark() -> None:
        called.append(True)

    def state() -> State:  # a rollback discards the callback, also one to a savepoint
        pending = any(entry[1] is queen_mark for entry in connection.run_on_commit)
        return "committed" if called else "in progress" if pending else "aborted"

    connection.on_commit(queen_mark)
    return state


class _SQLAlchemyMark:
    def __init__(self) -> None:
        self._state: State = "in progress"
        self._depth = 0  # the open savepoints that began after the mark

    def __call__(self) -> State:
        return self._state

    def follow(self, event: str) -> None:
        if event == "savepoint":
            self._depth += 1
        elif event.endswith("_savepoint") and self._depth:
            self._depth -= 1
        elif event != "release_savepoint":
            self._state = "committed" if event == "commit" else "aborted"


_open_marks: WeakKeyDictionary[Any, list[_SQLAlchemyMark]] = WeakKeyDictionary()


def _mark_sqlalchemy(given: Any) -> Mark:
    connection = sqlalchemy_connection(given)
    if getattr(connection.connection.dbapi_connection, "autocommit", False) is True:
        return committed
    if not connection.in_transaction():
        connection.begin()  # as a statement would
    if connection not in _open_marks:
        _open_marks[connection] = []
        for event in ("commit", "rollback", "savepoint", "release_savepoint", "rollback_savepoint"):
            sys.modules["sqlalchemy.event"].listen(connection, event, _listener(event))
    _open_marks[connection].append(made := _SQLAlchemyMark())
    return made


def _listener(event: str) -> Callable[..., None]:
    def notify(connection: Any, *_: Any) -> None:
        marks = _open_marks[connection]
        for each in marks:
            each.follow(event)
        marks[:] = [each for each in marks if each() == "in progress"]

    return notify


def _statements() -> list[tuple[str, Sequence[Any]]]:
    """Insert a row. Its xmin is the current subtransaction, which no function of PostgreSQL returns."""
    name = [str(uuid4())]
    found = "concat_ws(' ', xmin, pg_snapshot_xmax(pg_current_snapshot()), current_database()) AS mark"
    return [
        ("CREATE TEMPORARY TABLE IF NOT EXISTS queen_marks (name text)", ()),
        ("INSERT INTO pg_temp.queen_marks VALUES (CAST(? AS text))", name),
        (f"SELECT {found} FROM pg_temp.queen_marks WHERE name = CAST(? AS text)", name),
    ]


class _ServerMark:
    def __init__(self, adapter: Adapter, connection: Any, rows: Any):
        [row] = rows
        short, recent, database = (row["mark"] if isinstance(row, dict) else row[0]).split(" ", 2)
        transaction = int(recent) + (int(short) - int(recent) + 2**31) % 2**32 - 2**31  # xmin lacks the epoch
        self._sql = f"SELECT pg_xact_status('{transaction}')"
        self._ask, self._is_closed = _OBSERVERS[adapter.driver](connection, database)
        self._state: State = "in progress"

    def __call__(self) -> State:
        if self._state == "in progress":
            closed, self._state = self._is_closed(), self._ask(self._sql)
            if closed and self._state == "in progress":  # the server has not noticed yet
                self._state = "aborted"
        return self._state


# An observer runs a query on a new connection like the application's, and tells whether that one is closed.
Observer = tuple[Callable[[str], Any], Callable[[], bool]]


def _asking(connect: Callable[[], Any]) -> Callable[[str], Any]:
    def ask(sql: str) -> Any:
        with closing(connect()) as connection:
            rows: Any = adapter_of(connection).run(connection, sql, ())
            return rows[0][0]

    return ask


def _observe_psycopg(connection: Any, database: str) -> Observer:
    dsn, password = connection.info.dsn, connection.info.password
    return _asking(lambda: sys.modules["psycopg"].connect(dsn, password=password)), lambda: bool(connection.closed)


def _observe_psycopg2(connection: Any, database: str) -> Observer:
    settings = connection.info.dsn_parameters | {"password": connection.info.password}
    return _asking(lambda: sys.modules["psycopg2"].connect(**settings)), lambda: bool(connection.closed)


def _observe_pg8000(connection: Any, database: str) -> Observer:
    peer = connection._usock.getpeername()
    settings: dict[str, Any] = {"unix_sock": peer} if isinstance(peer, str) else {"host": peer[0], "port": peer[1]}
    settings |= {"user": connection.user, "password": connection.password, "database": database}
    return _asking(lambda: sys.modules["pg8000"].connect(**settings)), lambda: connection._sock is None


def _observe_asyncpg(given: Any, database: str) -> Observer:
    connection = getattr(given, "_con", given)  # a pool's proxy ends with its block
    peer, login = connection._addr, connection._params
    host, port = peer.rsplit("/.s.PGSQL.", 1) if isinstance(peer, str) else peer
    settings = {"host": host, "port": int(port), "user": login.user, "password": login.password, "database": database}

    async def fetch(sql: str) -> Any:
        other = await sys.modules["asyncpg"].connect(**settings)
        try:
            return await other.fetchval(sql)
        finally:
            await other.close()

    def ask(sql: str) -> Any:
        with ThreadPoolExecutor(1) as thread:  # this thread may have a running event loop
            return thread.submit(asyncio.run, fetch(sql)).result()

    return ask, connection.is_closed


_OBSERVERS = {
    "psycopg": _observe_psycopg,
    "psycopg2": _observe_psycopg2,
    "pg8000": _observe_pg8000,
    "asyncpg": _observe_asyncpg,
}
