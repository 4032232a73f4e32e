"""librdkafka's producer and consumer. ../doc.go describes the input and output."""

import os
import sys
import threading

from confluent_kafka import Consumer, KafkaError, Message, Producer


def report(line: str) -> None:
    # One write for each line, so that the lines of two threads do not mix.
    os.write(sys.stdout.fileno(), f"{line}\n".encode())


def consume(bootstrap: str, group: str, topics: list[str]) -> None:
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": group, "auto.offset.reset": "earliest"})
    consumer.subscribe(topics)
    while True:
        message = consumer.poll(1)
        if message is None:
            continue
        if error := message.error():
            report(f"{'fatal' if error.fatal() else 'error'} {error}")
        else:
            report(f"consumed {message.value().decode()}")


def delivered(error: KafkaError | None, message: Message) -> None:
    record = message.value().decode()
    report(f"failed {record} {error}" if error else f"acked {record}")


def serve_callbacks(producer: Producer) -> None:
    while True:
        producer.poll(1)


def main() -> None:
    bootstrap, group, *topics = sys.argv[1:]
    threading.excepthook = lambda failure: report(f"fatal {failure.exc_value!r}")
    producer = Producer({"bootstrap.servers": bootstrap, "acks": os.environ.get("ACKS", "all")})
    threading.Thread(target=consume, args=(bootstrap, group, topics), daemon=True).start()
    threading.Thread(target=serve_callbacks, args=(producer,), daemon=True).start()
    for line in sys.stdin:
        for record in line.split():
            topic, partition, _ = record.split("/")
            report(f"sent {record}")
            producer.produce(topic, record, partition=int(partition), on_delivery=delivered)


if __name__ == "__main__":
    main()
