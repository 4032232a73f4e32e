"""How many jobs a pop asks of a queue."""

import time
from typing import Any, Literal

# A worker leases as many jobs for each handler as it finishes in PREFETCH_TIME, so that short jobs do not wait for a
# round trip each. The other limits bound the jobs that wait in the whole pool.
PREFETCH_TIME = 0.02
PREFETCH_PER_HANDLER_MAX, PREFETCH_JOBS_MAX, PREFETCH_BYTES_MAX = 32, 256, 8 << 20
POP_JOBS_MAX, POP_PARTITIONS_MAX, UNORDERED_PARTITIONS_MAX = 1000, 256, 16

# Fewer expired leases prove little, because any killed worker causes one.
SUSPECT_AFTER = 3
SUSPECT_RECHECK = 2.0


class Sizes:
    """The size of one queue's pops, and the isolation of suspects.

    A job that kills its worker makes the leases of all the worker's jobs expire, and nothing tells which job it was.
    So a job whose leases keep expiring is a suspect, and runs only while the worker holds no other job. A worker that
    pops one with others postpones the batch, finishes its other jobs, and pops one job from the suspect's partition.
    """

    def __init__(self, concurrency: int):
        self._concurrency = concurrency
        self.job_time = PREFETCH_TIME  # a moving average
        self._unordered = self._cumulative = False
        self._spread = 1  # how many partitions an ordered pop can expect to find
        # "cautious" means that another worker took the suspect, and may postpone it too. Pops then take one job, or
        # idle workers could pass a batch back and forth for ever.
        self.isolation: Literal["draining", "alone", "cautious"] | None = None
        self.suspect_partition: str | None = None  # where the next pop looks, without waiting
        self._recheck_at = 0.0

    def observe(self, took: float) -> None:
        self.job_time += (min(took, 8 * PREFETCH_TIME) - self.job_time) / 8

    def size(self, free: int, leases: int, backlog: bool, ahead_max: int) -> tuple[int, int]:
        """Return how many jobs and partitions to ask for, given the handlers that no job waits for."""
        per_handler = int(min(max(PREFETCH_TIME / max(self.job_time, 1e-6), 1), PREFETCH_PER_HANDLER_MAX))
        if self.isolation:
            recheck = self.isolation == "draining" and time.monotonic() > self._recheck_at
            return min(free, 1) if self.isolation == "cautious" or not leases or recheck else 0, 1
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

    def popped(self, batch: dict[str, Any], other_leases: int) -> None:
        """Take in a response. If the isolation is "draining" afterwards, the batch must be postponed."""
        messages, limit = batch["messages"], 1 if batch.get("lastDelivery") else SUSPECT_AFTER
        suspect = next((m for m in messages if m.get("expiredLeases", 0) >= limit), None)
        self.suspect_partition = suspect["partition"] if suspect else None
        if suspect:
            self.isolation = "alone" if len(messages) == 1 and not other_leases else "draining"
            self._recheck_at = time.monotonic() + SUSPECT_RECHECK
        elif self.isolation:
            self.isolation = None if messages else "cautious"
        if messages:
            self._unordered, self._cumulative = bool(batch.get("unordered")), bool(batch.get("cumulativeAck"))
            self._spread = 2 * len({m["partitionId"] for m in messages})
