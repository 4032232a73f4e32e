// Decides which queues a pool's next pop names, and how long it waits.

import { BACKOFF_MIN_MS } from "../brokers.js";
import { QueenError } from "../errors.js";
import { Isolation } from "./isolation.js";
import { describe, Lease } from "./lease.js";
import { checkOrder } from "./order-check.js";
import { sendPop } from "./pop-request.js";

/** @import { Batch } from "../wire.js" */
/** @import { Pool } from "./pool.js" */
/** @import { Entry } from "./pop-request.js" */
/** @import { Subscription } from "./subscription.js" */

export const QUEUES_MAX = 1000; // of one pop, at the broker
const POPS_MAX = 4;
const WAITING_POPS_MAX = 3;
const WAIT_FOR_ALL_MS = 10_000;
const WAIT_FOR_SOME_MS = 1000;
const LAST_WAIT_MS = 50;
const STOP_GRACE_MS = 2000; // for a pop that does not wait, because it may be leasing jobs

/**
 * A queue is named by at most one pop in flight. Only a stop aborts a pop, because an abort can strand a lease.
 *
 * So a queue that was at its cap needs a pop of its own, beside the one that waits for the others. Waiting pops end
 * together, and the next one names all their queues again.
 */
export class Pops {
  inFlight = 0;
  #waiting = 0;
  #waitsEndAt = 0;
  #endWaits = new AbortController();
  #endOthers = new AbortController();
  #retryAt = 0;
  #failures = 0;
  /** @type {Set<string>} The broker's warnings that were logged. */
  #warnings = new Set();
  #isolation = new Isolation();
  #pool;
  #subscriptions;
  #prioritized;

  /**
   * @param {Pool} pool
   * @param {Subscription[]} subscriptions in the order in which a pop lists them
   * @param {boolean} prioritized Otherwise the queues take turns.
   */
  constructor(pool, subscriptions, prioritized) {
    this.#pool = pool;
    this.#subscriptions = subscriptions;
    this.#prioritized = prioritized;
  }

  stop() {
    this.#endWaits.abort();
    setTimeout(() => this.#endOthers.abort(), STOP_GRACE_MS).unref();
  }

  start() {
    const pool = this.#pool;
    while (this.inFlight < POPS_MAX && !pool.stopping && !pool.acks.full && performance.now() >= this.#retryAt) {
      const entries = this.#entries();
      const waitMs = entries.length > 0 ? this.#waitMs(entries) : undefined;
      if (waitMs === undefined) return;
      pool.spawn(this.#pop(entries, waitMs));
    }
  }

  /** Returns the queues that have room for jobs, with the more urgent ones that are below their caps. */
  #entries() {
    const pool = this.#pool;
    let poolFree = pool.concurrency;
    let waiting = 0;
    for (const subscription of this.#subscriptions) {
      const { cap, free } = subscription;
      // Jobs that wait for their queue's own cap keep no handler from the other queues.
      poolFree -= cap < pool.concurrency ? Math.min(cap - free, cap) : cap - free;
      waiting += subscription.waiting.length;
    }
    const { suspect, cautious } = this.#isolation;
    if (suspect) {
      const idle = this.inFlight === 0 && this.#isolation.allowsPop(pool.leases.held.size);
      return idle && Math.min(suspect.subscription.free, poolFree) > 0 ? [{ ...suspect, jobs: 1, partitions: 1 }] : [];
    }
    /** @type {Entry[]} */
    const entries = [];
    let count = 0;
    for (const subscription of this.#subscriptions) {
      const { size, free, popping } = subscription;
      const backlog = this.#prioritized && size.served && size.backlog;
      if (popping && backlog) poolFree -= Math.max(free, 0); // its pop in flight will occupy these handlers
      if (popping) continue;
      const otherJobs = waiting - subscription.waiting.length;
      const [jobs, partitions] = size.next(Math.min(free, poolFree), otherJobs, pool.leases.bytes);
      const one = { subscription, jobs: 1, partitions: 1 };
      if (jobs > 0) count = entries.push(cautious ? one : { subscription, jobs, partitions });
      // Otherwise the prefetch of a later queue's short jobs would starve this one.
      else if (free > 0) entries.push(one);
      // This queue would get every pop, although it cannot use every handler. So the later ones get another.
      if (backlog && jobs > 0 && subscription.cap < pool.concurrency) break;
    }
    return entries.slice(0, count);
  }

  /**
   * Returns how long a pop waits, or undefined if it must not start yet.
   * @param {Entry[]} entries
   */
  #waitMs(entries) {
    const now = performance.now();
    let ms = Infinity;
    for (const { subscription, partition } of entries) {
      const { size, leases, activeAt, options } = subscription;
      const { idleTimeoutMs = Infinity } = options;
      if (size.backlog || partition !== undefined) return 0;
      // A wait must not delay the idle timeout.
      ms = Math.min(ms, leases > 0 ? Math.max(idleTimeoutMs, BACKOFF_MIN_MS) : activeAt + idleTimeoutMs + 2 - now);
    }
    if (ms <= 0) return 0;
    if (this.#waiting === 0) {
      const all = entries.length === this.#subscriptions.length;
      ms = Math.ceil(Math.min(ms, all ? WAIT_FOR_ALL_MS : WAIT_FOR_SOME_MS));
      this.#waitsEndAt = now + ms;
      return ms;
    }
    if (now >= this.#waitsEndAt || this.#waiting === WAITING_POPS_MAX) return undefined;
    return Math.ceil(Math.min(ms, this.#waitsEndAt - now, this.#waiting === 1 ? Infinity : LAST_WAIT_MS));
  }

  /**
   * @param {Entry[]} entries
   * @param {number} waitMs
   */
  async #pop(entries, waitMs) {
    const pool = this.#pool;
    const sent = performance.now();
    const seeking = entries[0].partition !== undefined;
    // Only a pop that does not wait carries acks, so that they are never aborted.
    const acks =
      !seeking && entries.some(({ subscription }) => subscription.size.backlog) ? pool.acks.takeForPop() : [];
    const count = (/** @type {1 | -1} */ step) => {
      this.inFlight += step;
      if (waitMs > 0) this.#waiting += step;
      for (const { subscription } of entries) subscription.popping = step > 0;
    };
    const { signal } = waitMs > 0 ? this.#endWaits : this.#endOthers;
    count(1);
    const response = await sendPop(pool, entries, acks, waitMs, acks.length > 0 ? undefined : signal);
    count(-1);
    const failed = response instanceof QueenError;
    if (acks.length > 0 && pool.acks.carried(acks, failed ? response : response.batch.acknowledgments)) return;
    if (failed) return this.#failed(entries, response);

    const { batch, size, served } = response;
    this.#failures = 0;
    if (batch.warning && !this.#warnings.has(batch.warning)) {
      if (this.#warnings.size === QUEUES_MAX) this.#warnings.clear();
      this.#warnings.add(batch.warning);
      pool.log("warn", batch.warning);
    }
    // The broker serves the first queue that has a job, so those before it have none.
    for (const { subscription } of served ? entries.slice(0, entries.indexOf(served)) : entries)
      this.#wasEmpty(subscription, batch, seeking ? -Infinity : sent);
    const busy = pool.leases.held.size > 0 || this.inFlight > 0;
    const verdict = this.#isolation.popped((served ?? entries[0]).subscription, batch, seeking, busy);
    if (verdict === "postpone" && !seeking && pool.leases.held.size > 0)
      served?.subscription.warn("a job's leases keep expiring; no job starts until it can run by itself");
    if (served) this.#hold(served, batch, size, sent, verdict);
    else if (performance.now() - sent < waitMs / 2) this.#retryAt = pool.wakeAfter(BACKOFF_MIN_MS); // a broker that is stopping does not wait
  }

  /**
   * @param {Entry[]} entries
   * @param {QueenError} error
   */
  #failed(entries, error) {
    const pool = this.#pool;
    for (const { subscription } of entries) subscription.size.backlog = false;
    this.#retryAt = pool.wakeAfter(pool.brokers.pauseMs(++this.#failures, error));
    if (!pool.stopping) pool.requestFailed("pop", error);
  }

  /**
   * @param {Subscription} subscription
   * @param {Batch} batch
   * @param {number} emptySince The whole queue had no job at some time after this.
   */
  #wasEmpty(subscription, { missing }, emptySince) {
    const { size, leases, activeAt, options } = subscription;
    size.backlog = false;
    subscription.noteMissing(missing?.includes(options.queue) === true);
    // Only a pop that began after the timeout shows that there is no job.
    if (leases > 0 || emptySince - activeAt <= (options.idleTimeoutMs ?? Infinity) + 1) return;
    this.#remove(subscription);
    if (this.#subscriptions.length === 0) this.#pool.stop();
  }

  /**
   * @param {Entry} entry
   * @param {Batch} batch
   * @param {number} bytes
   * @param {number} sent
   * @param {ReturnType<Isolation["popped"]>} verdict
   */
  #hold({ subscription, jobs }, batch, bytes, sent, verdict) {
    const pool = this.#pool;
    const { size } = subscription;
    size.backlog = batch.messages.length >= jobs;
    size.popped(batch);
    subscription.noteMissing(false);
    if (!this.#prioritized) this.#subscriptions.push(...this.#remove(subscription));
    const lease = new Lease(subscription, batch, bytes);
    pool.leases.add(lease, sent);
    pool.handlers.add(lease);
    if (pool.stopping || verdict === "postpone") pool.handlers.returnWaiting(lease);
    else if (verdict === "alone")
      subscription.warn(`${describe(lease.tasks[0])} runs alone, because its leases keep expiring`);
    if (!lease.unordered && lease.poppedAt >= subscription.checkOrderAt) pool.spawn(checkOrder(pool, subscription));
  }

  /** @param {Subscription} subscription */
  #remove(subscription) {
    return this.#subscriptions.splice(this.#subscriptions.indexOf(subscription), 1);
  }
}
