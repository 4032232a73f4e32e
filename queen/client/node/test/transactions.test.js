import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { test } from "node:test";
import { Snooze } from "queen-client";
import { api, awaitJob, client, database, newQueue, take } from "./broker.js";

const pg = createRequire(import.meta.url)("pg"); // unlike import, this looks in NODE_PATH
const pool = new pg.Pool({ connectionString: database, allowExitOnIdle: true }).on("error", () => {});

async function transaction(work, end = "COMMIT") {
  const connection = await pool.connect();
  try {
    await connection.query("BEGIN");
    return await work(connection);
  } finally {
    await connection.query(end); // after an error, COMMIT rolls back
    connection.release();
  }
}

test("a job exists only if its transaction commits", async () => {
  const [queen, queue, text] = [client(), await newQueue(), "100% $1 ' \\ é"];
  await transaction((tx) => queen.using(tx).push(queue, "lost"), "ROLLBACK");
  await transaction(async (tx) => {
    await queen.using(tx).push(queue, [text], { id: 7, key: text, partition: "Default", headers: { h: text } });
    await queen.using(tx).push(queue, "duplicate", { id: "7" });
    await queen.using(tx).push(queue, Buffer.of(255, 0));
  });
  const [first, second] = await take(queue, 2);
  assert.deepEqual([first.data, first.transactionId, first.key], [[text], "7", text]);
  assert.deepEqual([first.headers, second.dataBase64], [[{ key: "h", value: text }], "/wA="]);
});

test("timers in a transaction", async () => {
  const [queen, queue] = [client(), await newQueue()];
  const dueAt = async () => new Date((await api(`timers/${queue}/1`)).deliverAt);
  const at = new Date("2099-01-01");
  await transaction((tx) => queen.using(tx).schedule(queue, 1, "later", { at }));
  assert.deepEqual(await dueAt(), at);
  await transaction((tx) => queen.using(tx).schedule(queue, 1, "later", { delayMs: 7200_000 }));
  assert.equal(Math.round(((await dueAt()) - Date.now()) / 3600_000), 2);
  const cancel = () => transaction((tx) => queen.using(tx).cancelTimer(queue, 1));
  assert.deepEqual([await cancel(), await cancel()], [true, false]);
  await transaction((tx) => queen.using(tx).schedule(queue, 2, "soon", { delayMs: 1 }));
  assert.equal((await take(queue, 1))[0].data, "soon");
  await assert.rejects(queen.using(pool).schedule(queue, 3, {}, { everyMs: 1000 }), /only queen.schedule/);
});

test("one attempt of a job commits", async () => {
  const [queen, queue, seen] = [client(), await newQueue(), []];
  await queen.pushMany(["a", "canceled"].map((id) => ({ queue, id, payload: 1 })));
  queen.worker(queue, { idleTimeoutMs: 0, leaseMs: 600_000 }, async ({ id, complete }) => {
    const attempt = (work = complete, end = "COMMIT") =>
      transaction(work, end).then(
        () => seen.push(end),
        (error) => seen.push(error.name),
      );
    if (id === "canceled") return api(`jobs/${queue}/canceled/cancel`, {}).then(() => attempt());
    await attempt(complete, "ROLLBACK");
    await attempt((tx) => complete(tx).then(() => attempt()));
    await attempt();
    throw new Snooze(3600_000); // the commit decides
  });
  await queen.run();
  assert.deepEqual(seen, ["ROLLBACK", "InProgress", "COMMIT", "AlreadyCompleted", "LeaseLost"]);
  await awaitJob(queue, "a", "completed");
});

test("complete outside a transaction is refused", async () => {
  const [queen, queue] = [client(), await newQueue()];
  await queen.push(queue, 1, { id: "a" });
  await queen.worker(queue, { idleTimeoutMs: 0 }, (job) => job.complete(pool)).run();
  assert.match((await awaitJob(queue, "a", "dead")).lastError, /needs an open transaction/);
});

test("complete without await stays in its transaction", async () => {
  const [queen, queue, ends] = [client(), await newQueue(), ["ROLLBACK", "COMMIT"]];
  await queen.pushMany(ends.map((id) => ({ queue, id, payload: 1 })));
  const handler = (job) => transaction((tx) => void job.complete(tx), job.id);
  await queen.worker(queue, { idleTimeoutMs: 0 }, handler).run();
  await awaitJob(queue, "COMMIT", "completed");
  assert.match((await awaitJob(queue, "ROLLBACK", "dead")).lastError, /did not commit/);
});
