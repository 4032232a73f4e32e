"""A worker's queue of acks."""

import time
from collections import deque
from typing import TYPE_CHECKING, Any

from ._errors import BrokerError, QueenError, item_error, may_have_applied
from ._http import BACKOFF_MIN, Brokers, item_results, over_quota
from ._leases import Task

if TYPE_CHECKING:
    from ._worker import Worker

ACKS_PER_REQUEST_MAX = 500  # plus the rest of a lane; below the broker's 64 MiB even with the longest ids and reasons


class Acks:
    """At most one request has acks, so the broker sees those of a lane in order.

    Otherwise a cumulative ack could complete an earlier job that has failed.
    """

    def __init__(self, worker: "Worker", brokers: Brokers):
        self._worker, self._brokers = worker, brokers
        self._pending: deque[Task] = deque()
        self._in_flight = False
        self._retry_at, self._failures = 0.0, 0

    @property
    def full(self) -> bool:
        return len(self._pending) >= 2 * ACKS_PER_REQUEST_MAX

    def add(self, task: Task, status: str) -> None:
        task.ack["status"] = status
        task.lane.lease.finish(task)
        self._pending.append(task)

    def take(self) -> list[Task]:
        """Return the acks for a request, whose response must go to `answered`."""
        taken: list[Task] = []
        if self._in_flight or time.monotonic() < self._retry_at:
            return taken
        while self._pending and len(taken) < ACKS_PER_REQUEST_MAX:
            # A failure ends an ordered lease, and another worker may lease the jobs behind it at once. So the acks of
            # a lane stay together.
            lane = self._pending[0].lane
            while self._pending and self._pending[0].lane is lane:
                task = self._pending.popleft()
                if lane.lease.abandoned:
                    self._worker.settle(task)
                else:
                    taken.append(task)
        self._in_flight = bool(taken)
        return taken

    def answered(self, tasks: list[Task], response: Any) -> None:
        """Settle the acks whose outcome is known. The others are retried for as long as their lease lasts."""
        results, again = item_results(response, len(tasks)), []
        for n, task in enumerate(tasks):
            error = results if isinstance(results, QueenError) else None
            result = results[n] if isinstance(results, list) else {}
            if result.get("canceled"):
                self._worker.note_canceled(task)
            elif result.get("noReceipt"):
                self._worker.note_uncommitted(task)
            elif not error and not result.get("success"):
                error = item_error(result)
            if error and self._should_resend(task, error):
                again.append((task, error))
            else:
                # The response to a resent ack may not show that the first has failed the job.
                self._worker.settle(task, completed=not (error or result.get("noReceipt") or task.resent))
        self._in_flight, self._failures = False, self._failures + 1 if again else 0
        if again:
            self._pending.extendleft(task for task, _ in reversed(again))
            error = again[0][1]
            # A quota has refused the pop that carried them, and does not apply to acks.
            pause = BACKOFF_MIN if over_quota(error) else self._brokers.pause(self._failures, error)
            self._retry_at = self._worker.wake_after(min(pause, self._worker.options.lease / 4))

    def _should_resend(self, task: Task, error: QueenError) -> bool:
        worker, lease = self._worker, task.lane.lease
        if isinstance(error, BrokerError) and error.code in ("lease_lost", "unresolvable"):
            # A repeated ack is also rejected if the first one took effect, and an ordered lease may have ended with
            # the ack of the job before a returned one.
            if not task.resent and task.ack["status"] not in ("retry", "postpone"):
                worker.lose(lease, "the broker rejected an ack")
            return False
        worker.request_failed("ack", error)
        task.resent = task.resent or may_have_applied(error)
        if lease.lost or not self._brokers.retriable(error):
            worker.lose(lease, "an ack failed", abandon=True)
        elif worker.overdue and self._failures >= self._brokers.count:
            worker.lose(lease, "no broker took its acks before the shutdown timeout", abandon=True)
        return not lease.abandoned
