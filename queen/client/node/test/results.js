import assert from "node:assert/strict";
import { test } from "node:test";
import { client, logged, newQueue, proxy } from "./broker.js";
import { pool, transaction } from "./postgres.js";

/** Runs a job for each value, whose handler returns it. Returns their results, the warnings and the result errors. */
async function returning(values, options) {
  const [queen, queue] = [client(options), await newQueue()];
  await client().pushMany(values.map((_, id) => ({ queue, id, payload: id })));
  await queen.worker(queue, { idleTimeoutMs: 0 }, (job) => values[job.payload]).run();
  const jobs = await Promise.all(values.map((_, id) => client().job(queue, id)));
  assert.deepEqual(new Set(jobs.map((job) => job.outcome)), new Set(["completed"]));
  const errors = jobs.flatMap((job) => job.resultError ?? []);
  return [jobs.map((job) => job.result), logged.filter((line) => line.includes(queue)), errors];
}

const nested = (depth) => (depth === 0 ? 1 : [nested(depth - 1)]);

test("a handler's return value is its result", async () => {
  const values = [{ a: [1.5, 2n ** 64n], b: "\0 é \ud800" }, 0, false, "", null, nested(500), "x".repeat(65_534)];
  assert.deepEqual(await returning(values), [values, [], []]);
  const encode = (_, value) => (value instanceof Set ? [...value] : value);
  assert.deepEqual(
    await returning([undefined, { at: new Date(0), no: undefined, set: new Set([undefined]) }], { encode }),
    [[null, { at: "1970-01-01T00:00:00.000Z", set: [null] }], [], []],
  );
});

test("a return value that cannot be stored completes its job, with one warning", async () => {
  const circular = {};
  circular.self = circular;
  const exponential = Array.from({ length: 100 }).reduce((half) => [half, half], 1);
  const revoked = Proxy.revocable({}, {});
  revoked.revoke();
  const [results, warnings, errors] = await returning([
    new Response("ok"),
    await pool.query("SELECT 1"),
    { response: new Response("ok") },
    circular,
    exponential,
    new Array(2 ** 32 - 1),
    Buffer.alloc(1 << 28),
    "é".repeat(40_000),
    nested(501),
    NaN,
    Symbol(),
    () => {},
    [revoked.proxy],
    { toJSON: () => assert.fail() },
    { toJSON: async () => assert.fail() },
  ]);
  assert.deepEqual(new Set(results), new Set([null]));
  assert.deepEqual([warnings.length, errors.length], [1, results.length]);
  assert.match(errors[0], /has a Response/);
  assert.match(warnings[0], /completed without its handler's return value.*has a Response/);
});

for (const [status, code] of [
  [400, "invalid_request"],
  [413, ""],
  [503, "storage_full"],
]) {
  test(`acks whose results are refused with status ${status} are resent without them`, async (t) => {
    const refusal = [status, JSON.stringify({ code, error: code })];
    const urls = await proxy(t, (request, forward) => (request.body.includes('"result"') ? refusal : forward()));
    const [results, warnings, errors] = await returning([1, undefined, 3, 4], { urls });
    assert.deepEqual([results, warnings.length, errors.length], [[null, null, null, null], 1, 3]);
  });
}

test("large results are divided among requests", async (t) => {
  const urls = await proxy(t, (request, forward) => (request.body.length > 1 << 19 ? [413] : forward()));
  const [queen, queue, result] = [client({ urls }), await newQueue(), "x".repeat(60_000)];
  const pushed = await queen.pushMany(Array.from({ length: 16 }, () => ({ queue, payload: 1 })));
  await queen.worker(queue, { concurrency: 16, idleTimeoutMs: 0 }, () => result).run();
  for (const { id } of pushed) assert.ok((await queen.job(queue, id)).result === result);
});

test("complete stores its result instead of the return value, and refuses a bad one", async () => {
  const [queen, queue, results] = [client(), await newQueue(), { good: ["'\\\0$1?"], none: undefined, bad: new Map() }];
  await queen.pushMany(Object.keys(results).map((id) => ({ queue, id, payload: 1 })));
  const handler = (job) => transaction((tx) => job.complete(tx, { result: results[job.id] })).then(() => "ignored");
  await queen.worker(queue, { idleTimeoutMs: 0 }, handler).run();
  const [good, none, bad] = await Promise.all(Object.keys(results).map((id) => queen.job(queue, id)));
  assert.deepEqual([good.result, none.outcome, none.result, bad.state], [results.good, "completed", null, "dead"]);
  assert.match(bad.error, /the result has a Map/);
});
