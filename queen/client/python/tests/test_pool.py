"""One pool for several queues."""

import json
import queue as queues
import threading
import uuid
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pytest

from queen_client import BrokerError, Message, Queen, QueenError

WAIT = 120


@pytest.fixture
def declare(queen):
    def declare(*jobs):
        """Declare a queue for each number, with that many jobs."""
        names = [f"pool-{uuid.uuid4()}" for _ in jobs]
        for name, count in zip(names, jobs, strict=True):
            queen.declare(name, {"retryLimit": 0})
            queen.push_many(Message(name, n, id=n) for n in range(count))
        return names

    return declare


@contextmanager
def working(queen, **arguments):
    with ThreadPoolExecutor() as threads:
        run = threads.submit(queen.run, **arguments)
        try:
            yield
        finally:
            queen.stop()
            run.result()


def test_a_free_handler_takes_from_the_first_queue_that_has_a_job(queen, declare, monkeypatch):
    monkeypatch.setattr("queen_client._leases.PREFETCH_WAIT_MAX", WAIT)  # a stall would return prefetched jobs
    names, ran = declare(30, 30, 30), []
    for name in names:
        queen.worker(name, idle_timeout=0)(lambda job: ran.append(job.queue))
    queen.run(queues=names[::-1], concurrency=1)
    assert ran == [name for name in names[::-1] for _ in range(30)]


def test_an_urgent_job_passes_a_backlog_of_short_ones(queen, declare):
    (urgent, bulk), ran = declare(0, 500), []

    @queen.worker(bulk)
    def short(job):
        ran.append(job)
        if len(ran) == 60:  # by now they are prefetched
            queen.push(urgent, 1)

    queen.worker(urgent)(lambda job: queen.stop())
    queen.run(queues=[urgent, bulk], concurrency=1)
    assert len(ran) < 200


def test_queues_take_turns_without_a_list(queen, declare):
    names, ran = declare(50, 50), []
    for name in names:
        queen.worker(name, idle_timeout=0)(lambda job: ran.append(job.queue))
    queen.run(concurrency=1)
    assert len(ran) == 100 and set(ran[:40]) == set(names)


@pytest.mark.parametrize(("pool", "caps", "want"), [(3, [None, None], 3), (4, [1, None], 4), (None, [2, None], 3)])
def test_the_pool_and_each_cap_limit_the_running_jobs(queen, declare, pool, caps, want):
    names, running, peaks, lock, full = declare(8, 8), Counter(), Counter(), threading.Lock(), threading.Event()

    def hold(job):
        with lock:
            running.update([job.queue, "all"])
            peaks.update(running - peaks)
            if running["all"] == want:
                threading.Timer(0.1, full.set).start()  # time for one too many
        assert full.wait(WAIT)
        with lock:
            running.subtract([job.queue, "all"])

    for name, cap in zip(names, caps, strict=True):
        queen.worker(name, concurrency=cap, idle_timeout=0)(hold)
    queen.run(concurrency=pool)
    assert peaks["all"] == want and peaks[names[0]] <= (caps[0] or pool)


def test_threads_and_requests_follow_the_jobs(queen, proxy, declare):
    names, polls, threads = declare(*[0] * 30), queues.SimpleQueue(), queues.SimpleQueue()

    def watch(request, forward):
        if "wait=true" in request.path:
            polls.put(len(json.loads(request.body).get("queues", "1")))
        return forward()

    with Queen(proxy(watch)) as client:
        for name in names:
            client.worker(name, concurrency=4)(lambda job: threads.put(threading.current_thread()))
        with working(client):
            assert polls.get(timeout=WAIT) == len(names)
            for name in names[:10]:
                queen.job(name, queen.push(name, 1).id, wait=WAIT)
    assert len({threads.get() for _ in range(10)}) == 1


def test_an_idle_thread_ends_and_closes_its_database_connection(queen, declare, django_settings, monkeypatch):
    from django.db import connection

    monkeypatch.setattr("queen_client._threads.IDLE_MAX", 0)
    [name], used = declare(1), queues.SimpleQueue()

    @queen.worker(name)
    def query(job):
        connection.ensure_connection()
        used.put((threading.current_thread(), connection.connection))

    with working(queen):
        thread, driver = used.get(timeout=WAIT)
        thread.join(WAIT)
        assert driver.closed


def test_two_groups_of_a_queue_each_get_its_jobs(queen, declare):
    [name], ran = declare(0), []
    queen.declare(both := name + "-both", {"workerGroups": ["a", "b"]})
    queen.push(both, 1)
    for group in "ab":
        queen.worker(both, group=group, idle_timeout=0)(lambda job, group=group: ran.append(group))
    queen.worker(name)(print)  # it is not selected, so it keeps no run alive
    queen.run(queues=[both])
    assert sorted(ran) == ["a", "b"]


@pytest.mark.parametrize("others", [0, 1])
def test_a_missing_queue_is_logged_once(queen, declare, caplog, others):
    for name in ["no-such-queue", *declare(*[1] * others)]:
        queen.worker(name, idle_timeout=0.2)(lambda job: None)
    queen.run()
    assert [message.partition(";")[0] for message in caplog.messages] == ["queue 'no-such-queue' does not exist"]


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ({"queues": "a"}, "must be a list"),
        ({"queues": {"a"}}, "must be a list"),
        ({"queues": []}, "is empty"),
        ({"queues": ["a", "a"]}, "twice"),
        ({"queues": ["b"]}, "has no handler"),
        ({"concurrency": 0}, "must be a whole number"),
    ],
)
def test_run_refuses_bad_arguments(queen, arguments, message):
    queen.worker("a")(print)
    with pytest.raises((TypeError, ValueError), match=message):
        queen.run(**arguments)


def test_a_refused_pop_costs_no_ack(broker, queen, proxy, declare):
    [name], ran = declare(2), []

    def refuse(request, forward):
        if ran and "/pop" in request.path:
            return 403, b'{"code":"forbidden","error":"no"}'
        return forward()

    with Queen(proxy(refuse)) as client:
        client.worker(name)(ran.append)
        with pytest.raises(BrokerError):
            client.run()
    assert queen.job(name, ran[0].id).outcome == "completed"


def test_a_stop_soon_gives_up_on_its_handlers(queen, declare, monkeypatch):
    monkeypatch.setattr("queen_client._handlers.FINAL_CANCEL_TIMEOUT", 0.01)
    monkeypatch.setattr("queen_client._handlers.CANCEL_TIMEOUT", 600)
    (plain, late, patient), release = declare(1, 1, 1), threading.Event()
    started = threading.Barrier(3, queen.stop)

    def stuck(job):
        if job.queue == late:
            job.interrupted.wait(WAIT)
        started.wait(WAIT)
        release.wait(WAIT)

    queen.worker(plain, shutdown_timeout=0)(stuck)
    queen.worker(late, shutdown_timeout=0, timeout=0.01)(stuck)
    queen.worker(patient, shutdown_timeout=0, cancel_timeout=0.3)(stuck)
    queen.run()
    jobs = [queen.job(name, 0) for name in (plain, late, patient)]
    release.set()
    assert [(job.state, job.attempts) for job in jobs] == [("waiting", 0), ("dead", 1), ("dead", 1)]
    assert "within 0.3 s" in jobs[2].error


def test_a_pool_whose_handlers_are_all_stuck_fails(queen, declare):
    release = threading.Event()
    for name in declare(1, 1):
        queen.worker(name, timeout=0.01, cancel_timeout=0)(lambda job: release.wait(WAIT))
    with pytest.raises(QueenError, match="every handler of the pool is stuck"):
        queen.run(concurrency=2)
    release.set()
