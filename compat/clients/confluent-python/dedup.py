"""Queen's deduplication with librdkafka.

Each step has a topic whose ids are in a header and unique across its partitions. A record is written
as "partition/id", and several are separated by spaces.
"""

import itertools
import os
import sys
from functools import partial

import confluent_kafka as ck
from main import TIMEOUT, Program, expect, run_steps

PARTITIONS = 6
ONE_BATCH = {"linger.ms": 1000}
BATCH_PER_RECORD = {"batch.num.messages": 1, "linger.ms": 0}


class Producer:
    """A transactional producer, or without a name an idempotent one, for which a commit is only a flush."""

    def __init__(self, topic, name, config):
        self.topic, self.transactional, self.results = topic.name, name is not None, []
        identity = {"transactional.id": topic.name + name} if name else {"enable.idempotence": True}
        self.client = ck.Producer({**topic.program.base, **identity, **config})
        self.client.list_topics(self.topic, TIMEOUT)  # otherwise the first record may wait a second for metadata
        if name:
            self.client.init_transactions(TIMEOUT)

    def begin(self):
        if self.transactional:
            self.client.begin_transaction()
        return self

    def send(self, records):
        for record in records.split():
            partition, value = record.split("/")
            self.client.produce(self.topic, value, partition=int(partition), headers={"id": value}, on_delivery=self.delivered)
        return self

    def delivered(self, error, message):
        self.results.append((message.value().decode(), error))

    def flush(self):
        """Fails unless the client reports success for every record."""
        expect(self.client.flush(TIMEOUT) == 0, f"only these records have a result: {self.results}")
        expect(all(error is None for _, error in self.results), self.results)
        self.results.clear()
        return self

    def commit(self):
        self.flush()
        if self.transactional:
            self.client.commit_transaction(TIMEOUT)
        return self

    def abort(self):
        self.client.abort_transaction(TIMEOUT)
        self.results.clear()
        return self


class Topic:
    def __init__(self, program):
        self.program, self.name = program, f"confluent-dedup-{os.urandom(4).hex()}"
        config = {"queen.dedup.source": "header:id", "queen.dedup.window.seconds": "3600", "queen.dedup.scope": "queue"}
        program.create(self.name, PARTITIONS, **config)

    def consumer(self):
        return self.program.consumer(self.name, **{"isolation.level": "read_committed", "fetch.wait.max.ms": 50})

    def read(self):
        """Reads the committed records that have an id. A last record in each partition shows that none is missing."""
        last = os.urandom(8)
        self.program.send(self.name, [{"value": last, "partition": i} for i in range(PARTITIONS)])
        c, got = self.consumer(), []
        c.assign([ck.TopicPartition(self.name, i, ck.OFFSET_BEGINNING) for i in range(PARTITIONS)])
        while sum(m.value() == last for m in got) < PARTITIONS:
            got += self.program.take(c, 1)
        c.close()
        return sorted((m for m in got if m.headers()), key=lambda m: m.partition())

    def expect(self, want):
        got = " ".join(f"{m.partition()}/{m.value().decode()}" for m in self.read())
        expect(got == want, f"read [{got}], want [{want}]")


def resend(name, topic):
    """A producer without keys sends 60 ids, restarts, and sends them again."""
    ids = sorted(f"id-{i}" for i in range(60))
    for _ in range(2):
        p = Producer(topic, name, {"sticky.partitioning.linger.ms": 0}).begin()
        p.send(" ".join(f"-1/{i}" for i in ids)).commit()  # with -1, the client chooses the partition
    got = sorted(m.value().decode() for m in topic.read())
    expect(got == ids, f"read {len(got)} records: {got}")


def repeats(topic):
    """Repeats are dropped at the start, in the middle and at the end of a batch. An abort releases the ids."""
    p = Producer(topic, "p", ONE_BATCH)
    p.begin().send("0/x 0/y 0/x 0/z").flush().send("1/x 1/a 1/y 1/b 1/z").flush().abort()
    topic.expect("")
    p.begin().send("1/x 1/y 1/x 1/z").flush().send("2/x 2/a 2/y 2/b 2/z").commit()
    topic.expect("1/x 1/y 1/z 2/a 2/b")


def only_duplicates(topic):
    p = Producer(topic, "p", ONE_BATCH)
    p.begin().send("0/x").commit()
    p.begin().send("0/x 1/x").flush().send("0/y 1/z").flush()
    c = topic.consumer()
    _, stable = c.get_watermark_offsets(ck.TopicPartition(topic.name, 1), TIMEOUT)
    c.close()
    expect(stable == 0, f"the last stable offset is {stable} in an open transaction")
    p.abort()
    p.begin().send("0/x 2/x").commit()
    topic.expect("0/x")
    p.begin().send("2/y 2/z").commit()
    topic.expect("0/x 2/y 2/z")


def waits(name, first_batch, commit, topic):
    """A producer waits for an open transaction with several batches in flight, and keeps their order."""
    holder = Producer(topic, "holder", ONE_BATCH).begin().send("0/x").flush()
    waiter = Producer(topic, name, BATCH_PER_RECORD).begin()
    if not first_batch:
        waiter.send("1/before").flush()
    waiter.send("1/x 1/a 1/b 1/c 1/d 1/e 1/f")
    # Responses come in order, so the held batch has been refused after two round trips.
    for other in ("one", "two"):
        waiter.send(f"2/{other}")
        while not waiter.results:
            expect(waiter.client.poll(TIMEOUT) > 0, "another partition waits too")
        expect(waiter.results == [(other, None)], f"a batch did not wait: {waiter.results}")
        waiter.results.clear()
    if commit:
        holder.commit()
    else:
        holder.abort()
    waiter.commit()
    before = "" if first_batch else "1/before "
    topic.expect((f"0/x {before}" if commit else f"{before}1/x ") + "1/a 1/b 1/c 1/d 1/e 1/f 2/one 2/two")


def deadlock(partition, config, topic):
    """Each transaction sends the other's id. The younger does so in the given partition, with more batches behind."""
    older = Producer(topic, "older", BATCH_PER_RECORD).begin().send("0/x").flush()
    younger = Producer(topic, "younger", {**BATCH_PER_RECORD, **config}).begin().send("1/y").flush()
    behind = " ".join(f"{partition}/{i}" for i in "abc")
    younger.send(f"{partition}/x {behind}")
    older.send("0/y")
    try:
        younger.client.commit_transaction(TIMEOUT)
    except ck.KafkaException as e:
        expect(e.args[0].txn_requires_abort() and not e.args[0].fatal(), e)
    else:
        raise AssertionError("the younger transaction did not fail")
    younger.abort().begin().send(f"1/y {partition}/x {behind}")
    older.commit()
    younger.commit()
    topic.expect(f"0/x 0/y {behind}")


def main():
    if len(sys.argv) != 2:
        sys.exit(f"usage: {sys.argv[0]} HOST:PORT")
    program = Program(sys.argv[1])
    steps = {
        "resend": partial(resend, None),
        "transactions-resend": partial(resend, "p"),
        "transactions-repeats": repeats,
        "transactions-only-duplicates": only_duplicates,
    }
    for waiter, batch, end in itertools.product(("idempotent", "transactional"), ("first", "later"), ("commit", "abort")):
        name = "waiter" if waiter == "transactional" else None
        steps[f"transactions-wait-{waiter}-{batch}-{end}"] = partial(waits, name, batch == "first", end == "commit")
    steps["transactions-deadlock-first"] = partial(deadlock, 3, {})
    steps["transactions-deadlock-later"] = partial(deadlock, 1, {})
    steps["transactions-deadlock-wrapper"] = partial(deadlock, 3, {"client.software.name": "karafka"})
    run_steps([(name, lambda step=step: step(Topic(program))) for name, step in steps.items()])


if __name__ == "__main__":
    main()
