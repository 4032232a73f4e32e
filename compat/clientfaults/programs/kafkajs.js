// KafkaJS's producer and consumer. ../doc.go describes the input and output.
const readline = require("node:readline");
const { Kafka } = require("kafkajs");

const [bootstrap, groupId, ...topics] = process.argv.slice(2);
const kafka = new Kafka({ brokers: bootstrap.split(",") });

async function consume() {
  const consumer = kafka.consumer({ groupId });
  // KafkaJS itself restarts a consumer after a retriable error.
  consumer.on(consumer.events.CRASH, ({ payload }) => {
    if (!payload.restart) console.log(`fatal consumer: ${payload.error}`);
  });
  await consumer.connect();
  await consumer.subscribe({ topics, fromBeginning: true });
  await consumer.run({ eachMessage: async ({ message }) => console.log(`consumed ${message.value}`) });
}

async function produce() {
  const producer = kafka.producer();
  await producer.connect();
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const ids = line.split(" ");
    const topicMessages = ids.map((id) => {
      const [topic, partition] = id.split("/");
      return { topic, messages: [{ partition: Number(partition), value: id }] };
    });
    for (const id of ids) console.log(`sent ${id}`);
    try {
      await producer.sendBatch({ topicMessages });
      for (const id of ids) console.log(`acked ${id}`);
    } catch (error) {
      for (const id of ids) console.log(`failed ${id} ${error}`);
    }
  }
  process.exit(0);
}

consume().catch((error) => console.log(`fatal consumer: ${error}`));
produce().catch((error) => console.log(`fatal producer: ${error}`));
