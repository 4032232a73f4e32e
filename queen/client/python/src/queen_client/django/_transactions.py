"""The tasks of an open transaction. They are Django's commit callbacks, which a rollback removes."""

from collections.abc import Callable
from dataclasses import dataclass

from django.db.backends.base.base import BaseDatabaseWrapper

from ._records import Result


@dataclass
class _Enqueued:
    result: Result
    committed: Callable[[], object]

    def __call__(self) -> None:
        self.committed()


def on_commit(connection: BaseDatabaseWrapper, result: Result, committed: Callable[[], object]) -> None:
    """Unlike Django's function, this opens no connection."""
    if connection.in_atomic_block:
        connection.on_commit(_Enqueued(result, committed))
    else:
        committed()


def uncommitted(connection: BaseDatabaseWrapper, alias: str) -> list[Result]:
    callbacks = (entry[1] for entry in connection.run_on_commit)
    return [call.result for call in callbacks if isinstance(call, _Enqueued) and call.result.backend == alias]
