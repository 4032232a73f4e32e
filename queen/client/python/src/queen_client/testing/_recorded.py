"""Records the jobs of a test, and runs them with the application's handlers."""

import asyncio
import gc
import json
from collections.abc import Iterator
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from itertools import count
from typing import Self
from uuid import uuid4

from .. import _intercept
from .._calls import Call, reason, status_of
from .._job import Outcome
from .._message import JobStatus
from .._queen import Queen
from ._job import FakeJob
from ._memory import Entry, Memory, PushedJob

ROUNDS_MAX = 1000  # of jobs that push further jobs


class RecordedJobs:
    """Inside its `with` block, every `Queen` of the process keeps its jobs here, and none reaches a broker.

    That includes `using`, whose database then needs no schema of Queen's.
    """

    def __init__(self) -> None:
        self._memory = Memory()
        self._firings = count(1)
        self._outer: _intercept.Recorder | None = None

    def __enter__(self) -> Self:
        self._outer, _intercept.recorder = _intercept.recorder, self._memory
        return self

    def __exit__(self, *_: object) -> None:
        _intercept.recorder = self._outer

    @property
    def pushed(self) -> list[PushedJob]:
        """The jobs and timers, in order, also those that have run.

        A repeated id is listed once. A push that was rolled back is not, nor is a replaced or cancelled timer.
        """
        return [entry.describe() for entry in self._memory.entries()]

    def run(self, queen: Queen | None = None, *, delayed: bool = False) -> list[JobStatus]:
        """Run each waiting or retrying job once in this thread, then the jobs that those push, and return their states.

        A handler's exception is raised, unless it is an `Outcome`. A job without a handler stays waiting.

        Args:
            queen: Has the handlers. By default that is the `Queen` that pushed a job, or else the one with a handler.
            delayed: First fire each pending timer once, including those of delayed jobs. Their jobs run after the
                waiting ones, in the order of their due times, and those with `cron` last.
        """
        if asyncio._get_running_loop():
            raise RuntimeError("an event loop is already running; use: await queen_jobs.run_async()")
        statuses: list[JobStatus] = []
        for call in self._calls(queen, delayed, statuses):
            call.run()
        return statuses

    async def run_async(self, queen: Queen | None = None, *, delayed: bool = False) -> list[JobStatus]:
        """Like `run`, with all handlers on the current event loop."""
        statuses: list[JobStatus] = []
        for call in self._calls(queen, delayed, statuses):
            await asyncio.create_task(call.run_async())  # a task has its own context variables
        return statuses

    def _calls(self, queen: Queen | None, delayed: bool, statuses: list[JobStatus]) -> Iterator[Call]:
        """Yield the calls to run, and record the outcome of each when the caller continues."""
        if _intercept.recorder is not self._memory:
            raise RuntimeError("call run inside the with block, or the handlers' pushes would reach a broker")
        if delayed:
            self._fire_timers()
        seen: set[Entry] = set()
        for _ in range(ROUNDS_MAX):
            entries = [entry for entry in self._memory.entries() if not entry.is_timer and entry not in seen]
            if not entries:
                return
            seen.update(entries)
            for entry in sorted(entries, key=lambda entry: entry.fired):
                owner = queen or _owner(entry)
                for options in owner._workers if owner else ():
                    before = entry.status(options.group)
                    if owner and options.queue == entry.item.queue and before.state in ("waiting", "retrying"):
                        job = FakeJob(entry.item, before.attempts + 1, False, owner._encode, entry.offset)
                        entry.statuses[options.group] = running = replace(before, state="running", attempts=job.attempt)
                        yield (call := Call(options.handler, job, owner._job_hook))
                        entry.statuses[options.group], error = _outcome(call, job, running)
                        statuses.append(entry.statuses[options.group])
                        if error and not isinstance(error, Outcome):
                            raise error
        raise RuntimeError(f"the handlers still push new jobs after {ROUNDS_MAX} rounds")

    def _fire_timers(self) -> None:
        timers = [entry for entry in self._memory.entries() if entry.is_timer]
        for entry in sorted(timers, key=lambda entry: (bool(entry.item.when.get("cron")), entry.due_at())):
            if entry.item.when.get("every") or entry.item.when.get("cron"):
                occurrence = replace(entry.item, id=entry.item.id or str(uuid4()), timer=None, when={})
                self._memory.backend(entry.client).add(occurrence).fired = next(self._firings)
            else:
                entry.is_timer, entry.fired = False, next(self._firings)


def _owner(entry: Entry) -> Queen | None:
    def handles(client: object) -> bool:
        return isinstance(client, Queen) and any(options.queue == entry.item.queue for options in client._workers)

    if isinstance(entry.client, Queen) and handles(entry.client):
        return entry.client
    if sum(map(handles, list(_intercept.clients))) > 1:
        gc.collect()  # the clients of earlier tests
    owners = [client for client in list(_intercept.clients) if isinstance(client, Queen) and handles(client)]
    if len(owners) > 1:
        raise ValueError(f"{len(owners)} clients have a handler for queue {entry.item.queue!r}; pass one to run")
    return owners[0] if owners else None


def _outcome(call: Call, job: FakeJob, running: JobStatus) -> tuple[JobStatus, BaseException | None]:
    """Return the state that a broker would give the job if it had no limit of retries, and the handler's error."""
    error = call.outcome()
    if error is None and job._completing and not job.completed:
        error = RuntimeError("complete was called, but its transaction did not commit")
    status = "completed" if job.completed else status_of(error)
    if error is None or status == "completed":
        result = job.result if call.result is None else json.loads(call.result)
        finished = replace(running, state="finished", outcome="completed", next_run_at=None)
        return replace(finished, result=result, result_error=call.result_error), error
    delay = error.delay_ms if isinstance(error, Outcome) else None
    failed = status in ("failed", "dlq")
    return replace(
        running,
        state="dead" if status == "dlq" else "retrying",
        attempts=running.attempts - (status == "postpone"),
        failures=running.failures + failed,
        error=reason(error) if failed else running.error,
        next_run_at=None if delay is None else datetime.now(UTC) + timedelta(milliseconds=delay),
    ), error
