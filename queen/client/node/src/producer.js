// Pushes, timers and declarations over HTTP. Each is retried until its outcome is known or the time is up.

import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import {
  BatchError,
  BrokerError,
  itemError,
  itemResults,
  mayHaveApplied,
  OutcomeUnknown,
  QueenError,
} from "./errors.js";
import { stringify } from "./json.js";
import { fields, idText, schedule } from "./message.js";

/** @import { Id, Message, Pushed, PushOptions, Timer } from "../index.js" */
/** @import { Brokers } from "./brokers.js" */
/** @import { Result } from "./wire.js" */
/** @typedef {{ id: string, json: string, unknown: boolean, result?: Pushed | QueenError }} Item */

// A batch is smaller than a segment of the log. So the broker stores all its valid messages for a partition or none,
// and a retry cannot reorder them.
const BATCH_MESSAGES_MAX = 1000;
const BATCH_BYTES_MAX = 512 << 10;

export class Producer {
  #brokers;
  #options;

  /**
   * @param {Brokers} brokers
   * @param {{ timeoutMs: number, retryForMs: number, warn: (message: string) => void }} options
   */
  constructor(brokers, options) {
    this.#brokers = brokers;
    this.#options = options;
  }

  /**
   * @param {string} queue
   * @param {Record<string, unknown>} options
   */
  async declare(queue, options = {}) {
    /** @type {{ created?: boolean, warning?: string }} */
    let response;
    try {
      response = await this.#call("configure", { queue, mode: "declare", preset: "jobs", options }, { harmless: true });
    } catch (error) {
      const exists = () => this.#call(`resources/queues/${encodeURIComponent(queue)}`, undefined).catch(() => false);
      if (
        !(
          error instanceof BrokerError &&
          (error.code === "queue_exists" || (error.code === "forbidden" && (await exists())))
        )
      )
        throw error;
      response = error.body;
    }
    if (response.warning) this.#options.warn(response.warning);
    return response.created === true;
  }

  /**
   * @param {string} queue
   * @param {unknown} payload
   * @param {PushOptions} options
   */
  async push(queue, payload, options = {}) {
    const [result] = await this.#push([item(queue, payload, options)]);
    if (result instanceof QueenError) throw result;
    return result;
  }

  /** @param {Iterable<Message>} messages */
  async pushMany(messages) {
    const results = await this.#push(
      Array.from(messages, ({ queue, payload, ...options }) => item(queue, payload, options)),
    );
    if (results.some((result) => result instanceof QueenError)) throw new BatchError(results);
    return /** @type {Pushed[]} */ (results);
  }

  /**
   * @param {string} queue
   * @param {Id} name
   * @param {unknown} value
   * @param {import("./message.js").TimerOptions} options
   */
  async schedule(queue, name, value, options) {
    const { when, repeats, rest } = schedule(options);
    // A timer may fire between two attempts, so it needs an id.
    const { id = repeats ? undefined : randomUUID(), payload, key, ...text } = fields(queue, value, rest);
    const operation = {
      op: "schedule",
      timerKey: idText(name),
      txn: id,
      payload: payload.toString("base64"),
      keyBase64: key?.toString("base64"),
    };
    /** @type {{ results: { status: Timer["status"], deliverAt: string, warning?: string }[] }} */
    const { results } = await this.#call("timers", [{ ...operation, ...text, ...when }], { id });
    if (results[0].warning === "duplicate") {
      this.#options.warn(
        `timer ${JSON.stringify(operation.timerKey)} will store nothing while the id ${JSON.stringify(id)} is a duplicate`,
      );
    }
    return { status: results[0].status, dueAt: new Date(results[0].deliverAt) };
  }

  /**
   * @param {string} queue
   * @param {Id} name
   */
  async cancelTimer(queue, name) {
    /** @type {{ results: Result[] }} */
    const { results } = await this.#call("timers", [{ op: "cancel", queue, timerKey: idText(name) }]);
    return results[0].status === "cancelled";
  }

  /** Returns a function that waits before the next attempt of a request, and reports whether there is one. */
  #retries() {
    const deadline = performance.now() + this.#options.retryForMs;
    let failures = 0;
    return async (/** @type {QueenError} */ error) => {
      const left = deadline - performance.now();
      if (left <= 0 || !this.#brokers.retriable(error)) return false;
      if (Number.isInteger(Math.log2(++failures)))
        this.#options.warn(`request failed; retrying for ${Math.round(left / 1000)} s: ${error.message}`);
      await sleep(Math.min(this.#brokers.pauseMs(failures, error), left));
      return true;
    };
  }

  /**
   * @template T
   * @param {string} path
   * @param {unknown} body
   * @param {{ id?: string, harmless?: boolean }} options
   * @returns {Promise<T>}
   */
  async #call(path, body, { id, harmless } = {}) {
    const wait = this.#retries();
    for (let unknown = false; ; ) {
      /** @type {T | QueenError} */
      const response = await this.#brokers.send(path, stringify(body), this.#options.timeoutMs);
      if (!(response instanceof QueenError)) return response;
      unknown ||= mayHaveApplied(response);
      if (await wait(response)) continue;
      throw unknown && !(harmless && response instanceof BrokerError)
        ? new OutcomeUnknown("the request may have taken effect", id, response)
        : response;
    }
  }

  /**
   * @param {Item[]} items
   * @returns {Promise<(Pushed | QueenError)[]>}
   */
  async #push(items) {
    const pending = [...items];
    let wait = this.#retries();
    let bytesMax = BATCH_BYTES_MAX;
    let lastError = new QueenError("the message was not sent");
    while (pending.length > 0) {
      let count = 1;
      let size = pending[0].json.length;
      while (count < Math.min(pending.length, BATCH_MESSAGES_MAX) && size + pending[count].json.length <= bytesMax)
        size += pending[count++].json.length;
      const batch = pending.slice(0, count);
      await this.#attempt(batch);
      const first = batch[0].result;
      if (count > 1 && first instanceof BrokerError && first.status === 413 && !first.code) {
        bytesMax = size / 2; // a proxy has a lower limit than the broker
        continue;
      }
      const again = batch.filter(({ result }) => result instanceof QueenError && this.#brokers.retriable(result));
      pending.splice(0, count, ...again);
      if (!(again[0]?.result instanceof QueenError)) wait = this.#retries();
      else if (!(await wait((lastError = again[0].result)))) break;
    }
    return items.map(({ id, unknown, result = lastError }) =>
      unknown && result instanceof QueenError
        ? new OutcomeUnknown(`message ${JSON.stringify(id)} may have been stored`, id, result)
        : result,
    );
  }

  /** @param {Item[]} batch */
  async #attempt(batch) {
    /** @type {Result[] | QueenError} */
    const response = await this.#brokers.send(
      "push",
      `{"items":[${batch.map((item) => item.json)}]}`,
      this.#options.timeoutMs,
    );
    const results = itemResults(response, batch.length);
    for (const [n, item] of batch.entries()) {
      if (results instanceof QueenError) item.result = results;
      else {
        const { status, partition = "", offset } = results[n];
        item.result =
          status === "error" || offset == null
            ? itemError(results[n])
            : { id: item.id, partition, offset, duplicate: status === "duplicate" };
      }
      item.unknown ||= item.result instanceof QueenError && mayHaveApplied(item.result);
    }
    // Another broker may be able to store the rest.
    const retriable = batch.find(
      ({ result }) => result instanceof QueenError && this.#brokers.retriable(result),
    )?.result;
    if (retriable instanceof QueenError && response instanceof BrokerError && response.code === "items_failed")
      this.#brokers.failed(retriable);
  }
}

/**
 * Bytes go in base64, so that none can spoil a batch.
 * @param {string} queue
 * @param {unknown} value
 * @param {PushOptions} options
 * @returns {Item}
 */
function item(queue, value, options) {
  const { id = randomUUID(), payload, key, ...text } = fields(queue, value, options);
  return {
    id,
    unknown: false,
    json: JSON.stringify({
      ...text,
      transactionId: id,
      dataBase64: payload.toString("base64"),
      keyBase64: key?.toString("base64"),
    }),
  };
}
