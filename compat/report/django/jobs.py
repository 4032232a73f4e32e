"""The task of measure.py. It appends the times of its enqueue and its start to the file STARTS."""

import os
import time

starts = os.open(os.environ["STARTS"], os.O_WRONLY | os.O_APPEND | os.O_CREAT)


def record(enqueued, text):
    os.write(starts, f"{enqueued} {time.time()}\n".encode())


if os.environ["SIDE"] == "celery":
    from celery import Celery

    app = Celery(broker=os.environ["REDIS_URL"], backend=os.environ["REDIS_URL"])
    enqueue = app.task(record).delay
else:
    from django.tasks import task

    record = task(record)
    enqueue = record.enqueue
