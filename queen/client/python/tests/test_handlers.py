"""What is particular to Python. The conformance test in compat/workers covers the rest of the worker."""

import asyncio
import contextlib
import multiprocessing
import os
import pickle
import signal
import threading
from datetime import UTC, datetime, timedelta

import pytest

from queen_client import DeadLetter, Queen, RetryAfter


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


class Unprintable(DeadLetter):
    def __str__(self):
        raise LookupError

    def __len__(self):
        return 0


def raise_unprintable(job):
    raise Unprintable


def raise_from_another_process(job):
    raise pickle.loads(pickle.dumps(RetryAfter(1, "it is busy")))


def generator(job):
    yield


@pytest.mark.parametrize(
    ("handler", "reason"),
    [
        (lambda job: reject(job), "it has run"),
        (reject_in_a_group, "it has run"),
        (exit_async, "SystemExit: it has exited"),
        (raise_unprintable, "Unprintable"),
        (raise_from_another_process, "it is busy"),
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


def test_the_end_of_asyncio_run_returns_a_running_job(broker, queen, queue):
    async def main():
        started = asyncio.Event()

        @queen.worker(queue)
        async def hold(job):
            started.set()
            with contextlib.suppress(asyncio.CancelledError):
                await asyncio.Event().wait()

        run = asyncio.create_task(queen.run_async(handle_signals=False))
        await started.wait()
        return run

    queen.push(queue, 1, id="a")
    asyncio.run(main())
    assert [broker.api(f"jobs/{queue}/a")[name] for name in ("state", "attempts")] == ["waiting", 0]


def test_a_failed_subtask_during_a_stop_is_no_cancellation(broker, queen, queue):
    @queen.worker(queue)
    async def recover(job):
        queen.stop()
        with contextlib.suppress(ExceptionGroup):
            await reject_in_a_group(job)

    queen.push(queue, 1, id="a")
    queen.run()
    assert broker.api(f"jobs/{queue}/a").get("outcome") == "completed"


def test_a_second_cancellation_waits_for_the_returned_job(broker, queen, queue):
    async def main():
        started = asyncio.Event()

        @queen.worker(queue, shutdown_timeout=600)
        async def hold(job):
            started.set()
            await asyncio.Event().wait()

        run = asyncio.create_task(queen.run_async(handle_signals=False))
        await started.wait()
        run.cancel()
        await asyncio.create_task(asyncio.to_thread(int))  # lets the task receive it
        run.cancel()
        with pytest.raises(asyncio.CancelledError):
            await run
        return broker.api(f"jobs/{queue}/a")

    queen.push(queue, 1, id="a")
    assert asyncio.run(main())["state"] == "waiting"


def test_an_exception_out_of_run_stops_the_workers(broker, queen, queue):
    @queen.worker(queue)
    def interrupt(job):
        os.kill(os.getpid(), signal.SIGINT)
        job.interrupted.wait(120)

    queen.push(queue, 1, id="a")
    previous = signal.signal(signal.SIGINT, signal.default_int_handler)  # a background process ignores it
    with pytest.raises(KeyboardInterrupt):
        queen.run(handle_signals=False)
    signal.signal(signal.SIGINT, previous)
    assert broker.await_job(queue, "a", "waiting")["attempts"] == 0


def test_an_error_in_the_worker_ends_the_run(queen, queue, monkeypatch):
    monkeypatch.setattr("queen_client._handlers.reason", lambda error: 1 / 0)
    queen.push(queue, 1)
    queen.worker(queue)(reject)
    with pytest.raises(ZeroDivisionError):
        queen.run()


def test_sigterm_ends_a_forked_child(queen, queue):
    codes = []

    @queen.worker(queue, idle_timeout=0)
    def fork(job):
        for _ in range(30):  # the signal arrives while the child starts
            child = multiprocessing.get_context("fork").Process(target=threading.Event().wait, args=[60])
            child.start()
            child.terminate()
            child.join()
            codes.append(child.exitcode)

    queen.push(queue, 1)
    queen.run()
    assert codes == [-signal.SIGTERM] * 30
