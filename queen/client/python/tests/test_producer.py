import asyncio
import base64
import contextlib
import contextvars
import json
import os
import uuid
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal

import pytest

from queen_client import BatchError, BrokerError, Message, OutcomeUnknown, Pushed, Queen, Unreachable


def lose_response(request, forward):
    forward()


def test_an_id_is_stored_once(broker, queen, queue):
    assert queen.push(queue, {"to": "é"}, id=0, key=7, headers={"a": "b"}) == Pushed("0", "Default", 0, False)
    assert asyncio.run(queen.push_async(queue, None, id="0")) == Pushed("0", "Default", 0, True)
    [message] = broker.take(queue, 1)
    assert (message["data"], message["key"], message["headers"]) == ({"to": "é"}, "7", [{"key": "a", "value": "b"}])


def test_a_push_is_retried_with_its_id_at_the_next_broker(broker, proxy, refusing, queue):
    with Queen(f"{refusing}, {proxy(lose_response)},{broker.url}") as queen:
        assert queen.push(queue, 1).duplicate
    assert len(broker.take(queue, 1)) == 1


def test_cancelled_pushes_hold_up_nothing(refusing, queen, queue):
    async def main():
        stuck = Queen(refusing, retry_for=3600)
        pushes = [asyncio.create_task(stuck.push_async(queue, n)) for n in range(100)]
        await asyncio.wait_for(asyncio.create_task(asyncio.to_thread(int)), 120)
        for push in pushes:
            push.cancel()
        return await asyncio.wait_for(queen.push_async(queue, 1), 120)

    assert asyncio.run(main()).offset == 0


def test_the_error_tells_whether_a_push_may_be_stored(broker, proxy, refusing, queue):
    with pytest.raises(Unreachable, match=refusing):
        Queen(refusing, retry_for=0.1).push(queue, 1)
    with pytest.raises(OutcomeUnknown) as raised:
        Queen(proxy(lose_response), retry_for=0).push(queue, 2)
    assert [m["transactionId"] for m in broker.take(queue, 1)] == [raised.value.id]


def test_push_many_keeps_order_and_reports_each_failure(broker, queen, queue):
    messages = [Message(queue, "x" * 1000, id=n) for n in range(2500)]
    messages[1200] = Message(queue, os.urandom(2 << 20))
    with pytest.raises(BatchError, match="1 of 2500") as raised:
        queen.push_many(messages)
    results = list(raised.value.results)
    assert results.pop(1200).code == "message_too_large"
    assert [r.offset for r in results] == list(range(2499))


def test_an_item_that_one_broker_cannot_store_goes_to_the_next(broker, proxy, queue):
    items = [{"status": "queued", "partition": "Default", "offset": 7}, {"status": "error", "code": "unavailable"}]
    partial = json.dumps({"error": "1 of 2 items failed", "code": "items_failed", "items": items}).encode()
    with Queen([proxy(lambda *_: (422, partial)), broker.url]) as queen:
        assert [pushed.offset for pushed in queen.push_many([Message(queue, 1), Message(queue, 2)])] == [7, 0]


def test_a_full_queue_is_no_unknown_outcome(proxy, queue):
    full = json.dumps({"error": "storage full", "code": "storage_full"}).encode()
    with Queen(proxy(lambda *_: (503, full)), retry_for=0) as queen:
        for write in (lambda: queen.push(queue, 1), lambda: queen.schedule(queue, "later", 1, delay=timedelta(1))):
            with pytest.raises(BrokerError) as refused:
                write()
            assert refused.value.code == "storage_full"


def test_push_many_adapts_to_the_body_limit_of_a_proxy(proxy, queue):
    with Queen(proxy(lambda request, forward: (413, b"") if len(request.body) > 5000 else forward())) as queen:
        assert [r.offset for r in queen.push_many(Message(queue, n) for n in range(200))] == list(range(200))


def test_a_forked_process_has_its_own_connections(proxy, queue):
    ports = []
    with Queen(proxy(lambda request, forward: ports.append(request.client_address[1]) or forward())) as queen:
        queen.push(queue, 1)
        if (child := os.fork()) == 0:
            try:
                queen.push(queue, 2)
            finally:
                os._exit(0)
        os.waitpid(child, 0)
        queen.push(queue, 3)
    assert ports[0] == ports[2] != ports[1]


def test_declare_applies_changed_options(queen, caplog):
    name = f"a b/{uuid.uuid4()}"
    assert queen.declare(name, {"retryLimit": 1, "retryDelay": timedelta(minutes=1)})
    assert not queen.declare(name, {"retryLimit": 1, "retryDelay": timedelta(minutes=1)})
    assert not caplog.text
    assert not queen.declare(name, {"retryLimit": 2, "retryDelay": 5})
    assert "has changed retryDelay, retryLimit" in caplog.text


def test_timers(broker, queen, queue):
    assert queen.schedule(queue, "daily", {}, cron="0 6 * * *", time_zone="Asia/Tokyo").due_at.hour == 21
    assert queen.schedule(queue, "daily", {}, cron="0 6 * * *", time_zone="Asia/Tokyo").status == "unchanged"
    assert [queen.cancel_timer(queue, "daily") for _ in range(2)] == [True, False]
    at = datetime(2099, 1, 1, tzinfo=UTC)
    assert queen.schedule(queue, 7, {}, at=at).due_at == at
    assert queen.schedule(queue, 7, {}, delay=timedelta(days=2)).due_at - datetime.now(UTC) > timedelta(days=1)
    queen.schedule(queue, "beat", b"\xff", every=1)
    assert {m["dataBase64"] for m in broker.take(queue, 2)} == {"/w=="}
    assert queen.cancel_timer(queue, "beat")


def test_a_timer_that_fires_between_two_attempts_stores_one_job(broker, proxy, queue):
    def fire_first(request, forward):
        forward()
        broker.take(queue, 1)

    with Queen([proxy(fire_first), broker.url]) as queen:
        queen.schedule(queue, "once", 1, delay=0, key="k")
        queen.schedule(queue, "later", 2, delay=0.1, key="k")
    assert [m["data"] for m in broker.take(queue, 1)] == [2]


def test_values_that_json_lacks(broker, queen, queue):
    def encode(value):
        if isinstance(value, set | Decimal):
            return sorted(value) if isinstance(value, set) else float(value)
        raise TypeError

    name = uuid.uuid4()
    payload = [name, Decimal("1.10"), datetime(2030, 1, 2, tzinfo=UTC), date(2030, 1, 2)]
    queen.push(queue, payload)
    Queen(broker.url, encode=encode).push(queue, [name, Decimal("1.5"), {2, 1}])
    assert [m["data"] for m in sorted(broker.take(queue, 2), key=lambda m: m["offset"])] == [
        [str(name), "1.10", "2030-01-02T00:00:00+00:00", "2030-01-02"],
        [str(name), 1.5, [1, 2]],
    ]


def test_the_push_hook_surrounds_each_kind_of_push(broker, queue):
    inside, ids, headers = contextvars.ContextVar("inside", default="caller"), [], {"own": "1"}

    @contextlib.contextmanager
    def hook(message):
        message.headers["parent"] = inside.get()
        token = inside.set("hook")
        yield
        inside.reset(token)  # this fails in another context
        ids.append(message.id)

    async def push_async():
        await queen.push_async(queue, 1, headers=headers)
        await queen.push_many_async([Message(queue, 1, headers=headers)])
        await queen.schedule_async(queue, "b", 1, delay=0, headers=headers)

    with Queen(broker.url, push_hook=hook) as queen:
        queen.push(queue, 1, headers=headers)
        queen.push_many([Message(queue, 1, headers=headers), Message(queue, 1, headers=headers, delay=0.001)])
        queen.schedule(queue, "a", 1, delay=0, headers=headers)
        asyncio.run(push_async())
    got = broker.take(queue, 7)
    assert sorted(m["transactionId"] for m in got) == sorted(ids)
    assert [{h["key"]: h["value"] for h in m["headers"]} for m in got] == [{"own": "1", "parent": "caller"}] * 7
    assert headers == {"own": "1"}


def test_the_push_hook_sees_an_error_but_cannot_hide_it(refusing):
    seen = []

    @contextlib.contextmanager
    def hook(message):
        try:
            yield
        except Unreachable:
            seen.append(message.id)

    with pytest.raises(Unreachable):
        Queen(refusing, retry_for=0, push_hook=hook).push("q", 1, id=7)
    assert seen == ["7"]


def test_credentials(broker, proxy, queue, monkeypatch, tmp_path):
    seen = []
    url = proxy(lambda request, forward: seen.append(request.headers["Authorization"]) or forward())
    tokens = iter("ab")
    with Queen(url, token=lambda: next(tokens)) as queen:
        queen.push(queue, 1)
        queen.push(queue, 2)
    Queen(url.replace("//", "//u:p%40@")).push(queue, 3)
    for name, value in {"URL": url, "USER": "u", "PASSWORD": "env"}.items():
        monkeypatch.setenv("QUEEN_" + name, value)
    Queen().push(queue, 4)
    Queen(url).push(queue, 5)
    (tmp_path / "password").write_text("file\n")
    monkeypatch.setenv("QUEEN_PASSWORD_FILE", str(tmp_path / "password"))
    Queen().push(queue, 6)
    basic = ["Basic " + base64.b64encode(login).decode() for login in (b"u:p@", b"u:env", b"u:file")]
    assert seen == ["Bearer a", "Bearer b", *basic[:2], None, basic[2]]


def test_a_redirect_to_get_is_an_error_that_names_the_location(broker, proxy, queue):
    with Queen(proxy(lambda request, _: (301, b"", broker.url + "/q" + request.path))) as queen:
        for write in (lambda: queen.push(queue, 1), lambda: queen.cancel_timer(queue, "t")):
            with pytest.raises(BrokerError, match=f"redirects to '{broker.url}/q'"):
                write()


@pytest.mark.parametrize(
    ("call", "message"),
    [
        (lambda queen: queen.push("q", float("nan")), "not JSON compliant"),
        (lambda queen: queen.push("q", 1, id=object()), "must be a str"),
        (lambda queen: queen.push("q", {1}), "JSON has no set.*encode"),
        (lambda queen: queen.push("q", 1, partition=1.5), "a partition must be a str"),
        (lambda queen: queen.push("q", 1, delay="5s"), "must be a number of seconds"),
        (lambda queen: queen.job("q", ""), "id is empty"),
        (lambda queen: queen.job("q", 1, wait=-1), "wait is -1"),
        (lambda queen: queen.push("q", 1, transaction_id="a"), "transaction_id"),
        (lambda queen: queen.schedule("q", "t", 1), "exactly one"),
        (lambda queen: queen.schedule("q", "t", 1, at=datetime.fromisoformat("2099-01-01")), "no time zone"),
        (lambda queen: queen.push_many([{}]), "takes a Message"),
        (lambda queen: queen.worker("q", timeout="5s")(print), "timeout must be a number"),
        (lambda _: Queen("127.0.0.1:6632"), "must look like"),
        (lambda queen: queen.worker(print), "name the queue"),
        (lambda queen: queen.worker("q", lease=0)(print), "lease is 0"),
        (lambda queen: [queen.worker("q")(print) for _ in range(2)], "already has a handler"),
        (lambda queen: queen.run(), "register a handler"),
        (lambda _: Queen("http://u:secret@127.0.0.1:x"), "^(?!.*secret).*must look like"),
        (lambda _: Queen("http://a..b:1"), "must look like"),
        (lambda _: Queen("http://127.0.0.1:1", schema='a"b'), "only letters"),
    ],
)
def test_bad_arguments(queen, call, message):
    with pytest.raises((TypeError, ValueError), match=message):
        call(queen)
