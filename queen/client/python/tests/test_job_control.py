"""Delayed pushes, and seeing, awaiting, canceling and retrying a job."""

import asyncio
import json
import os
import re
import threading
import time
import uuid
from datetime import UTC, datetime, timedelta
from enum import Enum

import psycopg
import pytest

from queen_client import BatchError, BrokerError, Message, Pushed, Queen, Unreachable

ODD_IDS = ["a/b c?d%2F#é", "..", "line\n", "x" * 2000]


def finish(broker, queue, **ack):
    [message] = (popped := broker.api(f"pop/queue/{queue}?wait=true&timeout=120000", {}))["messages"]
    place = {name: message[name] for name in ("transactionId", "partitionId")}
    return broker.api("ack", place | {"leaseId": popped["leaseId"], "status": "completed"} | ack)


def test_a_job_from_its_push_to_its_result(broker, queen, queue):
    assert queen.job(queue, 7) is queen.job("no such queue", 7) is None
    assert not queen.cancel(queue, 7) and not queen.retry(queue, 7)
    queen.push(queue, 1, id=7)
    assert queen.job(queue, 7, wait=0.01).state == "waiting"
    assert not queen.retry(queue, 7)
    finish(broker, queue, status="dlq", error="no stock")
    dead = queen.job(queue, 7, wait=120)
    assert (dead.state, dead.error, dead.attempts) == ("dead", "no stock", 1)
    assert asyncio.run(queen.retry_async(queue, 7))
    finish(broker, queue, result={"gross": 119})
    done = asyncio.run(queen.job_async(queue, 7))
    assert (done.id, done.state, done.outcome, done.result) == ("7", "finished", "completed", {"gross": 119})
    with pytest.raises(BrokerError, match="typo"):
        queen.job(queue, 7, group="typo")


@pytest.mark.parametrize("id", ODD_IDS, ids=range(len(ODD_IDS)))
def test_any_id_can_be_delayed_and_canceled(queen, queue, id):
    queen.push(queue, 1, id=id, delay=3600)
    assert queen.job(queue, id).state == "delayed"
    assert queen.cancel(queue, id)
    assert queen.job(queue, id) is None
    queen.push(queue, 1, id=id)
    assert [asyncio.run(queen.cancel_async(queue, id)) for _ in range(2)] == [True, False]
    assert queen.job(queue, id).outcome == "canceled"


def test_a_delayed_id_gives_one_job(broker, queen, queue):
    assert queen.push(queue, 1, id=7, delay=timedelta(hours=1)) == Pushed("7", None, None, False)
    assert queen.job(queue, 7, wait=0.01).next_run_at - datetime.now(UTC) > timedelta(minutes=30)
    with pytest.raises(ValueError, match="only for all groups"):
        queen.cancel(queue, 7, group="audit")
    assert queen.push(queue, 2, id=7, delay=0.001).duplicate
    assert queen.job(queue, 7).next_run_at - datetime.now(UTC) > timedelta(minutes=30)
    assert queen.cancel(queue, 7)
    assert not queen.push(queue, 2, id=7, delay=0.001).duplicate
    assert [m["data"] for m in broker.take(queue, 1)] == [2]
    assert queen.push(queue, 3, id=7, delay=0.001).duplicate
    queen.push(queue, 4, delay=0.1)
    assert [m["data"] for m in broker.take(queue, 1)] == [4]


def test_a_delayed_job_is_canceled_in_a_queue_that_only_named_groups_read(broker, queen, queue):
    queen.declare(queue)
    broker.api(f"pop/queue/{queue}?consumerGroup=mailer", {})
    queen.push(queue, 1, id=7, delay=3600)
    assert queen.cancel(queue, 7)
    assert queen.job(queue, 7, group="mailer") is None
    queen.push(queue, 1, id=8)
    for delay in 1800, 7200:  # within and beyond the deduplication window
        queen.push(queue, 1, id=8, delay=delay)
        with pytest.raises(BrokerError, match="name one of its groups"):  # the stored job still waits
            queen.cancel(queue, 8)
    queen.push(queue, 1, id=8, partition="other", delay=3600)
    assert queen.cancel(queue, 8, partition="other")
    assert queen.cancel(queue, 8, group="mailer")


def test_a_delayed_id_is_another_job_in_each_partition(queen, queue):
    assert [queen.push(queue, 1, id=7, partition=p, delay=3600).duplicate for p in "aéa"] == [False, False, True]
    queen.push(queue, 1, id=70, delay=3600)
    assert queen.job(queue, 7, partition="b") is None and not queen.cancel(queue, 7, partition="b")
    with pytest.raises(ValueError, match="pass partition"):
        queen.cancel(queue, 7)
    assert queen.cancel(queue, 7, partition="a")
    assert queen.job(queue, 7) == queen.job(queue, 7, partition="é")
    queen.push(queue, 1, id=7, partition="b")
    with pytest.raises(ValueError, match="pass partition"):
        queen.cancel(queue, 7)
    assert queen.cancel(queue, 7, partition="b") and queen.cancel(queue, 7)
    assert queen.job(queue, 7, partition="é") is None


def test_the_member_of_an_enum_stands_for_its_value(queen, queue):
    id, partition = Enum("Id", {"A": "a"}, type=str).A, Enum("Partition", {"P": 5}, type=int).P
    queen.push(queue, 1, id=id, partition=partition, delay=3600)
    assert queen.cancel(queue, "a", partition="5")
    assert queen.push(queue, 1, id=id, partition=partition) == Pushed("a", "5", 0, False)


@pytest.mark.parametrize("options", [{"dedupWindowSeconds": 60}, {"dedupUntil": "completed"}])
def test_a_delayed_job_hides_an_ended_one_with_its_id(broker, queen, options):
    queen.declare(queue := f"reused-{uuid.uuid4()}", options)
    queen.push(queue, 1, id=7)
    finish(broker, queue, result="old")
    queen.push(queue, 2, id=7, delay=600)
    assert queen.job(queue, 7).state == queen.job(queue, 7, wait=0.01).state == "delayed"
    if "dedupUntil" in options:
        queen.cancel(queue, 7)
        queen.push(queue, 2, id=7, delay=0.2)
        worker = threading.Thread(target=finish, args=(broker, queue), kwargs={"result": "new"})
        worker.start()
        assert queen.job(queue, 7, wait=120).result == "new"
        worker.join()


def test_a_wait_covers_the_job_of_a_named_timer(broker, queen, proxy):
    waits = []

    def fire_at_the_second_wait(request, forward):
        if "wait=" in request.path:
            waits.append(request.path)
            if len(waits) == 1:  # as when the request's time is up
                request.path = re.sub(r"wait=\d+", "wait=1", request.path)
            else:
                queen.schedule(queue, "reminder", 2, id=7, delay=0.001)
                finish(broker, queue, result="new")
        return forward()

    queen.declare(queue := f"reused-{uuid.uuid4()}", {"dedupUntil": "completed"})
    queen.push(queue, 1, id=7)
    finish(broker, queue, result="old")
    queen.schedule(queue, "reminder", 2, id=7, delay=3600)
    assert queen.job(queue, 7) is queen.job(queue, 7, wait=0.01) is None
    with Queen(proxy(fire_at_the_second_wait)) as client:
        assert client.job(queue, 7, wait=120).result == "new"
        assert client.job(queue, "unknown", wait=3600) is None


def test_a_delayed_duplicate_hides_no_result(broker, queen, queue):
    queen.push(queue, 1, id=7)
    finish(broker, queue, result="old")
    assert queen.push(queue, 2, id=7, delay=600).duplicate
    assert queen.job(queue, 7, wait=120).result == "old"


def test_a_delayed_duplicate_stores_nothing(broker, queen, queue):
    queen.push(queue, 1, id=7)
    finish(broker, queue)
    assert queen.push(queue, 2, id=7, delay=600).duplicate
    with psycopg.connect(broker.database) as connection:
        queen.using(connection).push(queue, 3, id=7, delay=timedelta(days=1))
    assert queen.job(queue, 7).next_run_at - datetime.now(UTC) > timedelta(hours=23)


def test_a_writer_outside_the_default_group_cancels_a_delayed_job(proxy, queue):
    def deny(request, forward):
        return (403, b'{"code":"forbidden","error":"no"}') if "/cancel" in request.path else forward()

    with Queen(proxy(deny)) as client:
        client.push(queue, 1, id=7, delay=3600)
        assert client.cancel(queue, 7)


def test_a_delayed_job_leaves_a_timer_with_its_name_alone(queen, queue):
    queen.schedule(queue, "job:7", "own", delay=3600)
    assert not queen.push(queue, 1, id=7, delay=3600).duplicate
    assert queen.cancel(queue, 7)
    assert queen.cancel_timer(queue, "job:7")


def test_a_wait_includes_the_delay_on_a_new_queue(broker, queen):
    queue = f"new-{uuid.uuid4()}"
    pushed = queen.push(queue, 1, delay=0.2)
    worker = threading.Thread(target=finish, args=(broker, queue), kwargs={"result": 5})
    worker.start()
    assert queen.job(queue, pushed.id, wait=120).result == 5
    worker.join()


def test_push_many_mixes_delays_and_reports_each_failure(queen, queue):
    messages = [Message(queue, n, id=n, delay=3600 if n % 10 else None) for n in range(300)]
    messages[55] = Message(queue, os.urandom(2 << 20), delay=3600)
    messages[57] = messages[56]
    with pytest.raises(BatchError, match="1 of 300") as raised:
        queen.push_many(messages)
    results = raised.value.results
    assert results[55].status == 413
    assert results[56:58] == [Pushed("56", None, None, False), Pushed("56", None, None, True)]
    assert [r.offset for r in results[::10]] == list(range(30))
    assert queen.job(queue, 299).state == "delayed"


def test_a_job_is_found_if_its_timer_fires_between_two_requests(broker, queen, proxy, queue):
    def fire(request, forward):
        if "/timers/" in request.path:
            queen.cancel(queue, 7)
            queen.push(queue, 1, id=7, delay=0.001)
            broker.await_job(queue, 7, "waiting")
        return forward()

    queen.push(queue, 1, id=7, delay=3600)
    assert Queen(proxy(fire)).job(queue, 7).state == "waiting"


def test_a_wait_outlasts_a_shutdown_and_the_request_timeout(broker, queen, proxy, queue):
    def respond(request, forward):
        if "wait=" not in request.path:
            return waiting  # the first lookup, which a busy machine may make the client repeat
        waits.append(request.server)
        if len(waits) == 1:
            return 503, json.dumps({"error": "shutting down", "code": "closing"}).encode()
        time.sleep(0.5)  # the request timeout must pass
        finish(broker, queue, result=5)
        return forward()

    queen.push(queue, 1, id=7)
    waits, waiting = [], broker.send(f"/api/v1/jobs/{queue}/7")
    assert Queen([proxy(respond), proxy(respond)], timeout=0.1, retry_for=0).job(queue, 7, wait=120).result == 5
    assert len(waits) == len(set(waits)) == 2


def test_waits_hold_up_no_push_and_end_when_they_are_cancelled(queen, queue):
    async def main():
        waits = [asyncio.create_task(queen.job_async(queue, 7, wait=3600)) for _ in range(40)]
        await asyncio.sleep(0)
        pushed = await asyncio.wait_for(queen.push_async(queue, 2), 120)
        for wait in waits:  # otherwise their threads would keep the process from exiting
            wait.cancel()
        return pushed

    queen.push(queue, 1, id=7)
    assert asyncio.run(main()).offset == 1


def test_a_lookup_has_no_unknown_outcome(proxy, queue):
    with pytest.raises(Unreachable):
        Queen(proxy(lambda *_: None), retry_for=0).job(queue, 7)
