"""Workers and producers for Queen, a job queue on PostgreSQL."""

from ._errors import BatchError, BrokerError, OutcomeUnknown, QueenError, Unreachable
from ._job import AlreadyCompleted, DeadLetter, InProgress, Job, LeaseLost, Outcome, Postpone, RetryAfter, Snooze
from ._message import JobStatus, Message, Outgoing, Pushed, Timer
from ._queen import Queen
from ._sql import Outbox

__all__ = [
    "AlreadyCompleted",
    "BatchError",
    "BrokerError",
    "DeadLetter",
    "InProgress",
    "Job",
    "JobStatus",
    "LeaseLost",
    "Message",
    "Outbox",
    "Outcome",
    "OutcomeUnknown",
    "Outgoing",
    "Postpone",
    "Pushed",
    "Queen",
    "QueenError",
    "RetryAfter",
    "Snooze",
    "Timer",
    "Unreachable",
]
