// Gives the waiting jobs to a pool's free handlers.

import { QueenError } from "../errors.js";
import { Call } from "./call.js";
import { describe, logFailure } from "./lease.js";
import { PREFETCH_MS } from "./pop-size.js";

/** @import { Ack } from "../wire.js" */
/** @import { Lane, Lease, Task } from "./lease.js" */
/** @import { Pool } from "./pool.js" */
/** @import { Subscription } from "./subscription.js" */

export class Handlers {
  /** @type {Set<Subscription>} Those that have waiting lanes. */
  #ready = new Set();
  #running = 0;
  #abandoned = 0; // handlers that still run, and keep their slots
  #pool;

  /** @param {Pool} pool */
  constructor(pool) {
    this.#pool = pool;
  }

  /** @param {Lease} lease */
  add({ subscription, lanes }) {
    subscription.waiting.push(...lanes);
    this.#ready.add(subscription);
  }

  start() {
    for (let lane; this.#running < this.#pool.concurrency && (lane = this.#take()); )
      this.#pool.spawn(this.#runLanes(lane));
  }

  /** @param {Lease} lease whose lanes are returned, unless they have started */
  returnWaiting(lease) {
    this.#returnLanes(lease.subscription, (lane) => lane.lease === lease);
  }

  /** Returns the lanes that have waited too long. */
  returnStale() {
    const now = performance.now();
    const stale = (/** @type {Lane} */ lane) => now > lane.lease.startBy;
    for (const subscription of this.#ready) {
      if (!stale(subscription.waiting[0])) continue;
      subscription.size.jobMs = Math.max(subscription.size.jobMs, PREFETCH_MS);
      this.#returnLanes(subscription, stale);
    }
  }

  /** Takes the lane of the first rank, or else the oldest, among the queues that are below their caps. */
  #take() {
    /** @type {Subscription | undefined} */
    let best;
    for (const other of this.#ready) {
      if (other.running >= other.cap) continue;
      if (!best || (other.rank - best.rank || other.waiting[0].lease.poppedAt - best.waiting[0].lease.poppedAt) < 0)
        best = other;
    }
    if (best?.waiting.length === 1) this.#ready.delete(best);
    return best?.waiting.shift();
  }

  /**
   * Occupies one handler for as long as lanes wait.
   * @param {Lane | undefined} lane
   */
  async #runLanes(lane) {
    const pool = this.#pool;
    this.#running++;
    for (; lane; lane = this.#take()) {
      const { lease, unstarted } = lane;
      lease.subscription.running++;
      while (unstarted.length > 0) {
        const now = performance.now(); // the process may have been suspended
        if (now > lease.expires) pool.leases.lose(lease, "it was not extended in time");
        if (lease.lost || pool.stopping || now > lease.startBy) break;
        const task = /** @type {Task} */ (unstarted.shift());
        if (task.canceled) pool.acks.add(task, { status: "postpone" });
        else await this.#runJob(task);
      }
      lease.subscription.running--;
      this.#returnJobs(lane);
      pool.wake();
    }
    this.#running--;
  }

  /**
   * Resolves when the handler has returned, even if it was abandoned.
   * @param {Task} task
   */
  async #runJob(task) {
    const { lane } = task;
    const { subscription } = lane.lease;
    const began = performance.now();
    let confirmed;
    const call = new Call(subscription, task.message, (ack) => {
      this.#jobEnded(task, ack);
      if (call.abandoned) this.#abandon(task);
      // Only the ack's result shows whether the transaction has committed, and so whether the next job may start.
      else if (task.ack?.receipt && !lane.lease.unordered && lane.unstarted.length > 0)
        confirmed = new Promise((resolve) => (task.confirm = resolve));
    });
    task.call = call;
    await call.run();
    if (call.abandoned) {
      this.#abandoned--;
      subscription.abandoned--;
      return subscription.warn(`the abandoned handler of ${describe(task)} has returned; its result is discarded`);
    }
    subscription.size.observe(performance.now() - began);
    if (confirmed && !(await confirmed)) this.#returnJobs(lane);
  }

  /**
   * @param {Task} task
   * @param {Ack} ack
   */
  #jobEnded(task, ack) {
    task.call = undefined;
    if (ack.status !== "completed" && ack.error && !task.canceled) logFailure(task, ack.error);
    this.#pool.acks.add(task, task.canceled ? { status: "retry" } : ack);
    // An ordered lane stops at the first job that does not complete.
    if (ack.status !== "completed" && !task.canceled && !task.lane.lease.unordered) this.#returnJobs(task.lane);
    this.#pool.wake();
  }

  /** @param {Task} task */
  #abandon(task) {
    const { subscription } = task.lane.lease;
    subscription.warn(`abandoned the handler of ${describe(task)}`);
    this.#returnJobs(task.lane);
    this.#abandoned++;
    subscription.abandoned++;
    const queueStuck = subscription.abandoned >= subscription.cap;
    if (this.#pool.stopping || (!queueStuck && this.#abandoned < this.#pool.concurrency)) return;
    const owner = queueStuck ? `queue ${JSON.stringify(subscription.options.queue)}` : "the pool";
    this.#pool.fail(
      new QueenError(`every handler of ${owner} is stuck; restart the process, and pass job.signal to what they await`),
    );
  }

  /**
   * @param {Subscription} subscription
   * @param {(lane: Lane) => boolean} match
   */
  #returnLanes(subscription, match) {
    for (const lane of subscription.waiting.filter(match)) this.#returnJobs(lane);
    subscription.waiting = subscription.waiting.filter((lane) => lane.unstarted.length > 0);
    if (subscription.waiting.length === 0) this.#ready.delete(subscription);
  }

  /** @param {Lane} lane */
  #returnJobs(lane) {
    for (const task of lane.unstarted.splice(0)) this.#pool.acks.add(task, { status: "postpone" });
  }
}
