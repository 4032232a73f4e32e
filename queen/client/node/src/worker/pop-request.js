// The request and the response of a pop.

import { parse } from "../json.js";
import { encodeAcks } from "./acks.js";

/** @import { Batch } from "../wire.js" */
/** @import { Task } from "./lease.js" */
/** @import { Pool } from "./pool.js" */
/** @import { Subscription } from "./subscription.js" */
/** @typedef {{ subscription: Subscription, jobs: number, partitions: number, partition?: string }} Entry What a pop asks of one queue. */

/**
 * Returns the batch, the size of the response, and the entry whose jobs it has.
 * @param {Pool} pool
 * @param {Entry[]} entries
 * @param {Task[]} acks
 * @param {number} waitMs
 * @param {AbortSignal | undefined} signal
 */
export function sendPop(pool, entries, acks, waitMs, signal) {
  const query = new URLSearchParams();
  let [path, queues] = ["pop", ""];
  if (entries.length > 1) queues = `"queues":${JSON.stringify(entries.map(fields))},`;
  else {
    const { queue, ...parameters } = fields(entries[0]);
    const { partition } = entries[0];
    path = `pop/queue/${encodeURIComponent(queue)}`;
    if (partition !== undefined) path += `/partition/${encodeURIComponent(partition)}`;
    for (const [name, value] of Object.entries(parameters)) if (value) query.set(name, `${value}`);
  }
  if (waitMs > 0) {
    query.set("wait", "true");
    query.set("timeout", `${waitMs}`);
  }
  return pool.brokers.send(`${path}?${query}`, `{${queues}${encodeAcks(acks)}}`, pool.requestTimeoutMs + waitMs, {
    signal,
    decode: (body) => decode(body, entries),
  });
}

/** @param {Entry} entry */
function fields({ subscription: { options }, jobs, partitions }) {
  const { queue, group, order, leaseMs } = options;
  return { queue, batch: jobs, partitions, leaseSeconds: leaseMs / 1000, consumerGroup: group, order };
}

/**
 * @param {Buffer} body
 * @param {Entry[]} entries
 */
function decode(body, entries) {
  /** @type {Batch} */
  const batch = body.length > 0 ? parse(body.toString()) : { messages: [] };
  if (batch.messages.length === 0) return { batch, size: 0, served: undefined };
  const served =
    entries.length === 1
      ? entries[0]
      : entries.find(
          ({ subscription }) =>
            subscription.options.queue === batch.queue && subscription.group === batch.consumerGroup,
        );
  if (!batch.leaseId || !served) throw new Error("the batch has no lease, or is of another queue");
  return { batch, size: body.length, served };
}
