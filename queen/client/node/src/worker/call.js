// One run of a handler: its interruptions, and the ack that follows from how it ends.

import { types } from "node:util";
import { around } from "../hooks.js";
import { Job } from "../job.js";
import { refuseUnknown } from "../message.js";
import { Failure, LeaseLost, Outcome, reason, Shutdown } from "../outcomes.js";
import { resultText } from "../result.js";

/** @import { Connection } from "../../index.js" */
/** @import { Ack, Message } from "../wire.js" */
/** @import { Subscription } from "./subscription.js" */

const CANCEL_TIMEOUT_MS = 30_000;
const STOP_CANCEL_TIMEOUT_MS = 2000;
export const UNCOMMITTED = "complete was called, but its transaction did not commit";

export class Call {
  /** Its ack was decided while the handler still ran. */
  abandoned = false;
  /** @type {Outcome | undefined} The reason for its interruption. */
  #cause;
  /** The handler has called complete, so only the commit of that transaction completes the job. */
  #completing = false;
  /** @type {AbortController | undefined} Set once the handler has asked for its signal, so that it may return early. */
  #controller;
  /** @type {NodeJS.Timeout[]} */
  #timers = [];
  #subscription;
  #message;
  #ended;

  /**
   * @param {Subscription} subscription
   * @param {Message} message
   * @param {(ack: Ack, outcome: Outcome | undefined) => void} ended Is called once, when the handler returns or is abandoned.
   */
  constructor(subscription, message, ended) {
    this.#subscription = subscription;
    this.#message = message;
    this.#ended = ended;
  }

  get signal() {
    this.#controller ??= new AbortController();
    if (this.#cause) this.#controller.abort(this.#cause);
    return this.#controller.signal;
  }

  /**
   * @param {Connection} connection
   * @param {{ result?: unknown }} options
   */
  async complete(connection, { result, ...rest } = {}) {
    const { completeIn, encode } = this.#subscription.options;
    this.#completing = true;
    refuseUnknown(rest);
    await completeIn(connection, this.#message, resultText(result, encode));
  }

  /** Resolves when the handler has returned, even if it was abandoned. */
  async run() {
    const { handler, jobHook, timeoutMs } = this.#subscription.options;
    const job = new Job(this.#message, this);
    if (timeoutMs !== undefined)
      this.#after(timeoutMs, () => this.interrupt(new Outcome(`the handler exceeded its timeout of ${timeoutMs} ms`)));
    let value, outcome;
    try {
      value = await (jobHook ? around("jobHook", jobHook, job, () => handler(job)) : handler(job));
      if (types.isGeneratorObject(value)) throw new TypeError("the handler is a generator, so its body has not run");
      outcome = this.#controller || this.#cause?.status === "failed" ? this.#cause : undefined;
    } catch (error) {
      outcome = error instanceof Outcome ? error : (this.#cause ?? new Failure(error));
    }
    if (!this.abandoned) this.#end(outcome, value);
  }

  /** @param {Outcome} cause */
  interrupt(cause) {
    if (this.#cause) return;
    const { cancelTimeoutMs = CANCEL_TIMEOUT_MS } = this.#subscription.options;
    this.#cause = cause;
    this.#abandonAfter(cancelTimeoutMs);
    this.#controller?.abort(cause);
  }

  /** Interrupts the handler after the shutdown timeout. */
  stop() {
    const { shutdownTimeoutMs, cancelTimeoutMs } = this.#subscription.options;
    this.#after(shutdownTimeoutMs, () => {
      this.interrupt(new Shutdown());
      // The job keeps the outcome of its interruption, so that a deployment makes no dead letter.
      if (cancelTimeoutMs === undefined) this.#abandonAfter(STOP_CANCEL_TIMEOUT_MS, this.#cause);
    });
  }

  /** Skips what is left of the shutdown timeout, and most of the cancel timeout. */
  hurry() {
    this.interrupt(new Shutdown());
    this.#abandonAfter(STOP_CANCEL_TIMEOUT_MS);
  }

  /**
   * @param {number} ms
   * @param {Outcome} [outcome] By default the job fails, unless its lease is lost.
   */
  #abandonAfter(ms, outcome) {
    this.#after(ms, () => {
      const cause = this.#cause;
      const stuck = new Outcome(`the handler did not return within ${ms} ms of its interruption: ${cause?.message}`);
      this.abandoned = true;
      this.#end(outcome ?? (cause instanceof LeaseLost ? cause : stuck), undefined);
    });
  }

  /**
   * @param {number} ms
   * @param {() => void} action
   */
  #after(ms, action) {
    this.#timers.push(setTimeout(action, ms));
  }

  /**
   * @param {Outcome | undefined} outcome
   * @param {unknown} value that the handler has returned
   */
  #end(outcome, value) {
    for (const timer of this.#timers) clearTimeout(timer);
    /** @type {Ack} */
    const ack = { status: outcome?.status ?? "completed", delayMs: outcome?.delayMs };
    if (outcome && (ack.status === "failed" || ack.status === "dlq")) ack.error = reason(outcome);
    else if (ack.status === "completed" && this.#completing) ack.receipt = true;
    else if (!outcome) {
      try {
        ack.result = resultText(value, this.#subscription.options.encode);
      } catch (error) {
        this.#subscription.dropResult(ack, /** @type {TypeError} */ (error).message);
      }
    }
    this.#ended(ack, outcome);
  }
}
