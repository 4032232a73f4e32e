"""Finds the job that kills its worker.

Such a job makes the leases of all the worker's jobs expire, and nothing tells which job it was. So a job whose leases
keep expiring is a suspect, and runs only while the worker holds no other job, of any queue. A worker that pops one with
others postpones the batch, finishes its other jobs, and pops one job from the suspect's partition.
"""

from typing import Any, Literal, NamedTuple

from ._sources import Source

# Fewer expired leases prove little, because any killed worker causes one.
SUSPECT_AFTER = 3
SUSPECT_RECHECK = 2.0

Verdict = Literal["postpone", "alone"] | None


class Suspect(NamedTuple):
    source: Source
    partition: str


class Isolation:
    def __init__(self) -> None:
        self.suspect: Suspect | None = None  # where the next pop looks, without waiting
        # Another worker took the suspect, and may postpone it too. Pops then take one job, or idle workers could pass
        # a batch back and forth for ever.
        self.cautious = False
        self._recheck_at: float | None = None  # of a postponed suspect

    def allows_pop(self, now: float, leases: int) -> bool:
        return not leases or (self._recheck_at is not None and now > self._recheck_at)

    def popped(self, source: Source, batch: dict[str, Any], now: float, *, sought: bool, busy: bool) -> Verdict:
        """Take in a response, and return what to do with its jobs if one is a suspect.

        Args:
            sought: The pop has looked for the suspect.
            busy: The worker has other leases, or other pops in flight.
        """
        messages, limit = batch["messages"], 1 if batch.get("lastDelivery") else SUSPECT_AFTER
        if found := next((m for m in messages if m.get("expiredLeases", 0) >= limit), None):
            alone = len(messages) == 1 and not busy
            self.suspect = Suspect(source, found["partition"])
            self._recheck_at = None if alone else now + SUSPECT_RECHECK
            return "alone" if alone else "postpone"
        if sought:
            self.suspect, self.cautious = None, True
        if messages:
            self.cautious = False
        return None
