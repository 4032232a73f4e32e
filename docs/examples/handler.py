"""Runs one job. Returning completes it, and an exception fails it with that text.

A long handler should stop once lost is set: the job was canceled, or may already run elsewhere.
"""

from threading import Event
from typing import Any


def handle(job: Any, lost: Event) -> None:
    print("sending", job["transactionId"], "to", job["data"]["to"], flush=True)
