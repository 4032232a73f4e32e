"""Which queues the next pop names, and how long it waits. Nothing here sends a request."""

from bisect import insort_right
from dataclasses import dataclass
from typing import NamedTuple

from ._http import BACKOFF_MIN
from ._isolation import Isolation, Suspect
from ._sizes import PREFETCH_BYTES_MAX, PREFETCH_JOBS_MAX
from ._slots import Slots
from ._sources import Source

POPS_MAX = 4
SOURCES_MAX = 1000  # as many as a pop can name
# A source at its cap is left out of a waiting pop, and later needs one of its own. Such pops end together, so that
# their sources are merged again. A third waits only briefly.
WAIT_ALL, WAIT_SOME, WAIT_THIRD = 10.0, 1.0, 0.05


class Entry(NamedTuple):
    source: Source
    jobs: int
    partitions: int


@dataclass(eq=False)
class Pop:
    entries: list[Entry]
    wait: float
    sent: float
    partition: str | None  # of a suspect


class Plan:
    """At most one pop in flight names a source. So no waiting pop has to be aborted, which could strand a lease."""

    def __init__(self, slots: Slots):
        self._slots = slots
        self.sources: list[Source] = []  # by level, and within a level by turn
        self.in_flight: set[Pop] = set()
        self.isolation = Isolation()
        self._unnamed: set[Source] = set()
        self._backlog: set[Source] = set()  # their last pop was full, so the next need not wait
        self._waits_end = 0.0

    def add(self, source: Source, backlog: bool = False) -> None:
        """With `backlog`, the source keeps handlers from the later levels until a pop has emptied it."""
        if backlog:
            self._backlog.add(source)
        insort_right(self.sources, source, key=lambda other: other.level)
        self._unnamed.add(source)

    def remove(self, source: Source) -> None:
        self.sources.remove(source)
        self._unnamed.remove(source)

    def next(self, now: float, leases: int, held_bytes: int) -> Pop | None:
        """Return the pop to send now. Its end must be reported to `ended`."""
        suspect = self.isolation.suspect
        pop = self._for_suspect(suspect, now, leases) if suspect else self._for_jobs(now, held_bytes)
        if pop:
            self.in_flight.add(pop)
            self._unnamed.difference_update(entry.source for entry in pop.entries)
        return pop

    def _for_suspect(self, suspect: Suspect, now: float, leases: int) -> Pop | None:
        if self.in_flight or min(suspect.source.free, self._slots.free) <= 0:
            return None
        pop = Pop([Entry(suspect.source, 1, 1)], 0.0, now, suspect.partition)
        return pop if self.isolation.allows_pop(now, leases) else None

    def _for_jobs(self, now: float, held_bytes: int) -> Pop | None:
        candidates = self._unnamed if self._slots.free > 0 else self._unnamed & self._backlog
        if not candidates or len(self.in_flight) >= POPS_MAX:
            return None
        prefetch = PREFETCH_JOBS_MAX if held_bytes < PREFETCH_BYTES_MAX else 0
        roomy = [entry for source in candidates if (entry := self._entry(source, self._slots.free, prefetch)).jobs > 0]
        entries = roomy
        if len(self.sources) > 1 and roomy:
            entries = self._share(prefetch, roomy) if self._slots.limited else self._apart(roomy)
        if not entries:
            return None
        if self.isolation.cautious:
            entries = [Entry(entry.source, 1, 1) for entry in entries]
        wait = self._wait(entries, now)
        return None if wait is None else Pop(entries, wait, now, None)

    def ended(self, pop: Pop, served: Entry | None, jobs: int) -> list[Source]:
        """Take in a pop's end, and return the sources before the one that it has served."""
        self.in_flight.remove(pop)
        sources = [entry.source for entry in pop.entries]
        self._unnamed.update(sources)
        empty = sources[: sources.index(served.source)] if served else sources
        self._backlog.difference_update(empty)
        if served:
            if jobs >= served.jobs:
                self._backlog.add(served.source)
            else:
                self._backlog.discard(served.source)
            self.remove(served.source)
            self.add(served.source)
        return empty

    def _entry(self, source: Source, free: int, prefetch: int) -> Entry:
        ahead = max(prefetch - (self._slots.waiting - len(source.waiting)), 0)
        size = source.sizes.size(min(source.free, free), source in self._backlog, ahead)
        return Entry(source, *size)

    def _apart(self, roomy: list[Entry]) -> list[Entry]:
        """Without a limit the sources do not compete. So the idle ones can stay in a waiting pop."""
        entries = {entry.source: entry for entry in roomy if entry.source in self._backlog}
        entries = entries or {entry.source: entry for entry in roomy}
        return [entries[source] for source in self.sources if source in entries]

    def _share(self, prefetch: int, roomy: list[Entry]) -> list[Entry]:
        """List the sources that have room, and the earlier ones that are below their caps.

        Without the latter, the prefetch of short jobs would starve an urgent queue. A source with a backlog keeps as
        many handlers from the later levels as its cap allows, also while another pop names it.
        """
        known = {entry.source: entry for entry in roomy}
        entries: list[Entry] = []
        last, limit, level, capped = 0, self._slots.limit, None, False
        reserved = lacking = level_reserved = level_lacking = 0
        for source in self.sources:
            if source.level != level:
                level, reserved, lacking = source.level, level_reserved, level_lacking
                if reserved >= limit or capped:
                    break
            entry = known.get(source)
            if entry and lacking:
                entry = self._entry(source, self._slots.free - lacking, prefetch)
            backlog = source in self._backlog
            if entry and entry.jobs > 0:
                entries.append(entry)
                last = len(entries)
                # It would get every pop, although it cannot use every handler. So the later levels get another.
                capped = capped or (backlog and source.cap < limit)
            elif source in self._unnamed and source.free > 0:
                entries.append(Entry(source, 1, 1))
            elif backlog:
                level_reserved += source.cap
                level_lacking += max(source.free, 0)
        return entries[:last]

    def _wait(self, entries: list[Entry], now: float) -> float | None:
        """Return how long a pop may wait, or None if it must not start yet."""
        if any(entry.source.fresh or entry.source in self._backlog for entry in entries):
            return 0.0
        idle = min(_idle_wait(entry.source, now) for entry in entries)
        waiting = sum(pop.wait > 0 for pop in self.in_flight)
        if not waiting:
            wait = min(WAIT_ALL if len(entries) == len(self.sources) else WAIT_SOME, idle)
            self._waits_end = now + wait
            return wait
        if waiting >= POPS_MAX - 1 or now >= self._waits_end:
            return None
        return min(self._waits_end - now, idle, WAIT_ALL if waiting == 1 else WAIT_THIRD)


def _idle_wait(source: Source, now: float) -> float:
    """Return how long a pop may wait without delaying a source's idle timeout."""
    if (idle := source.options.idle_timeout) is None:
        return WAIT_ALL
    return max(idle, BACKOFF_MIN) if source.leases else max(source.active_at + idle + 0.002 - now, 0)
