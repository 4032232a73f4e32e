"""Reports failed jobs in the trace of their push. Use it as Queen(push_hook=pass_trace, job_hook=report_job)."""

from collections.abc import Iterator
from contextlib import contextmanager

import sentry_sdk
from queen_client import Job, Outgoing, Snooze


@contextmanager
def pass_trace(message: Outgoing) -> Iterator[None]:
    message.headers["sentry-trace"] = sentry_sdk.get_traceparent()
    message.headers["baggage"] = sentry_sdk.get_baggage()
    yield


@contextmanager
def report_job(job: Job) -> Iterator[None]:
    with sentry_sdk.isolation_scope() as scope:
        sentry_sdk.continue_trace({name: value for name, value in job.headers.items() if isinstance(value, str)})
        scope.set_tag("queue", job.queue)
        scope.set_context("job", {"id": job.id, "attempt": job.attempt})
        try:
            yield
        except Exception as error:
            if not isinstance(error, Snooze):
                sentry_sdk.capture_exception(error)
            raise
