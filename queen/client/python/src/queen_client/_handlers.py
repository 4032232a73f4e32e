"""Starts the waiting jobs, interrupts their handlers, and turns their ends into acks."""

import time
from collections.abc import Callable
from typing import TYPE_CHECKING

from ._calls import Call, reason, status_of
from ._errors import QueenError
from ._job import Job, LeaseLost, Outcome, Shutdown
from ._leases import Lane, Task
from ._sizes import PREFETCH_TIME
from ._sources import Source

if TYPE_CHECKING:
    from ._worker import Worker

CANCEL_TIMEOUT = 30.0
# This applies after a second signal, and by default after the shutdown timeout.
FINAL_CANCEL_TIMEOUT = 2.0


class Handlers:
    def __init__(self, worker: "Worker"):
        self._worker, self._slots, self._events, self._client = worker, worker.slots, worker.events, worker.client
        self._abandoned = 0  # handlers that still run, and keep their slots

    def start(self) -> None:
        while lane := self._slots.take():
            self._start_next(lane)

    def tick(self, now: float) -> None:
        for source in self._slots.ready():
            if self.return_waiting(source, lambda lane: now > lane.lease.start_by):
                source.sizes.job_time = max(source.sizes.job_time, PREFETCH_TIME)

    def release(self, lane: Lane, proceed: bool) -> None:
        """Free a lane's handler. Its other jobs wait for the next one, or are returned."""
        if not proceed or lane.lease.lost or self._worker.stopping:
            self._return_jobs(lane)
        self._slots.release(lane)

    def return_waiting(self, source: Source, match: Callable[[Lane], bool]) -> bool:
        lanes = self._slots.remove(source, match)
        for lane in lanes:
            self._return_jobs(lane)
        return bool(lanes)

    def interrupt(self, task: Task, cause: Outcome) -> None:
        if task.call and not task.call.cause:
            task.call.cause = cause
            task.call.job._interrupted.set()
            self._worker.application.cancel(task.call)
            limit = task.lane.lease.source.options.cancel_timeout
            limit = CANCEL_TIMEOUT if limit is None else limit
            self._events.after(limit, self._abandon, task, limit, False)

    def shut_down(self, source: Source, hurry: bool) -> None:
        """End a source's running jobs, after its shutdown timeout or, with `hurry`, after a second signal."""
        if source.overdue and not hurry:
            return
        source.overdue = True
        for task in running(source):
            self.interrupt(task, Shutdown("the worker is shutting down"))
            if hurry or source.options.cancel_timeout is None:
                self._events.after(FINAL_CANCEL_TIMEOUT, self._abandon, task, FINAL_CANCEL_TIMEOUT, not hurry)

    def note_failed(self, task: Task, error: BaseException) -> None:
        attempt = task.message["deliveryCount"]
        self._worker.warn(task.lane.lease.source, "job %r failed in attempt %d", task.id, attempt, error=error)

    def note_no_result(self, task: Task, why: str) -> None:
        """Make the ack of a completed job say why it has no result."""
        source, task.result, task.ack["error"] = task.lane.lease.source, None, why
        if not source.result_warned:
            source.result_warned = True
            self._worker.warn(source, "job %r is completed without its result, and others may be: %s", task.id, why)

    def _start_next(self, lane: Lane) -> None:
        """Start the next job of a lane that has a handler."""
        worker, lease, began = self._worker, lane.lease, time.monotonic()
        if began > lease.expires:  # the process may have been suspended
            worker.renewals.lose(lease, "it was not extended in time")
        while lane.unstarted and lane.unstarted[0].canceled:
            worker.acks.add(lane.unstarted.popleft(), "postpone")
        if not lane.unstarted or lease.lost or began > lease.start_by:
            self.release(lane, proceed=False)
            return
        task, source, client, timer = lane.unstarted.popleft(), lease.source, self._client, None
        options = source.options
        task.call = call = Call(options.handler, Job(task.message, client._schema, client._encode), client._job_hook)
        if options.timeout is not None:
            cause = Outcome(f"the handler exceeded its timeout of {options.timeout:g} s")
            timer = self._events.after(options.timeout, self.interrupt, task, cause)

        def ended() -> None:
            if timer:
                timer.cancel()
            if task.call:
                source.sizes.observe(time.monotonic() - began)
                self._returned(task, call)
                return
            self._abandoned -= 1
            source.abandoned -= 1
            self._slots.release(lane)
            worker.warn(source, "the abandoned handler of job %r has returned; its result is discarded", task.id)

        worker.application.start(call, source.is_async, ended)

    def _returned(self, task: Task, call: Call) -> None:
        lane = task.lane
        completed = self._acknowledge(task, call.outcome()) == "completed"
        if completed and call.job._completing:
            task.ack["receipt"] = True
        elif completed and call.result_error is not None:
            self.note_no_result(task, call.result_error)
        elif completed:
            task.result = call.result
        if completed and call.job._completing and not lane.lease.unordered and lane.unstarted:
            lane.confirming = task
        else:  # an ordered lane stops at the first job that does not complete
            self.release(lane, proceed=completed or task.canceled or lane.lease.unordered)

    def _acknowledge(self, task: Task, error: BaseException | None) -> str:
        task.call = None
        status = "retry" if task.canceled else status_of(error)
        if isinstance(error, Outcome) and error.delay_ms is not None and not task.canceled:
            task.ack["delayMs"] = error.delay_ms
        if error is not None and status in ("failed", "dlq"):
            task.ack["error"] = reason(error)
            self.note_failed(task, error)
        self._worker.acks.add(task, status)
        return status

    def _return_jobs(self, lane: Lane) -> None:
        while lane.unstarted:
            self._worker.acks.add(lane.unstarted.popleft(), "postpone")

    def _abandon(self, task: Task, limit: float, excused: bool) -> None:
        """Give up on a handler. If it is `excused`, the shutdown alone does not fail its job."""
        if not task.call:
            return
        worker, source, cause = self._worker, task.lane.lease.source, task.call.cause
        if not isinstance(cause, LeaseLost) and not (excused and isinstance(cause, Shutdown)):
            cause = Outcome(f"the handler did not return within {limit:g} s of its interruption: {cause}")
        worker.warn(source, "abandoned the handler of job %r", task.id)
        self._acknowledge(task, cause)
        self._return_jobs(task.lane)
        self._abandoned += 1
        source.abandoned += 1
        if (source.abandoned == source.cap or self._abandoned == self._slots.limit) and not worker.stopping:
            whose = f"queue {source.queue!r}" if source.abandoned == source.cap else "the pool"
            advice = "restart the process, and give the handlers' blocking calls a timeout"
            worker.fail(QueenError(f"every handler of {whose} is stuck; {advice}"))


def running(source: Source) -> list[Task]:
    return [task for lease in source.leases for task in lease.tasks.values() if task.call]
