"""Which waiting job gets the next free handler."""

import sys
from collections import deque
from collections.abc import Callable, Iterable

from ._leases import Lane
from ._sources import Source


class Slots:
    """Counts the pool's handlers, and the lanes that wait for one."""

    def __init__(self, limit: int | None):
        self.limited, self.limit = limit is not None, limit or sys.maxsize
        self.running = self.waiting = 0
        self.free = self.limit  # the handlers for which no job has been popped. Prefetch makes this negative
        self._ready: set[Source] = set()  # those with waiting lanes

    def add(self, source: Source, lanes: Iterable[Lane]) -> None:
        self._uncount(source)
        source.waiting += lanes
        self._count(source)

    def take(self) -> Lane | None:
        """Occupy a handler for the oldest lane of the lowest level, among the sources that are below their caps."""
        if self.running >= self.limit:
            return None
        best = None
        for source in self._ready:
            if source.running < source.cap and (best is None or _rank(source) < _rank(best)):
                best = source
        if best is None:
            return None
        lane = best.waiting.popleft()
        best.running += 1
        self.running += 1
        self.waiting -= 1
        if not best.waiting:
            self._ready.remove(best)
        return lane

    def release(self, lane: Lane) -> None:
        """Free a lane's handler. If the lane has more jobs, it is the next of its source."""
        source = lane.lease.source
        self._uncount(source)
        source.running -= 1
        self.running -= 1
        if lane.unstarted:
            source.waiting.appendleft(lane)
        self._count(source)

    def remove(self, source: Source, match: Callable[[Lane], bool]) -> list[Lane]:
        removed = [lane for lane in source.waiting if match(lane)]
        self._uncount(source)
        source.waiting = deque(lane for lane in source.waiting if not match(lane))
        self._count(source)
        return removed

    def ready(self) -> list[Source]:
        return list(self._ready)

    def _claim(self, source: Source) -> int:
        # The lanes that wait for a source's own cap keep no handler from the other sources.
        lanes = source.running + len(source.waiting)
        return min(lanes, source.cap) if source.cap < self.limit else lanes

    def _uncount(self, source: Source) -> None:
        self.free += self._claim(source)
        self.waiting -= len(source.waiting)

    def _count(self, source: Source) -> None:
        self.free -= self._claim(source)
        self.waiting += len(source.waiting)
        if source.waiting:
            self._ready.add(source)
        else:
            self._ready.discard(source)


def _rank(source: Source) -> tuple[int, float]:
    return source.level, source.waiting[0].lease.popped_at
