"""Continues a trace from a push to its job. Use it as Queen(push_hook=trace_push, job_hook=trace_job)."""

from collections.abc import Iterator
from contextlib import contextmanager

from opentelemetry import propagate, trace
from queen_client import Job, Outgoing, Snooze

tracer = trace.get_tracer("queen")


@contextmanager
def trace_push(message: Outgoing) -> Iterator[None]:
    with tracer.start_as_current_span(f"send {message.queue}", kind=trace.SpanKind.PRODUCER):
        propagate.inject(message.headers)
        yield


@contextmanager
def trace_job(job: Job) -> Iterator[None]:
    parent = propagate.extract({name: value for name, value in job.headers.items() if isinstance(value, str)})
    with tracer.start_as_current_span(f"process {job.queue}", parent, trace.SpanKind.CONSUMER) as span:
        span.set_attribute("messaging.message.id", job.id)
        try:
            yield
        except Snooze:  # no error of the span; the job is still snoozed, because a hook cannot suppress an exception
            span.add_event("snoozed")
