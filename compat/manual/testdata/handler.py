"""Replaces docs/examples/handler.py. A job's payload selects the behavior."""

import os
from threading import Event
from typing import Any


def handle(job: Any, lost: Event) -> None:
    print("started", job["data"], job["deliveryCount"], flush=True)
    if job["data"] == "fail":
        raise ValueError("no such address \0 \ud800" + "\U0001f600" * 5000)
    while job["data"] == "hold" and not os.path.exists("release"):
        if lost.wait(0.02):
            print("told", flush=True)
            return
