import assert from "node:assert/strict";
import { randomBytes, randomUUID } from "node:crypto";
import { test } from "node:test";
import { api, client, gate, newQueue, proxy, take, until, url } from "./broker.js";
import { transaction } from "./postgres.js";

const HOUR = 3600_000;

test("job, retry and cancel", async () => {
  const [queen, queue, id, last] = [client(), `jobs-${randomUUID()}`, "a/b?%", []];
  assert.equal(await queen.job(queue, id), null);
  await queen.declare(queue, { retryLimit: 1, retryDelay: "1h", retryDelayMax: "6h" });
  assert.deepEqual([await queen.job(queue, id, { waitMs: HOUR }), await queen.cancel(queue, id)], [null, false]);
  await queen.push(queue, 1, { id });
  assert.equal((await queen.job(queue, id, { waitMs: 30 })).state, "waiting");
  queen.worker(queue, { idleTimeoutMs: 0 }, (job) => last.push(job.lastAttempt) && assert.fail("no luck"));
  await queen.run();
  const { state, error, attempts, nextRunAt } = await queen.job(queue, id);
  assert.deepEqual([state, /no luck/.test(error), attempts, nextRunAt > new Date()], ["retrying", true, 1, true]);
  assert.equal(await queen.retry(queue, id), true);
  await queen.run();
  assert.deepEqual([last, (await queen.job(queue, id, { waitMs: HOUR })).state], [[false, true], "dead"]);
  assert.deepEqual(
    [await queen.cancel(queue, id), await queen.retry(queue, id), await queen.cancel(queue, id)],
    [false, true, true],
  );
  assert.equal((await queen.job(queue, id)).outcome, "canceled");
  await assert.rejects(queen.job(queue, id, { group: "typo" }), { code: "unknown_group" });
  await assert.rejects(queen.job(queue, id, { wait: 5 }), /unknown option 'wait'/);
});

test("a wait outlasts a broker's shutdown and the request timeout", async (t) => {
  const queue = await newQueue();
  let requests = 0;
  const stopping = await proxy(t, async () =>
    ++requests === 1
      ? [200, JSON.stringify(await api(`jobs/${queue}/a`))]
      : [503, '{"code":"closing","error":"closing"}'],
  );
  await client().push(queue, 1, { id: "a" });
  const job = client({ urls: [stopping, url], timeoutMs: 1, retryForMs: 0 }).job(queue, "a", { waitMs: HOUR });
  await until(() => requests === 2);
  await client()
    .worker(queue, { idleTimeoutMs: 0 }, () => "done")
    .run();
  assert.equal((await job).result, "done");
});

test("waits do not hold up a push", async (t) => {
  const [queue, pushed] = [await newQueue(), gate()];
  let waits = 0;
  const urls = await proxy(t, (request, forward) =>
    request.method === "GET" ? ++waits && pushed.then(() => [200, '{"state":"finished","rows":[]}']) : forward(),
  );
  const queen = client({ urls });
  const jobs = Array.from({ length: 70 }, () => queen.job(queue, "a", { waitMs: HOUR }));
  await until(() => waits === 70);
  pushed.open(await queen.push(queue, 1));
  await Promise.all(jobs);
});

for (const kind of ["HTTP", "SQL"]) {
  test(`a delayed push over ${kind} stores an id once`, async () => {
    const [queen, queue] = [client(), await newQueue()];
    const send = (work) => (kind === "SQL" ? transaction((tx) => work(queen.using(tx))) : work(queen));
    await queen.schedule(queue, "a", "the application's timer", { delayMs: HOUR });
    for (const id of ["a", "é\n".repeat(1000)]) {
      await send((sender) => sender.pushMany([1, 2].map((n) => ({ queue, id, payload: n, delayMs: n * HOUR }))));
      const { state, nextRunAt } = await queen.job(queue, id, { waitMs: 30 });
      assert.deepEqual([state, Math.round((nextRunAt - Date.now()) / HOUR)], ["delayed", 1]);
      await assert.rejects(queen.cancel(queue, id, { group: "g" }), /only for all groups/);
      assert.deepEqual(
        [await queen.retry(queue, id), await queen.cancel(queue, id), await queen.job(queue, id)],
        [false, true, null],
      );
    }
    assert.ok(await queen.cancelTimer(queue, "a"));

    await send((sender) => sender.push(queue, "first", { id: "b", key: "k", delayMs: 20 }));
    const job = queen.job(queue, "b", { waitMs: HOUR });
    assert.equal((await take(queue, 1))[0].data, "first");
    assert.equal((await job).outcome, "completed");
    await send((sender) => sender.push(queue, "again", { id: "b", key: "k", delayMs: 1 }));
    await send((sender) => sender.push(queue, "last", { key: "k", delayMs: 20 }));
    assert.deepEqual(
      (await take(queue, 1)).map(({ data }) => data),
      ["last"],
    );
  });
}

test("a delayed job is canceled in a queue that only named groups read", async () => {
  const [queen, queue] = [client(), await newQueue()];
  await api(`pop/queue/${queue}?consumerGroup=mailer`, {});
  await queen.push(queue, 1, { id: 7, delayMs: HOUR });
  assert.equal(await queen.cancel(queue, 7), true);
  assert.equal(await queen.job(queue, 7, { group: "mailer" }), null);
  await queen.push(queue, 1, { id: 8 });
  // Within and beyond the deduplication window.
  for (const delayMs of [HOUR / 2, 2 * HOUR]) {
    await queen.push(queue, 1, { id: 8, delayMs });
    await assert.rejects(queen.cancel(queue, 8), { code: "unknown_group" }); // the stored job still waits
  }
  await queen.push(queue, 1, { id: 8, partition: "other", delayMs: HOUR });
  assert.equal(await queen.cancel(queue, 8, { partition: "other" }), true);
  assert.equal(await queen.cancel(queue, 8, { group: "mailer" }), true);
});

test("a delayed id is another job in each partition", async () => {
  const [queen, queue] = [client(), await newQueue()];
  const pushed = await queen.pushMany(
    [..."aéa"].map((partition) => ({ queue, id: 7, partition, payload: 1, delayMs: HOUR })),
  );
  assert.equal(`${pushed.map(({ duplicate }) => duplicate)}`, "false,false,true");
  await transaction((tx) => queen.using(tx).push(queue, 1, { id: 70, partition: "a", delayMs: HOUR }));
  assert.equal((await api(`timers/${queue}/queen-job:70/a`)).found, true);
  assert.deepEqual(
    [await queen.job(queue, 7, { partition: "b" }), await queen.cancel(queue, 7, { partition: "b" })],
    [null, false],
  );
  await assert.rejects(queen.cancel(queue, 7), /pass partition/);
  assert.ok(await queen.cancel(queue, 7, { partition: "a" }));
  assert.equal((await queen.job(queue, 7)).state, "delayed");
  await queen.push(queue, 1, { id: 7, partition: "b" });
  await assert.rejects(queen.cancel(queue, 7), /pass partition/);
  assert.deepEqual([await queen.cancel(queue, 7, { partition: "b" }), await queen.cancel(queue, 7)], [true, true]);
  assert.equal(await queen.job(queue, 7, { partition: "é" }), null);
});

test("a delayed job hides an ended one with its id, unless it will be dropped", async () => {
  for (const [options, state] of [
    [{}, "finished"],
    [{ dedupWindowSeconds: 60 }, "delayed"],
    [{ dedupUntil: "completed" }, "delayed"],
  ]) {
    const [queen, queue] = [client(), `jobs-${randomUUID()}`];
    await queen.declare(queue, options);
    await queen.push(queue, "old", { id: "a" });
    await queen.worker(queue, { idleTimeoutMs: 0 }, (job) => job.payload).run();
    await queen.push(queue, "new", { id: "a", delayMs: HOUR / 6 });
    for (const waitMs of [0, 30]) assert.equal((await queen.job(queue, "a", { waitMs })).state, state);
    if (!options.dedupUntil) continue;
    await queen.cancel(queue, "a");
    await queen.push(queue, "new", { id: "a", delayMs: 200 });
    const [job] = await Promise.all([queen.job(queue, "a", { waitMs: HOUR }), take(queue, 1)]);
    assert.deepEqual([job.state, job.offset], ["finished", 1]);
  }
});

test("a wait covers the job of a named timer", async (t) => {
  const [queen, queue] = [client(), `jobs-${randomUUID()}`];
  await queen.declare(queue, { dedupUntil: "completed" });
  await queen.push(queue, "old", { id: "a" });
  await queen.worker(queue, { idleTimeoutMs: 0 }, (job) => job.payload).run();
  await queen.schedule(queue, "reminder", "new", { id: "a", delayMs: HOUR });
  for (const waitMs of [0, 30]) assert.equal(await queen.job(queue, "a", { waitMs }), null);
  let waits = 0;
  const urls = await proxy(t, async (request, forward) => {
    if (!request.url.includes("wait=")) return forward();
    // The first request ends as when its time is up.
    if (++waits === 1) request.url = request.url.replace(/wait=\d+/, "wait=1");
    else await queen.schedule(queue, "reminder", "new", { id: "a", delayMs: 1 }).then(() => take(queue, 1));
    return forward();
  });
  const job = await client({ urls }).job(queue, "a", { waitMs: HOUR });
  assert.deepEqual([job.state, job.offset], ["finished", 1]);
  assert.equal(await queen.job(queue, "unknown", { waitMs: HOUR }), null);
});

test("a writer outside the default group cancels a delayed job", async (t) => {
  const urls = await proxy(t, (request, forward) =>
    request.url.includes("/cancel") ? [403, '{"code":"forbidden","error":"no"}'] : forward(),
  );
  const [queen, queue] = [client({ urls }), await newQueue()];
  await queen.push(queue, 1, { id: 7, delayMs: HOUR });
  assert.equal(await queen.cancel(queue, 7), true);
});

test("pushMany reports each delayed message", async () => {
  const queue = await newQueue();
  const messages = Array.from({ length: 300 }, (_, id) => ({ queue, id, payload: 1, delayMs: HOUR }));
  Object.assign(messages[1], { delayMs: 0 });
  Object.assign(messages[2], { id: 0 });
  Object.assign(messages[100], { partition: "\0" });
  Object.assign(messages[200], { payload: randomBytes(2 << 20) });
  const { results } = await client()
    .pushMany(messages)
    .catch((error) => error);
  assert.deepEqual(results.slice(0, 3), [
    { id: "0", partition: null, offset: null, duplicate: false },
    { id: "1", partition: "Default", offset: 0, duplicate: false },
    { id: "0", partition: null, offset: null, duplicate: true },
  ]);
  assert.deepEqual(
    results.flatMap((result, n) => (result instanceof Error ? n : [])),
    [100, 200],
  );
});
