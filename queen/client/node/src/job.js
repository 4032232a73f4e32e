// What a handler sees: the job, and the errors that choose its outcome.

import { inspect, types } from "node:util";
import { delay } from "./message.js";

/** @import * as api from "../index.js" */
/** @import { Message, Status } from "./wire.js" */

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
}

/** @type {Record<string, typeof Outcome>} */
const REFUSALS = { QJ001: LeaseLost, QJ002: AlreadyCompleted, QJ003: InProgress };

/** One run of a handler. */
export class Call {
  /** @type {Outcome | undefined} The reason for its interruption. */
  cause;
  /** The handler has called complete, so only the commit of that transaction completes the job. */
  completing = false;
  /** @type {AbortController | undefined} Set once the handler has asked for its signal, so that it may return early. */
  #controller;

  get signal() {
    this.#controller ??= new AbortController();
    if (this.cause) this.#controller.abort(this.cause);
    return this.#controller.signal;
  }

  /** @param {Outcome} cause */
  interrupt(cause) {
    this.cause = cause;
    this.#controller?.abort(cause);
  }

  /**
   * Returns what decides the ack, or undefined to complete the job.
   * @param {api.Handler} handler
   * @param {Job} job
   * @returns {Promise<Outcome | undefined>}
   */
  async run(handler, job) {
    try {
      if (types.isGeneratorObject(await handler(job)))
        throw new TypeError("the handler is a generator, so its body has not run");
    } catch (error) {
      if (error instanceof Outcome) return error;
      return this.cause ?? new Failure(error);
    }
    return this.#controller || this.cause?.status === "failed" ? this.cause : undefined;
  }
}

/** Whatever else a handler has thrown. */
class Failure extends Outcome {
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

/** @implements {api.Job} */
export class Job {
  #message;
  #call;
  #schema;

  /**
   * @param {Message} message
   * @param {Call} call
   * @param {string} schema
   */
  constructor(message, call, schema) {
    this.#message = message;
    this.#call = call;
    this.#schema = schema;
    this.id = String(textOrBytes(message.transactionId, message.transactionIdBase64));
    this.payload = textOrBytes(message.data, message.dataBase64);
    this.attempt = message.deliveryCount;
    this.queue = message.queue;
    this.partition = message.partition;
    this.offset = message.offset;
    this.key = textOrBytes(message.key, message.keyBase64);
    this.headers = Object.fromEntries(
      (message.headers ?? []).map((h) => [textOrBytes(h.key, h.keyBase64), textOrBytes(h.value, h.valueBase64)]),
    );
    this.createdAt = new Date(message.createdAt);
  }

  get signal() {
    return this.#call.signal;
  }

  /**
   * A field, so that a handler can destructure its job.
   * @param {api.Connection} connection
   */
  complete = async (connection) => {
    const { leaseId, partitionId, offset } = this.#message;
    this.#call.completing = true;
    try {
      // SAVEPOINT fails outside a transaction, where the job would be completed apart from its effect. One query holds both
      // statements, so that a COMMIT or ROLLBACK cannot come between them if the handler omits await. It can have no parameters.
      const args = `'${leaseId.replace(/[^\w-]/g, "")}'::text, ${BigInt(partitionId)}::bigint, ${BigInt(offset)}::bigint`;
      await connection.query(`SAVEPOINT queen_complete; SELECT "${this.#schema}".complete(${args})`, []);
    } catch (cause) {
      const { code = "", message } = /** @type {NodeJS.ErrnoException} */ (cause);
      if (code === "25P01")
        throw new Error("complete needs an open transaction; pass the client that has run BEGIN, and not its pool", {
          cause,
        });
      throw Object.hasOwn(REFUSALS, code) ? new REFUSALS[code](message, { cause }) : cause;
    }
  };
}

/**
 * @template T
 * @param {T | undefined} text
 * @param {string | undefined} base64
 */
function textOrBytes(text, base64) {
  return base64 === undefined ? (text ?? null) : Buffer.from(base64, "base64");
}
