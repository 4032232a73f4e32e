"""A producer's requests to the brokers. Each is retried until its outcome is known or the time is up."""

import json
import logging
import time
from base64 import b64encode
from collections.abc import Callable, Mapping, Sequence
from datetime import datetime
from typing import Any
from urllib.parse import quote, urlencode

from ._blocking import abort_if_cancelled, pause
from ._errors import BrokerError, OutcomeUnknown, QueenError, item_error, may_have_applied
from ._http import Brokers, Request, item_results
from ._items import Item, timer_of_job, timers_of_job
from ._message import JobStatus, Pushed, Timer, milliseconds

log = logging.getLogger("queen")

# A batch is smaller than a segment of the log. So the broker stores all its valid messages for a partition or none,
# and a retry cannot reorder them.
BATCH_MESSAGES_MAX, BATCH_BYTES_MAX = 1000, 512 << 10
BATCH_TIMERS_MAX = 256

WAIT_MAX = 20.0  # of one request, in seconds; a proxy may cut off a longer one
WAIT_PAUSE = 0.25  # after a request that has not waited

ENDED = ("finished", "dead")

Results = list[Pushed | QueenError]
Query = dict[str, str | int | None]


class Retries:
    """The attempts of one request."""

    def __init__(self, brokers: Brokers, retry_for: float):
        self._brokers, self._deadline, self._failures = brokers, time.monotonic() + retry_for, 0

    def wait(self, error: QueenError) -> bool:
        """Wait before the next attempt, and report whether there is one."""
        self._failures += 1
        left = self._deadline - time.monotonic()
        if left <= 0 or not self._brokers.retriable(error):
            return False
        if self._failures.bit_count() == 1:  # ever more rarely
            log.warning("request failed; retrying for %.0f s: %s", left, error)
        pause(min(self._brokers.pause(self._failures, error), left))
        return True


class Remote:
    """The backend of a `Producer` that uses the HTTP API."""

    def __init__(self, brokers: Brokers, timeout: float, retry_for: float):
        self._brokers, self._timeout, self._retry_for = brokers, timeout, retry_for

    def declare(self, queue: str, options: Mapping[str, Any] | None) -> bool:
        created, warning = self.configure(queue, options)
        if warning:
            log.warning("%s", warning)
        return created

    def configure(self, queue: str, options: Mapping[str, Any] | None) -> tuple[bool, str]:
        """Declare a queue. Return whether it is new, and the broker's warning."""
        body = {"queue": queue, "mode": "declare", "preset": "jobs", "options": dict(options or {})}
        try:
            response = self._call(
                "configure", json.dumps(body, default=lambda d: f"{milliseconds(d)}ms").encode(), harmless=True
            )
        except BrokerError as error:
            if error.code != "queue_exists":
                raise
            response = error.body
        return bool(response.get("created")), response.get("warning") or ""

    def push(self, items: Sequence[Item]) -> Results:
        now, later = [item for item in items if not item.timer], [item for item in items if item.timer]
        pushed = iter(self._store(now, [_push_body(item) for item in now], BATCH_MESSAGES_MAX, self._attempt_push))
        timers = iter(self._store(later, [_timer_body(item) for item in later], BATCH_TIMERS_MAX, self._attempt_timers))
        return [next(timers if item.timer else pushed) for item in items]

    def schedule(self, item: Item) -> Timer:
        [result] = self._call("timers", b"[%s]" % _timer_body(item), item.id)["results"]
        if result.get("warning") == "duplicate":
            text = "timer %r of queue %r will store nothing while the id %r is a duplicate"
            log.warning(text, item.timer, item.queue, item.id)
        return Timer(result["status"], datetime.fromisoformat(result["deliverAt"]))

    def cancel_timer(self, queue: str, name: str) -> bool:
        body = json.dumps([{"op": "cancel", "queue": queue, "timerKey": name}]).encode()
        return bool(self._call("timers", body)["results"][0]["status"] == "cancelled")

    def job(self, queue: str, id: str, wait: float, group: str | None, partition: str | None) -> JobStatus | None:
        deadline = time.monotonic() + wait
        query: Query = {"consumerGroup": group, "partition": partition}
        status = self._find(queue, id, query, deadline)
        while status and status.state not in ENDED and time.monotonic() < deadline:
            if status.offset is not None:  # stay with this job, even if its id is pushed again
                query |= {"partition": status.partition, "offset": status.offset}
            status = self._find(queue, id, query, deadline, waits=True)
            if status and status.state not in ENDED:
                _pause_before(deadline)
        return status

    def cancel(self, queue: str, id: str, group: str | None, partition: str | None) -> bool:
        # The timer goes first: if it fires meanwhile, the second step finds its job.
        timer = self._timer(queue, id, partition)
        if timer and group is not None:
            raise ValueError(f"job {id!r} is still delayed, so it can be canceled only for all groups; omit group")
        if timer and partition is None:
            job = self._stored(queue, id, {}, time.monotonic(), waits=False)
            delayed_in = timer["partition"] or "Default"
            if isinstance(job, JobStatus) and job.state not in ENDED and job.partition != delayed_in:
                raise in_several_partitions(id)
        removed = timer is not None and self.cancel_timer(queue, timer["timerKey"])
        try:
            return self._change("cancel", queue, id, group, partition) or removed
        except BrokerError as error:
            # The default group does not read the queue, or is not this user's. That matters only for a stored job.
            unread = error.code in ("unknown_group", "forbidden")
            if removed and unread and not self._may_be_stored(queue, id, partition):
                return True
            raise

    def retry(self, queue: str, id: str, group: str | None, partition: str | None) -> bool:
        return self._change("retry", queue, id, group, partition)

    def _find(self, queue: str, id: str, query: Query, deadline: float, waits: bool = False) -> JobStatus | None:
        """Return a job, or its timer. This may return before the deadline, as when the broker shuts down."""
        job = self._stored(queue, id, query, deadline, waits)
        if isinstance(job, JobStatus):
            return job
        if timer := self._timer(queue, id, query.get("partition")):
            return _delayed_status(queue, id, timer)
        job = self._stored(queue, id, query, deadline, waits)  # its timer may have fired between the two requests
        # Only the broker can find a named timer by its id, so it does the waiting.
        while isinstance(job, BrokerError) and job.body.get("pendingTimer") and time.monotonic() < deadline:
            _pause_before(deadline)
            job = self._stored(queue, id, query, deadline, waits=True)
        if isinstance(job, JobStatus):
            return job
        if job.code == "unknown_group":
            raise job
        return None

    def _stored(self, queue: str, id: str, query: Query, deadline: float, waits: bool) -> JobStatus | BrokerError:
        """Return a job, or the error that says that there is none."""
        retries = Retries(self._brokers, max(self._retry_for, deadline - time.monotonic()))
        while True:
            wait = min(max(deadline - time.monotonic(), 0), WAIT_MAX) if waits else 0
            path = _path("jobs", queue, id, **query, wait=milliseconds(wait) or None)
            try:
                job = self._brokers.send(abort_if_cancelled(Request(path, None, self._timeout + wait)))
            except QueenError as error:
                if isinstance(error, BrokerError) and (_is_missing(error) or error.code == "unknown_group"):
                    return error
                if not retries.wait(error):
                    raise
                continue
            return JobStatus(
                queue,
                id,
                job["state"],
                outcome=job.get("outcome"),
                result=job.get("result"),
                result_error=job.get("resultError"),
                error=job.get("lastError"),
                attempts=job["attempts"],
                failures=job["failures"],
                next_run_at=_time(job.get("nextRunAt")),
                created_at=_time(job.get("createdAt")),
                partition=job["partition"],
                offset=job["offset"],
            )

    def _timer(self, queue: str, id: str, partition: str | int | None) -> Mapping[str, Any] | None:
        """Return the timer of a delayed job, in any partition if none is given."""
        if partition is None:
            prefix = timers_of_job(id)
            rows = self._call(_path("timers", queue, after=prefix, limit=2), None)["rows"]
            names = [row["timerKey"] for row in rows if row["timerKey"].startswith(prefix)]
        else:
            names = [timer_of_job(id, str(partition))]
        if len(names) > 1:
            raise in_several_partitions(id)
        timer: Mapping[str, Any] = self._call(_path("timers", queue, names[0]), None) if names else {}
        return timer if timer.get("found") else None

    def _may_be_stored(self, queue: str, id: str, partition: str | None) -> bool:
        found = self._call(_path("resources", "queues", queue, "ids", transactionIdBase64=_id_base64(id)), None)
        stored = any(match["stored"] and partition in (None, match["partition"]) for match in found["matches"])
        return stored or bool(found.get("timedOut"))

    def _change(self, action: str, queue: str, id: str, group: str | None, partition: str | None) -> bool:
        path = _path("jobs", queue, id, action, consumerGroup=group, partition=partition)
        try:
            return bool(self._call(path, b"{}", id)["changed"])
        except BrokerError as error:
            if _is_missing(error):
                return False
            raise

    def _call(self, path: str, body: bytes | None, id: str | None = None, harmless: bool = False) -> Any:
        retries, unknown = Retries(self._brokers, self._retry_for), False
        while True:
            try:
                return self._brokers.send(Request(path, body, self._timeout))
            except QueenError as error:
                unknown = unknown or (body is not None and may_have_applied(error))
                if retries.wait(error):
                    continue
                if unknown and not (isinstance(error, BrokerError) and (harmless or _is_missing(error))):
                    raise OutcomeUnknown(f"the request may have taken effect: {error}", id) from error
                raise

    def _store(
        self,
        items: list[Item],
        bodies: list[bytes],
        count_max: int,
        attempt: Callable[[list[str], list[bytes]], Results],
    ) -> Results:
        """Send items in order and in batches, and repeat those that may still succeed."""
        ids = [str(item.id) for item in items]
        results: dict[int, Pushed | QueenError] = {}
        unknown: set[int] = set()
        pending = list(range(len(bodies)))
        retries, bytes_max = Retries(self._brokers, self._retry_for), BATCH_BYTES_MAX
        while pending:
            pause(0)
            batch: list[int] = []
            size = 0
            for i in pending[:count_max]:
                if batch and size + len(bodies[i]) > bytes_max:
                    break
                batch.append(i)
                size += len(bodies[i])
            got = attempt([ids[i] for i in batch], [bodies[i] for i in batch])
            if len(batch) > 1 and isinstance(got[0], BrokerError) and (got[0].status, got[0].code) == (413, ""):
                bytes_max = size // 2  # a proxy has a lower limit than the broker
                continue
            results.update(zip(batch, got, strict=True))
            failed = {i: error for i, error in zip(batch, got, strict=True) if isinstance(error, QueenError)}
            unknown.update(i for i, error in failed.items() if may_have_applied(error))
            again = [i for i, error in failed.items() if self._brokers.retriable(error)]
            pending[: len(batch)] = again
            if not again:
                retries = Retries(self._brokers, self._retry_for)
            elif not retries.wait(failed[again[0]]):
                results.update(dict.fromkeys(pending[len(again) :], failed[again[0]]))
                break
        for i in unknown:
            if isinstance(cause := results[i], QueenError):
                results[i] = error = OutcomeUnknown(f"message {ids[i]!r} may have been stored: {cause}", ids[i])
                error.__cause__ = cause
        return [results[i] for i in range(len(bodies))]

    def _attempt_push(self, ids: list[str], items: list[bytes]) -> Results:
        try:
            response = self._brokers.send(Request("push", b'{"items":[%s]}' % b",".join(items), self._timeout))
        except QueenError as error:
            response = error
        results = item_results(response, len(items))
        if isinstance(results, QueenError):
            return [results] * len(items)
        got = [
            item_error(r)
            if r.get("offset") is None or r["status"] == "error"
            else Pushed(r.get("transaction_id") or id, r["partition"], r["offset"], r["status"] == "duplicate")
            for id, r in zip(ids, results, strict=True)
        ]
        retriable = [e for e in got if isinstance(e, QueenError) and self._brokers.retriable(e)]
        if retriable and isinstance(response, BrokerError) and response.code == "items_failed":
            self._brokers.failed(retriable[0])  # another broker may be able to store them
        return list(got)

    def _attempt_timers(self, ids: list[str], items: list[bytes]) -> Results:
        try:
            results = self._brokers.send(Request("timers", b"[%s]" % b",".join(items), self._timeout))["results"]
        except QueenError as error:
            by_item = isinstance(error, BrokerError) and error.code and error.status != 401
            if len(items) == 1 or not by_item or self._brokers.retriable(error):
                return [error] * len(items)
            half = len(items) // 2  # one timer has failed the whole request
            return self._attempt_timers(ids[:half], items[:half]) + self._attempt_timers(ids[half:], items[half:])
        return [
            Pushed(id, None, None, r["status"] == "unchanged" or r.get("warning") == "duplicate")
            for id, r in zip(ids, results, strict=True)
        ]


def in_several_partitions(id: str) -> ValueError:
    return ValueError(f"several partitions have a job {id!r}; pass partition")


def _delayed_status(queue: str, id: str, timer: Mapping[str, Any]) -> JobStatus:
    return JobStatus(queue, id, "delayed", error=timer["lastError"], next_run_at=_time(timer["deliverAt"]))


def _pause_before(deadline: float) -> None:
    pause(min(WAIT_PAUSE, max(deadline - time.monotonic(), 0)))


def _is_missing(error: BrokerError) -> bool:
    return error.code in ("unresolvable", "unknown_queue", "unknown_partition")


def _time(text: str | None) -> datetime | None:
    return datetime.fromisoformat(text) if text else None


def _path(*segments: str, **query: str | int | None) -> str:
    path = "/".join(quote(segment, safe="", errors="surrogateescape") for segment in segments)
    given = urlencode({name: value for name, value in query.items() if value is not None})
    return f"{path}?{given}" if given else path


def _id_base64(id: str) -> str:
    return b64encode(id.encode(errors="surrogateescape")).decode()


def _push_body(item: Item) -> bytes:
    return _body(item, "dataBase64", transactionIdBase64=_id_base64(str(item.id)))


def _timer_body(item: Item) -> bytes:
    return _body(item, "payload", op="schedule", timerKey=item.timer, txn=item.id, **item.when)


def _body(item: Item, payload_field: str, **more: Any) -> bytes:
    """Return an element of a push or a timer request. Bytes go in base64, so that none can spoil a batch."""
    fields = {
        "queue": item.queue,
        "partition": item.partition,
        payload_field: b64encode(item.payload).decode(),
        "keyBase64": None if item.key is None else b64encode(item.key).decode(),
        "headers": item.headers or None,
        **more,
    }
    return json.dumps({name: value for name, value in fields.items() if value is not None}, ensure_ascii=False).encode()
