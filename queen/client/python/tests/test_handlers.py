"""What is particular to Python. The conformance test in compat/workers covers the rest of the worker."""

import asyncio
import threading
from datetime import UTC, datetime, timedelta

import pytest

from queen_client import DeadLetter, Queen


def test_a_job_has_the_fields_of_its_message(queen, queue):
    jobs = []
    queen.push(queue, {"n": 1}, id="a", key="k", partition="p", headers={"h": "v"})
    queen.push(queue, b"\xff", id="b", key=b"\xff", partition="p")
    queen.worker(queue, idle_timeout=0)(jobs.append)
    queen.run()
    assert [(j.id, j.payload, j.key, j.headers, j.partition, j.offset, j.attempt) for j in jobs] == [
        ("a", {"n": 1}, "k", {"h": "v"}, "p", 0, 1),
        ("b", b"\xff", b"\xff", {}, "p", 1, 1),
    ]
    assert datetime.now(UTC) - jobs[0].created_at < timedelta(hours=1)


async def reject(job):
    raise DeadLetter("it has run")


async def reject_in_a_group(job):
    async with asyncio.TaskGroup() as group:
        group.create_task(reject(job))


async def exit_async(job):
    raise SystemExit("it has exited")


def generator(job):
    yield


@pytest.mark.parametrize(
    ("handler", "reason"),
    [
        (lambda job: reject(job), "it has run"),
        (reject_in_a_group, "it has run"),
        (exit_async, "SystemExit: it has exited"),
        (generator, "TypeError: the handler is a generator"),
    ],
)
def test_a_handler_that_has_not_done_its_work_completes_no_job(broker, queen, queue, handler, reason):
    queen.push(queue, 1, id="a")
    queen.worker(queue, idle_timeout=0)(handler)
    queen.run()
    assert broker.await_job(queue, "a", "dead")["lastError"].startswith(reason)


def test_a_blocked_event_loop_does_not_stop_lease_extensions(queen, proxy, queue):
    extended, waits = threading.Event(), []

    def watch(request, forward):
        if request.path.endswith("/extend"):
            extended.set()
        return forward()

    queen.push(queue, 1)
    with Queen(proxy(watch)) as client:

        @client.worker(queue, lease=3, idle_timeout=0)
        async def block(job):
            waits.append(extended.wait(120))

        client.run()
    assert set(waits) == {True}


@pytest.mark.parametrize(("timeout", "state"), [(None, "completed"), (0.01, "dead")])
def test_a_handler_that_never_looks_at_its_interruption(broker, queen, queue, timeout, state):
    queen.push(queue, 1, id="a")

    @queen.worker(queue, timeout=timeout, shutdown_timeout=600 if timeout else 0)
    def blind(job):
        queen.stop()
        job._interrupted.wait()

    queen.run()
    assert broker.await_job(queue, "a", state)


def test_cancelling_run_async_is_an_orderly_stop(broker, queen, queue):
    async def main():
        started, release = asyncio.Event(), asyncio.Event()

        @queen.worker(queue)
        async def hold(job):
            started.set()
            await release.wait()

        await queen.push_async(queue, 1, id="a")
        run = asyncio.create_task(queen.run_async(handle_signals=False))
        await started.wait()
        run.cancel()
        release.set()
        with pytest.raises(asyncio.CancelledError):
            await run

    asyncio.run(main())
    assert broker.api(f"jobs/{queue}/a")["outcome"] == "completed"
