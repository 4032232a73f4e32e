import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { api, client, gate, logged, newQueue, proxy, until } from "./broker.js";

const idle = { idleTimeoutMs: 0 };
const newQueues = (count) => Promise.all(Array.from({ length: count }, newQueue));
const fill = (queue, count) =>
  client().pushMany(Array.from({ length: count }, (_, id) => ({ queue, id, payload: id })));
const never = () => new Promise(() => {});

/** Starts a run, and returns the function that stops it. */
function start(t, queen, options) {
  const controller = new AbortController();
  const running = queen.run({ ...options, signal: controller.signal });
  const stop = () => (controller.abort(), running);
  t.after(stop);
  return stop;
}

test("a free handler takes from the first listed queue that has a job", async () => {
  const [queen, [bulk, urgent, other], ran] = [client(), await newQueues(3), []];
  await Promise.all([fill(bulk, 3), fill(urgent, 2), fill(other, 1)]);
  queen.worker(bulk, idle, async (job) => {
    ran.push("bulk");
    if (job.payload === 0) await queen.push(urgent, 1);
    await sleep(25); // too long for a prefetch
  });
  queen
    .worker(urgent, { idleTimeoutMs: 600_000 }, () => void ran.push("urgent"))
    .worker(other, () => void ran.push("other"));
  const stop = new AbortController();
  const running = queen.run({ queues: [urgent, bulk], concurrency: 1, signal: stop.signal });
  await until(() => ran.length === 6);
  stop.abort();
  await running;
  assert.deepEqual(ran, ["urgent", "urgent", "bulk", "urgent", "bulk", "bulk"]);
});

/**
 * Returns a client whose broker has endless jobs in the given queues, and the lists that its pops have named.
 * The clock stands still, so that every job counts as short, however busy the machine is.
 */
async function endless(t, kinds) {
  const [now, pops] = [performance.now(), []];
  t.mock.method(performance, "now", () => now);
  const urls = await proxy(t, (request) => {
    const { pathname, searchParams } = new URL(request.url, "http://broker");
    const body = JSON.parse(request.body);
    const acknowledgments = body.acknowledgments.map(() => ({ success: true }));
    if (pathname.endsWith("/ack/batch")) return [200, JSON.stringify(acknowledgments)];
    const entries = body.queues ?? [{ queue: pathname.split("/").at(-1), batch: Number(searchParams.get("batch")) }];
    pops.push(entries.map(({ queue }) => queue).join());
    const { queue, batch } = entries.find(({ queue }) => queue in kinds) ?? {};
    if (!queue) return never();
    const messages = Array.from({ length: batch }, (_, offset) => ({ queue, offset, partitionId: "1" }));
    const lease = { queue, consumerGroup: "__QUEUE_MODE__", leaseId: "l", unordered: kinds[queue] === "unordered" };
    return [200, JSON.stringify({ ...lease, messages, acknowledgments })];
  });
  return [client({ urls }), pops];
}

test("a pop that prefetches for a busy pool also names the more urgent queues", async (t) => {
  const [[queen, pops], done] = [await endless(t, { bulk: "unordered" }), gate()];
  let count = 0;
  queen.worker("urgent", never).worker("bulk", async () => {
    if (++count > 100) await sleep(5);
    if (count === 110) done.open();
  });
  const stop = start(t, queen, { queues: ["urgent", "bulk"], concurrency: 1 });
  await done;
  await stop();
  assert.deepEqual(new Set(pops), new Set(["urgent,bulk"]));
});

test("the prefetch of a queue at its cap keeps no handler from a later queue", async (t) => {
  const [[queen], done] = [await endless(t, { capped: "unordered", later: "ordered" }), gate()];
  let [capped, beside] = [0, 0];
  queen.worker("capped", { concurrency: 1, shutdownTimeoutMs: 0 }, async () => void (++capped === 100 && (await done)));
  queen.worker("later", { order: "partition" }, () => void (capped === 100 && beside++));
  const stop = start(t, queen, { queues: ["capped", "later"], concurrency: 2 });
  await until(() => beside > 100);
  done.open();
  await stop();
});

test("the backlog of a queue with a low cap does not take the pops of a later queue", async (t) => {
  // The pool's turns are slow, so pops end together, and the next one could name both queues.
  t.mock.method(globalThis, "setImmediate", (callback) => sleep(10).then(callback));
  const [queen, pops] = await endless(t, { capped: "unordered", later: "unordered" });
  queen.worker("capped", { concurrency: 1 }, () => {}).worker("later", () => {});
  const stop = start(t, queen, { queues: ["capped", "later"], concurrency: 4 });
  const count = (names) => pops.filter((pop) => pop === names).length;
  await until(() => pops.length > 100);
  await stop();
  // A pop that names both goes to the first. That is right while the later queue's prefetch fills the pool.
  assert.ok(count("capped") > 0 && count("later") > count("capped,later"), pops.join(" "));
});

test("without a list, queues take turns", async () => {
  const [queen, queues, ran] = [client(), await newQueues(3), []];
  for (const [n, queue] of queues.entries()) {
    await fill(queue, 3);
    queen.worker(queue, idle, () => sleep(25, ran.push(n)));
  }
  await queen.run({ concurrency: 1 });
  assert.equal(ran.join(""), "012012012");
});

for (const [concurrency, caps, expected] of [
  [5, [2, undefined], [2, 3]],
  [undefined, [3, undefined], [3, 1]],
]) {
  test(`a pool of ${concurrency} with the caps ${caps[0]} and none runs ${expected.join(" and ")} jobs`, async (t) => {
    const [queues, release, running] = [await newQueues(2), gate(), [0, 0]];
    const urls = await proxy(t, async (request, forward) => {
      // The first queue's handlers stay reserved while its pop is slow.
      if (request.url.includes(`/pop/queue/${queues[0]}`)) await second;
      return forward();
    });
    const [queen, second] = [client({ urls }), until(() => running[1] >= expected[1])];
    for (const [n, queue] of queues.entries()) {
      await fill(queue, 20);
      queen.worker(queue, { ...idle, concurrency: caps[n] }, async () => {
        running[n]++;
        assert.ok(running[n] <= (caps[n] ?? concurrency ?? 1) && running[0] + running[1] <= (concurrency ?? 4));
        await release;
        await sleep(1);
        running[n]--;
      });
    }
    const run = queen.run({ queues, concurrency });
    await until(() => `${running}` === `${expected}`);
    release.open();
    await run;
    assert.deepEqual(
      logged.filter((line) => queues.some((queue) => line.includes(queue))),
      [],
    );
  });
}

test("150 idle queues cost one waiting request, and a missing one is logged once", async (t) => {
  const [existing, ran, inFlight] = [await newQueues(2), [], new Set()];
  const missing = Array.from({ length: 148 }, () => `missing-${randomUUID()}`);
  let most = 0;
  const urls = await proxy(t, async (request, forward) => {
    if (request.url.includes("/pop")) most = Math.max(most, inFlight.add(request).size);
    return forward().finally(() => inFlight.delete(request));
  });
  const queen = client({ urls });
  for (const queue of [...missing, ...existing]) queen.worker(queue, () => void ran.push(queue));
  const merged = () =>
    inFlight.size === 1 &&
    JSON.parse([...inFlight][0].body).queues?.length === 150 &&
    [...inFlight][0].url.includes("timeout=10000");
  const stop = start(t, queen);
  await until(merged);
  for (const queue of existing) await client().push(queue, 1);
  await until(() => ran.length === 2 && merged());
  await stop();
  assert.ok(most <= 4);
  for (const queue of missing)
    assert.equal(logged.filter((line) => line.includes(`"${queue}" does not exist`)).length, 1);
});

test("a worker of one missing queue says so, and works once it exists", async (t) => {
  const [queen, queue, ran] = [client(), `missing-${randomUUID()}`, gate()];
  const warnings = () => logged.filter((line) => line.includes(`"${queue}" does not exist`)).length;
  const stop = start(t, queen.worker(queue, ran.open));
  await until(warnings);
  await queen.push(queue, 1);
  await ran;
  await stop();
  assert.equal(warnings(), 1);
});

test("two groups of a queue each get its jobs", async () => {
  const [queen, queue] = [client(), await newQueue()];
  await fill(queue, 1);
  await queen
    .worker(queue, { ...idle, group: "g" }, () => "g")
    .worker(queue, idle, () => "default")
    .run({ queues: [queue] });
  assert.deepEqual(
    [(await queen.job(queue, 0, { group: "g" })).result, (await queen.job(queue, 0)).result],
    ["g", "default"],
  );
});

test("the acks in a refused pop are still delivered", async (t) => {
  const queue = await newQueue();
  let ran = false;
  const denied = [403, '{"code":"forbidden","error":"denied"}'];
  const queen = client({
    urls: await proxy(t, (request, forward) => (ran && request.url.includes("/pop") ? denied : forward())),
  });
  await fill(queue, 1);
  await assert.rejects(queen.worker(queue, () => (ran = true)).run(), /denied/);
  assert.equal((await client().job(queue, 0)).result, true);
});

test("a stop abandons a stuck handler after 2 seconds, and only a timeout or a set cancel timeout fails its job", async (t) => {
  const [queen, queues] = [client(), await newQueues(3)];
  const options = [{}, { timeoutMs: 1 }, { cancelTimeoutMs: 1 }];
  const signals = [];
  for (const [n, queue] of queues.entries()) {
    await fill(queue, 1);
    queen.worker(queue, { shutdownTimeoutMs: 1, ...options[n] }, (job) => never((signals[n] = job.signal)));
  }
  const stop = start(t, queen);
  await until(() => signals[0] && signals[1]?.aborted && signals[2]);
  await stop();
  const [postponed, timedOut, canceled] = await Promise.all(queues.map((queue) => api(`jobs/${queue}/0`)));
  assert.deepEqual([postponed.state, postponed.attempts, postponed.failures], ["waiting", 0, 0]);
  assert.match(timedOut.lastError, /^the handler exceeded its timeout/);
  assert.match(canceled.lastError, /did not return within 1 ms/);
});

test("the run fails once every handler of the pool is abandoned", async () => {
  const queen = client();
  for (const queue of await newQueues(2)) {
    await fill(queue, 1);
    queen.worker(queue, { timeoutMs: 1, cancelTimeoutMs: 1 }, never);
  }
  await assert.rejects(queen.run({ concurrency: 2 }), /every handler of the pool is stuck/);
});

test("bad options of run", async () => {
  const queen = client().worker("a", never);
  for (const [options, message] of [
    [{ queues: "a" }, /list at least one/],
    [{ queues: [] }, /list at least one/],
    [{ queues: ["a", "a"] }, /'a' twice/],
    [{ queues: ["b"] }, /'b' has no handler/],
    [{ concurrency: 0 }, /concurrency is 0/],
  ])
    await assert.rejects(queen.run(options), message);
  for (let n = 0; n < 1000; n++) queen.worker(`${n}`, never);
  await assert.rejects(queen.run(), /at most 1000 handlers/);
});
