// Repeats an application's requests until their outcome is known or the time is up.

import { setTimeout as sleep } from "node:timers/promises";
import { BrokerError, mayHaveApplied, OutcomeUnknown, QueenError } from "./errors.js";
import { stringify } from "./json.js";

/** @import { Brokers } from "./brokers.js" */
/** @import { Log } from "./worker/subscription.js" */

export class Requests {
  /**
   * @param {Brokers} brokers
   * @param {{ timeoutMs: number, retryForMs: number, log: Log }} settings
   */
  constructor(brokers, { timeoutMs, retryForMs, log }) {
    this.brokers = brokers;
    this.timeoutMs = timeoutMs;
    this.retryForMs = retryForMs;
    this.log = log;
  }

  /** Returns a function that waits before the next attempt of a request, and reports whether there is one. */
  retries(forMs = this.retryForMs) {
    const deadline = performance.now() + forMs;
    let failures = 0;
    return async (/** @type {QueenError} */ error) => {
      const left = deadline - performance.now();
      if (left <= 0 || !this.brokers.retriable(error)) return false;
      if (Number.isInteger(Math.log2(++failures)))
        this.log("warn", `request failed; retrying for ${Math.round(left / 1000)} s: ${error.message}`);
      await sleep(Math.min(this.brokers.pauseMs(failures, error), left));
      return true;
    };
  }

  /**
   * A request without a body is a GET.
   * @template T
   * @param {string} path
   * @param {unknown} [body]
   * @param {{ id?: string, harmless?: boolean }} options
   * @returns {Promise<T>}
   */
  async call(path, body, { id, harmless } = {}) {
    const wait = this.retries();
    for (let unknown = false; ; ) {
      /** @type {T | QueenError} */
      const response = await this.brokers.send(path, stringify(body), this.timeoutMs);
      if (!(response instanceof QueenError)) return response;
      unknown ||= body !== undefined && mayHaveApplied(response);
      if (await wait(response)) continue;
      throw unknown && !(harmless && response instanceof BrokerError)
        ? new OutcomeUnknown("the request may have taken effect", id, response)
        : response;
    }
  }
}
