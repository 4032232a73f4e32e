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

// Each call has one partition. KafkaJS 2.2.4 retries a call only at the brokers that have not responded
// yet. So with several partitions, it drops the records whose new leader has, also on Apache Kafka.
async function send(producer, id) {
  const [topic, partition] = id.split("/");
  console.log(`sent ${id}`);
  try {
    await producer.send({ topic, messages: [{ partition: Number(partition), value: id }] });
    console.log(`acked ${id}`);
  } catch (error) {
    console.log(`failed ${id} ${error}`);
  }
}

async function produce() {
  const producer = kafka.producer();
  await producer.connect();
  for await (const line of readline.createInterface({ input: process.stdin })) {
    await Promise.all(line.split(" ").map((id) => send(producer, id)));
  }
  process.exit(0);
}

consume().catch((error) => console.log(`fatal consumer: ${error}`));
produce().catch((error) => console.log(`fatal producer: ${error}`));
