"""Measures one round of the side in SIDE. Prints enqueues a second, jobs a second, and the median delay in milliseconds."""

import json
import os
import random
import statistics
import subprocess
import sys
import time
from pathlib import Path

import django
from django.core.management import call_command

ENQUEUE_SECONDS, DELAY_JOBS, TIMEOUT = 2, 50, 60
MANAGE = [sys.executable, "-m", "django"]
# Each side has four handlers.
WORKERS = {
    "queen": [[*MANAGE, "queen_work", "--concurrency=4"]],
    "db": 4 * [[*MANAGE, "db_worker", "--interval=0.01", "--no-startup-delay", "--no-reload", "--verbosity=0"]],
    "celery": [[sys.executable, "-m", "celery", "--app=jobs", "--quiet", "worker", "--concurrency=4"]],
}


def await_starts(count):
    deadline = time.monotonic() + TIMEOUT
    while (text := Path(os.environ["STARTS"]).read_text()).count("\n") < count:
        if time.monotonic() > deadline:
            raise TimeoutError(f"fewer than {count} jobs have started")
        time.sleep(0.25)
    return [[float(field) for field in line.split()] for line in text.splitlines()]


def main():
    django.setup()
    call_command("migrate", verbosity=0)
    import jobs

    def enqueue():
        jobs.enqueue(time.time(), 80 * "x")

    enqueue()  # connects
    count, began = 0, time.monotonic()
    while (took := time.monotonic() - began) < ENQUEUE_SECONDS:
        enqueue()
        count += 1
    workers = [subprocess.Popen(command, stdout=sys.stderr) for command in WORKERS[os.environ["SIDE"]]]
    try:
        starts = sorted(start for _, start in await_starts(count + 1))[count // 4 :]  # without the workers' startup
        time.sleep(1)
        for _ in range(DELAY_JOBS):
            enqueue()
            time.sleep(random.uniform(0.05, 0.15))
        delays = [start - enqueued for enqueued, start in await_starts(count + 1 + DELAY_JOBS)[-DELAY_JOBS:]]
    finally:
        for worker in workers:
            worker.terminate()
        for worker in workers:
            worker.wait(TIMEOUT)
    print(json.dumps([count / took, (len(starts) - 1) / (starts[-1] - starts[0]), 1000 * statistics.median(delays)]))


main()
