"""Runs one task, and sends Django's signals."""

from traceback import format_exception
from typing import Any

from django.utils import timezone

from .._job import DeadLetter, Job, Outcome, RetryAfter
from ._api import TaskContext, TaskError, TaskResultStatus, normalize_json, signals
from ._lookup import UnknownTask
from ._records import Result, class_path, from_payload, headline, note_attempt, success_of, update


def handle(job: Job, sender: type, alias: str, worker: str) -> dict[str, Any]:
    """The handler of every queue of a backend."""
    try:
        result = from_payload(job.payload, job.id, alias)
    except UnknownTask as error:  # it is retried, because a deployment may not have reached this worker yet
        raise Outcome(headline(error, None)) from None
    note_attempt(result, job.attempt, worker, timezone.now())
    return execute(result, job.payload, sender, job.last_attempt)


def execute(result: Result, payload: dict[str, Any], sender: type, last_attempt: bool) -> dict[str, Any]:
    """Return the job's result, or raise its `Outcome`. A receiver's error changes neither, and Django logs it."""
    task = update(result, status=TaskResultStatus.RUNNING).task
    signals.task_started.send_robust(sender, task_result=result)
    context: list[Any] = [TaskContext(task_result=result)] if task.takes_context else []
    try:
        value = normalize_json(task.call(*context, *result.args, **result.kwargs))
        record = success_of(update(result, finished_at=timezone.now()), payload, value)
    except BaseException as error:
        if isinstance(error, Outcome) and error.status in ("retry", "postpone"):
            update(result, status=TaskResultStatus.READY)
            raise
        result.errors.append(TaskError(exception_class_path=class_path(error), traceback=_traceback(error)))
        if isinstance(error, RetryAfter) and not last_attempt:
            update(result, status=TaskResultStatus.READY)
            raise RetryAfter(error.args[0], headline(error, result)) from error
        update(result, status=TaskResultStatus.FAILED, finished_at=timezone.now())
        signals.task_finished.send_robust(sender, task_result=result)
        raise DeadLetter(headline(error, result)) from error
    update(result, status=TaskResultStatus.SUCCESSFUL, _return_value=value)
    signals.task_finished.send_robust(sender, task_result=result)
    return record


def _traceback(error: BaseException) -> str:
    return "".join(format_exception(error))
