// What a handler sees.

/** @import * as api from "../index.js" */
/** @import { Message } from "./wire.js" */

/** @implements {api.Job} */
export class Job {
  #call;

  /**
   * @param {Message} message
   * @param {Pick<api.Job, "signal" | "complete">} call
   */
  constructor(message, call) {
    this.#call = call;
    this.id = String(textOrBytes(message.transactionId, message.transactionIdBase64));
    this.payload = textOrBytes(message.data, message.dataBase64);
    this.attempt = message.deliveryCount;
    this.lastAttempt = message.lastAttempt === true;
    this.queue = message.queue;
    this.partition = message.partition;
    this.offset = message.offset;
    this.key = textOrBytes(message.key, message.keyBase64);
    this.headers = Object.fromEntries(
      (message.headers ?? []).map((h) => [textOrBytes(h.key, h.keyBase64), textOrBytes(h.value, h.valueBase64)]),
    );
    this.createdAt = new Date(message.createdAt);
    /** @type {api.Job["complete"]} A field, so that a handler can destructure its job. */
    this.complete = (connection, options) => call.complete(connection, options);
  }

  get signal() {
    return this.#call.signal;
  }
}

/**
 * @template T
 * @param {T | undefined} text
 * @param {string | undefined} base64
 */
function textOrBytes(text, base64) {
  return base64 === undefined ? (text ?? null) : Buffer.from(base64, "base64");
}
