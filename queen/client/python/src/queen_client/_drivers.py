"""Statements on the application's connection, without importing its driver."""

import inspect
import re
import sys
from collections.abc import Sequence
from typing import Any


def execute(connection: Any, sql: str, values: Sequence[Any] = ()) -> bool:
    """Run a statement that has a ? for each value, and report whether it returned a row."""
    connection = _connection_of(connection)
    if _is_async(connection):
        raise TypeError(f"{type(connection).__name__} is asynchronous; await the method that ends in _async")
    if _is_sqlalchemy(connection):
        return _has_row(connection.execute(*_for_sqlalchemy(sql, values)))
    with _new_cursor(connection) as cursor:
        cursor.execute(_for_cursor(cursor, sql), values)
        # In psycopg's pipeline mode, only reading the result waits for the statement and raises its error.
        return sql.startswith("SELECT") and bool(cursor.fetchall())


async def execute_async(connection: Any, sql: str, values: Sequence[Any] = ()) -> bool:
    connection = _connection_of(connection)
    if not _is_async(connection):
        raise TypeError(
            f"{type(connection).__name__} is not an asynchronous connection; call the method without _async"
        )
    if _is_sqlalchemy(connection):
        return _has_row(await connection.execute(*_for_sqlalchemy(sql, values)))
    if hasattr(connection, "fetchrow") and hasattr(connection, "cursor"):  # asyncpg, but not its pool
        return await connection.fetchrow(_numbered(sql, "$"), *values) is not None
    async with _new_cursor(connection) as cursor:
        await cursor.execute(_for_cursor(cursor, sql), values)
        return sql.startswith("SELECT") and bool(await cursor.fetchall())


def sqlstate(error: BaseException | None) -> str | None:
    """Return the SQLSTATE of an error, which SQLAlchemy or Django may have wrapped."""
    while error:
        if state := getattr(error, "sqlstate", None) or getattr(error, "pgcode", None):
            return str(state)
        error = error.__cause__
    return None


def _connection_of(given: Any) -> Any:
    """Return the connection of a cursor. A statement on the cursor itself would replace the rows that it is reading."""
    if not hasattr(given, "fetchone"):
        return given
    return given.db if hasattr(given, "db") else given.connection  # db is Django's wrapper


def _new_cursor(connection: Any) -> Any:
    if not hasattr(connection, "cursor"):
        raise TypeError(f"pass the connection, cursor or session of your transaction, not {type(connection).__name__}")
    if hasattr(connection, "pgconn"):  # psycopg, where the application's row factory may expect its own columns
        return connection.cursor(row_factory=sys.modules["psycopg.rows"].tuple_row)
    return connection.cursor()


def _for_cursor(cursor: Any, sql: str) -> str:
    raw = any("RawCursor" in base.__name__ for base in type(cursor).__mro__)  # of psycopg
    return _numbered(sql, "$") if raw else sql.replace("?", "%s")


def _is_sqlalchemy(connection: Any) -> bool:
    modules = [base.__module__ for base in type(connection).__mro__]
    return any(m.startswith(("sqlalchemy.orm", "sqlalchemy.engine", "sqlalchemy.ext")) for m in modules) and hasattr(
        connection, "execute"
    )


def _is_async(connection: Any) -> bool:
    # The methods of asyncpg's pooled connection are plain wrappers.
    return hasattr(connection, "fetchrow") or inspect.iscoroutinefunction(getattr(connection, "execute", None))


def _for_sqlalchemy(sql: str, values: Sequence[Any]) -> tuple[Any, dict[str, Any]]:
    return sys.modules["sqlalchemy"].text(_numbered(sql, ":p")), {f"p{n}": v for n, v in enumerate(values, 1)}


def _has_row(result: Any) -> bool:
    return bool(result.returns_rows and result.first() is not None)


def _numbered(sql: str, prefix: str) -> str:
    numbers = iter(range(1, len(sql)))
    return re.sub(r"\?", lambda _: f"{prefix}{next(numbers)}", sql)
