// Replaces docs/examples/handler.mjs. A job's payload selects the behavior.
import { existsSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

process.on("SIGTERM", () => console.log("signaled"));

export async function handle(job, lost) {
  console.log(`started ${job.data} ${job.deliveryCount}`);
  if (job.data === "fail") throw new Error(`no such address \0 \ud800${"\u{1f600}".repeat(5000)}`);
  while (job.data === "hold" && !existsSync("release")) {
    await sleep(20);
    if (lost.aborted) return console.log("told");
  }
}
