// The jobs that a worker holds, from their pop until their acks are settled.

/** @import { Ack, Batch, Message, Place } from "../wire.js" */
/** @import { Call } from "./call.js" */
/** @import { Subscription } from "./subscription.js" */

// A job that has not started by then is returned. Another worker may take it, and a cancellation or a pause applies.
// A queue with a rate may allow less.
export const PREFETCH_WAIT_MAX_MS = 1000;

/**
 * @typedef {object} Task One job of a lease.
 * @property {Lane} lane
 * @property {Message} message
 * @property {Ack} [ack]
 * @property {Call} [call] Set while its handler runs.
 * @property {(completed: boolean) => void} [confirm] Resumes the lane that waits for the result of its ack.
 * @property {boolean} [finished] It has an outcome, so its ack may end the lease in its partition.
 * @property {boolean} [canceled] At the broker.
 * @property {boolean} [resent] An earlier request may have acknowledged it.
 */

/** @typedef {{ lease: Lease, unstarted: Task[] }} Lane Jobs that run and are acknowledged one after another. They occupy one handler. */

/** The result of one pop. Its times are those of performance.now. */
export class Lease {
  poppedAt = performance.now();
  expires = 0; // no later than at the broker
  extendAt = 0;
  extending = false;
  lost = false; // another worker may have some of its jobs
  abandoned = false; // none of its acks may be sent
  /** @type {Map<string, number>} By partition id, the jobs that have no outcome yet. */
  unfinished = new Map();

  /**
   * @param {Subscription} subscription
   * @param {Batch} batch
   * @param {number} size of the response
   */
  constructor(subscription, batch, size) {
    this.subscription = subscription;
    this.id = batch.leaseId;
    this.size = size;
    this.startBy = this.poppedAt + Math.min(batch.startWithinMs ?? Infinity, PREFETCH_WAIT_MAX_MS);
    this.unordered = batch.unordered === true;
    this.unsettled = batch.messages.length; // the jobs whose ack may still be sent
    // A partition is one lane if its order matters, to the group or to cumulative acks. Otherwise each job is one.
    /** @type {Map<string | number, Lane>} */
    const lanes = new Map();
    this.tasks = batch.messages.map((message, n) => {
      const key = this.unordered && !batch.cumulativeAck ? n : message.partitionId;
      const lane = lanes.get(key) ?? { lease: this, unstarted: [] };
      /** @type {Task} */
      const task = { lane, message };
      lanes.set(key, lane);
      lane.unstarted.push(task);
      this.unfinished.set(message.partitionId, (this.unfinished.get(message.partitionId) ?? 0) + 1);
      return task;
    });
    this.lanes = [...lanes.values()];
  }

  /** @param {number} at */
  renewed(at) {
    const { options, tickMs } = this.subscription;
    this.expires = at + options.leaseMs - tickMs;
    this.extendAt = at + options.leaseMs / 3;
  }

  /** @param {Task} task */
  finish(task) {
    if (task.finished) return;
    task.finished = true;
    const left = (this.unfinished.get(task.message.partitionId) ?? 0) - 1;
    if (left > 0) this.unfinished.set(task.message.partitionId, left);
    else this.unfinished.delete(task.message.partitionId);
  }

  /** @param {Place[]} places */
  unfinishedAt(places = []) {
    return this.tasks.filter(
      ({ finished, message }) =>
        !finished && places.some((p) => p.partitionId === message.partitionId && p.offset === message.offset),
    );
  }
}

/** @param {Task} task */
export function describe({ message }) {
  return `job ${JSON.stringify(message.transactionId ?? message.transactionIdBase64)}`;
}

/** @param {Task} task */
export function noteCanceled(task) {
  if (!task.canceled) task.lane.lease.subscription.warn(`${describe(task)} was canceled`);
  task.canceled = true;
}

/**
 * @param {Task} task
 * @param {string} error
 */
export function logFailure(task, error) {
  task.lane.lease.subscription.warn(
    `${describe(task)} failed in attempt ${task.message.deliveryCount}: ${error}`,
    "error",
  );
}
