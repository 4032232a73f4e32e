// A worker's queue of acks.

import { BACKOFF_MIN_MS } from "./brokers.js";
import { BrokerError, itemError, itemResults, mayHaveApplied, overQuota, QueenError } from "./errors.js";

/** @import { Brokers } from "./brokers.js" */
/** @import { Task } from "./lease.js" */
/** @import { Result } from "./wire.js" */
/** @import { Worker } from "./worker.js" */

const ACKS_PER_REQUEST_MAX = 500; // plus the rest of a lane; below the broker's 64 MiB even with the longest ids and reasons

/**
 * At most one request has acks, so the broker sees those of a lane in order. Otherwise a cumulative ack could
 * complete an earlier job that has failed.
 */
export class Acks {
  /** @type {Task[]} */
  #pending = [];
  #inFlight = false;
  #retryAt = 0;
  #failures = 0;
  #worker;
  #brokers;

  /**
   * @param {Worker} worker
   * @param {Brokers} brokers
   */
  constructor(worker, brokers) {
    this.#worker = worker;
    this.#brokers = brokers;
  }

  get full() {
    return this.#pending.length >= 2 * ACKS_PER_REQUEST_MAX;
  }

  /**
   * @param {Task} task
   * @param {NonNullable<Task["ack"]>} ack
   */
  add(task, ack) {
    task.ack = ack;
    task.lane.lease.finish(task);
    this.#pending.push(task);
  }

  /** Returns the acks for a request, whose response must go to `answered`. */
  take() {
    if (this.#inFlight || performance.now() < this.#retryAt) return [];
    // A failure ends an ordered lease, and another worker may lease the jobs behind it at once. So the acks of a lane
    // stay together.
    let count = ACKS_PER_REQUEST_MAX;
    while (count < this.#pending.length && this.#pending[count].lane === this.#pending[count - 1].lane) count++;
    const taken = this.#pending.splice(0, count).filter((task) => {
      if (task.lane.lease.abandoned) this.#worker.settle(task);
      return !task.lane.lease.abandoned;
    });
    this.#inFlight = taken.length > 0;
    return taken;
  }

  /**
   * Settles the acks whose outcome is known. The others are retried for as long as their lease lasts.
   * @param {Task[]} tasks
   * @param {Result[] | QueenError | undefined} response
   */
  answered(tasks, response) {
    const results = itemResults(response, tasks.length);
    /** @type {QueenError | undefined} */
    let cause;
    const again = tasks.filter((task, n) => {
      const result = results instanceof QueenError ? undefined : results[n];
      if (result?.canceled) this.#worker.noteCanceled(task);
      else if (result?.noReceipt) this.#worker.noteUncommitted(task);
      else if (!result?.success) {
        const error = result ? itemError(result) : /** @type {QueenError} */ (results);
        if (this.#shouldResend(task, error)) return (cause ??= error);
      }
      // The response to a resent ack may not show that the first has failed the job.
      this.#worker.settle(task, Boolean(result?.canceled || result?.success) && !result?.noReceipt && !task.resent);
      return false;
    });
    this.#inFlight = false;
    this.#failures = cause ? this.#failures + 1 : 0;
    if (!cause) return;
    this.#pending.unshift(...again);
    // A quota has refused the pop that carried them, and does not apply to acks.
    const pauseMs = overQuota(cause) ? BACKOFF_MIN_MS : this.#brokers.pauseMs(this.#failures, cause);
    this.#retryAt = this.#worker.wakeAfter(Math.min(pauseMs, this.#worker.options.leaseMs / 4));
  }

  /**
   * @param {Task} task
   * @param {QueenError} error
   */
  #shouldResend(task, error) {
    const worker = this.#worker;
    const { lease } = task.lane;
    if (error instanceof BrokerError && ["lease_lost", "unresolvable"].includes(error.code)) {
      // A repeated ack is also rejected if the first one took effect, and an ordered lease may have ended with the ack
      // of the job before a returned one.
      if (!task.resent && task.ack?.status !== "retry" && task.ack?.status !== "postpone")
        worker.lose(lease, "the broker rejected an ack");
      return false;
    }
    worker.requestFailed("ack", error);
    task.resent ||= mayHaveApplied(error);
    if (lease.lost || !this.#brokers.retriable(error)) worker.abandon(lease, "an ack failed");
    else if (worker.overdue && this.#failures >= this.#brokers.count)
      worker.abandon(lease, "no broker took its acks before the shutdown timeout");
    return !lease.abandoned;
  }
}

/** @param {Task[]} tasks */
export function encodeAcks(tasks) {
  const acknowledgments = tasks.map(
    ({ message: { transactionId, transactionIdBase64, partitionId, leaseId, consumerGroup }, ack }) => {
      return {
        transactionId: transactionId ?? undefined,
        transactionIdBase64,
        partitionId,
        leaseId,
        consumerGroup,
        ...ack,
      };
    },
  );
  return JSON.stringify({ acknowledgments });
}
