import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { DeadLetter } from "queen-client";
import { client, newQueue, proxy, take } from "./broker.js";
import { transaction } from "./postgres.js";

test("the job hook cannot complete a job that has not succeeded", async () => {
  const hooks = {
    drops: async (next) => void (await next()),
    forgets: (next) => void next(),
    swallows: (next) => next().catch(() => {}),
    skips: () => {},
    translates: (next) => next().catch(() => Promise.reject(new DeadLetter("translated"))),
  };
  const [queen, queue] = [client({ jobHook: (job, next) => hooks[job.id](next) }), await newQueue()];
  await queen.pushMany(Object.keys(hooks).map((id) => ({ queue, id, payload: 1 })));
  const handler = (job) => turn().then(() => (job.id === "drops" ? "result" : Promise.reject("failure")));
  await queen.worker(queue, { idleTimeoutMs: 0 }, handler).run();
  const jobs = await Promise.all(Object.keys(hooks).map((id) => queen.job(queue, id)));
  assert.deepEqual(
    jobs.map((job) => job.result ?? job.error.match(/failure|without calling next|translated/)[0]),
    ["result", "failure", "failure", "without calling next", "translated"],
  );
});

test("the push hook surrounds each message of every kind of push", async (t) => {
  const [queue, headers, ended] = [await newQueue(), Object.freeze({ own: "kept" }), []];
  let requests = 0;
  const pushHook = async (message, next) => {
    await turn();
    message.headers.hooked = message.payload;
    await next();
    ended.push(message.payload);
  };
  const queen = client({ pushHook, urls: await proxy(t, (_, forward) => ++requests && forward()) });
  const pushAll = async (sender) => {
    await sender.push(queue, "one", { headers });
    await sender.pushMany(["a", "b"].map((payload) => ({ queue, payload, headers })));
    await sender.schedule(queue, randomBytes(8).toString("hex"), "timer", { delayMs: 1, headers });
  };
  await pushAll(queen);
  await transaction((tx) => pushAll(queen.using(tx)));
  assert.deepEqual([requests, ended], [3, ["one", "a", "b", "timer", "one", "a", "b", "timer"]]);
  for (const { data, headers } of await take(queue, 8))
    assert.deepEqual(Object.fromEntries(headers.map((h) => [h.key, h.value])), { own: "kept", hooked: data });
});

test("the push hook sees its message's error, and cannot hide it", async () => {
  const [queue, seen] = [await newQueue(), []];
  const queen = client({ pushHook: (message, next) => next().catch((error) => seen.push([message.id, error.code])) });
  const messages = [1, randomBytes(2 << 20)].map((payload, id) => ({ queue, id, payload }));
  await assert.rejects(queen.pushMany(messages), { name: "BatchError" });
  await assert.rejects(queen.push(queue, undefined, { id: "u" }), /payload is undefined/);
  assert.deepEqual(seen, [
    ["1", "message_too_large"],
    ["u", undefined],
  ]);
});

test("a push hook that fails for one message stores none", async () => {
  const queue = await newQueue();
  const messages = [0, 1, 2].map((id) => ({ queue, id, payload: id }));
  const pushWith = (fault) =>
    client({ pushHook: (m, next) => (m.payload === 1 ? fault() : next()) }).pushMany(messages);
  await assert.rejects(
    pushWith(() => assert.fail("refused")),
    /refused/,
  );
  await assert.rejects(
    pushWith(() => {}),
    /without calling next/,
  );
  assert.equal((await client().push(queue, 1)).offset, 0);
});
