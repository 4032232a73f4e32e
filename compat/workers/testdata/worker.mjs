// The worker that the conformance test drives. go_worker_test.go describes its settings and its jobs.
import { existsSync } from "node:fs";
import { createRequire } from "node:module";
import { setTimeout as sleep } from "node:timers/promises";
import { DeadLetter, Postpone, Queen, RetryAfter, Snooze } from "queen-client";

const config = JSON.parse(process.env.WORKER);
const queen = new Queen();

const options = {
  group: config.group,
  leaseMs: config.lease,
  timeoutMs: config.timeout,
  shutdownTimeoutMs: config.shutdown_timeout,
  cancelTimeoutMs: config.cancel_timeout,
  idleTimeoutMs: config.idle_timeout,
};

async function completeInSql(job, commit) {
  const { Client } = createRequire(import.meta.url)("pg"); // only the scenarios with a database have it, in NODE_PATH
  const connection = new Client({ connectionString: process.env.DATABASE_URL });
  await connection.connect();
  try {
    await connection.query("BEGIN");
    await job.complete(connection);
    await connection.query(commit ? "COMMIT" : "ROLLBACK");
  } finally {
    await connection.end();
  }
}

async function handle(job) {
  console.log(`started ${job.id} ${job.attempt}`);
  if (job.payload === "fail") throw new Error(`no such address \0 \ud800${"\u{1f600}".repeat(5000)}`);
  if (job.payload === "dead") throw new DeadLetter("not an address");
  if (job.payload === "retry-after") throw new RetryAfter(3600_000, "rate limited");
  if (job.payload === "snooze") throw new Snooze(3600_000);
  if (job.payload === "postpone") throw new Postpone(3600_000);
  if (job.payload === "fail-once" && job.attempt === 1) throw new RetryAfter(200);
  if (job.payload === "result" && !job.lastAttempt) throw new RetryAfter(1);
  if (job.payload === "result") return [job.attempt];
  if (job.payload === "sql-commit") await completeInSql(job, true);
  if (job.payload === "sql-rollback") await completeInSql(job, false);
  if (job.payload === "sql-rollback-once") await completeInSql(job, job.attempt > 1);
  if (job.payload === "sql-twice") await completeInSql(job, true).then(() => completeInSql(job, true));
  if (job.payload === "crash") process.kill(process.pid, "SIGKILL");
  if (job.payload === "stuck") await sleep(3600_000);
  if (job.payload === "leak") setInterval(() => {}, 1000);
  while (job.payload === "hold" && !existsSync("release")) {
    if (job.signal.aborted) return console.log(`interrupted ${job.id}`);
    await sleep(20);
  }
}

const { queue, queues, concurrency } = config;
if (queues) {
  for (const name of [...queues].sort()) queen.worker(name, options, handle);
  await queen.run({ queues, concurrency });
} else {
  queen.worker(queue, { ...options, concurrency }, handle);
  await queen.run();
}
