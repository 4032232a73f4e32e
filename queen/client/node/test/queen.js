import assert from "node:assert/strict";
import { randomBytes, randomUUID } from "node:crypto";
import { rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { BatchError, BrokerError, OutcomeUnknown, Queen, Unreachable } from "queen-client";
import { api, awaitJob, client, logged, newQueue, proxy, take, url } from "./broker.js";

const loseResponse = async (_, forward) => void (await forward());

test("an id is stored once, and its job has the fields of its message", async () => {
  const [queen, queue, jobs] = [client(), await newQueue(), []];
  const pushed = { id: "0", partition: "p", offset: 0, duplicate: false };
  assert.deepEqual(
    await queen.push(queue, { to: "é" }, { id: 0, key: 7, partition: "p", headers: { h: "v" } }),
    pushed,
  );
  assert.deepEqual(await queen.push(queue, null, { id: 0n, partition: "p" }), { ...pushed, duplicate: true });
  await queen.push(queue, Buffer.of(255), { id: "b", key: Buffer.of(255), partition: "p" });
  await queen.worker(queue, { idleTimeoutMs: 0 }, (job) => jobs.push(job)).run();
  assert.deepEqual(
    jobs.map((job) => [job.id, job.payload, job.key, job.headers, job.partition, job.offset, job.attempt]),
    [
      ["0", { to: "é" }, "7", { h: "v" }, "p", 0, 1],
      ["b", Buffer.of(255), Buffer.of(255), {}, "p", 1, 1],
    ],
  );
  assert.ok(Date.now() - jobs[0].createdAt < 3600_000);
});

test("an integer beyond 2^53 stays exact", async () => {
  const [queen, queue, payloads] = [client(), await newQueue(), []];
  const text = `a "9007199254740993" \\`;
  const payload = { id: 9007199254740993n, list: [-9007199254740992n, 9007199254740991, 1e21, 0.1 + 0.2], text };
  await queen.push(queue, payload);
  await queen.push(queue, Buffer.from("18446744073709551615.00"));
  await queen.push(queue, Buffer.from(`[\n\t9007199254740993, "${"\\\\".repeat(400_000)}", 1234567890123456789e-19]`));
  await queen.worker(queue, { idleTimeoutMs: 0 }, (job) => payloads.push(job.payload)).run();
  assert.deepEqual(payloads, [
    payload,
    2n ** 64n - 1n,
    [9007199254740993n, "\\".repeat(400_000), Number("0.1234567890123456789")],
  ]);
  await assert.rejects(queen.push(queue, { total: Infinity }), /"total" is Infinity/);
  await assert.rejects(queen.push(queue, 1, { id: 2 ** 53 }), /a safe integer or a bigint/);
});

test("an item that one broker cannot store goes to the next", async (t) => {
  const queue = await newQueue();
  const items = [
    { status: "queued", partition: "Default", offset: 7 },
    { status: "error", code: "unavailable" },
  ];
  const partial = JSON.stringify({ error: "1 of 2 items failed", code: "items_failed", items });
  const queen = client({ urls: [await proxy(t, () => [422, partial]), url] });
  const [first, second] = await queen.pushMany([1, 2].map((payload) => ({ queue, payload })));
  assert.deepEqual([first.offset, second.offset], [7, 0]);
});

test("a full queue is no unknown outcome", async (t) => {
  const full = JSON.stringify({ error: "storage full", code: "storage_full" });
  const queen = client({ urls: await proxy(t, () => [503, full]), retryForMs: 0 });
  await assert.rejects(queen.push("jobs", 1), { name: "BrokerError", code: "storage_full" });
});

test("a push is retried with its id at the next broker", async (t) => {
  const queue = await newQueue();
  const queen = client({ urls: `${await proxy(t, loseResponse)}, ${url}` });
  assert.equal((await queen.push(queue, 1)).duplicate, true);
  assert.equal((await take(queue, 1)).length, 1);
});

test("the error tells whether a push may be stored", async (t) => {
  const queue = await newQueue();
  await assert.rejects(client({ tls: {} }).push(queue, 1), Unreachable); // the broker has no TLS
  const lossy = client({ urls: await proxy(t, loseResponse), retryForMs: 0 });
  const error = await lossy.push(queue, 2).catch((error) => error);
  assert.ok(error instanceof OutcomeUnknown);
  assert.deepEqual(
    (await take(queue, 1)).map((message) => message.transactionId),
    [error.id],
  );
});

test("a push leaves a broker that does not respond", async (t) => {
  const queen = client({ urls: [await proxy(t, () => new Promise(() => {})), url], timeoutMs: 1000 });
  assert.equal((await queen.push(await newQueue(), 1)).offset, 0);
});

test("pushMany keeps order and reports each failure", async () => {
  const queue = await newQueue();
  const messages = Array.from({ length: 2500 }, (_, id) => ({ queue, id, payload: "x".repeat(1000) }));
  messages[1200].payload = randomBytes(2 << 20);
  const error = await client()
    .pushMany(messages)
    .catch((error) => error);
  assert.ok(error instanceof BatchError);
  assert.equal(error.results.splice(1200, 1)[0].code, "message_too_large");
  assert.deepEqual(
    error.results.map((result) => result.offset),
    [...Array(2499).keys()],
  );
});

test("pushMany adapts to the body limit of a proxy", async (t) => {
  const [queue, numbers] = [await newQueue(), [...Array(200).keys()]];
  const queen = client({
    urls: await proxy(t, (request, forward) => (request.body.length > 5000 ? [413] : forward())),
  });
  const results = await queen.pushMany(numbers.map((payload) => ({ queue, payload })));
  assert.deepEqual(
    results.map((result) => result.offset),
    numbers,
  );
});

test("declare applies changed options", async () => {
  const name = `a b/${randomUUID()}`;
  assert.equal(await client().declare(name, { retryLimit: 1 }), true);
  assert.equal(await client().declare(name, { retryLimit: 1 }), false);
  assert.equal(await client().declare(name, { retryLimit: 2 }), false);
  assert.match(logged.at(-1), /has changed retryLimit/);
});

test("timers", async () => {
  const [queen, queue] = [client(), await newQueue()];
  const daily = () => queen.schedule(queue, "daily", {}, { cron: "0 6 * * *", timeZone: "Asia/Tokyo" });
  assert.equal((await daily()).dueAt.getUTCHours(), 21);
  assert.equal((await daily()).status, "unchanged");
  assert.deepEqual([await queen.cancelTimer(queue, "daily"), await queen.cancelTimer(queue, "daily")], [true, false]);
  const at = new Date("2099-01-01");
  assert.deepEqual((await queen.schedule(queue, 7, {}, { at })).dueAt, at);
  assert.ok((await queen.schedule(queue, 7, {}, { delayMs: 7200_000 })).dueAt - Date.now() > 3600_000);
  await queen.schedule(queue, "beat", Buffer.of(255), { everyMs: 1000 });
  assert.equal((await take(queue, 2))[1].dataBase64, "/w==");
  assert.ok(await queen.cancelTimer(queue, "beat"));
});

test("a timer that fires between two attempts stores one job", async (t) => {
  const queue = await newQueue();
  const fireFirst = async (_, forward) => void (await forward(), await take(queue, 1));
  const queen = client({ urls: [await proxy(t, fireFirst), url] });
  await queen.schedule(queue, "once", 1, { delayMs: 0, key: "k" });
  await queen.schedule(queue, "later", 2, { delayMs: 100, key: "k" });
  assert.deepEqual(
    (await take(queue, 1)).map((message) => message.data),
    [2],
  );
});

test("credentials", async (t) => {
  const [queue, seen, tokens] = [await newQueue(), [], ["a", "b"]];
  const urls = await proxy(t, (request, forward) => seen.push(request.headers.authorization) && forward());
  const queen = client({ urls, token: async () => tokens.shift() });
  await queen.push(queue, 1);
  await queen.push(queue, 2);
  await client({ urls: urls.replace("//", "//u:p%40@") }).push(queue, 3);
  Object.assign(process.env, { QUEEN_URL: urls, QUEEN_USER: "u", QUEEN_PASSWORD: "env" });
  await new Queen().push(queue, 4);
  await client({ urls }).push(queue, 5);
  process.env.QUEEN_PASSWORD_FILE = join(tmpdir(), randomUUID());
  writeFileSync(process.env.QUEEN_PASSWORD_FILE, "file\n");
  t.after(() => rmSync(process.env.QUEEN_PASSWORD_FILE));
  await new Queen().push(queue, 6);
  const basic = ["u:p@", "u:env", "u:file"].map((login) => `Basic ${Buffer.from(login).toString("base64")}`);
  assert.deepEqual(seen, ["Bearer a", "Bearer b", basic[0], basic[1], undefined, basic[2]]);
});

test("a token function that hangs delays neither a push nor a stop for good", async () => {
  const stop = new AbortController();
  const token = () => new Promise(() => {});
  await assert.rejects(client({ token, timeoutMs: 10, retryForMs: 0 }).push("q", 1), /cannot get a token.*timed out/);
  const queen = client({ token: () => token(globalThis.setImmediate(() => stop.abort())) });
  await queen.worker("q", { leaseMs: 3600_000 }, () => {}).run({ signal: stop.signal });
});

test("a generator, or an error that cannot be shown, fails its job", async () => {
  const [queen, queue] = [client(), await newQueue()];
  const opaque = { [Symbol.for("nodejs.util.inspect.custom")]: () => assert.fail() };
  await queen.pushMany([0, 1].map((id) => ({ queue, id, payload: id })));
  await queen
    .worker(queue, { idleTimeoutMs: 0 }, (job) => (job.payload ? Promise.reject(opaque) : (async function* () {})()))
    .run();
  assert.match((await api(`jobs/${queue}/0`)).lastError, /is a generator/);
  assert.match((await api(`jobs/${queue}/1`)).lastError, /cannot be shown/);
});

test("a redirect to GET is an error that names the location", async (t) => {
  const queen = client({
    urls: await proxy(t, (request) => [301, "", { location: `${url}/q${request.url}` }]),
  });
  for (const write of [() => queen.push("q", 1), () => queen.cancelTimer("q", "t")]) {
    await assert.rejects(
      write,
      (error) => error instanceof BrokerError && error.message.includes(`redirects to ${url}/q;`),
    );
  }
});

test("a handler can throw anything", async () => {
  const [queen, queue] = [client(), await newQueue()];
  await queen.pushMany([null, "text", { code: 7 }].map((payload, id) => ({ queue, id, payload })));
  await queen.worker(queue, { idleTimeoutMs: 0 }, (job) => Promise.reject(job.payload)).run();
  const errors = await Promise.all([0, 1, 2].map(async (id) => (await api(`jobs/${queue}/${id}`)).lastError));
  assert.deepEqual(errors, ["null", "text", "{ code: 7 }"]);
});

for (const [timeoutMs, state] of [
  [undefined, "completed"],
  [1, "dead"],
]) {
  test(`a handler that never looks at its signal is ${state} with the timeout ${timeoutMs}`, async (t) => {
    const [queen, queue, stop] = [client(), await newQueue(), new AbortController()];
    const on = t.mock.method(process, "on");
    await queen.push(queue, 1, { id: "a" });
    queen.worker(queue, { timeoutMs, shutdownTimeoutMs: timeoutMs ? 600_000 : 0 }, async () => {
      stop.abort();
      await new Promise((resolve) => globalThis.setTimeout(resolve, 2)); // it fires after the worker's shorter timer
    });
    await queen.run({ signal: stop.signal });
    await awaitJob(queue, "a", state);
    assert.ok(!on.mock.calls.some((call) => call.arguments[0] === "SIGTERM"));
  });
}

test("bad arguments", async () => {
  const queen = client();
  for (const [call, message] of [
    [() => queen.push("q"), /payload is undefined/],
    [() => queen.push("q", Promise.resolve(1)), /payload is \[object Promise/],
    [() => queen.push("q", new ArrayBuffer(1)), /payload is \[object ArrayBuffer/],
    [() => queen.push("q", 1, { headers: new Map() }), /headers are \[object Map/],
    [() => queen.push("q", 1, 7), /options are 7/],
    [() => client({ logger: {} }), /warn and error/],
    [() => queen.push("q", 1, { id: {} }), /must be a string/],
    [() => queen.push("q", 1, { transactionId: "a" }), /unknown option 'transactionId'/],
    [() => queen.push("q", 1, { delay: 5 }), /unknown option 'delay'; use delayMs/],
    [() => queen.push("q", 1, { jobId: "a" }), /unknown option 'jobId'; use id/],
    [() => queen.push("q", 1, { priority: 1 }), /unknown option 'priority'; .*run\(\{ queues \}\)/],
    [() => queen.schedule("q", "t", 1), /exactly one/],
    [() => queen.schedule("q", "t", 1, { delayMs: "5s" }), /milliseconds/],
    [() => queen.worker("q", () => {}, {}), /pass a queue, options and a handler/],
    [() => queen.worker("q", { timeout: 5 }, () => {}), /unknown option 'timeout'/],
    [() => queen.worker("q", { leaseMs: 30 }, () => {}), /leaseMs is 30/],
    [() => queen.run(), /register a handler/],
    [() => queen.worker("q", () => {}).worker("q", () => {}), /already has a handler/],
    [() => client({ urls: "127.0.0.1:6632" }), /must look like/],
    [() => new Queen(url), /pass options/],
    [() => client({ urls: "http://u:secret@127.0.0.1:x" }), /^(?!.*secret).*must look like/],
    [() => client({ schema: 'a"b' }), /only letters/],
  ]) {
    await assert.rejects(async () => call(), message);
  }
});
