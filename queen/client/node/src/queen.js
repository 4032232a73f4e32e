// The client: its settings, its workers and the process's signals.

import { readFileSync } from "node:fs";
import { Brokers, parseUrl } from "./brokers.js";
import { number, refuseUnknown } from "./message.js";
import { outbox } from "./outbox.js";
import { Producer } from "./producer.js";
import { Worker } from "./worker.js";

/** @import * as api from "../index.js" */
/** @import { Options } from "./worker.js" */

// Each of these would kill the process. SIGUSR1 would not.
const STOP_SIGNALS = ["SIGTERM", "SIGINT", "SIGHUP", "SIGQUIT", "SIGUSR2"];
const EXIT_DELAY_MS = 5000;

/** @implements {api.Queen} */
export class Queen extends Producer {
  /** @type {Options[]} */
  #workers = [];
  #running = false;
  #cluster;
  #shared;

  /** @param {api.QueenOptions} options */
  constructor(options = {}) {
    if (typeof options !== "object" || Array.isArray(options))
      throw new TypeError("pass options, as in new Queen({ urls })");
    /** @type {api.QueenOptions} */
    const defaults = options.urls === undefined ? environment(options) : {};
    const { urls = defaults.urls ?? [], login = defaults.login, tls = defaults.tls, token, ...others } = options;
    const { schema = "queen", timeoutMs = 60_000, retryForMs = 120_000, logger = console, ...rest } = others;
    refuseUnknown(rest);
    if (!/^[\p{L}\p{N}_][\p{L}\p{N}_$-]*$/u.test(schema))
      throw new RangeError("the brokers allow only letters, digits, _, $ and - in a schema");
    if (!logger?.warn || !logger.error) throw new TypeError("the logger must have the methods warn and error");
    const cluster = { urls: brokerUrls(urls, Boolean(tls)), login, token, tls };
    /** @type {Options["log"]} */
    const log = (level, message) => logger[level](`queen: ${message}`);
    super(new Brokers(cluster), {
      timeoutMs: number("timeoutMs", timeoutMs, 1),
      retryForMs: number("retryForMs", retryForMs),
      warn: log.bind(null, "warn"),
    });
    this.#cluster = cluster;
    this.#shared = { schema, log, requestTimeoutMs: timeoutMs };
  }

  /** @param {api.Connection} connection */
  using(connection) {
    return outbox(connection, this.#shared.schema);
  }

  /**
   * @template Payload
   * @param {string} queue
   * @param {api.WorkerOptions | api.Handler<Payload>} options
   * @param {api.Handler<Payload>} [handler]
   */
  worker(queue, options, handler) {
    if (typeof options === "function" && handler === undefined) [options, handler] = [{}, options];
    if (typeof queue !== "string" || !queue || typeof options !== "object" || typeof handler !== "function") {
      throw new TypeError('pass a queue, options and a handler, as in queen.worker("mail", { concurrency: 8 }, send)');
    }
    const { concurrency = 1, group, order, leaseMs = 30_000, timeoutMs, idleTimeoutMs, ...others } = options;
    const { shutdownTimeoutMs = 30_000, cancelTimeoutMs = 30_000, ...rest } = others;
    refuseUnknown(rest);
    if (this.#running) throw new Error("the workers are running; register every handler before run");
    if (this.#workers.some((other) => other.queue === queue && other.group === group)) {
      throw new Error(
        `queue ${JSON.stringify(queue)} already has a handler; give this one a queue or a group of its own`,
      );
    }
    this.#workers.push({
      ...this.#shared,
      queue,
      group,
      order,
      handler: /** @type {api.Handler} */ (handler),
      concurrency: Math.floor(number("concurrency", concurrency, 1, 10_000)),
      leaseMs: Math.ceil(number("leaseMs", leaseMs, 1000, 12 * 3600_000) / 1000) * 1000,
      timeoutMs: timeoutMs === undefined ? undefined : number("timeoutMs", timeoutMs, 1),
      idleTimeoutMs: idleTimeoutMs === undefined ? undefined : number("idleTimeoutMs", idleTimeoutMs),
      shutdownTimeoutMs: number("shutdownTimeoutMs", shutdownTimeoutMs),
      cancelTimeoutMs: number("cancelTimeoutMs", cancelTimeoutMs),
    });
    return this;
  }

  /** @param {{ signal?: AbortSignal }} options */
  async run({ signal, ...rest } = {}) {
    refuseUnknown(rest);
    if (this.#running) throw new Error("the workers are running");
    if (this.#workers.length === 0) throw new Error("register a handler with queen.worker first");
    const stop = (hurry = false) => workers.forEach((worker) => worker.stop(hurry));
    const workers = this.#workers.map((options) => new Worker(options, new Brokers(this.#cluster), stop));
    const release = signal ? stopOnAbort(signal, stop) : stopOnSignals(stop, this.#shared.log);
    this.#running = true;
    const results = await Promise.allSettled(workers.map((worker) => worker.run()));
    this.#running = false;
    release();
    for (const result of results) if (result.status === "rejected") throw result.reason;
  }
}

/**
 * Reads the variables of the queen command.
 * @param {api.QueenOptions} options which take precedence
 * @returns {api.QueenOptions}
 */
function environment({ login, tls }) {
  const { QUEEN_URL, QUEEN_USER: user, QUEEN_PASSWORD = "", QUEEN_PASSWORD_FILE: file, QUEEN_CA } = process.env;
  const password = user && file && !login ? readFileSync(file, "utf8").replace(/[\r\n]+$/, "") : QUEEN_PASSWORD;
  return {
    urls: QUEEN_URL || "http://127.0.0.1:6632",
    login: user ? { user, password } : undefined,
    tls: QUEEN_CA && !tls ? { ca: readFileSync(QUEEN_CA) } : undefined,
  };
}

/**
 * @param {string | readonly string[]} urls
 * @param {boolean} secure
 */
function brokerUrls(urls, secure) {
  const listed = typeof urls === "string" ? urls.split(",") : urls;
  if (listed.length === 0)
    throw new TypeError("urls is empty; list at least one broker, such as http://127.0.0.1:6632");
  return listed.map((text) => {
    const url = parseUrl(text);
    // The URL is not quoted, because it may hold a password.
    if (!url)
      throw new TypeError(
        "a broker's URL must look like http://127.0.0.1:6632, with special characters percent-encoded",
      );
    if (secure) url.protocol = "https:"; // a login must not travel in the clear because of a mistyped scheme
    return url;
  });
}

/**
 * Returns the function to call after the run.
 * @param {AbortSignal} signal
 * @param {() => void} stop
 */
function stopOnAbort(signal, stop) {
  const listener = () => stop();
  if (signal.aborted) stop();
  signal.addEventListener("abort", listener);
  return () => signal.removeEventListener("abort", listener);
}

/**
 * Returns the function to call after the run.
 * @param {(hurry: boolean) => void} stop
 * @param {Options["log"]} log
 */
function stopOnSignals(stop, log) {
  /** @type {number | undefined} */
  let firstAt;
  // An application may use SIGHUP or SIGUSR2 for something else, such as reopening its log.
  const names = STOP_SIGNALS.filter(
    (name) => name === "SIGTERM" || name === "SIGINT" || process.listenerCount(name) === 0,
  );
  const listener = (/** @type {string} */ name) => {
    firstAt ??= performance.now();
    // A terminal and a parent process often deliver the same signal.
    stop(performance.now() - firstAt > 1000 && name !== "SIGHUP");
  };
  for (const name of names) process.on(name, listener);
  // If the log's reader ends, the next write is an uncaught EPIPE.
  const outputs = [process.stdout, process.stderr];
  const ignore = () => {};
  for (const output of outputs) output.on("error", ignore);
  return () => {
    if (firstAt === undefined) for (const output of outputs) output.off("error", ignore);
    for (const name of names) process.off(name, listener);
    if (firstAt === undefined) return;
    // The signal was meant to end the process, which an open connection or an abandoned handler would prevent.
    setTimeout(() => {
      log("warn", "exiting although a connection or a timer is still open; close it after queen.run()");
      process.exit();
    }, EXIT_DELAY_MS).unref();
  };
}
