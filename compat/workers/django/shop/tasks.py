import asyncio
import os
import signal
import time
from pathlib import Path

import django
from django.db import connection
from queen_client import RetryAfter, Snooze

if django.VERSION >= (6,):
    from django.tasks import signals, task
else:
    from django_tasks import signals, task


def note(path, text):
    with open(path, "a") as file:
        file.write(f"{text}\n")


@task
def add(a, b=0):
    return a + b


@task
async def add_later(a, b):
    await asyncio.sleep(0)
    return a + b


@task(priority=7)
def record(path, text):
    note(path, text)


@task(takes_context=True)
def describe(context):
    result = context.task_result
    return [result.id, result.status, context.attempt, result.task.priority, result.task.queue_name]


@task
def fail(path=None):
    if path and Path(path).exists():
        return "repaired"
    raise KeyError("no such\ncustomer")


@task
def produce(kind):
    return {"object": object(), "large": "x" * 70_000, "nan": float("nan"), "none": None, "tuple": (1, b"a")}[kind]


@task
def measure(text):
    return len(text)


@task
def hold(path):
    note(path + ".started", "")
    while not Path(path).exists():
        time.sleep(0.02)


@task(takes_context=True)
def crash_once(context):
    if context.attempt == 1:
        os.kill(os.getpid(), signal.SIGKILL)
    return context.attempt


@task(takes_context=True)
def retry(context, delay):
    if context.attempt == 1:
        raise Snooze(0)
    if context.attempt == 2:
        raise RetryAfter(delay, "busy")
    return context.attempt


@task
def query():
    with connection.cursor() as cursor:
        cursor.execute("SELECT 5")
        return cursor.fetchone()[0]


@task
def chain():
    return add.enqueue(1, 1).id


@task
def observed(path, succeed):
    return 1 / succeed


def observe(sender, signal, task_result, **_):
    if task_result.task.func is observed.func:
        name = next(name for name in dir(signals) if getattr(signals, name) is signal)
        note(task_result.args[0], f"{name} {sender.__name__} {task_result.status}")


for each in (signals.task_enqueued, signals.task_started, signals.task_finished):
    each.connect(observe)
