// What a pool knows about the queue and the group of one handler.

import { DEFAULT_GROUP } from "../message.js";
import { PREFETCH_WAIT_MAX_MS } from "./lease.js";
import { PopSize } from "./pop-size.js";

/** @import { Connection, Encode, Handler, JobHook, WorkerOptions } from "../../index.js" */
/** @import { Ack, Message } from "../wire.js" */
/** @import { Lane } from "./lease.js" */

/** @typedef {(level: "warn" | "error", message: string) => void} Log */
/**
 * @typedef {WorkerOptions & Required<Pick<WorkerOptions, "leaseMs" | "shutdownTimeoutMs">> & {
 *   queue: string, handler: Handler, jobHook?: JobHook, encode?: Encode, log: Log,
 *   completeIn: (connection: Connection, message: Message, result: string | undefined) => Promise<void>,
 * }} Options
 */

const RESULT_ERROR_BYTES_MAX = 500; // the broker keeps no more

export class Subscription {
  /** @type {Lane[]} */
  waiting = [];
  running = 0; // handlers, with the abandoned ones
  abandoned = 0;
  leases = 0;
  popping = false; // a pop in flight names it
  activeAt = performance.now();
  #missing = false;
  #lostResult = false;

  /**
   * @param {Options} options
   * @param {number} [poolConcurrency]
   * @param {number} [rank] Its place in the list of priorities. Lower ones go first.
   */
  constructor(options, poolConcurrency, rank = 0) {
    this.options = options;
    this.rank = rank;
    this.group = options.group ?? DEFAULT_GROUP;
    this.cap = Math.min(options.concurrency ?? poolConcurrency ?? 1, poolConcurrency ?? Infinity);
    this.size = new PopSize(this.cap);
    this.tickMs = Math.min(options.leaseMs / 20, PREFETCH_WAIT_MAX_MS / 4);
    this.checkOrderAt = this.cap === 1 || options.order ? Infinity : 0;
  }

  /** Its handlers that no job occupies or waits for. It is negative while jobs are prefetched. */
  get free() {
    return this.cap - this.running - this.waiting.length;
  }

  /**
   * @param {string} message
   * @param {"warn" | "error"} level
   */
  warn(message, level = "warn") {
    this.options.log(level, `queue ${JSON.stringify(this.options.queue)}: ${message}`);
  }

  /** @param {boolean} missing */
  noteMissing(missing) {
    const { queue, log } = this.options;
    if (missing && !this.#missing)
      log(
        "warn",
        `queue ${JSON.stringify(queue)} does not exist; waiting for it. Check the name, or create it with queen.declare`,
      );
    this.#missing = missing;
  }

  /**
   * Makes the ack of a completed job say why it has no result.
   * @param {Ack} ack
   * @param {string} why
   */
  dropResult(ack, why) {
    ack.result = undefined;
    ack.error = Buffer.from(why).toString("utf8", 0, RESULT_ERROR_BYTES_MAX);
    if (!this.#lostResult)
      this.warn(`a job is completed without its handler's return value, which is logged only once: ${why}`);
    this.#lostResult = true;
  }
}
