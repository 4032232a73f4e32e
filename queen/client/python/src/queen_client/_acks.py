"""A worker's queue of acks."""

import json
import time
from collections import deque
from functools import partial
from typing import TYPE_CHECKING, Any

from ._errors import BrokerError, QueenError, item_error, may_have_applied
from ._http import BACKOFF_MIN, item_results, over_quota
from ._job import Outcome
from ._leases import Task

if TYPE_CHECKING:
    from ._worker import Worker

# A request has that many, plus the rest of a lane. It stays below the broker's 64 MiB even with the longest ids.
ACKS_PER_REQUEST_MAX, RESULT_BYTES_PER_REQUEST_MAX = 500, 256 << 10


class Acks:
    """At most one request has acks, so the broker sees those of a lane in order.

    Otherwise a cumulative ack could complete an earlier job that has failed.
    """

    def __init__(self, worker: "Worker"):
        self._worker, self._brokers = worker, worker.brokers
        self._pending: deque[Task] = deque()
        self._in_flight = self._apart = False
        self._retry_at, self._failures = 0.0, 0

    @property
    def full(self) -> bool:
        return len(self._pending) >= 2 * ACKS_PER_REQUEST_MAX

    def add(self, task: Task, status: str) -> None:
        task.ack["status"] = status
        task.lane.lease.finish(task)
        self._pending.append(task)

    def start(self) -> None:
        """Send the acks that no pop has taken."""
        if tasks := self.take():
            body = b'{"acknowledgments":%s}' % encode_acks(tasks)
            self._worker.requests.send("ack/batch", body, self._worker.request_timeout, partial(self.answered, tasks))

    def take(self, for_pop: bool = False) -> list[Task]:
        """Return the acks for a request, whose response must go to `answered`."""
        taken: list[Task] = []
        if not self._pending or self._in_flight or (for_pop and self._apart):
            return taken
        now, size = time.monotonic(), 0
        if now < self._retry_at:
            return taken
        while self._pending and len(taken) < ACKS_PER_REQUEST_MAX and size < RESULT_BYTES_PER_REQUEST_MAX:
            # A failure ends an ordered lease, and another worker may lease the jobs behind it at once. So the acks of
            # a lane stay together.
            lane = self._pending[0].lane
            while self._pending and self._pending[0].lane is lane:
                task = self._pending.popleft()
                if lane.lease.abandoned:
                    self._worker.renewals.settle(task)
                else:
                    taken.append(task)
                    size += len(task.result or b"")
        self._in_flight, self._apart = bool(taken), False
        return taken

    def send_apart(self, tasks: list[Task]) -> None:
        """Resend the acks of a failed pop in a request of their own."""
        for task in tasks:
            task.resent = True
        self._pending.extendleft(reversed(tasks))
        self._in_flight, self._apart = False, True

    def answered(self, tasks: list[Task], response: Any) -> None:
        """Settle the acks whose outcome is known. The others are retried for as long as their lease lasts."""
        worker, results, again = self._worker, item_results(response, len(tasks)), []
        if isinstance(results, BrokerError) and _may_refuse_result(results) and any(task.result for task in tasks):
            for task in tasks:
                self._drop_result(task, results)
            self.send_apart(tasks)
            return
        for n, task in enumerate(tasks):
            error = results if isinstance(results, QueenError) else None
            result = results[n] if isinstance(results, list) else {}
            if result.get("canceled"):
                worker.renewals.note_canceled(task)
            elif result.get("noReceipt"):
                worker.handlers.note_failed(task, Outcome("complete was called, but its transaction did not commit"))
            elif not error and not result.get("success"):
                error = item_error(result)
            if error and self._should_resend(task, error):
                again.append((task, error))
            else:
                # The response to a resent ack may not show that the first has failed the job.
                worker.renewals.settle(task, completed=not (error or result.get("noReceipt") or task.resent))
        self._in_flight, self._failures = False, self._failures + 1 if again else 0
        if again:
            self._pending.extendleft(task for task, _ in reversed(again))
            error, lease = again[0][1], min(task.lane.lease.source.options.lease for task, _ in again)
            # A quota has refused the pop that carried them, and does not apply to acks.
            pause = BACKOFF_MIN if over_quota(error) else self._brokers.pause(self._failures, error)
            self._retry_at = worker.events.wake_after(min(pause, lease / 4))

    def _drop_result(self, task: Task, refusal: BrokerError) -> None:
        if task.result:
            self._worker.handlers.note_no_result(task, f"the result was refused: {refusal}")

    def _should_resend(self, task: Task, error: QueenError) -> bool:
        worker, lease = self._worker, task.lane.lease
        if isinstance(error, BrokerError) and error.code in ("lease_lost", "unresolvable"):
            # A repeated ack is also rejected if the first one took effect, and an ordered lease may have ended with
            # the ack of the job before a returned one.
            if not task.resent and task.ack["status"] not in ("retry", "postpone"):
                worker.renewals.lose(lease, "the broker rejected an ack")
            return False
        if task.result and isinstance(error, BrokerError) and _may_refuse_result(error):
            self._drop_result(task, error)
            return True
        worker.request_failed("ack", error)
        task.resent = task.resent or may_have_applied(error)
        if lease.lost or not self._brokers.retriable(error):
            worker.renewals.lose(lease, "an ack failed", abandon=True)
        elif lease.source.overdue and self._failures >= self._brokers.count:
            worker.renewals.lose(lease, "no broker took its acks before the shutdown timeout", abandon=True)
        return not lease.abandoned


def encode_acks(tasks: list[Task]) -> bytes:
    if not any(task.result for task in tasks):
        return json.dumps([task.ack for task in tasks]).encode()
    return b"[%s]" % b",".join(map(_encode_ack, tasks))


def _encode_ack(task: Task) -> bytes:
    ack = json.dumps(task.ack).encode()
    return b'%s,"result":%s}' % (ack[:-1], task.result) if task.result else ack


def _may_refuse_result(error: BrokerError) -> bool:
    return error.code in ("invalid_request", "storage_full") or error.status == 413
