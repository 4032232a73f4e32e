// The client.

import { Brokers } from "./brokers.js";
import { JobControl } from "./job-control.js";
import { idText, number, refuseUnknown } from "./message.js";
import { Producer } from "./producer.js";
import { Requests } from "./requests.js";
import { sender } from "./sender.js";
import { clientSettings, concurrencySetting, selectWorkers, workerSettings } from "./settings.js";
import { stopOnAbort, stopOnSignals } from "./signals.js";
import { completeIn, sqlStore } from "./sql.js";
import { Pool } from "./worker/pool.js";
import { QUEUES_MAX } from "./worker/pops.js";

/** @import * as api from "../index.js" */
/** @import { Store } from "./sender.js" */
/** @import { Options } from "./worker/subscription.js" */

/**
 * @typedef {object} Backend All that a client does outside its process. A test's capture replaces it.
 * @property {Store<api.Pushed | api.Delayed, api.Timer> & Pick<Producer, "declare">} producer
 * @property {Pick<JobControl, "job" | "cancel" | "retry">} control
 * @property {(connection: api.Connection) => Store<string, void>} storeIn
 * @property {() => Brokers} brokersOfRun
 */

/** @typedef {{ workers: Options[], running: boolean, captured?: Backend }} State */

/** @type {WeakMap<object, State>} For queen-client/testing. */
export const states = new WeakMap();

export class Queen {
  #settings;
  #remote;
  /** @type {State} */
  #state = { workers: [], running: false };

  /** @param {api.QueenOptions} options */
  constructor(options = {}) {
    const settings = clientSettings(options);
    const requests = new Requests(new Brokers(settings.cluster), settings);
    const producer = new Producer(requests);
    this.#remote = /** @type {Backend} */ ({
      producer,
      control: new JobControl(producer, requests, new Requests(new Brokers(settings.cluster, Infinity), settings)),
      storeIn: (connection) => sqlStore(connection, settings.schema),
      brokersOfRun: () => new Brokers(settings.cluster),
    });
    this.#settings = settings;
    states.set(this, this.#state);
  }

  get #backend() {
    return this.#state.captured ?? this.#remote;
  }

  get #sender() {
    return sender(this.#backend.producer, this.#settings);
  }

  /** @type {api.Queen["declare"]} */
  declare(queue, options = {}) {
    return this.#backend.producer.declare(queue, options);
  }

  /**
   * @param {string} queue
   * @param {unknown} payload
   * @param {api.PushOptions & api.Delay} [options]
   */
  push(queue, payload, options) {
    return this.#sender.push(queue, payload, options);
  }

  /** @param {Iterable<api.Message & api.Delay>} messages */
  pushMany(messages) {
    return this.#sender.pushMany(messages);
  }

  /** @type {api.Queen["schedule"]} */
  schedule(queue, name, payload, options) {
    return this.#sender.schedule(queue, name, payload, options);
  }

  /** @type {api.Queen["cancelTimer"]} */
  cancelTimer(queue, name) {
    return this.#sender.cancelTimer(queue, name);
  }

  /** @type {api.Queen["using"]} */
  using(connection) {
    return sender(this.#backend.storeIn(connection), this.#settings);
  }

  /**
   * @param {string} queue
   * @param {api.Id} id
   * @param {api.JobOptions & { waitMs?: number }} options
   */
  async job(queue, id, { waitMs = 0, ...options } = {}) {
    return this.#backend.control.job(jobRef(queue, id, options), number("waitMs", waitMs, 0, Infinity));
  }

  /** @type {api.Queen["cancel"]} */
  async cancel(queue, id, options = {}) {
    return this.#backend.control.cancel(jobRef(queue, id, options));
  }

  /** @type {api.Queen["retry"]} */
  async retry(queue, id, options = {}) {
    return this.#backend.control.retry(jobRef(queue, id, options));
  }

  /**
   * @param {string} queue
   * @param {api.WorkerOptions | api.Handler} options
   * @param {api.Handler} [handler]
   */
  worker(queue, options, handler) {
    if (typeof options === "function" && handler === undefined) [options, handler] = [{}, options];
    if (typeof queue !== "string" || !queue || typeof options !== "object" || typeof handler !== "function") {
      throw new TypeError('pass a queue, options and a handler, as in queen.worker("mail", { concurrency: 8 }, send)');
    }
    const own = workerSettings(options);
    const { workers, running } = this.#state;
    if (running) throw new Error("the workers are running; register every handler before run");
    if (workers.some((other) => other.queue === queue && other.group === own.group))
      throw new Error(
        `queue ${JSON.stringify(queue)} already has a handler; give this one a queue or a group of its own`,
      );
    const { schema, log, encode, jobHook } = this.#settings;
    workers.push({ ...own, queue, handler, log, encode, jobHook, completeIn: completeIn.bind(null, schema) });
    return this;
  }

  /** @param {api.RunOptions} options */
  async run({ queues, concurrency, signal, ...rest } = {}) {
    refuseUnknown(rest);
    const state = this.#state;
    const { log, timeoutMs } = this.#settings;
    if (state.running) throw new Error("the workers are running");
    const workers = selectWorkers(state.workers, queues);
    if (workers.length > QUEUES_MAX)
      throw new RangeError(
        `a run has at most ${QUEUES_MAX} handlers; divide these ${workers.length} among processes with the option queues`,
      );
    const pool = new Pool(workers, this.#backend.brokersOfRun(), {
      concurrency: concurrencySetting(concurrency),
      prioritized: queues !== undefined,
      requestTimeoutMs: timeoutMs,
      log,
    });
    const release = signal ? stopOnAbort(signal, () => pool.stop()) : stopOnSignals((hurry) => pool.stop(hurry), log);
    state.running = true;
    try {
      await pool.run();
    } finally {
      state.running = false;
      release();
    }
  }
}

/**
 * @param {string} queue
 * @param {api.Id} id
 * @param {api.JobOptions} options
 */
function jobRef(queue, id, { group, partition, ...rest }) {
  refuseUnknown(rest);
  if (typeof queue !== "string" || !queue || id === "")
    throw new TypeError('pass a queue and an id, as in queen.job("mail", "welcome-7")');
  return { queue, id: idText(id), group, partition: partition == null ? undefined : idText(partition) };
}
