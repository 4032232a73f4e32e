// A worker for a Queen job queue. It runs one job at a time, with the handler in handler.mjs.
//
// Set QUEEN_URL, and name your queue in POP. To join a named group, add consumerGroup there. If the
// broker requires a login, add an Authorization header in post.
//
// - The lease of a running job is extended. LEASE_SECONDS decides how long a dead worker's job waits.
// - The next pop carries the ack. A rejected ack is sent once more and then logged; its job may run again.
// - If the broker is down or busy, the request is repeated with its ack. A job in a lost response
//   returns when its lease expires.
// - If the login, a permission or a value is refused, the worker exits with 1 and the broker's error.
// - On SIGTERM or SIGINT the running job finishes, an unstarted job is returned, and the worker exits
//   after its last ack. Allow the time of your longest job before a SIGKILL.
import { setTimeout as sleep } from "node:timers/promises";
import { handle } from "./handler.mjs";

const API = `${process.env.QUEEN_URL}/api/v1/`;
const LEASE = Number(process.env.LEASE_SECONDS ?? 30);
const POP = `pop/queue/newsletter?batch=1&wait=true&timeout=1000&leaseSeconds=${LEASE}`;

async function post(path, body) { // undefined means: try again
  let response;
  try {
    response = await fetch(API + path, { method: "POST", body: JSON.stringify(body), signal: AbortSignal.timeout(10_000) });
    if (response.ok) return await response.json();
    throw new Error(await response.text());
  } catch (error) {
    if (response?.status >= 400 && response.status < 500 && ![408, 429].includes(response.status)) throw error;
    console.error("will retry:", String(error.cause ?? error));
    await sleep(1000);
  }
}

async function run(job) {
  const { transactionId, transactionIdBase64, partitionId, leaseId, consumerGroup } = job;
  const ack = { transactionId, transactionIdBase64, partitionId, leaseId, consumerGroup };
  if (stopping) return { ...ack, status: "postpone" };
  const lost = new AbortController();
  let done = false;
  const extending = setInterval(async () => {
    const result = await post(`lease/${leaseId}/extend`, {}).catch((error) => ({ error }));
    if (!result || result.success || done || lost.signal.aborted) return;
    console.error("extension rejected:", result.error);
    lost.abort();
  }, (LEASE * 1000) / 6);
  try {
    await handle(job, lost.signal);
    return { ...ack, status: lost.signal.aborted ? "retry" : "completed" };
  } catch (error) { // the broker refuses half a surrogate pair, and Buffer replaces it
    return { ...ack, status: "failed", error: Buffer.from(String(error)).toString("utf8", 0, 2000) };
  } finally {
    done = true;
    clearInterval(extending);
  }
}

async function settle(ack) {
  let results;
  while (!results) results = await post("ack", ack);
  if (!results[0].success) console.error("ack rejected:", results[0]);
}

let stopping = false;
for (const name of ["SIGTERM", "SIGINT"]) process.on(name, () => { stopping = true; });
let acks = []; // at most one
while (!stopping) {
  const popped = await post(POP, { acknowledgments: acks });
  if (!popped) continue;
  if (acks.length && popped.acknowledgments[0].canceled) console.error("job canceled:", acks[0]);
  else if (acks.length && !popped.acknowledgments[0].success) await settle(acks[0]);
  acks = await Promise.all(popped.messages.map(run));
}
if (acks.length) await settle(acks[0]);
