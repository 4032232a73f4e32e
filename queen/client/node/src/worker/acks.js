// A pool's queue of acks.

import { BACKOFF_MIN_MS } from "../brokers.js";
import { BrokerError, itemError, itemResults, mayHaveApplied, overQuota, QueenError } from "../errors.js";
import { UNCOMMITTED } from "./call.js";
import { logFailure, noteCanceled } from "./lease.js";

/** @import { Ack, Result } from "../wire.js" */
/** @import { Task } from "./lease.js" */
/** @import { Pool } from "./pool.js" */

// A request also takes the rest of a lane. It stays below the broker's 64 MiB even with the longest ids, reasons and results.
const ACKS_PER_REQUEST_MAX = 500;
const RESULT_BYTES_PER_REQUEST_MAX = 256 << 10;

/**
 * At most one request has acks, so the broker sees those of a lane in order. Otherwise a cumulative ack could
 * complete an earlier job that has failed.
 */
export class Acks {
  /** @type {Task[]} */
  #pending = [];
  #inFlight = false;
  #alone = false; // a pop with acks was refused, so the next acks get a request of their own
  #retryAt = 0;
  #failures = 0;
  #pool;

  /** @param {Pool} pool */
  constructor(pool) {
    this.#pool = pool;
  }

  get full() {
    return this.#pending.length >= 2 * ACKS_PER_REQUEST_MAX;
  }

  /**
   * @param {Task} task
   * @param {Ack} ack
   */
  add(task, ack) {
    task.ack = ack;
    task.lane.lease.finish(task);
    this.#pending.push(task);
  }

  /** Sends the acks that no pop has taken. */
  start() {
    const tasks = this.#take();
    if (tasks.length > 0) this.#pool.spawn(this.#send(tasks));
  }

  /** Returns the acks for a pop, whose response must go to `carried`. */
  takeForPop() {
    return this.#alone ? [] : this.#take();
  }

  /**
   * Reports whether the pop was refused. The cause may be one of its queues or one of its acks, and neither must fail
   * the other. So both are sent again, apart.
   * @param {Task[]} tasks
   * @param {Result[] | QueenError | undefined} response
   */
  carried(tasks, response) {
    this.#alone =
      response instanceof BrokerError && (!this.#pool.brokers.retriable(response) || refusesResult(response));
    if (!this.#alone) this.#answered(tasks, response);
    else {
      this.#pending.unshift(...tasks);
      this.#inFlight = false;
    }
    return this.#alone;
  }

  #take() {
    if (this.#inFlight || performance.now() < this.#retryAt) return [];
    const pending = this.#pending;
    let count = 0;
    for (let bytes = 0; count < pending.length; bytes += pending[count++].ack?.result?.length ?? 0) {
      const full = count >= ACKS_PER_REQUEST_MAX || bytes >= RESULT_BYTES_PER_REQUEST_MAX;
      // A failure ends an ordered lease, and another worker may lease the jobs behind it at once. So the acks of a lane
      // stay together, unless they follow a result, whose job has not failed.
      if (full && (pending[count].lane !== pending[count - 1].lane || pending[count - 1].ack?.result)) break;
    }
    const taken = pending.splice(0, count).filter((task) => {
      if (task.lane.lease.abandoned) this.#pool.leases.settle(task);
      return !task.lane.lease.abandoned;
    });
    this.#inFlight = taken.length > 0;
    return taken;
  }

  /** @param {Task[]} tasks */
  async #send(tasks) {
    /** @type {Result[] | QueenError} */
    const response = await this.#pool.brokers.send("ack/batch", `{${encodeAcks(tasks)}}`, this.#pool.requestTimeoutMs);
    this.#alone = false;
    if (!(response instanceof BrokerError && refusesResult(response) && tasks.some(({ ack }) => ack?.result)))
      return this.#answered(tasks, response);
    for (const task of tasks) {
      dropResult(task, response);
      task.resent ||= response.code === "storage_full"; // the acks of other leases may have been applied
    }
    await this.#send(tasks);
  }

  /**
   * Settles the acks whose outcome is known. The others are retried for as long as their lease lasts.
   * @param {Task[]} tasks
   * @param {Result[] | QueenError | undefined} response
   */
  #answered(tasks, response) {
    const pool = this.#pool;
    const results = itemResults(response, tasks.length);
    /** @type {QueenError | undefined} */
    let cause;
    const again = tasks.filter((task, n) => {
      const result = results instanceof QueenError ? undefined : results[n];
      if (result?.canceled) noteCanceled(task);
      else if (result?.noReceipt) logFailure(task, UNCOMMITTED);
      else if (!result?.success) {
        const error = result ? itemError(result) : /** @type {QueenError} */ (results);
        if (this.#shouldResend(task, error)) return (cause ??= error);
      }
      // The response to a resent ack may not show that the first has failed the job.
      pool.leases.settle(task, Boolean(result?.canceled || result?.success) && !result?.noReceipt && !task.resent);
      return false;
    });
    this.#inFlight = false;
    this.#failures = cause ? this.#failures + 1 : 0;
    if (!cause) return;
    this.#pending.unshift(...again);
    // A quota has refused the pop that carried them, and does not apply to acks.
    const pauseMs = overQuota(cause) ? BACKOFF_MIN_MS : pool.brokers.pauseMs(this.#failures, cause);
    this.#retryAt = pool.wakeAfter(Math.min(pauseMs, pool.shortestLeaseMs / 4));
  }

  /**
   * @param {Task} task
   * @param {QueenError} error
   */
  #shouldResend(task, error) {
    const pool = this.#pool;
    const { lease } = task.lane;
    if (error instanceof BrokerError && ["lease_lost", "unresolvable"].includes(error.code)) {
      // A repeated ack is also rejected if the first one took effect, and an ordered lease may have ended with the ack
      // of the job before a returned one.
      if (!task.resent && task.ack?.status !== "retry" && task.ack?.status !== "postpone")
        pool.leases.lose(lease, "the broker rejected an ack");
      return false;
    }
    if (error instanceof BrokerError && refusesResult(error) && dropResult(task, error)) return true;
    pool.requestFailed("ack", error);
    task.resent ||= mayHaveApplied(error);
    const overdue = performance.now() >= pool.stoppedAt + lease.subscription.options.shutdownTimeoutMs;
    if (lease.lost || !pool.brokers.retriable(error)) pool.leases.abandon(lease, "an ack failed");
    else if (overdue && this.#failures >= pool.brokers.count)
      pool.leases.abandon(lease, "no broker took its acks before the shutdown timeout");
    return !lease.abandoned;
  }
}

/**
 * Reports whether an ack might succeed without its result: behind a proxy's size limit, or at the storage limit.
 * @param {BrokerError} error
 */
function refusesResult({ status, code }) {
  return status === 400 || status === 413 || code === "storage_full";
}

/**
 * Reports whether the ack had a result.
 * @param {Task} task
 * @param {BrokerError} error
 */
function dropResult({ ack, lane }, error) {
  if (!ack?.result) return false;
  lane.lease.subscription.dropResult(ack, `the result was refused: ${error.message}`);
  return true;
}

/**
 * Returns the member of a request's body.
 * @param {Task[]} tasks
 */
export function encodeAcks(tasks) {
  const items = tasks.map(({ message, ack }) => {
    const text = JSON.stringify({
      transactionId: message.transactionId ?? undefined,
      transactionIdBase64: message.transactionIdBase64,
      partitionId: message.partitionId,
      leaseId: message.leaseId,
      consumerGroup: message.consumerGroup,
      status: ack?.status,
      error: ack?.error,
      delayMs: ack?.delayMs,
      receipt: ack?.receipt,
    });
    return ack?.result ? `${text.slice(0, -1)},"result":${ack.result}}` : text;
  });
  return `"acknowledgments":[${items}]`;
}
