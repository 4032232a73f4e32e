// The errors that choose a job's outcome.

import { inspect } from "node:util";
import { delay } from "./message.js";

/** @import { Status } from "./wire.js" */

// The broker's limits for an ack. It would refuse a whole batch for one longer delay.
const DELAY_MS_MAX = 90 * 24 * 3600 * 1000;
const REASON_BYTES_MAX = 4096;

export class Outcome extends Error {
  name = this.constructor.name;
  /** @type {Status} */
  status = "failed";
  /** @type {number | undefined} */
  delayMs;
}

export class DeadLetter extends Outcome {
  status = /** @type {const} */ ("dlq");
}

export class RetryAfter extends Outcome {
  /**
   * @param {number} delayMs
   * @param {ErrorOptions} [options]
   */
  constructor(delayMs, message = `retry after ${delayMs} ms`, options = undefined) {
    super(message, options);
    this.delayMs = Math.min(delay(delayMs), DELAY_MS_MAX);
  }
}

export class Snooze extends Outcome {
  /** @type {Status} */
  status = "retry";

  /** @param {number} delayMs */
  constructor(delayMs) {
    super(`run again after ${delayMs} ms`);
    // Without a delay the job would stay first in its partition, and could shut out all others.
    this.delayMs = Math.min(Math.max(delay(delayMs), 1), DELAY_MS_MAX);
  }
}

export class Postpone extends Snooze {
  status = /** @type {const} */ ("postpone");
}

export class LeaseLost extends Outcome {
  status = /** @type {const} */ ("retry");
}

export class AlreadyCompleted extends Outcome {
  status = /** @type {const} */ ("completed");
}

export class InProgress extends Outcome {
  status = /** @type {const} */ ("postpone");
  delayMs = 1000;
}

/** The delivery does not count. Otherwise a deployment could make a job a dead letter. */
export class Shutdown extends Outcome {
  status = /** @type {const} */ ("postpone");

  constructor() {
    super("the worker is shutting down");
  }
}

/** Whatever else a handler has thrown. */
export class Failure extends Outcome {
  /** @param {unknown} cause */
  constructor(cause) {
    super("", { cause });
  }
}

/**
 * Returns the error text of an ack.
 * @param {Outcome} outcome
 */
export function reason(outcome) {
  const parts = [outcome.message];
  try {
    if ("cause" in outcome) parts.push(typeof outcome.cause === "string" ? outcome.cause : inspect(outcome.cause));
  } catch {
    parts.push("an error that cannot be shown"); // inspect runs the application's code
  }
  const bytes = Buffer.from(parts.filter(Boolean).join("\n\n") || outcome.name);
  return bytes.toString("utf8", 0, REASON_BYTES_MAX - 2); // a character that is cut becomes 3 bytes
}
