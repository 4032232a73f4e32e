"""How many jobs a pop asks of a queue."""

from typing import Any

# A worker leases as many jobs for each handler as it finishes in PREFETCH_TIME, so that short jobs do not wait for a
# round trip each. The other limits bound the jobs that wait in the whole pool.
PREFETCH_TIME = 0.02
PREFETCH_PER_HANDLER_MAX, PREFETCH_JOBS_MAX, PREFETCH_BYTES_MAX = 32, 256, 8 << 20
POP_JOBS_MAX, POP_PARTITIONS_MAX, UNORDERED_PARTITIONS_MAX = 1000, 256, 16


class Sizes:
    """The size of one queue's pops."""

    def __init__(self, concurrency: int):
        self._concurrency = concurrency
        self.job_time = PREFETCH_TIME  # a moving average
        self._unordered = self._cumulative = False
        self._spread = 1  # how many partitions an ordered pop can expect to find

    def observe(self, took: float) -> None:
        self.job_time += (min(took, 8 * PREFETCH_TIME) - self.job_time) / 8

    def size(self, free: int, backlog: bool, ahead_max: int) -> tuple[int, int]:
        """Return how many jobs and partitions to ask for, given the handlers that no job waits for."""
        per_handler = int(min(max(PREFETCH_TIME / max(self.job_time, 1e-6), 1), PREFETCH_PER_HANDLER_MAX))
        if self._unordered and not self._cumulative:
            if free <= 0 and not backlog:  # a job that arrives later should go to an idle worker
                return 0, 0
            ahead = min((per_handler - 1) * self._concurrency, ahead_max)
            return min(free + ahead, POP_JOBS_MAX), UNORDERED_PARTITIONS_MAX
        if free <= 0:
            return 0, 0
        # The broker fills a batch from one partition before it takes the next, and that occupies only one handler.
        partitions = 1 if self._unordered else min(free, self._spread, POP_PARTITIONS_MAX)
        return min(partitions * per_handler, max(partitions, PREFETCH_JOBS_MAX)), partitions

    def popped(self, batch: dict[str, Any]) -> None:
        """Take in a response that has jobs."""
        self._unordered, self._cumulative = bool(batch.get("unordered")), bool(batch.get("cumulativeAck"))
        self._spread = 2 * len({m["partitionId"] for m in batch["messages"]})
