import assert from "node:assert/strict";
import { test } from "node:test";
import { Snooze } from "queen-client";
import { api, awaitJob, client, database, newQueue, take } from "./broker.js";
import { pool, require, transaction } from "./postgres.js";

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
  await assert.rejects(
    transaction((tx) => queen.using(tx).schedule(queue, 3, {}, { everyMs: 1000 })),
    /only queen.schedule/,
  );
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
  const connections = { pool, idle: await pool.connect() };
  await queen.pushMany(Object.keys(connections).map((id) => ({ queue, id, payload: 1 })));
  await queen.worker(queue, { idleTimeoutMs: 0 }, (job) => job.complete(connections[job.id])).run();
  connections.idle.release();
  for (const id in connections)
    assert.match((await awaitJob(queue, id, "dead")).lastError, /needs an open transaction/);
});

test("complete without await stays in its transaction", async () => {
  const [queen, queue, ends] = [client(), await newQueue(), ["ROLLBACK", "COMMIT"]];
  await queen.pushMany(ends.map((id) => ({ queue, id, payload: 1 })));
  const handler = (job) => transaction((tx) => void job.complete(tx), job.id);
  await queen.worker(queue, { idleTimeoutMs: 0 }, handler).run();
  await awaitJob(queue, "COMMIT", "completed");
  assert.match((await awaitJob(queue, "ROLLBACK", "dead")).lastError, /did not commit/);
});

test("both kinds of push take the same types", async () => {
  const encode = (_, value) => (value instanceof Set ? [...value] : value);
  const [queen, queue] = [client({ encode }), await newQueue()];
  const headers = { a: 1.5, b: true, c: null, d: 2n ** 64n, e: undefined };
  const push = (sender, id) => sender.push(queue, new Set([new Date(0), 2n]), { id, key: 3n, partition: 4n, headers });
  await push(queen, 1n);
  assert.equal(await transaction((tx) => push(queen.using(tx), 2n)), "2");
  for (const message of await take(queue, 2)) {
    assert.deepEqual([message.data, message.key, message.partition], [["1970-01-01T00:00:00.000Z", 2], "3", "4"]);
    assert.deepEqual(
      message.headers.map(({ value }) => value),
      ["1.5", "true", null, "18446744073709551616"],
    );
  }
  for (const bad of [{ headers: { a: {} } }, { headers: [["a", "b"]] }, { partition: {} }, { delayMs: "1s" }]) {
    await assert.rejects(queen.push(queue, 1, bad), TypeError);
    await assert.rejects(
      transaction((tx) => queen.using(tx).push(queue, 1, bad)),
      TypeError,
    );
  }
});

test("a push without await stays in its transaction, also with a hook", async () => {
  const [queen, queue] = [client({ pushHook: (_, next) => next() }), await newQueue()];
  for (const end of ["ROLLBACK", "COMMIT"]) await transaction((tx) => void queen.using(tx).push(queue, end), end);
  assert.equal((await take(queue, 1))[0].data, "COMMIT");
});

test("a write after the end of its transaction is refused", async () => {
  const [queen, queue, ended] = [client(), await newQueue(), await pool.connect()];
  await queen.schedule(queue, "kept", 1, { delayMs: 3600_000 });
  await ended.query("BEGIN");
  const sender = queen.using(ended);
  await ended.query("ROLLBACK");
  await assert.rejects(sender.push(queue, "lost"), /transaction has ended/);
  await assert.rejects(sender.schedule(queue, "lost", "lost", { delayMs: 1 }), /transaction has ended/);
  await assert.rejects(sender.cancelTimer(queue, "kept"), /transaction has ended/);
  ended.release();
  assert.ok(await queen.cancelTimer(queue, "kept"));
});

test("a sender does not join the next transaction of its client", async (t) => {
  const [queen, queue] = [client(), await newQueue()];
  const single = new (require("pg").Pool)({ connectionString: database, max: 1 });
  t.after(() => single.end());
  const first = await single.connect();
  await first.query("BEGIN");
  const late = queen.using(first);
  await first.query("ROLLBACK");
  first.release();
  const second = await single.connect();
  try {
    await second.query("BEGIN");
    await queen.using(second).push(queue, "kept");
    await assert.rejects(late.push(queue, "lost"), /transaction has ended/);
    // Nothing here waits for a response, so the sender cannot know its transaction yet.
    const hasty = queen.using(second);
    const chained = second.query("COMMIT AND CHAIN");
    const next = queen.using(second).push(queue, "also kept");
    await assert.rejects(hasty.push(queue, "lost"), /transaction has ended/);
    await Promise.all([chained, next, second.query("COMMIT")]);
    await assert.rejects(queen.using(second).push(queue, "lost"), /has not begun/);
  } finally {
    second.release();
  }
  assert.equal(`${(await take(queue, 2)).map(({ data }) => data)}`, "kept,also kept");
});

test("a sender outlasts the rollback of a savepoint", async () => {
  const [queen, queue] = [client(), await newQueue()];
  await transaction(async (tx) => {
    await tx.query("SAVEPOINT s");
    const sender = queen.using(tx);
    await sender.push(queue, "lost");
    await tx.query("ROLLBACK TO s");
    await sender.push(queue, "kept");
  });
  assert.equal((await take(queue, 1))[0].data, "kept");
});

test("the text of a statement does not depend on users' data", async () => {
  const [queen, queue] = [client(), await newQueue()];
  const statements = [];
  await queen.push(queue, 1, { id: "job" });
  const handler = (job) =>
    transaction(async (tx) => {
      const query = (text, values) => statements.push(text) && tx.query(text, values);
      const watched = Object.assign(Object.create(tx), { query });
      const [sender, long] = [queen.using(watched), "x".repeat(5000)];
      const options = { key: long, headers: { h: long } };
      await sender.push(`${queue}-out`, long, options);
      await sender.schedule(`${queue}-out`, "secret", long, { ...options, delayMs: 3600_000 });
      await sender.cancelTimer(`${queue}-out`, "secret");
      await job.complete(watched, { result: long });
    });
  await queen.worker(queue, { idleTimeoutMs: 0 }, handler).run();
  assert.equal((await queen.job(queue, "job")).outcome, "completed");
  for (const text of statements) assert.ok(text.length < 1000 && !text.includes("secret"), text.slice(0, 1000));
});

test("an object that is no transaction of a known library is refused", () => {
  for (const other of [undefined, null, "postgres://", { query() {} }, pool.connect])
    assert.throws(() => client().using(other), /pass a transaction of node-postgres, postgres.js, Knex, .*pg-promise/);
  assert.throws(() => client().using(pool), /would commit apart from yours; pass the client from pool.connect/);
});

test("the dedup source gives the id of a job that has none", async () => {
  const [queen, queue] = [client(), `${await newQueue()}-keyed`];
  await queen.declare(queue, { dedupSource: "key" });
  assert.equal((await queen.push(queue, 0, { key: "k" })).id, "k");
  assert.equal((await queen.push(queue, 1, { key: "k" })).duplicate, true);
  await transaction((tx) => queen.using(tx).push(queue, 2, { key: "k" }));
  await transaction((tx) => queen.using(tx).push(queue, 3));
  assert.deepEqual(
    (await take(queue, 2)).map((job) => job.data),
    [0, 3],
  );
});
