// Usage: run_pg_boss.cjs setup|work DATABASE_URL
// Creates pg-boss's schema and queue, or runs empty jobs until SIGTERM. It is CommonJS because imports ignore NODE_PATH.
const { once } = require("node:events");
const { PgBoss } = require("pg-boss");

const [mode, connectionString] = process.argv.slice(2);

async function main() {
  const boss = new PgBoss({ connectionString, max: 4 });
  boss.on("error", console.error);
  await boss.start();
  if (mode === "setup") {
    await boss.createQueue("empty");
  } else {
    const options = { localConcurrency: 32, batchSize: 250, burstWhenBatchFull: true, pollingIntervalSeconds: 0.5 };
    await boss.work("empty", options, async () => {});
    await once(process, "SIGTERM");
  }
  await boss.stop();
}

main();
