"""Keeps a worker's leases until their acks are settled, or gives them up."""

import time
from functools import partial
from typing import TYPE_CHECKING, Any

from ._errors import QueenError
from ._job import LeaseLost
from ._leases import Lease, Task

if TYPE_CHECKING:
    from ._worker import Worker


class Renewals:
    def __init__(self, worker: "Worker"):
        self._worker = worker
        self.leases: set[Lease] = set()
        self.held_bytes = 0

    def add(self, lease: Lease, sent: float) -> None:
        # A long poll hides when the lease began, but the broker sends none that is a quarter used.
        self._renewed(lease, max(sent, lease.popped_at - lease.source.options.lease / 4))
        self.leases.add(lease)
        lease.source.leases.add(lease)
        self.held_bytes += lease.size

    def tick(self, now: float) -> None:
        for lease in [lease for lease in self.leases if not lease.lost]:
            if now > lease.expires:
                self.lose(lease, "it was not extended in time")
            elif now > lease.extend_at and not lease.extending:
                lease.extending, seconds = True, lease.source.options.lease
                timeout = min(max(seconds / 5, 0.5), self._worker.request_timeout)
                done = partial(self._extended, lease, now)
                self._worker.requests.send(f"lease/{lease.id}/extend", b'{"seconds":%d}' % seconds, timeout, done)

    def note_canceled(self, task: Task) -> None:
        if not task.canceled:
            task.canceled = True
            self._worker.warn(task.lane.lease.source, "job %r was canceled", task.id)

    def lose(self, lease: Lease, why: str, abandon: bool = False) -> None:
        """Interrupt a lease's handlers and start none of its other jobs.

        Their acks are still sent once, in case the broker holds a part of the lease. `abandon` prevents that. It is
        needed when the outcome of an ack stays unknown, because a later cumulative ack would complete that job too.
        """
        lease.abandoned = lease.abandoned or abandon
        if not lease.lost and lease.unsettled:
            lease.lost, handlers = True, self._worker.handlers
            self._worker.warn(lease.source, "lost the lease of %d jobs, which may run again: %s", lease.unsettled, why)
            for task in lease.tasks.values():
                handlers.interrupt(task, LeaseLost("the job's lease is lost"))
            handlers.return_waiting(lease.source, lambda lane: lane.lease is lease)

    def settle(self, task: Task, completed: bool = False) -> None:
        """Record that the worker has nothing more to send for a job. A lane that waits for it needs `completed`."""
        lane, lease = task.lane, task.lane.lease
        if lane.confirming is task:
            lane.confirming = None
            self._worker.handlers.release(lane, proceed=completed)
        lease.unsettled -= 1
        if not lease.unsettled:
            self.leases.remove(lease)
            lease.source.leases.remove(lease)
            self.held_bytes -= lease.size
            lease.source.active_at = time.monotonic()
            lease.tasks, lease.lanes = {}, []  # frees the payloads without waiting for the cycle collector

    def _renewed(self, lease: Lease, at: float) -> None:
        seconds = lease.source.options.lease
        lease.expires, lease.extend_at = at + seconds - self._worker.tick, at + seconds / 3

    def _extended(self, lease: Lease, sent: float, got: Any) -> None:
        lease.extending = False
        if isinstance(got, QueenError):
            self._worker.request_failed("lease extension", got)
            return
        for task in lease.unfinished_at(got.get("completed")):  # in SQL; its handler goes on
            lease.finish(task)
        for task in lease.unfinished_at(got.get("canceled")):
            self.note_canceled(task)
            lease.finish(task)
            self._worker.handlers.interrupt(task, LeaseLost("the job was canceled"))
        if got["renewed"] < len(lease.unfinished):  # the response does not name the partitions, so all count as lost
            self.lose(lease, "the broker has ended it")
        elif got["renewed"] or got.get("completed"):
            self._renewed(lease, sent)
        else:  # only acks remain, and they may be what ended it
            lease.extend_at = lease.expires
