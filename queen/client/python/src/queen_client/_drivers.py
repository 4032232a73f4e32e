"""Statements on the application's connection, with one adapter for each driver. No driver is imported."""

import itertools
import re
import sys
from collections.abc import Awaitable, Callable, Sequence
from contextlib import closing
from dataclasses import dataclass
from typing import Any

Rows = Sequence[Any]

SUPPORTED = (
    "a connection or cursor of psycopg, psycopg2, pg8000 or Django, a connection of asyncpg, "
    "or a Connection, Session or scoped session of SQLAlchemy or SQLModel, or their async forms"
)


@dataclass(frozen=True)
class Adapter:
    """How to run a statement on the objects of some classes. The statement has a ? for each value."""

    driver: str
    classes: str
    """Their names, separated by spaces."""
    run: Callable[[Any, str, Sequence[Any]], Rows | Awaitable[Rows]]
    connection_of: Callable[[Any], Any] = lambda given: given
    """Returns what `run` takes. A statement on a cursor itself would replace the rows that it is reading."""
    is_async: bool = False


def execute(given: Any, sql: str, values: Sequence[Any] = ()) -> bool:
    """Run a statement that has a ? for each value, and report whether it returned a row."""
    adapter, connection = resolve(given, is_async=False)
    return bool(adapter.run(connection, sql, values))


async def execute_async(given: Any, sql: str, values: Sequence[Any] = ()) -> bool:
    adapter, connection = resolve(given, is_async=True)
    rows: Any = adapter.run(connection, sql, values)
    return bool(await rows)


def resolve(given: Any, is_async: bool) -> tuple[Adapter, Any]:
    """Return the adapter of an application's object, and the connection behind the object."""
    adapter = adapter_of(given)
    if adapter.is_async and not is_async:
        raise TypeError(f"{type(given).__name__} is asynchronous; await the method that ends in _async")
    if is_async and not adapter.is_async:
        raise TypeError(f"{type(given).__name__} is not an asynchronous connection; call the method without _async")
    return adapter, adapter.connection_of(given)


def adapter_of(given: Any) -> Adapter:
    for adapter in _ADAPTERS:
        if _is_instance(given, adapter.classes):
            return adapter
    name = type(given).__name__
    if _is_instance(given, _POOLS):
        raise TypeError(
            f"pass the connection of your transaction, not {name}: a write on another connection "
            f"would outlast your rollback. Queen takes {SUPPORTED}"
        )
    raise TypeError(f"pass {SUPPORTED}, not {name}")


def sqlstate(error: BaseException | None) -> str | None:
    """Return the SQLSTATE of an error, which SQLAlchemy or Django may have wrapped."""
    while error:
        if _is_instance(error, "psycopg.Error asyncpg.PostgresError"):
            return getattr(error, "sqlstate", None)
        if _is_instance(error, "psycopg2.Error"):
            return getattr(error, "pgcode", None)
        if _is_instance(error, "pg8000.exceptions.Error") and error.args and isinstance(error.args[0], dict):
            return error.args[0].get("C")
        error = error.__cause__
    return None


def _is_instance(given: Any, classes: str) -> bool:
    """An object cannot be of a class whose module nobody has imported."""
    for name in classes.split():
        module, _, attribute = name.rpartition(".")
        known = getattr(sys.modules.get(module), attribute, None)
        if isinstance(known, type) and isinstance(given, known):
            return True
    return False


def _numbered(sql: str, prefix: str) -> str:
    numbers = itertools.count(1)
    return re.sub(r"\?", lambda _: f"{prefix}{next(numbers)}", sql)


def _named(sql: str, values: Sequence[Any]) -> tuple[str, dict[str, Any]]:
    return _numbered(sql, ":p"), {f"p{n}": value for n, value in enumerate(values, 1)}


def _has_rows(sql: str) -> bool:
    return sql.startswith("SELECT")


def _dbapi(connection: Any, sql: str, values: Sequence[Any]) -> Rows:
    with closing(connection.cursor()) as cursor:
        cursor.execute(sql.replace("?", "%s"), values)
        return cursor.fetchall() if _has_rows(sql) else ()


def _psycopg_cursor(connection: Any, sql: str) -> tuple[Any, str]:
    # The application's row factory may expect its own columns.
    cursor = connection.cursor(row_factory=sys.modules["psycopg.rows"].tuple_row)
    raw = _is_instance(cursor, "psycopg.RawCursor psycopg.AsyncRawCursor")
    return cursor, _numbered(sql, "$") if raw else sql.replace("?", "%s")


def _psycopg(connection: Any, sql: str, values: Sequence[Any]) -> Rows:
    cursor, query = _psycopg_cursor(connection, sql)
    with cursor:
        cursor.execute(query, values)
        # In pipeline mode, only reading the result waits for the statement and raises its error.
        return cursor.fetchall() if _has_rows(sql) else ()


async def _psycopg_async(connection: Any, sql: str, values: Sequence[Any]) -> Rows:
    cursor, query = _psycopg_cursor(connection, sql)
    async with cursor:
        await cursor.execute(query, values)
        return await cursor.fetchall() if _has_rows(sql) else ()


def _pg8000_native(connection: Any, sql: str, values: Sequence[Any]) -> Rows:
    query, named = _named(sql, values)
    return connection.run(query, **named) or ()


def _asyncpg(connection: Any, sql: str, values: Sequence[Any]) -> Any:
    return connection.fetch(_numbered(sql, "$"), *values)


def _sqlalchemy(given: Any, sql: str, values: Sequence[Any]) -> Rows:
    query, named = _named(sql, values)
    result = sqlalchemy_connection(given).execute(sys.modules["sqlalchemy"].text(query), named)
    return result.all() if result.returns_rows else ()


def _sqlalchemy_async(given: Any, sql: str, values: Sequence[Any]) -> Any:
    return given.run_sync(_sqlalchemy, sql, values)


def sqlalchemy_connection(given: Any) -> Any:
    """Return a Connection, or the one on which a Session's transaction writes."""
    if not _is_instance(given, "sqlalchemy.orm.Session"):
        return given
    # A get_bind that routes reads to a replica knows a write by its statement, or by the flag of a flush.
    sqlalchemy, flushing, given._flushing = sys.modules["sqlalchemy"], given._flushing, True
    try:
        return given.connection(bind_arguments={"clause": sqlalchemy.update(sqlalchemy.table("queen"))})
    except sys.modules["sqlalchemy.exc"].UnboundExecutionError as error:
        engines = set((getattr(given, "binds", None) or getattr(given, "_Session__binds", {})).values())  # 2.1, 2.0
        if len(engines) != 1:
            raise TypeError(
                f"the session has {len(engines)} databases; pass the connection of the one that has Queen's schema, "
                'as in session.connection(bind_arguments={"mapper": Order})'
            ) from error
        return given.connection(bind_arguments={"bind": engines.pop()})
    finally:
        given._flushing = flushing


_ADAPTERS = (
    Adapter(
        "django", "django.utils.connection.ConnectionProxy django.db.backends.base.base.BaseDatabaseWrapper", _dbapi
    ),
    Adapter("django", "django.db.backends.utils.CursorWrapper", _dbapi, lambda cursor: cursor.db),
    Adapter("psycopg", "psycopg.Connection", _psycopg),
    Adapter("psycopg", "psycopg.Cursor", _psycopg, lambda cursor: cursor.connection),
    Adapter("psycopg", "psycopg.AsyncConnection", _psycopg_async, is_async=True),
    Adapter("psycopg", "psycopg.AsyncCursor", _psycopg_async, lambda cursor: cursor.connection, is_async=True),
    Adapter("psycopg2", "psycopg2.extensions.connection", _dbapi),
    Adapter("psycopg2", "psycopg2.extensions.cursor", _dbapi, lambda cursor: cursor.connection),
    Adapter("pg8000", "pg8000.dbapi.Connection pg8000.legacy.Connection", _dbapi),
    # The public attribute for a cursor's connection raises a warning.
    Adapter("pg8000", "pg8000.dbapi.Cursor pg8000.legacy.Cursor", _dbapi, lambda cursor: cursor._c),
    Adapter("pg8000", "pg8000.native.Connection", _pg8000_native),
    Adapter("asyncpg", "asyncpg.Connection", _asyncpg, is_async=True),
    Adapter("sqlalchemy", "sqlalchemy.engine.Connection sqlalchemy.orm.Session", _sqlalchemy),
    Adapter("sqlalchemy", "sqlalchemy.orm.scoped_session", _sqlalchemy, lambda scoped: scoped()),
    Adapter(
        "sqlalchemy",
        "sqlalchemy.ext.asyncio.AsyncConnection sqlalchemy.ext.asyncio.AsyncSession",
        _sqlalchemy_async,
        is_async=True,
    ),
    Adapter(
        "sqlalchemy",
        "sqlalchemy.ext.asyncio.async_scoped_session",
        _sqlalchemy_async,
        lambda scoped: scoped(),
        is_async=True,
    ),
)

_POOLS = (
    "psycopg_pool.ConnectionPool psycopg_pool.AsyncConnectionPool psycopg2.pool.AbstractConnectionPool asyncpg.Pool "
    "sqlalchemy.engine.Engine sqlalchemy.ext.asyncio.AsyncEngine sqlalchemy.pool.Pool "
    "sqlalchemy.orm.sessionmaker sqlalchemy.ext.asyncio.async_sessionmaker"
)
