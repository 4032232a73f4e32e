"""Sends a worker's pops, and takes in their responses."""

import json
import math
import shlex
import time
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any
from urllib.parse import quote, urlencode

from ._acks import encode_acks
from ._batches import decode_batch
from ._errors import QueenError
from ._http import BACKOFF_MIN
from ._isolation import Verdict
from ._leases import Lease, Task
from ._plan import Entry, Plan, Pop
from ._sources import DEFAULT_GROUP, Source

if TYPE_CHECKING:
    from ._worker import Worker

ORDER_CHECK_INTERVAL = 5.0


class Pops:
    def __init__(self, worker: "Worker"):
        self._worker = worker
        self.plan = Plan(worker.slots)
        self._polls: dict[Pop, Callable[[], None]] = {}  # each aborts a pop that waits
        self._retry_at, self._failures = 0.0, 0

    def start(self) -> None:
        worker, now = self._worker, time.monotonic()
        if worker.acks.full or now < self._retry_at:
            return
        while pop := self.plan.next(now, len(worker.renewals.leases), worker.renewals.held_bytes):
            # Only a pop that does not wait carries acks, so that they are never aborted.
            acks = [] if pop.wait or pop.partition is not None else worker.acks.take(for_pop=True)
            done = partial(self._ended, pop, acks)
            abort = worker.requests.send(*_encode(pop, acks), worker.request_timeout + pop.wait, done, decode_batch)
            if pop.wait:
                self._polls[pop] = abort

    def abort_polls(self) -> None:
        for abort in self._polls.values():
            abort()

    def _ended(self, pop: Pop, acks: list[Task], response: QueenError | tuple[dict[str, Any], int]) -> None:
        worker = self._worker
        self._polls.pop(pop, None)
        if isinstance(response, QueenError):
            self._failed(pop, acks, response)
            return
        batch, size = response
        if acks:
            worker.acks.answered(acks, batch.get("acknowledgments"))
        self._failures, served, everywhere = 0, _served(pop, batch), pop.partition is None
        self._note_missing(pop, set(batch.get("missing") or ()))
        for source in self.plan.ended(pop, served, len(batch["messages"])):
            # Only a pop that began after the timeout shows that there is no job.
            idle = source.options.idle_timeout
            if idle is not None and everywhere and not source.leases and pop.sent - source.active_at > idle + 0.001:
                self.plan.remove(source)
        source, busy = (served or pop.entries[0]).source, bool(worker.renewals.leases or self.plan.in_flight)
        verdict = self.plan.isolation.popped(source, batch, time.monotonic(), sought=not everywhere, busy=busy)
        if verdict == "postpone" and everywhere and worker.renewals.leases:
            worker.warn(source, "a job's leases keep expiring; no job starts until it can run by itself")
        if served:
            self._received(source, batch, size, pop.sent, verdict)
        elif time.monotonic() - pop.sent < pop.wait / 2:  # a broker that is stopping does not wait
            self._retry_at = worker.events.wake_after(BACKOFF_MIN)

    def _failed(self, pop: Pop, acks: list[Task], error: QueenError) -> None:
        worker = self._worker
        self.plan.ended(pop, None, 0)
        self._failures += 1
        self._retry_at = worker.events.wake_after(worker.brokers.pause(self._failures, error))
        if acks and (not worker.brokers.retriable(error) or any(task.result for task in acks)):
            worker.acks.send_apart(acks)  # that shows whether the acks or the pop were refused
            return
        if acks:
            worker.acks.answered(acks, error)
        if not worker.stopping:
            worker.request_failed("pop", error)

    def _note_missing(self, pop: Pop, missing: set[str]) -> None:
        for source, _, _ in pop.entries:
            if source.queue in missing and not source.missing:
                command = shlex.join(["queen", "queue", "create", source.queue, "--preset", "jobs"])
                message = "queue %r does not exist; the worker waits for it. Call declare(%r), or run: %s"
                self._worker.log.write(message, source.queue, source.queue, command)
            source.missing, source.fresh = source.queue in missing, False

    def _received(self, source: Source, batch: dict[str, Any], size: int, sent: float, verdict: Verdict) -> None:
        worker = self._worker
        source.sizes.popped(batch)
        if batch.get("warning", source.broker_warning) != source.broker_warning:
            source.broker_warning = batch["warning"]
            worker.warn(source, "%s", source.broker_warning)
        lease = Lease(source, batch, size)
        worker.renewals.add(lease, sent)
        worker.slots.add(source, lease.lanes)
        if worker.stopping or verdict == "postpone":
            worker.handlers.return_waiting(source, lambda lane: lane.lease is lease)
        elif verdict == "alone":
            worker.warn(source, "job %r runs alone, because its leases keep expiring", lease.lanes[0].unstarted[0].id)
        if not lease.unordered and lease.popped_at >= source.check_order_at:
            source.check_order_at = math.inf
            query = urlencode({"group": source.group, "limit": source.cap})
            path = f"resources/queues/{quote(source.queue, safe='')}/depth?{query}"
            worker.requests.send(path, None, worker.request_timeout, partial(self._check_order, source))

    def _check_order(self, source: Source, depth: Any) -> None:
        """Warn once if jobs wait while the group's order leaves handlers idle."""
        if isinstance(depth, QueenError) or not 0 < (partitions := len(depth["partitions"])) < source.cap:
            return
        if depth["pending"] <= partitions:  # pushes may yet add partitions
            source.check_order_at = time.monotonic() + ORDER_CHECK_INTERVAL
            return
        command = shlex.join(["queen", "queue", "convert", source.queue, "order=none", "--group", source.group])
        cause = "the group runs the jobs of each partition in sequence"
        message = "only %d of %d handlers can work, because %s; if the jobs need no order, run: %s"
        self._worker.warn(source, message, partitions, source.cap, cause, command)


def _encode(pop: Pop, acks: list[Task]) -> tuple[str, bytes]:
    """Return a pop's path and body. A single queue has a route of its own, which every broker knows."""
    query = _parameters(pop.entries[0])
    if len(pop.entries) == 1:
        path, listed = "pop/queue/" + quote(pop.entries[0].source.queue, safe=""), b""
        if pop.partition is not None:
            path += "/partition/" + quote(pop.partition, safe="")
    else:
        queues = [{"queue": entry.source.queue} | _parameters(entry) for entry in pop.entries]
        path, query, listed = "pop", {}, b'"queues":%s,' % json.dumps(queues).encode()
    if pop.wait:
        query |= {"wait": "true", "timeout": math.ceil(pop.wait * 1000)}
    return f"{path}?{urlencode(query)}", b'{%s"acknowledgments":%s}' % (listed, encode_acks(acks))


def _parameters(entry: Entry) -> dict[str, Any]:
    options = entry.source.options
    parameters: dict[str, Any] = {"batch": entry.jobs, "partitions": entry.partitions, "leaseSeconds": options.lease}
    if options.group:
        parameters["consumerGroup"] = options.group
    if options.order:
        parameters["order"] = options.order
    return parameters


def _served(pop: Pop, batch: dict[str, Any]) -> Entry | None:
    if not batch["messages"]:
        return None
    if len(pop.entries) == 1:
        return pop.entries[0]
    name = batch["queue"], batch.get("consumerGroup") or DEFAULT_GROUP
    return {(entry.source.queue, entry.source.group): entry for entry in pop.entries}[name]
