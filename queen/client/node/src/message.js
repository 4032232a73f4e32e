// Checks and encodes the arguments of pushes and timers.

import { createHash } from "node:crypto";
import { inspect } from "node:util";
import { stringify } from "./json.js";

/** @import { Encode, Id, OutgoingMessage, PushOptions } from "../index.js" */
/** @typedef {PushOptions & { delayMs?: number, at?: Date, everyMs?: number, cron?: string, timeZone?: string }} TimerOptions */
/** @typedef {ReturnType<typeof encodeMessage>} Encoded */
/** @typedef {ReturnType<typeof schedule>["when"]} When */

export const DEFAULT_GROUP = "__QUEUE_MODE__";

const BULLMQ_OPTIONS = new Map([
  ["delay", "use delayMs"],
  ["jobId", "use id"],
  ["priority", "use a queue for each priority, and list them in order in run({ queues })"],
]);

/**
 * Refuses the options that remain after the known ones are taken. A typo in `id` would disable deduplication.
 * @param {object} rest
 * @param {Map<string, string>} [fixes] By the option's name.
 */
export function refuseUnknown(rest, fixes) {
  const [name] = Object.keys(rest);
  if (name !== undefined)
    throw new TypeError(`unknown option ${inspect(name)}; ${fixes?.get(name) ?? "see the types of queen-client"}`);
}

/**
 * @param {string} name
 * @param {unknown} value
 */
export function number(name, value, least = 0, most = 2 ** 31 - 1) {
  if (typeof value === "number" && value >= least && value <= most) return value;
  throw new RangeError(`${name} is ${inspect(value)}, must be a number from ${least} to ${most}`);
}

/**
 * Returns a delay in whole milliseconds. A past time is now.
 * @param {unknown} ms
 */
export function delay(ms) {
  if (typeof ms !== "number" || !Number.isFinite(ms))
    throw new TypeError(`a delay must be a number of milliseconds, not ${inspect(ms)}`);
  return Math.ceil(Math.max(ms, 0));
}

/** @param {Id} id */
export function idText(id) {
  // Any other value, such as an object or NaN, would give different jobs the same id.
  if (typeof id === "string" || typeof id === "bigint" || Number.isSafeInteger(id)) return String(id);
  throw new TypeError(
    `an id, a key, a partition or a timer's name must be a string, a safe integer or a bigint, not ${inspect(id)}`,
  );
}

/**
 * Checks a message, and returns it as the push hook gets it.
 * @param {string} queue
 * @param {unknown} payload
 * @param {PushOptions} options
 * @returns {OutgoingMessage}
 */
export function outgoing(queue, payload, { id, key, partition, headers, ...rest }) {
  refuseUnknown(rest, BULLMQ_OPTIONS);
  if (typeof queue !== "string") throw new TypeError(`the queue is ${inspect(queue)}, must be a name`);
  if (headers != null && (typeof headers !== "object" || Symbol.iterator in headers || losesItsContent(headers)))
    throw new TypeError(`the headers are ${Object.prototype.toString.call(headers)}; pass a plain object`);
  return {
    queue,
    payload,
    id: id == null ? undefined : idText(id),
    key: key == null ? undefined : key instanceof Uint8Array ? key : idText(key),
    partition: partition == null ? undefined : idText(partition),
    headers: { ...headers },
  };
}

/**
 * Returns a message's fields as text and bytes, which are the same for HTTP and SQL.
 * @param {OutgoingMessage} message
 * @param {Encode | undefined} encode
 */
export function encodeMessage({ queue, payload, id, key, partition, headers, delayMs }, encode) {
  const value = payload instanceof Uint8Array ? payload : stringify(payload, encode);
  if (value === undefined) throw new TypeError(`the payload is ${typeof payload}; pass a JSON value, such as {}`);
  if (value === "{}" && losesItsContent(payload))
    throw new TypeError(`the payload is ${payload}; pass a JSON value or a Uint8Array`);
  const entries = Object.entries(headers).filter(([, value]) => value !== undefined);
  return {
    queue,
    payload: Buffer.from(value),
    id,
    key: key === undefined ? undefined : Buffer.from(key),
    partition,
    headers: entries.length > 0 ? Object.fromEntries(entries.map(header)) : undefined,
    delayMs,
  };
}

/**
 * @param {[string, unknown]} entry
 * @returns {[string, string | null]}
 */
function header([name, value]) {
  if (value === null) return [name, null];
  if (["string", "number", "bigint", "boolean"].includes(typeof value)) return [name, String(value)];
  throw new TypeError(`the header ${inspect(name)} is ${inspect(value)}; pass a string, a number, a boolean or null`);
}

/**
 * Returns how the names of an id's delayed jobs begin. The prefix tells the broker to keep the first push.
 * @param {string} id
 */
export function delayTimers(id) {
  return `queen-job:${inName(id)}/`;
}

/**
 * Returns the name of a delayed job's timer, as the Python package does. The same id in another partition is another job.
 * @param {string} id
 * @param {string | undefined} partition
 */
export function delayTimer(id, partition) {
  return delayTimers(id) + inName(partition || "Default");
}

/**
 * A timer's name has up to 1,024 bytes, and no control characters.
 * @param {string} text
 */
function inName(text) {
  return /^(?:(?![#/])[ -~]){1,500}$/.test(text) ? text : `#${createHash("sha256").update(text).digest("hex")}`;
}

/**
 * Reports whether JSON would turn a value into {}, as it does a Map, an ArrayBuffer or a promise that lacks its await.
 * @param {unknown} value
 */
function losesItsContent(value) {
  const opaque = value instanceof Object && Symbol.toStringTag in value && !(value instanceof Uint8Array);
  return opaque && stringify(value) === "{}";
}

/**
 * Separates a timer's schedule from its message.
 * @param {TimerOptions} options
 */
export function schedule({ delayMs, at, everyMs, cron, timeZone, ...rest } = {}) {
  if ([delayMs, at, everyMs, cron].filter((value) => value !== undefined).length !== 1) {
    throw new TypeError("pass exactly one of delayMs, at, everyMs and cron");
  }
  if (at !== undefined && !(at instanceof Date)) throw new TypeError(`at is ${inspect(at)}, must be a Date`);
  const every = everyMs === undefined ? undefined : `${delay(everyMs)}ms`;
  const when = {
    delayMs: delayMs === undefined ? undefined : delay(delayMs),
    deliverAt: at?.toISOString(),
    every,
    cron,
    timeZone,
  };
  return { when, repeats: every !== undefined || cron !== undefined, rest };
}
