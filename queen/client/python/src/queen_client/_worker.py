"""The worker of one queue. All its state belongs to one event loop, so it has no locks."""

import asyncio
import json
import logging
import math
import shlex
import time
from collections import deque
from collections.abc import Callable, Coroutine
from dataclasses import dataclass
from typing import Any
from urllib.parse import quote, urlencode

from ._acks import Acks
from ._calls import Call, Handler, Threads, reason
from ._errors import BrokerError, QueenError, Unreachable
from ._http import BACKOFF_MIN, Brokers, Request
from ._job import Job, LeaseLost, Outcome
from ._leases import PREFETCH_WAIT_MAX, Lane, Lease, Task
from ._pops import PREFETCH_TIME, Pops, decode_batch

POLL_WAIT = 10.0
ORDER_CHECK_INTERVAL = 5.0
HURRIED_CANCEL_TIMEOUT = 2.0


@dataclass(frozen=True)
class Options:
    """The arguments of `Queen.worker`, with durations in seconds."""

    queue: str
    handler: Handler
    concurrency: int
    group: str | None
    order: str | None
    lease: int
    timeout: float | None
    shutdown_timeout: float
    cancel_timeout: float
    idle_timeout: float | None
    schema: str
    request_timeout: float


class Shutdown(Outcome):
    """The delivery does not count. Otherwise a deployment could make a job a dead letter."""

    status = "postpone"


class Worker:
    """Pops jobs, runs them, extends their leases and acknowledges them, until it is stopped."""

    def __init__(self, options: Options, brokers: Brokers, sentinel: asyncio.Task[Any], log: Callable[..., None]):
        self.options, self._brokers, self._sentinel, self._log = options, brokers, sentinel, log
        self._handler_threads, self._request_threads = Threads("queen-handler"), Threads("queen-request")
        self._changed = asyncio.Event()
        self._tasks: set[asyncio.Task[None]] = set()
        self._tick = min(options.lease / 20, PREFETCH_WAIT_MAX / 4)
        # Short enough to reach another broker before a lease expires, unless the lease is very short.
        self._request_timeout = min(options.request_timeout, max(options.lease / 3, 5))

        self._leases: set[Lease] = set()
        self._waiting: deque[Lane] = deque()
        self._free = options.concurrency
        self._abandoned = 0  # handlers that still run, and keep their slots
        self._active_at = time.monotonic()

        self._pops = Pops(options.concurrency)
        self._broker_warning = ""  # the last one that was logged
        self._popping = False
        self._pop_at, self._pop_failures = 0.0, 0
        self._end_poll: Callable[[], None] | None = None  # aborts a pop that may wait
        self._check_order_at = math.inf if options.concurrency == 1 or options.order else 0.0

        self._acks = Acks(self, brokers)
        self._stopping = self.overdue = False  # the second is set after the shutdown timeout
        self._error: QueenError | None = None  # the reason for an orderly stop
        self._crash: BaseException | None = None
        self._warned_at = -math.inf

    async def run(self, stop_all: Callable[[], None]) -> None:
        self._stop_all = stop_all
        self._every_tick()
        try:
            while self._busy():
                self._changed.clear()
                while self._waiting and self._free > 0:
                    self._free -= 1
                    self._run_next(self._waiting.popleft())
                self._start_pop()
                if acks := self._acks.take():
                    self._spawn(self._acknowledge(acks))
                if self._busy():
                    await self._changed.wait()
                if self._crash:
                    raise self._crash
        finally:
            for task in self._tasks:
                task.cancel()
            self._ticker.cancel()
            self._handler_threads.close()
            self._request_threads.close()
        if self._error:
            raise self._error

    def stop(self, hurry: bool = False) -> None:
        """Begin the shutdown. With `hurry`, skip the rest of the shutdown timeout and most of the cancel timeout."""
        loop, timeout = asyncio.get_running_loop(), self.options.shutdown_timeout
        running = [task for lease in self._leases for task in lease.tasks.values() if task.call]
        if not self._stopping:
            self._stopping = True
            if self._end_poll:
                self._end_poll()
            self._return_waiting(lambda _: True)
            loop.call_later(timeout, self._interrupt_for_shutdown)
            if running:
                self._warn("stopping; waiting up to %g s for %d running jobs", timeout, len(running))
        if hurry:
            self._interrupt_for_shutdown()
            for task in running:
                loop.call_later(HURRIED_CANCEL_TIMEOUT, self._abandon_handler, task, HURRIED_CANCEL_TIMEOUT)
        self._changed.set()

    def _interrupt_for_shutdown(self) -> None:
        self.overdue = True
        for lease in self._leases:
            self._interrupt_all(lease, Shutdown("the worker is shutting down"))

    def crash(self, error: BaseException) -> None:
        """End at once after an error in the worker's own code. Its leases then expire."""
        self._crash = error
        self._changed.set()

    def _busy(self) -> bool:
        return not self._stopping or bool(self._leases) or self._popping

    def _fail(self, error: QueenError) -> None:
        self._error = self._error or error
        self._stop_all()

    def _spawn(self, work: Coroutine[Any, Any, None]) -> None:
        def done(task: asyncio.Task[None]) -> None:
            self._tasks.remove(task)
            self._changed.set()
            if not task.cancelled() and (error := task.exception()):
                self.crash(error)

        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(done)

    async def _request(
        self, path: str, body: Any, timeout: float, decode: Callable[[bytes], Any] = json.loads, poll: bool = False
    ) -> Any:
        """Return the response or a QueenError."""
        loop, request = asyncio.get_running_loop(), Request(path, body and json.dumps(body).encode(), timeout)
        future = self._request_threads.run(lambda: self._brokers.send(request, decode))

        def abort(unwanted: bool) -> None:
            request.abort(unwanted)
            # The thread can still deliver a response that has arrived. But nothing interrupts it while it connects.
            loop.call_later(0.5, lambda: None if future.done() else future.set_result(Unreachable("timed out", True)))

        timer = loop.call_later(timeout, abort, False)
        if poll:
            self._end_poll = lambda: abort(True)
        if poll and self._stopping:
            abort(True)
        result = await future
        timer.cancel()
        if isinstance(result, BaseException) and not isinstance(result, QueenError):
            return BrokerError(f"cannot send a request: {result!r}", 400, {"code": "invalid_request"})
        return result

    async def _acknowledge(self, tasks: list[Task]) -> None:
        body = {"acknowledgments": [task.ack for task in tasks]}
        self._acks.answered(tasks, await self._request("ack/batch", body, self._request_timeout))

    def request_failed(self, name: str, error: QueenError) -> None:
        if not self._brokers.retriable(error):
            self._fail(error)
        elif time.monotonic() - self._warned_at >= 1:
            self._warned_at = time.monotonic()
            self._warn("%s failed; retrying: %s", name, error)

    def _warn(self, message: str, *args: object, error: BaseException | None = None) -> None:
        level = logging.WARNING if error is None else logging.ERROR
        self._log(level, "queue %r: " + message, self.options.queue, *args, exc_info=error)

    # Pops

    def _start_pop(self) -> None:
        if self._popping or self._stopping or self._acks.full:
            return
        held_bytes = sum(lease.size for lease in self._leases)
        jobs, partitions = self._pops.size(self._free - len(self._waiting), len(self._leases), held_bytes)
        if jobs <= 0 or time.monotonic() < self._pop_at:
            return
        options, path = self.options, "pop/queue/" + quote(self.options.queue, safe="")
        query = {"batch": jobs, "partitions": partitions, "leaseSeconds": options.lease}
        named = {"consumerGroup": options.group, "order": options.order}
        path_query = urlencode(query | {name: value for name, value in named.items() if value})
        acks, wait = [], 0.0
        if self._pops.suspect_partition is not None:
            path += "/partition/" + quote(self._pops.suspect_partition, safe="")
        elif self._pops.backlog:  # only a pop that does not wait carries acks, so that they are never aborted
            acks = self._acks.take()
        else:
            wait = self._poll_wait()
            path_query += f"&wait=true&timeout={math.ceil(wait * 1000)}"
        self._popping = True
        self._spawn(self._pop(f"{path}?{path_query}", jobs, acks, wait))

    def _poll_wait(self) -> float:
        """Return how long the next pop may wait without delaying the idle timeout."""
        if (idle := self.options.idle_timeout) is None:
            return POLL_WAIT
        left = max(idle, BACKOFF_MIN) if self._leases else self._active_at + idle + 0.002 - time.monotonic()
        return min(max(left, 0), POLL_WAIT)

    async def _pop(self, path: str, jobs: int, acks: list[Task], wait: float) -> None:
        sent, everywhere = time.monotonic(), self._pops.suspect_partition is None
        body = {"acknowledgments": [task.ack for task in acks]}
        response = await self._request(path, body, self._request_timeout + wait, decode_batch, poll=wait > 0)
        now, self._popping, self._end_poll = time.monotonic(), False, None
        if acks:
            self._acks.answered(
                acks, response if isinstance(response, QueenError) else response[0].get("acknowledgments")
            )
        if isinstance(response, QueenError):
            self._pops.backlog = False
            self._pop_failures += 1
            self._pop_at = self.wake_after(self._brokers.pause(self._pop_failures, response))
            if not self._stopping:
                self.request_failed("pop", response)
            return
        batch, size = response
        self._pop_failures, self._pops.backlog = 0, len(batch["messages"]) >= jobs
        self._pops.popped(batch, len(self._leases))
        if not batch["messages"]:
            if now - sent < wait / 2:  # a broker that is stopping does not wait
                self._pop_at = self.wake_after(BACKOFF_MIN)
            # Only a pop that began after the timeout shows that there is no job.
            idle = self.options.idle_timeout
            if idle is not None and everywhere and not self._leases and sent - self._active_at > idle + 0.001:
                self.stop()
            return
        if batch.get("warning", self._broker_warning) != self._broker_warning:
            self._broker_warning = batch["warning"]
            self._warn("%s", self._broker_warning)
        lease = Lease(batch, size)
        # A long poll hides when the lease began, but the broker sends none that is a quarter used.
        self._renewed(lease, max(sent, now - self.options.lease / 4))
        self._leases.add(lease)
        self._waiting += lease.lanes
        if self._stopping or self._pops.isolation == "draining":
            self._return_waiting(lambda lane: lane.lease is lease)
        elif self._pops.isolation == "alone":
            self._warn("job %r runs alone, because its leases keep expiring", lease.lanes[0].unstarted[0].id)
        if not lease.unordered and now >= self._check_order_at:
            self._check_order_at = math.inf
            self._spawn(self._check_order())

    async def _check_order(self) -> None:
        """Warn once if jobs wait while the group's order leaves handlers idle."""
        queue, group, handlers = self.options.queue, self.options.group or "__QUEUE_MODE__", self.options.concurrency
        path = f"resources/queues/{quote(queue, safe='')}/depth?{urlencode({'group': group, 'limit': handlers})}"
        depth = await self._request(path, None, self._request_timeout)
        if isinstance(depth, QueenError) or not 0 < (partitions := len(depth["partitions"])) < handlers:
            return
        if depth["pending"] <= partitions:  # pushes may yet add partitions
            self._check_order_at = time.monotonic() + ORDER_CHECK_INTERVAL
            return
        command = shlex.join(["queen", "queue", "convert", queue, "order=none", "--group", group])
        cause = "the group runs the jobs of each partition in sequence"
        self._warn(
            "only %d of %d handlers can work, because %s; if the jobs need no order, run: %s",
            partitions,
            handlers,
            cause,
            command,
        )

    def wake_after(self, delay: float) -> float:
        asyncio.get_running_loop().call_later(delay + 0.001, self._changed.set)
        return time.monotonic() + delay

    # Handlers

    def _run_next(self, lane: Lane) -> None:
        """Start the next job of a lane that has a handler."""
        lease, began = lane.lease, time.monotonic()
        if began > lease.expires:  # the process may have been suspended
            self.lose(lease, "it was not extended in time")
        while lane.unstarted and lane.unstarted[0].canceled:
            self._acks.add(lane.unstarted.popleft(), "postpone")
        if not lane.unstarted or lease.lost or self._stopping or began > lease.start_by:
            self._end_lane(lane)
            return
        task, options = lane.unstarted.popleft(), self.options
        call = Call(
            options.handler, Job(task.message, options.schema), self._handler_threads, self._sentinel.get_loop()
        )
        task.call, timer = call, None
        if options.timeout is not None:
            cause = Outcome(f"the handler exceeded its timeout of {options.timeout:g} s")
            timer = asyncio.get_running_loop().call_later(options.timeout, self._interrupt, task, cause)

        def ended(_: object) -> None:
            if timer:
                timer.cancel()
            self._changed.set()
            if task.call is None:
                self._abandoned -= 1
                self._free += 1
                self._warn("the abandoned handler of job %r has returned; its result is discarded", task.id)
                return
            self._pops.observe(time.monotonic() - began)
            if call.cancelled and not call.cause and self._sentinel.cancelling():
                call.cause = Shutdown()
            status = self._job_ended(task, call.outcome())
            if status == "completed" and call.job._completing:
                task.ack["receipt"] = True
            if task.ack.get("receipt") and not lease.unordered and lane.unstarted:
                lane.confirming = task
            elif status == "completed" or task.canceled or lease.unordered:
                self._run_next(lane)
            else:  # an ordered lane stops at the first job that does not complete
                self._end_lane(lane)

        call.ended.add_done_callback(ended)

    def _job_ended(self, task: Task, error: BaseException | None) -> str:
        task.call = None
        status = "retry" if task.canceled else "completed" if error is None else "failed"
        if isinstance(error, Outcome) and not task.canceled:
            status = error.status
            if error.delay_ms is not None:
                task.ack["delayMs"] = error.delay_ms
        if error is not None and status in ("failed", "dlq"):
            task.ack["error"] = reason(error)
            self._warn("job %r failed in attempt %d", task.id, task.message["deliveryCount"], error=error)
        self._acks.add(task, status)
        return status

    def _end_lane(self, lane: Lane) -> None:
        self._free += 1
        self._return_jobs(lane)

    def _return_jobs(self, lane: Lane) -> None:
        while lane.unstarted:
            self._acks.add(lane.unstarted.popleft(), "postpone")

    def _return_waiting(self, match: Callable[[Lane], bool]) -> None:
        for lane in filter(match, self._waiting):
            self._return_jobs(lane)
        self._waiting = deque(lane for lane in self._waiting if lane.unstarted)

    def _interrupt_all(self, lease: Lease, cause: Outcome) -> None:
        for task in lease.tasks.values():
            self._interrupt(task, cause)

    def _interrupt(self, task: Task, cause: Outcome) -> None:
        if task.call and not task.call.cause:
            task.call.interrupt(cause)
            limit = self.options.cancel_timeout
            asyncio.get_running_loop().call_later(limit, self._abandon_handler, task, limit)

    def _abandon_handler(self, task: Task, limit: float) -> None:
        if not task.call:
            return
        cause = task.call.cause
        stuck = Outcome(f"the handler did not return within {limit:g} s of its interruption: {cause}")
        self._warn("abandoned the handler of job %r", task.id)
        self._job_ended(task, cause if isinstance(cause, LeaseLost) else stuck)
        self._return_jobs(task.lane)
        self._changed.set()
        self._abandoned += 1
        if self._abandoned == self.options.concurrency and not self._stopping:
            advice = "restart the process, and give the handlers' blocking calls a timeout"
            self._fail(QueenError(f"every handler of queue {self.options.queue!r} is stuck; {advice}"))

    # Leases

    def _every_tick(self) -> None:
        now = time.monotonic()
        for lease in [lease for lease in self._leases if not lease.lost]:
            if now > lease.expires:
                self.lose(lease, "it was not extended in time")
            elif now > lease.extend_at and not lease.extending:
                lease.extending = True
                self._spawn(self._extend(lease))
        if self._waiting and now > self._waiting[0].lease.start_by:
            self._pops.job_time = max(self._pops.job_time, PREFETCH_TIME)
            self._return_waiting(lambda lane: now > lane.lease.start_by)
        self._changed.set()
        self._ticker = asyncio.get_running_loop().call_later(self._tick, self._every_tick)

    def _renewed(self, lease: Lease, at: float) -> None:
        lease.expires, lease.extend_at = at + self.options.lease - self._tick, at + self.options.lease / 3

    async def _extend(self, lease: Lease) -> None:
        sent, timeout = time.monotonic(), min(max(self.options.lease / 5, 0.5), self._request_timeout)
        got = await self._request(f"lease/{lease.id}/extend", {"seconds": self.options.lease}, timeout)
        lease.extending = False
        if isinstance(got, QueenError):
            self.request_failed("lease extension", got)
            return
        for task in lease.unfinished_at(got.get("completed")):  # in SQL; its handler goes on
            lease.finish(task)
        for task in lease.unfinished_at(got.get("canceled")):
            self.note_canceled(task)
            lease.finish(task)
            self._interrupt(task, LeaseLost("the job was canceled"))
        if got["renewed"] < len(lease.unfinished):  # the response does not name the partitions, so all count as lost
            self.lose(lease, "the broker has ended it")
        elif got["renewed"] or got.get("completed"):
            self._renewed(lease, sent)
        else:  # only acks remain, and they may be what ended it
            lease.extend_at = lease.expires

    def note_canceled(self, task: Task) -> None:
        if not task.canceled:
            task.canceled = True
            self._warn("job %r was canceled", task.id)

    def note_uncommitted(self, task: Task) -> None:
        error = Outcome("complete was called, but its transaction did not commit")
        self._warn("job %r failed in attempt %d", task.id, task.message["deliveryCount"], error=error)

    def lose(self, lease: Lease, why: str, abandon: bool = False) -> None:
        """Interrupt a lease's handlers and start none of its other jobs.

        Their acks are still sent once, in case the broker holds a part of the lease. `abandon` prevents that. It is
        needed when the outcome of an ack stays unknown, because a later cumulative ack would complete that job too.
        """
        lease.abandoned = lease.abandoned or abandon
        if not lease.lost and lease.unsettled:
            lease.lost = True
            self._warn("lost the lease of %d jobs, which may run again: %s", lease.unsettled, why)
            self._interrupt_all(lease, LeaseLost("the job's lease is lost"))
            self._return_waiting(lambda lane: lane.lease is lease)

    def settle(self, task: Task, completed: bool = False) -> None:
        """Record that the worker has nothing more to send for a job. A lane that waits for it needs `completed`."""
        lane, lease = task.lane, task.lane.lease
        if lane.confirming is task:
            lane.confirming = None
            if completed:
                self._run_next(lane)
            else:
                self._end_lane(lane)
            self._changed.set()
        lease.unsettled -= 1
        if not lease.unsettled:
            self._leases.remove(lease)
            self._active_at = time.monotonic()
            lease.tasks, lease.lanes = {}, []  # frees the payloads without waiting for the cycle collector
