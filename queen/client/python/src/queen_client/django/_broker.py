"""Reads a backend's queues and tasks from the brokers."""

import json
from base64 import b64decode
from typing import Any
from urllib.parse import quote, urlencode

from .._errors import BrokerError, QueenError
from .._http import Brokers, Request
from .._items import timer_of_job
from .._message import JobStatus
from .._queen import Queen
from .._remote import Remote, Retries
from ._api import TaskResultStatus
from ._records import UNKNOWN_WORKER, Result, from_id, from_payload, from_success, note_error, parse_time, update

QUEUES_PER_PAGE = 500


class Reader:
    def __init__(self, client: Queen, retry_for: float):
        self._timeout, self._retry_for, self.brokers = client._timeout, retry_for, Brokers(client._transport)
        self.remote = Remote(self.brokers, self._timeout, retry_for)

    def queues(self, prefix: str) -> dict[str, str]:
        """Return the topic ids of the queues whose names contain a text."""
        found: dict[str, str] = {}
        while True:
            query = urlencode({"search": prefix, "limit": QUEUES_PER_PAGE, "offset": len(found)})
            page, before = self._get("resources/queues?" + query), len(found)
            found |= {queue["name"]: queue["topicId"] for queue in page.get("queues") or ()}
            if len(found) == before or len(found) >= page["total"]:
                return found

    def result(self, queue: str, id: str, alias: str) -> "Result | None":
        job = self.remote.job(queue, id, 0, None, None)
        while job and job.outcome != "completed":
            payload, failed_at = self._payload(job)
            if payload is not None:
                return _with_state(from_payload(payload, id, alias), job, failed_at)
            # The job may have moved on between the requests. Otherwise it was canceled or replayed.
            before, job = job, self.remote.job(queue, id, 0, None, None)
            if job and job.state == before.state:
                bare = from_id(id, alias)
                return bare and _with_state(bare, job, failed_at)
        # Once its result has expired, nothing shows what a task has returned.
        return from_success(job.result, id, alias) if job and isinstance(job.result, dict) else None

    def _payload(self, job: JobStatus) -> tuple[Any, str | None]:
        """Return a job's payload, if it is still where its state says, and the time of its last failure."""
        queue = quote(job.queue, safe="")
        if job.state == "delayed":
            timer = self._get(f"timers/{queue}/{quote(timer_of_job(job.id), safe='')}")
            return json.loads(b64decode(timer["payload"])) if timer.get("found") else None, None
        if job.state != "dead":
            query = urlencode({"queue": job.queue, "partition": job.partition, "fromOffset": job.offset, "limit": 1})
            for message in self._get("messages?" + query).get("messages") or ():
                if message["offset"] == job.offset:
                    return message.get("data"), None
        found = self._get(f"jobs/{queue}/{job.id}")
        message = self._get(f"messages/{found['partitionId']}/{job.id}") if found else {}
        return message.get("data"), found.get("failedAt")

    def _get(self, path: str) -> Any:
        """Return a response, which is empty if the broker has no such thing."""
        retries = Retries(self.brokers, self._retry_for)
        while True:
            try:
                return self.brokers.send(Request(path, None, self._timeout))
            except QueenError as error:
                if isinstance(error, BrokerError) and error.status == 404 and error.code:
                    return {}
                if not retries.wait(error):
                    raise


def _with_state(result: Result, job: JobStatus, failed_at: str | None) -> Result:
    update(result, worker_ids=[UNKNOWN_WORKER] * job.attempts)
    if job.state == "finished":
        note_error(result, f"the job was {job.outcome}", 0)
    elif job.error:
        note_error(result, job.error, 0 if job.state == "running" else job.attempts)
    if job.state in ("finished", "dead", "held"):
        return update(result, status=TaskResultStatus.FAILED, finished_at=parse_time(failed_at))
    return update(result, status=TaskResultStatus.RUNNING) if job.state == "running" else result
