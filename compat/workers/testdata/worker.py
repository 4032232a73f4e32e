"""The worker that the conformance test drives. go_worker_test.go describes its settings and its jobs."""

import asyncio
import json
import os
import signal
import sys
import threading

from queen_client import DeadLetter, Postpone, Queen, RetryAfter, Snooze

config = json.loads(os.environ["WORKER"])
queen = Queen()


def say(text):
    os.write(1, text.encode(errors="replace") + b"\n")


def complete_in_sql(job, commit):
    import psycopg  # only the scenarios with a database have it

    with psycopg.connect(os.environ["DATABASE_URL"]) as connection:
        job.complete(connection)
        if not commit:
            connection.rollback()


def begin(job):
    say(f"started {job.id} {job.attempt}")
    match job.payload:
        case "fail":
            raise ValueError("no such address \0 \ud800" + "\U0001f600" * 5000)
        case "dead":
            raise DeadLetter("not an address")
        case "retry-after":
            raise RetryAfter(3600, "rate limited")
        case "snooze":
            raise Snooze(3600)
        case "postpone":
            raise Postpone(3600)
        case "fail-once" if job.attempt == 1:
            raise RetryAfter(0.2)
        case "result" if not job.last_attempt:
            raise RetryAfter(0.001)
        case "sql-commit":
            complete_in_sql(job, True)
        case "sql-rollback":
            complete_in_sql(job, False)
        case "sql-rollback-once":
            complete_in_sql(job, job.attempt > 1)
        case "sql-twice":
            complete_in_sql(job, True)
            complete_in_sql(job, True)
        case "crash":
            os.kill(os.getpid(), signal.SIGKILL)


def held(job):
    return job.payload == "hold" and not os.path.exists("release")


def result(job):
    return [job.attempt] if job.payload == "result" else None


def plain(job):
    begin(job)
    if job.payload == "stuck":
        threading.Event().wait()
    while held(job):
        if job.interrupted.wait(0.02):
            say(f"interrupted {job.id}")
            return None
    return result(job)


async def coroutine(job):
    begin(job)
    while held(job) or job.payload == "stuck":
        try:
            await asyncio.sleep(0.02)
        except asyncio.CancelledError:
            if job.payload == "hold":
                say(f"interrupted {job.id}")
                return None
    return result(job)


durations = ("lease", "timeout", "shutdown_timeout", "cancel_timeout", "idle_timeout")
options = {name: config[name] / 1000 for name in durations if name in config}
handler = coroutine if sys.argv[1] == "async" else plain
concurrency = config.get("concurrency", 1)
if "queues" in config:
    for queue in sorted(config["queues"]):
        queen.worker(queue, group=config.get("group"), **options)(handler)
    queen.run(queues=config["queues"], concurrency=concurrency)
else:
    queen.worker(config["queue"], concurrency=concurrency, group=config.get("group"), **options)(handler)
    queen.run()
