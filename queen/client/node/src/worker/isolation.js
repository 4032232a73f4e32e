// Finds the job that kills its worker.

/** @import { Batch } from "../wire.js" */
/** @import { Subscription } from "./subscription.js" */

// Fewer expired leases prove little, because any killed worker causes one.
const SUSPECT_AFTER = 3;
const SUSPECT_RECHECK_MS = 2000;

/**
 * A job that kills its worker makes the leases of all the worker's jobs expire, and nothing tells which job it was.
 * So a job whose leases keep expiring is a suspect, and runs only while the worker holds no other job, of any queue. A
 * worker that pops one with others postpones the batch, finishes its other jobs, and pops one job from the suspect's
 * partition.
 */
export class Isolation {
  /** @type {{ subscription: Subscription, partition: string } | undefined} Where the next pop looks, without waiting. */
  suspect;
  /**
   * Another worker took the suspect, and may postpone it too. Pops then take one job, or idle workers could pass a
   * batch back and forth for ever.
   */
  cautious = false;
  #recheckAt = Infinity; // of a postponed suspect

  /** @param {number} leases of the whole pool */
  allowsPop(leases) {
    return leases === 0 || performance.now() > this.#recheckAt;
  }

  /**
   * Takes in a response, and returns what to do with its jobs if one is a suspect.
   * @param {Subscription} subscription
   * @param {Batch} batch
   * @param {boolean} sought The pop has looked for the suspect.
   * @param {boolean} busy The pool has other leases, or other pops in flight.
   * @returns {"postpone" | "alone" | undefined}
   */
  popped(subscription, { messages, lastDelivery }, sought, busy) {
    const found = messages.find(({ expiredLeases = 0 }) => expiredLeases >= (lastDelivery ? 1 : SUSPECT_AFTER));
    if (found) {
      const alone = messages.length === 1 && !busy;
      this.suspect = { subscription, partition: found.partition };
      this.#recheckAt = alone ? Infinity : performance.now() + SUSPECT_RECHECK_MS;
      return alone ? "alone" : "postpone";
    }
    if (sought) [this.suspect, this.cautious] = [undefined, true];
    if (messages.length > 0) this.cautious = false;
    return undefined;
  }
}
