"""aiokafka's producer and consumer. ../../doc.go describes the input and output."""

import asyncio
import functools
import sys

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
from aiokafka.errors import KafkaError


def report(line: str) -> None:
    print(line, flush=True)


async def consume(bootstrap: str, group: str, topics: list[str]) -> None:
    consumer = AIOKafkaConsumer(*topics, bootstrap_servers=bootstrap, group_id=group, auto_offset_reset="earliest")
    try:
        await consumer.start()
        async for message in consumer:
            report(f"consumed {message.value.decode()}")
    except KafkaError as error:
        report(f"fatal consumer: {error!r}")


def delivered(record: str, result: asyncio.Future[object]) -> None:
    error = result.exception()
    report(f"failed {record} {error!r}" if error else f"acked {record}")


async def produce(bootstrap: str) -> None:
    producer = AIOKafkaProducer(bootstrap_servers=bootstrap, acks="all")
    await producer.start()
    while line := await asyncio.to_thread(sys.stdin.readline):
        for record in line.split():
            topic, partition, _ = record.split("/")
            report(f"sent {record}")
            try:
                result = await producer.send(topic, record.encode(), partition=int(partition))
                result.add_done_callback(functools.partial(delivered, record))
            except KafkaError as error:
                report(f"failed {record} {error!r}")


async def main() -> None:
    bootstrap, group, *topics = sys.argv[1:]
    consumer = asyncio.create_task(consume(bootstrap, group, topics))
    await produce(bootstrap)
    consumer.cancel()


if __name__ == "__main__":
    asyncio.run(main())
