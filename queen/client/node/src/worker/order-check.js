// The warning about handlers that a group's order leaves idle.

import { QueenError } from "../errors.js";

/** @import { Pool } from "./pool.js" */
/** @import { Subscription } from "./subscription.js" */

const CHECK_INTERVAL_MS = 5000;

/**
 * Warns once if jobs wait while the group has fewer partitions than handlers.
 * @param {Pool} pool
 * @param {Subscription} subscription
 */
export async function checkOrder(pool, subscription) {
  subscription.checkOrderAt = Infinity;
  const { group, cap, options } = subscription;
  const query = new URLSearchParams({ group, limit: `${cap}` });
  const path = `resources/queues/${encodeURIComponent(options.queue)}/depth?${query}`;
  /** @type {{ pending: number, partitions: unknown[] } | QueenError} */
  const depth = await pool.brokers.send(path, undefined, pool.requestTimeoutMs);
  if (depth instanceof QueenError || depth.partitions.length >= cap) return;
  if (depth.pending <= depth.partitions.length) {
    subscription.checkOrderAt = performance.now() + CHECK_INTERVAL_MS; // pushes may yet add partitions
    return;
  }
  subscription.warn(
    `only ${depth.partitions.length} of ${cap} handlers can work, because the group runs the jobs of each partition ` +
      `in sequence; if the jobs need no order, run: queen queue convert ${shellWord(options.queue)} order=none --group ${shellWord(group)}`,
  );
}

/** @param {string} text */
function shellWord(text) {
  return /^[\w.-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;
}
