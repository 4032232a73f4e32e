"""The program of the workload "python". It pushes a job for each line of stdin, and runs the jobs."""

import os
import random
import sys
import threading
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[3] / "queen/client/python/src"))

from queen_client import Queen, Snooze

queue = sys.argv[1]
queen = Queen(timeout=5, retry_for=600)


def produce():
    for line in sys.stdin:
        pushed = queen.push(queue, {}, id=line.strip())
        os.write(1, f"stored {pushed.id} {pushed.offset}\n".encode())


@queen.worker(queue, concurrency=4, lease=6, shutdown_timeout=5)
def handle(job):
    if job.interrupted.wait(random.choice([0, 0, 0, 0.1, 3])):
        return
    if random.random() < 0.2:
        raise Snooze(0.1)
    os.write(1, f"done {job.id} {job.offset}\n".encode())


threading.Thread(target=produce, daemon=True).start()
queen.run()
os._exit(0)  # the producer holds the lock of stdin
