// A broker for the tests of one process. Its schema has a name that needs quotes.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import { createInterface } from "node:readline";
import { buffer } from "node:stream/consumers";
import { after } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { Queen } from "queen-client";

const schema = "Queen-1";
const flags = [
  "--ephemeral",
  "--log-level=warn",
  `--database-schema=${schema}`,
  "--kafka-addr=127.0.0.1:0",
  "--http-addr=127.0.0.1:0",
];
const broker = spawn("queen", ["serve", ...flags], { stdio: ["ignore", "pipe", "inherit"] });
after(() => broker.kill());
const [ready] = await once(createInterface(broker.stdout), "line");
// Before Node 20, the hook above runs only once nothing keeps the process alive.
broker.unref();
broker.stdout.unref();

export const url = `http://${ready.match(/ http=(\S+)/)[1]}`;
export const database = ready.match(/ application=(\S+)/)[1];
export const logged = [];

export function client(options) {
  const log = (message) => logged.push(message);
  return new Queen({ urls: url, schema, logger: { warn: log, error: log }, ...options });
}

export async function newQueue() {
  const queue = `jobs-${randomUUID()}`;
  await client().declare(queue, { retryLimit: 0 });
  return queue;
}

export async function api(path, body) {
  const response = await fetch(`${url}/api/v1/${path}`, body && { method: "POST", body: JSON.stringify(body) });
  return JSON.parse((await response.text()) || "{}");
}

/** Waits for that many messages, and returns them with any others that are there. */
export async function take(queue, count) {
  const taken = [];
  while (taken.length < count) {
    const { messages } = await api(`pop/queue/${queue}?wait=true&timeout=120000&autoAck=true&batch=10000`, {});
    assert.ok(messages?.length, `only ${taken.length} of ${count} messages have arrived`);
    taken.push(...messages);
  }
  return taken;
}

export async function awaitJob(queue, id, state) {
  for (const deadline = Date.now() + 120_000; ; await sleep(20)) {
    const job = await api(`jobs/${queue}/${id}`);
    if ([job.state, job.outcome].includes(state)) return job;
    assert.ok(Date.now() < deadline, JSON.stringify(job));
  }
}

/** Starts a proxy, and returns its URL. fault(request, forward) returns [status, body, headers], or nothing to hang up. */
export async function proxy(t, fault) {
  const server = createServer(async (request, response) => {
    request.body = await buffer(request);
    const [status, body, headers] =
      (await fault(request, async () => {
        const got = await fetch(
          url + request.url,
          request.method === "POST" ? { method: "POST", body: request.body } : {},
        );
        return [got.status, await got.text()];
      })) ?? [];
    if (status) response.writeHead(status, headers).end(body);
    else response.destroy();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => {
    server.close();
    server.closeAllConnections();
  });
  return `http://127.0.0.1:${server.address().port}`;
}

/** Returns a promise with its resolve function, as `open`. */
export function gate() {
  let open;
  return Object.assign(new Promise((resolve) => (open = resolve)), { open });
}

export async function until(condition) {
  for (const deadline = Date.now() + 120_000; !(await condition()); await sleep(5))
    assert.ok(Date.now() < deadline, `timed out waiting for ${condition}`);
}
