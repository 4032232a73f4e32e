// Checks the options of a client, a handler and a run, and fills in their defaults.

import { readFileSync } from "node:fs";
import { inspect } from "node:util";
import { parseUrl } from "./brokers.js";
import { DEFAULT_GROUP, number, refuseUnknown } from "./message.js";

/** @import * as api from "../index.js" */
/** @import { Log, Options } from "./worker/subscription.js" */

/** @param {api.QueenOptions} options */
export function clientSettings(options) {
  if (typeof options !== "object" || Array.isArray(options))
    throw new TypeError("pass options, as in new Queen({ urls })");
  /** @type {api.QueenOptions} */
  const defaults = options.urls === undefined ? environment(options) : {};
  const { urls = defaults.urls ?? [], login = defaults.login, tls = defaults.tls, token, ...others } = options;
  const { schema = "queen", timeoutMs = 60_000, retryForMs = 120_000, logger = console, ...functions } = others;
  const { encode, jobHook, pushHook, ...rest } = functions;
  refuseUnknown(rest);
  for (const [name, value] of Object.entries(functions))
    if (value !== undefined && typeof value !== "function")
      throw new TypeError(`${name} is ${inspect(value)}, must be a function`);
  if (!/^[\p{L}\p{N}_][\p{L}\p{N}_$-]*$/u.test(schema))
    throw new RangeError("the brokers allow only letters, digits, _, $ and - in a schema");
  if (!logger?.warn || !logger.error) throw new TypeError("the logger must have the methods warn and error");
  return {
    cluster: { urls: brokerUrls(urls, Boolean(tls)), login, token, tls },
    timeoutMs: number("timeoutMs", timeoutMs, 1),
    retryForMs: number("retryForMs", retryForMs),
    /** @type {Log} */
    log: (level, message) => logger[level](`queen: ${message}`),
    schema,
    encode,
    jobHook,
    pushHook,
  };
}

/** @param {api.WorkerOptions} options */
export function workerSettings(options) {
  const { concurrency, group, order, leaseMs = 30_000, timeoutMs, idleTimeoutMs, ...others } = options;
  const { shutdownTimeoutMs = 30_000, cancelTimeoutMs, ...rest } = others;
  refuseUnknown(rest);
  return {
    group: group && group !== DEFAULT_GROUP ? String(group) : undefined,
    order,
    concurrency: concurrencySetting(concurrency),
    leaseMs: Math.ceil(number("leaseMs", leaseMs, 1000, 12 * 3600_000) / 1000) * 1000,
    timeoutMs: timeoutMs === undefined ? undefined : number("timeoutMs", timeoutMs, 1),
    idleTimeoutMs: idleTimeoutMs === undefined ? undefined : number("idleTimeoutMs", idleTimeoutMs),
    shutdownTimeoutMs: number("shutdownTimeoutMs", shutdownTimeoutMs),
    cancelTimeoutMs: cancelTimeoutMs === undefined ? undefined : number("cancelTimeoutMs", cancelTimeoutMs),
  };
}

/** @param {number | undefined} concurrency */
export function concurrencySetting(concurrency) {
  return concurrency === undefined ? undefined : Math.floor(number("concurrency", concurrency, 1, 10_000));
}

/**
 * Returns the handlers of the listed queues, in that order.
 * @param {Options[]} workers
 * @param {readonly string[] | undefined} queues
 */
export function selectWorkers(workers, queues) {
  if (workers.length === 0) throw new Error("register a handler with queen.worker first");
  if (queues === undefined) return workers;
  if (!Array.isArray(queues) || queues.length === 0)
    throw new TypeError(`queues is ${inspect(queues)}; list at least one name, as in { queues: ["mail"] }`);
  return queues.flatMap((queue, n) => {
    if (queues.indexOf(queue) < n) throw new TypeError(`queues lists ${inspect(queue)} twice`);
    const selected = workers.filter((worker) => worker.queue === queue);
    if (selected.length === 0)
      throw new Error(`queue ${inspect(queue)} has no handler; register one with queen.worker first`);
    return selected;
  });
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
