// tsc checks that the declarations accept these uses, and refuse the marked ones. Nothing runs this file.
import type { PoolClient } from "pg";
import { BrokerError, DeadLetter, type Job, Queen, RetryAfter } from "queen-client";

export async function use(connection: PoolClient): Promise<string> {
  const queen = new Queen({ urls: ["http://127.0.0.1:6632"], tls: { ca: "" } });
  queen.worker("mail", { concurrency: 8 }, async (job: Job<{ to: string }>) => {
    if (job.attempt > 3) throw new DeadLetter(job.payload.to, { cause: 1 });
    if (job.signal.aborted) throw new RetryAfter(1000);
    await job.complete(connection);
  });
  await queen.schedule("mail", "daily", {}, { cron: "0 6 * * *", timeZone: "UTC", id: 7 });
  // @ts-expect-error: a transaction cannot declare a repeating timer
  await queen.using(connection).schedule("mail", "daily", {}, { cron: "0 6 * * *" });
  return queen.push("mail", {}).then(
    (pushed) => pushed.id,
    (error: unknown) => (error instanceof BrokerError ? error.code : ""),
  );
}
