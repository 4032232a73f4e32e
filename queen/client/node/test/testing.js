import assert from "node:assert/strict";
import { test } from "node:test";
import { DeadLetter, Snooze } from "queen-client";
import { capture, makeJob } from "queen-client/testing";
import { client, proxy } from "./broker.js";
import { pool, transaction } from "./postgres.js";

/** Returns a captured client, whose schema does not exist and whose broker must get no request. */
async function captured(t, options) {
  let requests = 0;
  const queen = client({ urls: await proxy(t, () => ++requests && [400]), schema: "absent", ...options });
  t.after(() => assert.equal(requests, 0));
  return [queen, capture(queen, { database: pool })];
}

const payloads = async (jobs) => (await jobs.pushed()).map(({ payload }) => payload);

test("makeJob", async () => {
  const job = makeJob({ at: new Date(0) }, { id: 7, attempt: 3, lastAttempt: true, key: "k", headers: { h: 1 } });
  assert.deepEqual(
    [job.payload, job.id, job.attempt, job.lastAttempt, job.key, job.headers, job.signal.aborted, job.completed],
    [{ at: "1970-01-01T00:00:00.000Z" }, "7", 3, true, "k", { h: "1" }, false, false],
  );
  await assert.rejects(job.complete(pool), /needs an open transaction/);
  await job.complete({}, { result: [1] });
  assert.deepEqual([job.completed, job.result], [true, [1]]);
  assert.deepEqual(makeJob(Buffer.of(255)).payload, Buffer.of(255));
  assert.throws(() => makeJob(1, { attempts: 2 }), /unknown option 'attempts'/);
});

test("a capture lists what was pushed or scheduled", async (t) => {
  const [queen, jobs] = await captured(t, { pushHook: (message, next) => ((message.headers.h = "v"), next()) });
  await queen.declare("q");
  await queen.push("q", 1, { id: "a" });
  assert.equal((await queen.push("q", "repeated", { id: "a" })).duplicate, true);
  await queen.pushMany(["b", "canceled"].map((id) => ({ queue: "q", id, payload: 2, delayMs: 5 })));
  assert.equal((await queen.push("q", "repeated", { id: "b", delayMs: 9 })).duplicate, true);
  for (const payload of ["replaced", 3]) await queen.schedule("other", "daily", payload, { cron: "@daily" });
  assert.deepEqual([await queen.cancel("q", "canceled"), await queen.cancelTimer("q", "none")], [true, false]);
  const common = { key: null, partition: "Default", headers: { h: "v" } };
  assert.deepEqual(await jobs.pushed(), [
    { ...common, queue: "q", id: "a", payload: 1 },
    { ...common, queue: "q", id: "b", payload: 2, delayMs: 5 },
    { ...common, queue: "other", id: undefined, payload: 3, timer: "daily", cron: "@daily" },
  ]);
  assert.equal((await jobs.pushed("other")).length, 1);
  await assert.rejects(queen.worker("q", () => {}).run(), /is captured/);
});

test("timers fire in the order of their due times", async (t) => {
  const [queen, jobs] = await captured(t);
  const hour = 3_600_000;
  queen.worker("q", (job) => job.payload);
  await queen.schedule("q", "c", "cron", { cron: "@daily" });
  await queen.push("q", "3 hours", { delayMs: 3 * hour });
  await queen.schedule("q", "e", "2 hours", { everyMs: 2 * hour });
  await queen.schedule("q", "a", "1 hour", { at: new Date(Date.now() + hour) });
  await queen.push("q", "now");
  const run = async () => (await jobs.run({ delayed: true })).map(({ result }) => result);
  assert.deepEqual(await run(), ["now", "1 hour", "2 hours", "3 hours", "cron"]);
  assert.deepEqual(await run(), ["2 hours", "cron"]);
  await queen.schedule("q", "e", "fixed id", { everyMs: 2 * hour, id: 7 });
  assert.deepEqual([await run(), await queen.cancelTimer("q", "e")], [["fixed id", "cron"], true]);
});

test("a delay counts from its push, and fired timers keep their order after a failure", async (t) => {
  const [queen, jobs] = await captured(t);
  const minute = 60_000;
  const now = t.mock.method(Date, "now", () => 0);
  queen.worker("q", (job) => (job.id === "reminder" && job.attempt === 1 ? new Array(-1) : null));
  await queen.push("q", 1, { id: "expiry", delayMs: 180 * minute });
  await queen.push("q", 1, { id: "reminder", delayMs: 60 * minute });
  now.mock.mockImplementation(() => 45 * minute);
  await queen.push("q", 1, { id: "warning", delayMs: 30 * minute });
  now.mock.restore();
  await assert.rejects(jobs.run({ delayed: true }), RangeError);
  const ids = (await jobs.run()).map(({ id }) => id);
  assert.deepEqual(ids, ["reminder", "warning", "expiry"]);
});

test("a capture has an id once in each partition, and a push passes a delayed one", async (t) => {
  const [queen, jobs] = await captured(t);
  const push = async (partition, delayMs) =>
    (await queen.push("q", partition + delayMs, { id: 7, partition, delayMs })).duplicate;
  assert.deepEqual(
    [await push("a", 5), await push("b", 5), await push("a", 9), await push("a", 0)],
    [false, false, true, false],
  );
  assert.deepEqual(await payloads(jobs), ["b5", "a0"]);
  await assert.rejects(queen.cancel("q", 7), /pass partition/);
  assert.deepEqual([await queen.cancel("q", 7, { partition: "b" }), await payloads(jobs)], [true, ["a0"]]);
});

test("a capture omits what was rolled back", async (t) => {
  const [queen, jobs] = await captured(t);
  await transaction((tx) => queen.using(tx).push("q", "rolled back", { id: "a" }), "ROLLBACK");
  await transaction((tx) => queen.using(tx).schedule("q", "t", "timer", { delayMs: 5 }));
  await transaction(async (tx) => {
    await queen.using(tx).push("q", "open", { id: "a" });
    await tx.query("SAVEPOINT s");
    await queen.using(tx).push("q", "savepoint");
    assert.equal(await queen.using(tx).cancelTimer("q", "t"), true);
    assert.deepEqual(await payloads(jobs), ["open", "savepoint"]);
    await tx.query("ROLLBACK TO s");
    assert.deepEqual(await payloads(jobs), ["timer", "open"]);
  }, "ROLLBACK");
  assert.deepEqual(await payloads(jobs), ["timer"]);
  assert.throws(() => queen.using(pool), /needs an open transaction/);
  capture(queen);
  await transaction((tx) => assert.throws(() => queen.using(tx), /database: pool/));
});

test("a capture runs the waiting jobs by the worker's rules", async (t) => {
  const hooked = [];
  const [queen, jobs] = await captured(t, { jobHook: (job, next) => hooked.push(job.id) && next() });
  const handlers = {
    parent: () => queen.push("q", 1, { id: "child" }).then(() => ({ at: new Date(0) })),
    child: () => new Response(),
    later: () => "late",
    snoozes: (job) => (job.attempt === 1 ? Promise.reject(new Snooze(5)) : "awake"),
    dead: () => Promise.reject(new DeadLetter("hopeless")),
    throws: () => new Array(-1),
    slow: () => new Promise(() => {}),
    commits: (job) =>
      transaction((tx) => job.complete(tx, { result: job.attempt }), job.attempt > 1 ? "COMMIT" : "ROLLBACK"),
  };
  queen.worker("q", (job) => handlers[job.id](job)).worker("slow", { timeoutMs: 1, cancelTimeoutMs: 1 }, handlers.slow);
  const run = async (options) => (await jobs.run(options)).map(({ id, state, result }) => [id, state, result]);
  await queen.pushMany(["parent", "snoozes"].map((id) => ({ queue: "q", id, payload: 1 })));
  await queen.push("q", 1, { id: "later", delayMs: 5 });
  await queen.push("without a handler", 1);
  assert.deepEqual(await run(), [
    ["parent", "finished", { at: "1970-01-01T00:00:00.000Z" }],
    ["snoozes", "retrying", null],
    ["child", "finished", null],
  ]);
  assert.deepEqual([hooked, (await queen.job("q", "later")).state], [["parent", "snoozes", "child"], "delayed"]);
  assert.deepEqual(await run({ delayed: true }), [
    ["snoozes", "finished", "awake"],
    ["later", "finished", "late"],
  ]);

  await queen.pushMany(["dead", "commits"].map((id) => ({ queue: "q", id, payload: 1 })));
  await assert.rejects(run(), /did not commit/);
  assert.deepEqual([await run(), (await queen.job("q", "dead")).state], [[["commits", "finished", 2]], "dead"]);
  await queen.push("q", 1, { id: "throws" });
  await assert.rejects(run(), RangeError);
  assert.ok(await queen.cancel("q", "throws"));
  await queen.push("slow", 1);
  await assert.rejects(run(), /exceeded its timeout/);
});

test("restore connects a client again", async (t) => {
  const queen = client({ urls: await proxy(t, () => [418]) });
  const [first, second] = [capture(queen), capture(queen)];
  first.restore();
  await queen.push("q", 1);
  second.restore();
  await assert.rejects(queen.push("q", 1), { status: 418 });
});
