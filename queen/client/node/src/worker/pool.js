// The pool of one run: its loop and its stop.

import { Acks } from "./acks.js";
import { Handlers } from "./handlers.js";
import { Leases } from "./leases.js";
import { Pops } from "./pops.js";
import { Subscription } from "./subscription.js";

/** @import { Brokers } from "../brokers.js" */
/** @import { QueenError } from "../errors.js" */
/** @import { Log, Options } from "./subscription.js" */

/** Pops jobs, runs them, extends their leases and acknowledges them, until it is stopped. */
export class Pool {
  stopping = false;
  /** When the stop began, or -Infinity if it is hurried. */
  stoppedAt = Infinity;
  wake = () => {};
  /** @type {QueenError | undefined} The reason for the stop. */
  #error;
  #warnedAt = -Infinity;
  #tickMs;

  /**
   * @param {Options[]} workers
   * @param {Brokers} brokers
   * @param {{ concurrency?: number, prioritized: boolean, requestTimeoutMs: number, log: Log }} options
   */
  constructor(workers, brokers, { concurrency, prioritized, requestTimeoutMs, log }) {
    const subscriptions = workers.map((options, n) => new Subscription(options, concurrency, prioritized ? n : 0));
    this.brokers = brokers;
    this.log = log;
    this.concurrency = concurrency ?? Infinity;
    this.shortestLeaseMs = Math.min(...workers.map(({ leaseMs }) => leaseMs));
    // Short enough to reach another broker before a lease expires, unless the lease is very short.
    this.requestTimeoutMs = Math.min(requestTimeoutMs, Math.max(this.shortestLeaseMs / 3, 5000));
    this.#tickMs = Math.min(...subscriptions.map(({ tickMs }) => tickMs));
    this.pops = new Pops(this, subscriptions, prioritized);
    this.handlers = new Handlers(this);
    this.leases = new Leases(this);
    this.acks = new Acks(this);
  }

  async run() {
    const ticker = setInterval(() => {
      this.leases.tick();
      this.handlers.returnStale();
      this.wake();
    }, this.#tickMs);
    try {
      for (;;) {
        const changed = new Promise((resolve) => (this.wake = () => resolve(undefined)));
        this.handlers.start();
        this.pops.start();
        this.acks.start();
        if (this.stopping && this.leases.held.size === 0 && this.pops.inFlight === 0) break;
        await changed;
        await new Promise(setImmediate); // so that the jobs that end together share a request
      }
    } finally {
      clearInterval(ticker);
      this.brokers.close();
    }
    if (this.#error) throw this.#error;
  }

  /** Begins the shutdown. With `hurry`, it interrupts the running jobs at once. */
  stop(hurry = false) {
    const running = [...this.leases.held].flatMap((lease) => lease.tasks.filter((task) => task.call));
    if (!this.stopping) {
      this.stopping = true;
      this.stoppedAt = performance.now();
      this.pops.stop();
      for (const lease of this.leases.held) this.handlers.returnWaiting(lease);
      for (const { call } of running) call?.stop();
      const longestMs = running.reduce(
        (ms, { lane }) => Math.max(ms, lane.lease.subscription.options.shutdownTimeoutMs),
        0,
      );
      if (running.length > 0)
        this.log("warn", `stopping; waiting up to ${longestMs} ms for ${running.length} running jobs`);
    }
    if (hurry) {
      this.stoppedAt = -Infinity;
      for (const { call } of running) call?.hurry();
    }
    this.wake();
  }

  /** @param {QueenError} error */
  fail(error) {
    this.#error ??= error;
    this.stop();
  }

  /**
   * @param {string} name
   * @param {QueenError} error
   */
  requestFailed(name, error) {
    if (!this.brokers.retriable(error)) this.fail(error);
    else if (performance.now() - this.#warnedAt >= 1000) {
      this.#warnedAt = performance.now();
      this.log("warn", `${name} failed; retrying: ${error.message}`);
    }
  }

  /** @param {number} ms */
  wakeAfter(ms) {
    setTimeout(() => this.wake(), ms + 2).unref();
    return performance.now() + ms;
  }

  /**
   * A rejection would be a bug after which the state cannot be trusted, so it stays unhandled.
   * @param {Promise<void>} work
   */
  spawn(work) {
    void work.then(() => this.wake());
  }
}
