// tsc checks that the declarations accept these uses, and refuse the marked ones. Nothing runs this file.
import type { PoolClient } from "pg";
import { BrokerError, DeadLetter, type Job, Queen, RetryAfter } from "queen-client";
import { capture, makeJob } from "queen-client/testing";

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

export async function control(connection: PoolClient): Promise<unknown[]> {
  const queen = new Queen({
    encode: (_, value) => (value instanceof Set ? [...value] : value),
    jobHook: (job, next) => (job.lastAttempt ? next() : next().catch(console.error)),
    pushHook: (message, next) => ((message.headers.trace = message.id), next()),
  });
  const offset: number = (await queen.push("mail", {}, { partition: 7 })).offset;
  // @ts-expect-error: a delayed job has no offset yet
  const none: number = (await queen.push("mail", {}, { delayMs: 1 })).offset;
  const [id]: string[] = await queen.using(connection).pushMany([{ queue: "mail", payload: {}, delayMs: 1 }]);
  const gross: number | undefined = (await queen.job<{ gross: number }>("mail", id, { waitMs: 1 }))?.result?.gross;
  // @ts-expect-error: queues is a list
  await queen.run({ queues: "mail", concurrency: 2 });
  const job: Job<{ to: string }> = makeJob({ to: "ann" }, { attempt: 2 });
  await job.complete(connection, { result: 1 });
  return [offset, none, gross, (await capture(queen, { database: connection }).pushed("mail"))[0].payload];
}
