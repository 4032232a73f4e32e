// Keeps a pool's leases alive until their jobs are settled.

import { QueenError } from "../errors.js";
import { LeaseLost } from "../outcomes.js";
import { noteCanceled } from "./lease.js";

/** @import { Extension } from "../wire.js" */
/** @import { Lease, Task } from "./lease.js" */
/** @import { Pool } from "./pool.js" */

export class Leases {
  /** @type {Set<Lease>} */
  held = new Set();
  bytes = 0;
  #pool;

  /** @param {Pool} pool */
  constructor(pool) {
    this.#pool = pool;
  }

  /**
   * @param {Lease} lease
   * @param {number} sent When its pop was sent.
   */
  add(lease, sent) {
    // A long poll hides when the lease began, but the broker sends none that is a quarter used.
    lease.renewed(Math.max(sent, lease.poppedAt - lease.subscription.options.leaseMs / 4));
    this.held.add(lease);
    this.bytes += lease.size;
    lease.subscription.leases++;
  }

  /**
   * Records that the worker has nothing more to send for a job.
   * @param {Task} task
   * @param {boolean} completed The lane that waits for it may go on.
   */
  settle({ lane: { lease }, confirm }, completed = false) {
    confirm?.(completed);
    if (--lease.unsettled > 0) return;
    this.held.delete(lease);
    this.bytes -= lease.size;
    lease.subscription.leases--;
    lease.subscription.activeAt = performance.now();
  }

  tick() {
    const now = performance.now();
    for (const lease of this.held) {
      if (now > lease.expires) this.lose(lease, "it was not extended in time");
      else if (now > lease.extendAt && !lease.extending && !lease.lost) this.#pool.spawn(this.#extend(lease));
    }
  }

  /**
   * Interrupts a lease's handlers and starts none of its other jobs. Their acks are still sent once, in case the
   * broker holds a part of the lease.
   * @param {Lease} lease
   * @param {string} why
   */
  lose(lease, why) {
    if (lease.lost || lease.unsettled === 0) return;
    lease.lost = true;
    lease.subscription.warn(`lost the lease of ${lease.unsettled} jobs, which may run again: ${why}`);
    for (const { call } of lease.tasks) call?.interrupt(new LeaseLost("the job's lease is lost"));
    this.#pool.handlers.returnWaiting(lease);
  }

  /**
   * Lets a lease expire without further acks. When the outcome of one stays unknown, a later cumulative ack would complete that job too.
   * @param {Lease} lease
   * @param {string} why
   */
  abandon(lease, why) {
    lease.abandoned = true;
    this.lose(lease, why);
  }

  /** @param {Lease} lease */
  async #extend(lease) {
    const { leaseMs } = lease.subscription.options;
    const sent = performance.now();
    const timeoutMs = Math.min(Math.max(leaseMs / 5, 500), this.#pool.requestTimeoutMs);
    lease.extending = true;
    /** @type {Extension | QueenError} */
    const got = await this.#pool.brokers.send(
      `lease/${lease.id}/extend`,
      JSON.stringify({ seconds: leaseMs / 1000 }),
      timeoutMs,
    );
    lease.extending = false;
    if (got instanceof QueenError)
      return this.held.has(lease) ? this.#pool.requestFailed("lease extension", got) : undefined;
    for (const task of lease.unfinishedAt(got.completed)) lease.finish(task); // in SQL; its handler goes on
    for (const task of lease.unfinishedAt(got.canceled)) {
      noteCanceled(task);
      lease.finish(task);
      task.call?.interrupt(new LeaseLost("the job was canceled"));
    }
    // The response does not name the partitions, so all of them count as lost.
    if (got.renewed < lease.unfinished.size) this.lose(lease, "the broker has ended it");
    else if (got.renewed > 0 || got.completed?.length) lease.renewed(sent);
    else lease.extendAt = lease.expires; // only acks remain, and they may be what ended it
  }
}
