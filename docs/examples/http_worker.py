"""A worker for a Queen job queue. It runs one job at a time, with the handler in handler.py.

Set QUEEN_URL, and name your queue in POP. To join a named group, add consumerGroup there. If the
broker requires a login, add an Authorization header in post.

- The lease of a running job is extended. LEASE_SECONDS decides how long a dead worker's job waits.
- The next pop carries the ack. A rejected ack is sent once more and then logged; its job may run again.
- If the broker is down or busy, the request is repeated with its ack. A job in a lost response
  returns when its lease expires.
- If the login, a permission or a value is refused, the worker exits with 1 and the broker's error.
- On SIGTERM or SIGINT the running job finishes, an unstarted job is returned, and the worker exits
  after its last ack. Allow the time of your longest job before a SIGKILL.
"""

import json
import os
import signal
import sys
import time
from threading import Event, Thread
from typing import Any
from urllib.error import HTTPError
from urllib.request import urlopen

from handler import handle

API = os.environ["QUEEN_URL"] + "/api/v1/"
LEASE = int(os.environ.get("LEASE_SECONDS", "30"))
POP = f"pop/queue/newsletter?batch=1&wait=true&timeout=1000&leaseSeconds={LEASE}"


def post(path: str, body: object) -> Any:  # None means: try again
    try:
        with urlopen(API + path, json.dumps(body).encode(), timeout=10) as response:
            return json.load(response)
    except Exception as error:
        if isinstance(error, HTTPError) and error.code < 500 and error.code not in (408, 429):
            raise RuntimeError(error.read().decode()) from error
        print("will retry:", error, file=sys.stderr)
        time.sleep(1)
        return None


def extend(lease: str, done: Event, lost: Event) -> None:
    while not lost.is_set() and not done.wait(LEASE / 6):
        try:
            result = post(f"lease/{lease}/extend", {})
        except RuntimeError as error:
            result = {"error": error}
        if result and not result.get("success") and not done.is_set():
            print("extension rejected:", result["error"], file=sys.stderr)
            lost.set()


def run(job: Any) -> dict[str, str]:
    ack = {key: job[key] for key in ("transactionId", "transactionIdBase64", "partitionId", "leaseId", "consumerGroup") if key in job}
    if stopping.is_set():
        return ack | {"status": "postpone"}
    done, lost = Event(), Event()
    Thread(target=extend, args=(job["leaseId"], done, lost)).start()
    try:
        handle(job, lost)
        return ack | {"status": "retry" if lost.is_set() else "completed"}
    except Exception as error:  # noqa: BLE001
        return ack | {"status": "failed", "error": repr(error)[:2000]}
    finally:
        done.set()


def settle(ack: dict[str, str]) -> None:
    while not (results := post("ack", ack)):
        continue
    if not results[0]["success"]:
        print("ack rejected:", results[0], file=sys.stderr)


stopping = Event()
for number in (signal.SIGTERM, signal.SIGINT):
    signal.signal(number, lambda *_: stopping.set())
acks: list[dict[str, str]] = []  # at most one
while not stopping.is_set():
    if popped := post(POP, {"acknowledgments": acks}):
        if acks and popped["acknowledgments"][0].get("canceled"):
            print("job canceled:", acks[0], file=sys.stderr)
        elif acks and not popped["acknowledgments"][0]["success"]:
            settle(acks[0])
        acks = [run(job) for job in popped["messages"]]
if acks:
    settle(acks[0])
