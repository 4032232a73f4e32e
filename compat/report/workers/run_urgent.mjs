// Usage: run_urgent.mjs MILLISECONDS URGENT,BULK GROUP URL
// Runs bulk jobs of that length, pushes urgent jobs meanwhile, and prints their delays in milliseconds.
import { setTimeout as sleep } from "node:timers/promises";
import { Queen } from "../../../queen/client/node/src/index.js";

const [milliseconds, queues, group, url] = process.argv.slice(2);
const [urgent, bulk] = queues.split(",");
const queen = new Queen({ urls: [url] });
const delays = [];
queen.worker(bulk, { group }, () => sleep(Number(milliseconds)));
queen.worker(urgent, { group }, (job) => void delays.push(performance.now() - job.payload));

const stop = new AbortController();
const running = queen.run({ queues: [urgent, bulk], concurrency: 16, signal: stop.signal });
await sleep(1000);
for (let i = 0; i < 100; i++) {
  await queen.push(urgent, performance.now());
  await sleep(25);
}
await sleep(1000);
stop.abort();
await running;
console.log(JSON.stringify(delays));
