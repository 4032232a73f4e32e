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

// One call has all records of a line. KafkaJS 2.2.4 retries a call only at the brokers that have not responded
// yet. So on Apache Kafka, it drops the records whose new leader has.
async function send(producer, ids) {
  const report = (event, detail = "") => console.log(ids.map((id) => `${event} ${id}${detail}`).join("\n"));
  const topicMessages = ids.map((id) => {
    const [topic, partition] = id.split("/");
    return { topic, messages: [{ partition: Number(partition), value: id }] };
  });
  report("sent");
  try {
    await producer.sendBatch({ topicMessages });
    report("acked");
  } catch (error) {
    report("failed", ` ${error}`);
  }
}

async function produce() {
  const producer = kafka.producer();
  await producer.connect();
  for await (const line of readline.createInterface({ input: process.stdin })) {
    await send(producer, line.split(" "));
  }
  process.exit(0);
}

consume().catch((error) => console.log(`fatal consumer: ${error}`));
produce().catch((error) => console.log(`fatal producer: ${error}`));
