"""What is stored of a task: its payload, the job's result and the job's error. Older forms must stay readable."""

import copy
import re
from contextlib import suppress
from datetime import datetime
from typing import Any, TypeAlias, TypeVar

from django.conf import settings
from django.utils import timezone

from .._results import encode_result
from ._api import TaskError, TaskResult, TaskResultStatus
from ._lookup import declared, find_task
from ._names import is_id_of

Result: TypeAlias = "TaskResult[Any, Any]"
T = TypeVar("T")

UNKNOWN_WORKER = "unknown"  # the broker does not record who has leased a job
_ERROR = re.compile(r"(\w+(?:\.[\w<>]+)+): .*(?:\nstarted at (\S+) by (\S+))?(?:\n\n((?s:.*)))?")


def payload_of(result: Result) -> dict[str, Any]:
    task = result.task
    return {
        "task": task.module_path,
        "args": result.args,
        "kwargs": result.kwargs,
        "queue_name": task.queue_name,
        "priority": int(task.priority),
        "takes_context": task.takes_context,
        "run_after": _text(task.run_after),
        "enqueued_at": _text(result.enqueued_at),
    }


def from_payload(payload: Any, id: str, backend: str) -> Result:
    """Return a task that is ready. Raises `UnknownTask`, or `ValueError` for what no backend has enqueued."""
    try:
        path, arguments = payload["task"] + "", {"args": payload["args"], "kwargs": payload["kwargs"]}
        fields = {name: payload[name] for name in ("queue_name", "priority", "takes_context")}
        run_after, enqueued_at = parse_time(payload["run_after"]), parse_time(payload["enqueued_at"])
    except (LookupError, TypeError, ValueError) as error:
        raise ValueError(f"the payload is not that of a Django task: {error!r}") from None
    # `using` would refuse a queue that has left the settings since.
    task = update(copy.copy(find_task(path)), **fields, run_after=run_after, backend=backend)
    return new_result(task, id, enqueued_at, **arguments)


def from_id(id: str, backend: str) -> "Result | None":
    """Return a task whose payload no broker shows, without its arguments."""
    task = next((task for path, task in list(declared.items()) if is_id_of(path, id)), None)
    if task is None:
        return None
    queue_name, priority, _ = id.split(".")
    known = {} if "~" in queue_name else {"queue_name": queue_name}
    task = update(copy.copy(task), priority=int(priority), run_after=None, backend=backend, **known)
    return new_result(task, id, None, None, None)


def new_result(task: Any, id: str, enqueued_at: datetime | None, args: Any, kwargs: Any) -> Result:
    return TaskResult(
        task=task,
        id=id,
        status=TaskResultStatus.READY,
        enqueued_at=enqueued_at,
        started_at=None,
        finished_at=None,
        last_attempted_at=None,
        args=args,
        kwargs=kwargs,
        backend=task.backend,
        errors=[],
        worker_ids=[],
    )


def note_attempt(result: Result, attempt: int, worker: str, started_at: datetime | None) -> None:
    workers = [UNKNOWN_WORKER] * (attempt - 1) + [worker]
    update(result, worker_ids=workers, started_at=started_at, last_attempted_at=started_at)


def success_of(result: Result, payload: dict[str, Any], value: Any) -> dict[str, Any]:
    """Return a job's result. It repeats the payload, which is deleted with the job. Raises if no broker stores it."""
    record = payload | {
        "return_value": value,
        "attempt": result.attempts,
        "worker": result.worker_ids[-1],
        "started_at": _text(result.started_at),
        "finished_at": _text(result.finished_at),
    }
    try:
        encode_result(record, None)
    except ValueError:
        record |= {"args": None, "kwargs": None}
        encode_result(record, None)
    return record


def from_success(record: dict[str, Any], id: str, backend: str) -> Result:
    result = from_payload(record, id, backend)
    note_attempt(result, record["attempt"], record["worker"], parse_time(record["started_at"]))
    update(result, status=TaskResultStatus.SUCCESSFUL, finished_at=parse_time(record["finished_at"]))
    return update(result, _return_value=record["return_value"])


def class_path(error: BaseException) -> str:
    return f"{type(error).__module__}.{type(error).__qualname__}"


def headline(error: BaseException, result: "Result | None") -> str:
    """Return the start of a job's error. The worker adds the traceback."""
    message = ""
    with suppress(Exception):  # this runs the application's code
        message = str(error).partition("\n")[0][:200]
    started = f"\nstarted at {_text(result.started_at)} by {result.worker_ids[-1]}" if result else ""
    return f"{class_path(error)}: {message}{started}"


def note_error(result: Result, text: str, attempt: int) -> None:
    """Add a job's last error. One that no task has raised, such as an expired lease, becomes a `QueenError`."""
    match = _ERROR.fullmatch(text)
    path, started_at, worker, traceback = match.groups() if match else ("queen_client.QueenError", None, None, None)
    result.errors.append(TaskError(exception_class_path=path, traceback=traceback or text))
    if worker and attempt:
        note_attempt(result, attempt, worker, parse_time(started_at))


def parse_time(text: str | None) -> datetime | None:
    if text is None:
        return None
    time = datetime.fromisoformat(text)
    return time if settings.USE_TZ else timezone.make_naive(time, timezone.get_default_timezone())


def aware(time: datetime) -> datetime:
    return time if timezone.is_aware(time) else timezone.make_aware(time, timezone.get_default_timezone())


def update(frozen: T, **fields: Any) -> T:
    for name, value in fields.items():
        object.__setattr__(frozen, name, value)
    return frozen


def _text(time: datetime | None) -> str | None:
    return None if time is None else aware(time).isoformat()
