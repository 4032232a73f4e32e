"""Jobs in memory. The writes are kept as a list and replayed, because a rollback can take back any of them."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime, timedelta
from typing import Any

from .._errors import QueenError
from .._items import Item, timer_of_job
from .._message import JobStatus, Pushed, Timer
from .._producer import Producer
from .._remote import in_several_partitions
from ._job import key_of, payload_of
from ._marks import Mark, committed, mark, mark_async


@dataclass(frozen=True)
class PushedJob:
    """A job that was pushed or scheduled. Its fields are those that its handler gets."""

    queue: str
    payload: Any
    id: str | None
    """None for a repeating timer."""
    key: str | bytes | None
    partition: str | None
    headers: dict[str, str | None]
    timer: str | None
    """The name that `schedule` was given."""
    delay: timedelta | None
    at: datetime | None
    every: timedelta | None
    cron: str | None


@dataclass(eq=False)
class Entry:
    """The write of a job or a timer."""

    item: Item
    client: Producer
    mark: Mark
    offset: int
    is_timer: bool  # until it fires
    fired: int = 0  # its position among the jobs of timers, from 1
    written_at: datetime = field(default_factory=lambda: datetime.now(UTC))
    statuses: dict[str | None, JobStatus] = field(default_factory=dict)  # by group, once the job has changed

    def status(self, group: str | None) -> JobStatus:
        if self.is_timer:
            return JobStatus(self.item.queue, str(self.item.id), "delayed", next_run_at=self.due_at())
        place: dict[str, Any] = {"partition": self.item.partition or "Default", "offset": self.offset}
        new = JobStatus(self.item.queue, str(self.item.id), "waiting", created_at=self.written_at, **place)
        return self.statuses.get(group, new)

    def is_delayed_job(self) -> bool:
        return self.item.timer == timer_of_job(str(self.item.id), self.item.partition)

    def due_at(self) -> datetime:
        job = self.describe()
        return job.at or self.written_at + (job.delay or job.every or timedelta())

    def describe(self) -> PushedJob:
        item, when = self.item, self.item.when
        return PushedJob(
            queue=item.queue,
            payload=payload_of(item),
            id=item.id,
            key=key_of(item),
            partition=item.partition,
            headers=dict(item.headers),
            timer=None if self.is_delayed_job() else item.timer,
            delay=None if when.get("delayMs") is None else timedelta(milliseconds=when["delayMs"]),
            at=datetime.fromisoformat(when["deliverAt"]) if when.get("deliverAt") else None,
            every=timedelta(milliseconds=int(when["every"].removesuffix("ms"))) if when.get("every") else None,
            cron=when.get("cron"),
        )


@dataclass(frozen=True)
class _Cancellation:
    queue: str
    timer: str
    mark: Mark


class Memory:
    """The `Recorder` of a test."""

    def __init__(self) -> None:
        self.writes: list[Entry | _Cancellation] = []
        self.declared: set[str] = set()

    def backend(self, client: Producer) -> "Writer":
        return Writer(self, client, committed)

    def transaction(self, client: Producer, connection: Any) -> "Writer":
        return Writer(self, client, mark(connection))

    async def transaction_async(self, client: Producer, connection: Any) -> "Writer":
        return Writer(self, client, await mark_async(connection))

    def entries(self) -> list[Entry]:
        """Return the jobs and timers in the order of their writes, with each id of a partition once."""
        stored = self.stored()
        first: dict[object, Entry] = {}
        for entry in sorted(stored, key=lambda entry: entry.is_timer):  # a timer's job comes after the others
            first.setdefault(entry if entry.item.id is None else _identity(entry.item), entry)
        return sorted(first.values(), key=lambda entry: entry.offset)

    def stored(self) -> list[Entry]:
        """Return what was neither rolled back, nor replaced or cancelled as a timer."""
        writes = list(self.writes)
        states = {made: made() for made in {write.mark for write in writes}}
        kept: dict[object, Entry] = {}
        delayed: set[tuple[str, str | None]] = set()  # the timers of delayed jobs, which a second push does not replace
        for write in writes:
            if states[write.mark] == "aborted":
                continue
            if isinstance(write, _Cancellation):
                if kept.pop((write.queue, write.timer), None):
                    delayed.discard((write.queue, write.timer))
                continue
            name = write.item.queue, write.item.timer
            if name in delayed:
                continue
            if write.is_delayed_job():
                delayed.add(name)
            kept.pop(name, None)
            kept[name if write.is_timer else write] = write
        return list(kept.values())


class Writer:
    """A `Backend` and a `Transaction`: one client's view of the memory, whose writes have one mark."""

    def __init__(self, memory: Memory, client: Producer, made: Mark):
        self._memory, self._client, self._mark = memory, client, made

    def store(self, items: Sequence[Item]) -> None:
        for item in items:
            self.add(item)

    def declare(self, queue: str, options: Mapping[str, Any] | None) -> bool:
        new = queue not in self._memory.declared
        self._memory.declared.add(queue)
        return new

    def push(self, items: Sequence[Item]) -> list[Pushed | QueenError]:
        known = {_identity(entry.item): entry for entry in self._memory.entries()}
        results: list[Pushed | QueenError] = []
        for item in items:
            entry = self.add(item)
            first = known.setdefault(_identity(item), entry)
            if first.is_timer and not entry.is_timer:  # the timer will store nothing
                first = known[_identity(item)] = entry
            status = (entry if entry.is_timer else first).status(None)
            results.append(Pushed(status.id, status.partition, status.offset, first is not entry))
        return results

    def schedule(self, item: Item) -> Timer:
        old, entry = self._timer(item.queue, item.timer), self.add(item)
        return Timer("scheduled" if not old else "unchanged" if old.item == item else "rescheduled", entry.due_at())

    def cancel_timer(self, queue: str, name: str) -> bool:
        pending = self._timer(queue, name) is not None
        self._memory.writes.append(_Cancellation(queue, name, self._mark))
        return pending

    def job(self, queue: str, id: str, wait: float, group: str | None, partition: str | None) -> JobStatus | None:
        """Never waits, because jobs run only when the test says so."""
        entry = self._job(queue, id, partition)
        return entry.status(group) if entry else None

    def cancel(self, queue: str, id: str, group: str | None, partition: str | None) -> bool:
        entry = self._job(queue, id, partition)
        removed = self.cancel_timer(queue, timer_of_job(id, entry.item.partition if entry else partition))
        return _change(entry, group, ("waiting", "running", "retrying"), "finished", "canceled") or removed

    def retry(self, queue: str, id: str, group: str | None, partition: str | None) -> bool:
        return _change(self._job(queue, id, partition), group, ("retrying", "dead"), "retrying", None)

    def add(self, item: Item) -> Entry:
        entry = Entry(item, self._client, self._mark, len(self._memory.writes), item.timer is not None)
        self._memory.writes.append(entry)
        return entry

    def _job(self, queue: str, id: str, partition: str | None) -> Entry | None:
        entries = self._memory.entries()
        found = (e for e in entries if _identity(e.item) == (queue, id, partition or _identity(e.item)[2]))
        jobs = [e for e in found if not e.is_timer or e.is_delayed_job()]
        if len(jobs) > 1:
            raise in_several_partitions(id)
        return jobs[0] if jobs else None

    def _timer(self, queue: str, name: str | None) -> Entry | None:
        timers = (e for e in self._memory.stored() if e.is_timer)
        return next((e for e in timers if (e.item.queue, e.item.timer) == (queue, name)), None)


def _identity(item: Item) -> tuple[str, str | None, str]:
    return item.queue, item.id, item.partition or "Default"


def _change(entry: Entry | None, group: str | None, states: tuple[str, ...], state: str, outcome: str | None) -> bool:
    if not entry or entry.status(group).state not in states:
        return False
    entry.statuses[group] = replace(entry.status(group), state=state, outcome=outcome, next_run_at=None)
    return True
