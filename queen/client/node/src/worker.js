// The worker of one queue.

import { Acks, encodeAcks } from "./acks.js";
import { BACKOFF_MIN_MS } from "./brokers.js";
import { QueenError } from "./errors.js";
import { Call, Job, LeaseLost, Outcome, reason, Shutdown } from "./job.js";
import { Lease, PREFETCH_WAIT_MAX_MS } from "./lease.js";
import { decodeBatch, Pops, PREFETCH_MS } from "./pops.js";

/** @import { Handler, WorkerOptions } from "../index.js" */
/** @import { Brokers } from "./brokers.js" */
/** @import { Lane, Task } from "./lease.js" */
/** @import { Extension, Result } from "./wire.js" */

/**
 * @typedef {WorkerOptions & Required<Pick<WorkerOptions, "concurrency" | "leaseMs" | "shutdownTimeoutMs" | "cancelTimeoutMs">> & {
 *   queue: string, handler: Handler, schema: string, requestTimeoutMs: number,
 *   log: (level: "warn" | "error", message: string) => void,
 * }} Options
 */

const POLL_WAIT_MS = 10_000;
const ORDER_CHECK_INTERVAL_MS = 5000;
const HURRIED_CANCEL_TIMEOUT_MS = 2000;

/** Pops jobs, runs them, extends their leases and acknowledges them, until it is stopped. */
export class Worker {
  overdue = false; // the shutdown timeout has passed
  #stopping = false;
  /** @type {QueenError | undefined} The reason for the stop. */
  #error;
  /** @type {Set<Lease>} */
  #leases = new Set();
  /** @type {Lane[]} */
  #waiting = [];
  #abandoned = 0; // handlers that still run, and keep their slots
  #activeAt = performance.now();
  #popping = false;
  #popAt = 0;
  #popFailures = 0;
  #endPolls = new AbortController();
  #warnedAt = -Infinity;
  #brokerWarning = ""; // the last one that was logged
  #wake = () => {};
  #brokers;
  #stopAll;
  #free;
  #pops;
  #acks;
  #checkOrderAt;
  #tickMs;
  #requestTimeoutMs;

  /**
   * @param {Options} options
   * @param {Brokers} brokers
   * @param {() => void} stopAll
   */
  constructor(options, brokers, stopAll) {
    this.options = options;
    this.#brokers = brokers;
    this.#stopAll = stopAll;
    this.#free = options.concurrency;
    this.#pops = new Pops(options.concurrency);
    this.#acks = new Acks(this, brokers);
    this.#checkOrderAt = options.concurrency === 1 || options.order ? Infinity : 0;
    this.#tickMs = Math.min(options.leaseMs / 20, PREFETCH_WAIT_MAX_MS / 4);
    // Short enough to reach another broker before a lease expires, unless the lease is very short.
    this.#requestTimeoutMs = Math.min(options.requestTimeoutMs, Math.max(options.leaseMs / 3, 5000));
  }

  async run() {
    const ticker = setInterval(() => this.#tick(), this.#tickMs);
    try {
      for (;;) {
        const changed = new Promise((resolve) => (this.#wake = () => resolve(undefined)));
        while (this.#free > 0 && this.#waiting.length > 0) this.#spawn(this.#runLanes());
        this.#startPop();
        const acks = this.#acks.take();
        if (acks.length > 0) this.#spawn(this.#acknowledge(acks));
        if (this.#stopping && this.#leases.size === 0 && !this.#popping) break;
        await changed;
        await new Promise(setImmediate); // so that the jobs that end together share a request
      }
    } finally {
      clearInterval(ticker);
      this.#brokers.close();
    }
    if (this.#error) throw this.#error;
  }

  /** Begins the shutdown. With `hurry`, it skips what is left of the shutdown timeout, and most of the cancel timeout. */
  stop(hurry = false) {
    const { shutdownTimeoutMs } = this.options;
    const running = [...this.#leases].flatMap((lease) => lease.tasks.filter((task) => task.running));
    const interrupt = () => {
      this.overdue = true;
      this.#interrupt(running, new Shutdown("the worker is shutting down"));
    };
    if (!this.#stopping) {
      this.#stopping = true;
      this.#endPolls.abort();
      this.#returnWaiting(() => true);
      setTimeout(interrupt, shutdownTimeoutMs).unref();
      if (running.length > 0)
        this.#warn(`stopping; waiting up to ${shutdownTimeoutMs} ms for ${running.length} running jobs`);
    }
    if (hurry) {
      interrupt();
      const abandon = () => running.forEach((task) => task.running?.abandon(HURRIED_CANCEL_TIMEOUT_MS));
      setTimeout(abandon, HURRIED_CANCEL_TIMEOUT_MS).unref();
    }
    this.#wake();
  }

  /** @param {number} ms */
  wakeAfter(ms) {
    setTimeout(() => this.#wake(), ms + 2).unref();
    return performance.now() + ms;
  }

  /**
   * @param {string} name
   * @param {QueenError} error
   */
  requestFailed(name, error) {
    if (!this.#brokers.retriable(error)) this.#fail(error);
    else if (performance.now() - this.#warnedAt >= 1000) {
      this.#warnedAt = performance.now();
      this.#warn(`${name} failed; retrying: ${error.message}`);
    }
  }

  /** @param {QueenError} error */
  #fail(error) {
    this.#error ??= error;
    this.#stopAll();
  }

  /**
   * A rejection would be a bug after which the state cannot be trusted, so it stays unhandled.
   * @param {Promise<void>} work
   */
  #spawn(work) {
    void work.then(() => this.#wake());
  }

  /**
   * @param {string} message
   * @param {"warn" | "error"} level
   */
  #warn(message, level = "warn") {
    this.options.log(level, `queue ${JSON.stringify(this.options.queue)}: ${message}`);
  }

  /** @param {Task[]} tasks */
  async #acknowledge(tasks) {
    /** @type {Result[] | QueenError} */
    const response = await this.#brokers.send("ack/batch", encodeAcks(tasks), this.#requestTimeoutMs);
    this.#acks.answered(tasks, response);
  }

  // Pops

  #startPop() {
    if (this.#popping || this.#stopping || this.#acks.full || performance.now() < this.#popAt) return;
    const [jobs, partitions] = this.#pops.size(this.#free - this.#waiting.length, this.#leases);
    if (jobs > 0) this.#spawn(this.#pop(jobs, partitions));
  }

  /**
   * @param {number} jobs
   * @param {number} partitions
   */
  async #pop(jobs, partitions) {
    const { queue, group, order, leaseMs, idleTimeoutMs = Infinity } = this.options;
    const { suspectPartition, backlog } = this.#pops;
    const everywhere = suspectPartition === undefined;
    const sent = performance.now();
    // Only a pop that does not wait carries acks, so that they are never aborted. A wait must not delay the idle timeout.
    const acks = everywhere && backlog ? this.#acks.take() : [];
    const idleIn =
      this.#leases.size > 0 ? Math.max(idleTimeoutMs, BACKOFF_MIN_MS) : this.#activeAt + idleTimeoutMs + 2 - sent;
    const waitMs = everywhere && !backlog ? Math.ceil(Math.min(Math.max(idleIn, 0), POLL_WAIT_MS)) : 0;
    const query = new URLSearchParams({
      batch: `${jobs}`,
      partitions: `${partitions}`,
      leaseSeconds: `${leaseMs / 1000}`,
    });
    if (group) query.set("consumerGroup", group);
    if (order) query.set("order", order);
    const partition = everywhere ? "" : `/partition/${encodeURIComponent(suspectPartition)}`;
    const path = `pop/queue/${encodeURIComponent(queue)}${partition}?${query}${waitMs > 0 ? `&wait=true&timeout=${waitMs}` : ""}`;
    const signal = waitMs > 0 ? this.#endPolls.signal : undefined;

    this.#popping = true;
    const response = await this.#brokers.send(path, encodeAcks(acks), this.#requestTimeoutMs + waitMs, {
      signal,
      decode: decodeBatch,
    });
    this.#popping = false;
    if (acks.length > 0)
      this.#acks.answered(acks, response instanceof QueenError ? response : response.batch.acknowledgments);
    if (response instanceof QueenError) {
      this.#pops.backlog = false;
      this.#popAt = this.wakeAfter(this.#brokers.pauseMs(++this.#popFailures, response));
      if (!this.#stopping) this.requestFailed("pop", response);
      return;
    }
    const { batch, size } = response;
    this.#popFailures = 0;
    this.#pops.backlog = batch.messages.length >= jobs;
    this.#pops.popped(batch, this.#leases.size);
    if (batch.warning && batch.warning !== this.#brokerWarning) {
      this.#brokerWarning = batch.warning;
      this.#warn(batch.warning);
    }
    if (batch.messages.length > 0) return this.#hold(new Lease(batch, size), sent);
    if (performance.now() - sent < waitMs / 2) this.#popAt = this.wakeAfter(BACKOFF_MIN_MS); // a broker that is stopping does not wait
    // Only a pop that began after the timeout shows that there is no job.
    if (everywhere && this.#leases.size === 0 && sent - this.#activeAt > idleTimeoutMs + 1) this.stop();
  }

  /**
   * @param {Lease} lease
   * @param {number} sent
   */
  #hold(lease, sent) {
    // A long poll hides when the lease began, but the broker sends none that is a quarter used.
    this.#renewed(lease, Math.max(sent, lease.poppedAt - this.options.leaseMs / 4));
    this.#leases.add(lease);
    this.#waiting.push(...lease.lanes);
    if (this.#stopping || this.#pops.isolation === "draining") this.#returnWaiting((lane) => lane.lease === lease);
    else if (this.#pops.isolation === "alone")
      this.#warn(`${describe(lease.tasks[0])} runs alone, because its leases keep expiring`);
    if (!lease.unordered && lease.poppedAt >= this.#checkOrderAt) this.#spawn(this.#checkOrder());
  }

  /** Warns once if jobs wait while the group's order leaves handlers idle. */
  async #checkOrder() {
    this.#checkOrderAt = Infinity;
    const { queue, group = "__QUEUE_MODE__", concurrency } = this.options;
    const query = new URLSearchParams({ group, limit: `${concurrency}` });
    const path = `resources/queues/${encodeURIComponent(queue)}/depth?${query}`;
    /** @type {{ pending: number, partitions: unknown[] } | QueenError} */
    const depth = await this.#brokers.send(path, undefined, this.#requestTimeoutMs);
    if (depth instanceof QueenError || depth.partitions.length >= concurrency) return;
    if (depth.pending <= depth.partitions.length) {
      this.#checkOrderAt = performance.now() + ORDER_CHECK_INTERVAL_MS; // pushes may yet add partitions
      return;
    }
    this.#warn(
      `only ${depth.partitions.length} of ${concurrency} handlers can work, because the group runs the jobs of each partition ` +
        `in sequence; if the jobs need no order, run: queen queue convert ${shellWord(queue)} order=none --group ${shellWord(group)}`,
    );
  }

  // Handlers

  /** Occupies one handler for as long as lanes wait. */
  async #runLanes() {
    this.#free--;
    for (let lane; (lane = this.#waiting.shift()); ) {
      const { lease, unstarted } = lane;
      while (unstarted.length > 0) {
        const now = performance.now(); // the process may have been suspended
        if (now > lease.expires) this.lose(lease, "it was not extended in time");
        if (lease.lost || this.#stopping || now > lease.startBy) break;
        const task = /** @type {Task} */ (unstarted.shift());
        if (task.canceled) this.#acks.add(task, { status: "postpone" });
        else await this.#runJob(task);
      }
      this.#returnJobs(lane);
      this.#wake();
    }
    this.#free++;
  }

  /**
   * Resolves when the handler has returned, even if it was abandoned.
   * @param {Task} task
   */
  async #runJob(task) {
    const { queue, handler, schema, concurrency, timeoutMs } = this.options;
    const call = new Call();
    const abandon = (/** @type {number} */ afterMs) => {
      const stuck = new Outcome(
        `the handler did not return within ${afterMs} ms of its interruption: ${call.cause?.message}`,
      );
      this.#warn(`abandoned the handler of ${describe(task)}`);
      this.#jobEnded(task, call.cause instanceof LeaseLost ? call.cause : stuck);
      this.#returnJobs(task.lane);
      if (++this.#abandoned < concurrency || this.#stopping) return;
      this.#fail(
        new QueenError(
          `every handler of queue ${JSON.stringify(queue)} is stuck; restart the process, and pass job.signal to what they await`,
        ),
      );
    };
    const timeOut = () => this.#interrupt([task], new Outcome(`the handler exceeded its timeout of ${timeoutMs} ms`));
    task.running = { call, abandon, timer: timeoutMs === undefined ? undefined : setTimeout(timeOut, timeoutMs) };
    const began = performance.now();
    const outcome = await call.run(handler, new Job(task.message, call, schema));
    if (task.running) {
      this.#pops.observe(performance.now() - began);
      this.#jobEnded(task, outcome, call.completing);
      const { lane } = task;
      if (task.ack?.receipt && !lane.lease.unordered && lane.unstarted.length > 0) {
        // Only the ack's result shows whether the transaction has committed, and so whether the next job may start.
        const completed = await new Promise((resolve) => (task.confirm = resolve));
        if (!completed) this.#returnJobs(lane);
      }
    } else {
      this.#abandoned--;
      this.#warn(`the abandoned handler of ${describe(task)} has returned; its result is discarded`);
    }
  }

  /**
   * @param {Task} task
   * @param {Outcome | undefined} outcome
   * @param {boolean} completing The handler has called complete.
   */
  #jobEnded(task, outcome, completing = false) {
    clearTimeout(task.running?.timer);
    task.running = undefined;
    const status = task.canceled ? "retry" : (outcome?.status ?? "completed");
    const error = outcome && (status === "failed" || status === "dlq") ? reason(outcome) : undefined;
    if (error) this.#logFailure(task, error);
    const receipt = (completing && status === "completed") || undefined;
    this.#acks.add(task, { status, error, delayMs: task.canceled ? undefined : outcome?.delayMs, receipt });
    // An ordered lane stops at the first job that does not complete.
    if (status !== "completed" && !task.canceled && !task.lane.lease.unordered) this.#returnJobs(task.lane);
    this.#wake();
  }

  /**
   * @param {Task} task
   * @param {string} error
   */
  #logFailure(task, error) {
    this.#warn(`${describe(task)} failed in attempt ${task.message.deliveryCount}: ${error}`, "error");
  }

  /** @param {Task} task */
  noteUncommitted(task) {
    this.#logFailure(task, "complete was called, but its transaction did not commit");
  }

  /** @param {Lane} lane */
  #returnJobs(lane) {
    for (const task of lane.unstarted.splice(0)) this.#acks.add(task, { status: "postpone" });
  }

  /** @param {(lane: Lane) => boolean} match */
  #returnWaiting(match) {
    for (const lane of this.#waiting.filter(match)) this.#returnJobs(lane);
    this.#waiting = this.#waiting.filter((lane) => lane.unstarted.length > 0);
  }

  /**
   * @param {Task[]} tasks
   * @param {Outcome} cause
   */
  #interrupt(tasks, cause) {
    for (const { running } of tasks) {
      if (!running || running.call.cause) continue;
      clearTimeout(running.timer);
      running.timer = setTimeout(running.abandon, this.options.cancelTimeoutMs, this.options.cancelTimeoutMs);
      running.call.interrupt(cause);
    }
  }

  // Leases

  #tick() {
    const now = performance.now();
    for (const lease of this.#leases) {
      if (now > lease.expires) this.lose(lease, "it was not extended in time");
      else if (now > lease.extendAt && !lease.extending && !lease.lost) this.#spawn(this.#extend(lease));
    }
    const stale = (/** @type {Lane} */ lane) => now > lane.lease.startBy;
    if (this.#waiting.length > 0 && stale(this.#waiting[0])) {
      this.#pops.jobMs = Math.max(this.#pops.jobMs, PREFETCH_MS);
      this.#returnWaiting(stale);
    }
    this.#wake();
  }

  /**
   * @param {Lease} lease
   * @param {number} at
   */
  #renewed(lease, at) {
    lease.expires = at + this.options.leaseMs - this.#tickMs;
    lease.extendAt = at + this.options.leaseMs / 3;
  }

  /** @param {Lease} lease */
  async #extend(lease) {
    const { leaseMs } = this.options;
    const sent = performance.now();
    const timeoutMs = Math.min(Math.max(leaseMs / 5, 500), this.#requestTimeoutMs);
    lease.extending = true;
    /** @type {Extension | QueenError} */
    const got = await this.#brokers.send(
      `lease/${lease.id}/extend`,
      JSON.stringify({ seconds: leaseMs / 1000 }),
      timeoutMs,
    );
    lease.extending = false;
    if (got instanceof QueenError)
      return this.#leases.has(lease) ? this.requestFailed("lease extension", got) : undefined;
    for (const task of lease.unfinishedAt(got.completed)) lease.finish(task); // in SQL; its handler goes on
    for (const task of lease.unfinishedAt(got.canceled)) {
      this.noteCanceled(task);
      lease.finish(task);
      this.#interrupt([task], new LeaseLost("the job was canceled"));
    }
    // The response does not name the partitions, so all of them count as lost.
    if (got.renewed < lease.unfinished.size) this.lose(lease, "the broker has ended it");
    else if (got.renewed > 0 || got.completed?.length) this.#renewed(lease, sent);
    else lease.extendAt = lease.expires; // only acks remain, and they may be what ended it
  }

  /** @param {Task} task */
  noteCanceled(task) {
    if (!task.canceled) this.#warn(`${describe(task)} was canceled`);
    task.canceled = true;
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
    this.#warn(`lost the lease of ${lease.unsettled} jobs, which may run again: ${why}`);
    this.#interrupt(lease.tasks, new LeaseLost("the job's lease is lost"));
    this.#returnWaiting((lane) => lane.lease === lease);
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

  /**
   * Records that the worker has nothing more to send for a job.
   * @param {Task} task
   * @param {boolean} completed The lane that waits for it may go on.
   */
  settle({ lane: { lease }, confirm }, completed = false) {
    confirm?.(completed);
    if (--lease.unsettled > 0) return;
    this.#leases.delete(lease);
    this.#activeAt = performance.now();
  }
}

/** @param {Task} task */
function describe({ message }) {
  return `job ${JSON.stringify(message.transactionId ?? message.transactionIdBase64)}`;
}

/** @param {string} text */
function shellWord(text) {
  return /^[\w.-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;
}
