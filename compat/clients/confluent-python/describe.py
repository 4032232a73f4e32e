"""Makes each admin call whose result names a broker. Prints the sizes of the replica lists of the topic "replicated"."""

import sys

from confluent_kafka import KafkaError, KafkaException, Node, TopicCollection
from confluent_kafka.admin import AdminClient

TOPIC = "replicated"
TIMEOUT = 60


def check_addresses(nodes: list[Node]) -> None:
    for node in nodes:
        if not node.host or node.port <= 0:
            sys.exit(f"broker {node.id} has no address")


def coordinator(admin: AdminClient) -> Node:
    """Groups move for a moment after a broker has joined or died, and librdkafka leaves the retry to its caller."""
    while True:
        try:
            return admin.describe_consumer_groups(["readers"])["readers"].result(TIMEOUT).coordinator
        except KafkaException as failure:
            if failure.args[0].code() != KafkaError.NOT_COORDINATOR:
                raise


def main() -> None:
    admin = AdminClient({"bootstrap.servers": sys.argv[1]})
    sizes = set()
    for partition in admin.describe_topics(TopicCollection([TOPIC]))[TOPIC].result(TIMEOUT).partitions:
        check_addresses([partition.leader, *partition.replicas, *partition.isr])
        sizes |= {len(partition.replicas), len(partition.isr)}

    listed = admin.list_topics(timeout=TIMEOUT)
    for entry in listed.topics[TOPIC].partitions.values():
        check_addresses([listed.brokers[broker] for broker in [entry.leader, *entry.replicas, *entry.isrs]])
        sizes.add(len(entry.replicas))

    cluster = admin.describe_cluster().result(TIMEOUT)
    check_addresses([cluster.controller, *cluster.nodes])
    check_addresses([coordinator(admin)])
    print(*sorted(sizes))


if __name__ == "__main__":
    main()
