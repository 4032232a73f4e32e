"""The jobs that a worker holds, from their pop until their acks are settled."""

import math
import time
from collections import Counter, deque
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from ._calls import Call

if TYPE_CHECKING:
    from ._sources import Source

_ACK_FIELDS = ("transactionId", "transactionIdBase64", "partitionId", "leaseId", "consumerGroup")
# A job that has not started by then is returned. Another worker may take it, and a cancellation or a pause applies.
# A queue with a rate may allow less.
PREFETCH_WAIT_MAX = 1.0


@dataclass(eq=False, slots=True)
class Task:
    """One job of a lease."""

    lane: "Lane"
    message: dict[str, Any]
    ack: dict[str, Any]
    call: Call | None = None  # while its handler runs
    result: bytes | None = None  # as JSON
    finished: bool = False  # it has an outcome, so its ack may end the lease in its partition
    canceled: bool = False  # at the broker
    resent: bool = False  # an earlier request may have acknowledged it

    @property
    def id(self) -> str:
        return str(self.ack.get("transactionId") or self.ack["transactionIdBase64"])


@dataclass(eq=False, slots=True)
class Lane:
    """Jobs that run and are acknowledged one after another. They occupy one handler."""

    lease: "Lease"
    unstarted: deque[Task] = field(default_factory=deque)
    confirming: Task | None = None  # its ack must show that its transaction has committed, before the next job starts


class Lease:
    """The result of one pop. Its times are those of time.monotonic."""

    def __init__(self, source: "Source", batch: dict[str, Any], size: int):
        self.source, self.popped_at = source, time.monotonic()
        self.id: str = batch["leaseId"]
        self.unordered = bool(batch.get("unordered"))
        self.size = size
        self.start_by = self.popped_at + min(batch.get("startWithinMs", math.inf) / 1000, PREFETCH_WAIT_MAX)
        self.expires = self.extend_at = 0.0  # it expires here no later than at the broker
        self.extending = False
        self.lost = False  # another worker may have some of its jobs
        self.abandoned = False  # none of its acks may be sent
        self.tasks: dict[tuple[str, int], Task] = {}  # by partition id and offset
        self.unfinished = Counter(m["partitionId"] for m in batch["messages"])
        self.unsettled = len(batch["messages"])  # the jobs whose ack may still be sent

        # A partition is one lane if its order matters, to the group or to cumulative acks. Otherwise each job is one.
        by_partition = not self.unordered or batch.get("cumulativeAck")
        lanes: dict[object, Lane] = {}
        for n, message in enumerate(batch["messages"]):
            lane = lanes.setdefault(message["partitionId"] if by_partition else n, Lane(self))
            task = Task(lane, message, {name: message[name] for name in _ACK_FIELDS if message.get(name)})
            lane.unstarted.append(task)
            self.tasks[message["partitionId"], message["offset"]] = task
        self.lanes = list(lanes.values())

    def finish(self, task: Task) -> None:
        if not task.finished:
            task.finished, partition = True, task.ack["partitionId"]
            self.unfinished[partition] -= 1
            if not self.unfinished[partition]:
                del self.unfinished[partition]

    def unfinished_at(self, places: list[dict[str, Any]] | None) -> list[Task]:
        tasks = (self.tasks.get((place["partitionId"], place["offset"])) for place in places or ())
        return [task for task in tasks if task and not task.finished]
