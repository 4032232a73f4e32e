"""A worker for the previous release's package. rolling_workers_test.go describes its jobs."""

import os
import threading

import psycopg
from queen_client import Job, Queen

queen = Queen()
thread = threading.local()


@queen.worker("python", group=os.environ["GROUP"] or None, concurrency=2, lease=5)
def run(job: Job) -> None:
    if job.payload["fail"] and job.attempt == 1:
        raise RuntimeError("the first attempt fails")
    if not hasattr(thread, "connection"):
        thread.connection = psycopg.connect(os.environ["DATABASE_URL"])
    connection = thread.connection
    with connection.transaction():
        connection.execute("INSERT INTO public.effects VALUES (%s, %s, %s)", [job.queue, job.id, job.attempt])
        if job.payload["complete"]:
            job.complete(connection)


queen.run()
