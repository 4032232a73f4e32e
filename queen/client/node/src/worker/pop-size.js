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

// Fewer expired leases prove little, because any killed worker causes one.
const SUSPECT_AFTER = 3;
const SUSPECT_RECHECK_MS = 2000;

/**
 * The size of pops, and the isolation of suspects.
 *
 * A job that kills its worker makes the leases of all the worker's jobs expire, and nothing tells which job it was.
 * So a job whose leases keep expiring is a suspect, and runs only while the worker holds no other job. A worker that
 * pops one with others postpones the batch, finishes its other jobs, and pops one job from the suspect's partition.
 */
export class PopSize {
  backlog = true; // the last pop was full or there was none, so the next need not wait
  served = false; // a pop has returned jobs
  jobMs = PREFETCH_MS; // a moving average
  /**
   * "cautious" means that another worker took the suspect, and may postpone it too. Pops then take one job, or idle
   * workers could pass a batch back and forth for ever.
   * @type {"draining" | "alone" | "cautious" | undefined}
   */
  isolation;
  /** @type {string | undefined} Where the next pop looks, without waiting. */
  suspectPartition;
  #recheckAt = 0;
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
   * @param {number} leases of this queue
   * @param {number} otherJobs that wait in the pool's other queues
   * @param {number} heldBytes of the whole pool
   */
  next(free, leases, otherJobs, heldBytes) {
    const perHandler = Math.floor(Math.min(Math.max(PREFETCH_MS / this.jobMs, 1), PREFETCH_PER_HANDLER_MAX));
    if (this.isolation) {
      const recheck = this.isolation === "draining" && performance.now() > this.#recheckAt;
      return [this.isolation === "cautious" || leases === 0 || recheck ? Math.min(free, 1) : 0, 1];
    }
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

  /**
   * Takes in a response. If the isolation is "draining" afterwards, the batch must be postponed.
   * @param {Batch} batch
   * @param {number} otherLeases
   */
  popped({ messages, lastDelivery, unordered = false, cumulativeAck = false }, otherLeases) {
    const suspect = messages.find(({ expiredLeases = 0 }) => expiredLeases >= (lastDelivery ? 1 : SUSPECT_AFTER));
    this.suspectPartition = suspect?.partition;
    if (suspect) {
      this.isolation = messages.length === 1 && otherLeases === 0 ? "alone" : "draining";
      this.#recheckAt = performance.now() + SUSPECT_RECHECK_MS;
    } else if (this.isolation) {
      this.isolation = messages.length > 0 ? undefined : "cautious";
    }
    if (messages.length === 0) return;
    this.served = true;
    this.#unordered = unordered;
    this.#cumulative = cumulativeAck;
    this.#spread = 2 * new Set(messages.map((message) => message.partitionId)).size;
  }
}
