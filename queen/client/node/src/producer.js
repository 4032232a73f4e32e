// Pushes, timers and declarations over HTTP.

import { BrokerError, itemError, itemResults, mayHaveApplied, OutcomeUnknown, QueenError } from "./errors.js";
import { delayTimer } from "./message.js";

/** @import { Delayed, Pushed, Timer } from "../index.js" */
/** @import { Encoded, When } from "./message.js" */
/** @import { Requests } from "./requests.js" */
/** @import { Identified } from "./sender.js" */
/** @import { Result, TimerResult } from "./wire.js" */
/** @typedef {{ id: string, json: string, delayed: boolean, unknown: boolean, result?: Pushed | Delayed | QueenError }} Item */

// A batch is smaller than a segment of the log. So the broker stores all its valid messages for a partition or none,
// and a retry cannot reorder them.
const BATCH_MESSAGES_MAX = 1000;
const BATCH_BYTES_MAX = 512 << 10;
const BATCH_TIMERS_MAX = 256;

export class Producer {
  transactional = false;
  #requests;

  /** @param {Requests} requests */
  constructor(requests) {
    this.#requests = requests;
  }

  /**
   * @param {string} queue
   * @param {Record<string, unknown>} options
   */
  async declare(queue, options) {
    const requests = this.#requests;
    /** @type {{ created?: boolean, warning?: string }} */
    let response;
    try {
      response = await requests.call(
        "configure",
        { queue, mode: "declare", preset: "jobs", options },
        { harmless: true },
      );
    } catch (error) {
      if (!(error instanceof BrokerError && error.code === "queue_exists")) throw error;
      response = error.body;
    }
    if (response.warning) requests.log("warn", response.warning);
    return response.created === true;
  }

  /**
   * @param {Identified[]} messages
   * @returns {Promise<(Pushed | Delayed | QueenError)[]>}
   */
  async push(messages) {
    const items = messages.map(item);
    const lastError =
      (await this.#send(
        items.filter(({ delayed }) => !delayed),
        BATCH_MESSAGES_MAX,
      )) ??
      (await this.#send(
        items.filter(({ delayed }) => delayed),
        BATCH_TIMERS_MAX,
      ));
    return items.map(({ id, unknown, result = /** @type {QueenError} */ (lastError) }) =>
      unknown && result instanceof QueenError
        ? new OutcomeUnknown(`message ${JSON.stringify(id)} may have been stored`, id, result)
        : result,
    );
  }

  /**
   * @param {Encoded} message
   * @param {string} name
   * @param {When} when
   * @returns {Promise<Timer>}
   */
  async schedule(message, name, when) {
    const { id } = message;
    /** @type {{ results: TimerResult[] }} */
    const { results } = await this.#requests.call("timers", [{ ...timerOperation(message, name), ...when }], { id });
    if (results[0].warning === "duplicate")
      this.#requests.log(
        "warn",
        `timer ${JSON.stringify(name)} will store nothing while the id ${JSON.stringify(id)} is a duplicate`,
      );
    return { status: results[0].status, dueAt: new Date(results[0].deliverAt) };
  }

  /**
   * @param {string} queue
   * @param {string} name
   */
  async cancelTimer(queue, name) {
    /** @type {{ results: Result[] }} */
    const { results } = await this.#requests.call("timers", [{ op: "cancel", queue, timerKey: name }]);
    return results[0].status === "cancelled";
  }

  /**
   * Gives each item its result. If the time is up before that, it returns the last error.
   * @param {Item[]} pending which are either all delayed or all immediate
   * @param {number} itemsMax
   */
  async #send(pending, itemsMax) {
    const { brokers } = this.#requests;
    let wait = this.#requests.retries();
    let [countMax, bytesMax] = [itemsMax, BATCH_BYTES_MAX];
    while (pending.length > 0) {
      let count = 1;
      let size = pending[0].json.length;
      while (count < Math.min(pending.length, countMax) && size + pending[count].json.length <= bytesMax)
        size += pending[count++].json.length;
      const batch = pending.slice(0, count);
      await (batch[0].delayed ? this.#attemptTimers(batch) : this.#attemptPush(batch));
      for (const item of batch) item.unknown ||= item.result instanceof QueenError && mayHaveApplied(item.result);
      const first = batch[0].result;
      if (count > 1 && first instanceof BrokerError && first.status === 413 && !first.code) {
        bytesMax = size / 2; // a proxy has a lower limit than the broker
        continue;
      }
      if (
        count > 1 &&
        batch[0].delayed &&
        first instanceof BrokerError &&
        !brokers.retriable(first) &&
        first.status !== 401
      ) {
        countMax = count >> 1; // one bad timer fails its whole request, so this searches for it
        continue;
      }
      countMax = Math.min(2 * countMax, itemsMax);
      const again = batch.filter(({ result }) => result instanceof QueenError && brokers.retriable(result));
      pending.splice(0, count, ...again);
      if (!(again[0]?.result instanceof QueenError)) wait = this.#requests.retries();
      else if (!(await wait(again[0].result))) return again[0].result;
    }
    return undefined;
  }

  /** @param {Item[]} batch */
  async #attemptPush(batch) {
    const { brokers, timeoutMs } = this.#requests;
    /** @type {Result[] | QueenError} */
    const response = await brokers.send("push", `{"items":[${batch.map((item) => item.json)}]}`, timeoutMs);
    const results = itemResults(response, batch.length);
    for (const [n, item] of batch.entries()) {
      if (results instanceof QueenError) item.result = results;
      else {
        const { status, partition = "", offset, transaction_id: id } = results[n];
        item.result =
          status === "error" || offset == null
            ? itemError(results[n])
            : { id: id ?? item.id, partition, offset, duplicate: status === "duplicate" };
      }
    }
    // Another broker may be able to store the rest.
    const retriable = batch.find(({ result }) => result instanceof QueenError && brokers.retriable(result))?.result;
    if (retriable instanceof QueenError && response instanceof BrokerError && response.code === "items_failed")
      brokers.failed(retriable);
  }

  /** @param {Item[]} batch */
  async #attemptTimers(batch) {
    const { brokers, timeoutMs } = this.#requests;
    /** @type {{ results: TimerResult[] } | QueenError} */
    const response = await brokers.send("timers", `[${batch.map((item) => item.json)}]`, timeoutMs);
    const results = itemResults(response instanceof QueenError ? response : response?.results, batch.length);
    for (const [n, item] of batch.entries()) {
      if (results instanceof QueenError) item.result = results;
      else {
        const { status, warning } = results[n];
        item.result = {
          id: item.id,
          partition: null,
          offset: null,
          duplicate: status === "unchanged" || warning === "duplicate",
        };
      }
    }
  }
}

/**
 * Bytes go in base64, so that none can spoil a batch.
 * @param {Identified} message
 * @returns {Item}
 */
function item(message) {
  const { queue, id, payload, key, partition, headers, delayMs } = message;
  const delayed = delayMs !== undefined;
  const fields = delayed
    ? timerOperation(message, delayTimer(id, message.partition))
    : {
        queue,
        partition,
        headers,
        transactionId: id,
        dataBase64: payload.toString("base64"),
        keyBase64: key?.toString("base64"),
      };
  return { id, delayed, unknown: false, json: JSON.stringify(fields) };
}

/**
 * @param {Encoded} message
 * @param {string} timerKey
 */
function timerOperation({ id, payload, key, ...text }, timerKey) {
  return {
    op: "schedule",
    timerKey,
    txn: id,
    payload: payload.toString("base64"),
    keyBase64: key?.toString("base64"),
    ...text,
  };
}
