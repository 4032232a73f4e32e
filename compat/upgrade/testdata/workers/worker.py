"""A worker for the previous release's package. rolling_workers_test.go describes its jobs."""

import os

import psycopg
from queen_client import Job, Queen

queen = Queen()


@queen.worker("python", group=os.environ["GROUP"] or None, concurrency=2, lease=5)
def run(job: Job) -> None:
    if job.payload["fail"] and job.attempt == 1:
        raise RuntimeError("the first attempt fails")
    with psycopg.connect(os.environ["DATABASE_URL"]) as connection:
        connection.execute("INSERT INTO public.effects VALUES (%s, %s, %s)", [job.queue, job.id, job.attempt])
        if job.payload["complete"]:
            job.complete(connection)


queen.run()
