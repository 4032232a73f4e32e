// The program of the workload "node". It pushes a job for each line of stdin, and runs the jobs.
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { Queen, Snooze } from "../../../queen/client/node/src/index.js";

const queue = process.argv[2];
const queen = new Queen({ timeoutMs: 5000, retryForMs: 600_000 });

createInterface(process.stdin).on("line", async (id) => {
  const { offset } = await queen.push(queue, {}, { id });
  console.log("stored", id, offset);
});

queen.worker(queue, { concurrency: 4, leaseMs: 6000, shutdownTimeoutMs: 5000 }, async (job) => {
  await sleep([0, 0, 0, 100, 3000][Math.floor(Math.random() * 5)]);
  if (job.signal.aborted) return;
  if (Math.random() < 0.2) throw new Snooze(100);
  console.log("done", job.id, job.offset);
});

await queen.run();
process.exit();
