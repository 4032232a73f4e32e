// What the next pop asks of one queue.

/** @import { Batch } from "../wire.js" */

// A worker leases as many jobs for each handler as it finishes in PREFETCH_MS, so that short jobs do not wait for a
// round trip each. The other limits bound the jobs that wait in the whole pool.
export const PREFETCH_MS = 20;
const PREFETCH_PER_HANDLER_MAX = 32;
const PREFETCH_JOBS_MAX = 256;
const PREFETCH_BYTES_MAX = 8 << 20;
const POP_JOBS_MAX = 1000;
const POP_PARTITIONS_MAX = 256;
const UNORDERED_PARTITIONS_MAX = 16;

export class PopSize {
  backlog = true; // the last pop was full or there was none, so the next need not wait
  served = false; // a pop has returned jobs
  jobMs = PREFETCH_MS; // a moving average
  #unordered = false;
  #cumulative = false;
  #spread = 1; // how many partitions an ordered pop can expect to find
  #concurrency;

  /** @param {number} concurrency */
  constructor(concurrency) {
    this.#concurrency = concurrency;
  }

  /** @param {number} ms that a job has taken */
  observe(ms) {
    this.jobMs += (Math.min(ms, 8 * PREFETCH_MS) - this.jobMs) / 8;
  }

  /**
   * Returns how many jobs and partitions to ask for.
   * @param {number} free handlers that no job waits for
   * @param {number} otherJobs that wait in the pool's other queues
   * @param {number} heldBytes of the whole pool
   */
  next(free, otherJobs, heldBytes) {
    const perHandler = Math.floor(Math.min(Math.max(PREFETCH_MS / this.jobMs, 1), PREFETCH_PER_HANDLER_MAX));
    const aheadMax = heldBytes < PREFETCH_BYTES_MAX ? Math.max(PREFETCH_JOBS_MAX - otherJobs, 0) : 0;
    if (this.#unordered && !this.#cumulative) {
      if (free <= 0 && !this.backlog) return [0, 0]; // a job that arrives later should go to an idle worker
      const ahead = Math.min((perHandler - 1) * this.#concurrency, aheadMax);
      return [Math.min(free + ahead, POP_JOBS_MAX), UNORDERED_PARTITIONS_MAX];
    }
    if (free <= 0) return [0, 0];
    // The broker fills a batch from one partition before it takes the next, and that occupies only one handler.
    const partitions = this.#unordered ? 1 : Math.min(free, this.#spread, POP_PARTITIONS_MAX);
    return [Math.min(partitions * perHandler, Math.max(partitions, aheadMax)), partitions];
  }

  /** @param {Batch} batch that has jobs */
  popped({ messages, unordered = false, cumulativeAck = false }) {
    this.served = true;
    this.#unordered = unordered;
    this.#cumulative = cumulativeAck;
    this.#spread = 2 * new Set(messages.map((message) => message.partitionId)).size;
  }
}
