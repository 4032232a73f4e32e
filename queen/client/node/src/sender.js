// What both kinds of push share: their arguments, their ids and the push hook.

import { createHash, randomUUID } from "node:crypto";
import { BatchError, QueenError } from "./errors.js";
import { aroundPush } from "./hooks.js";
import { delay, encodeMessage, idText, outgoing, schedule } from "./message.js";

/** @import { Encode, Id, Message, OutgoingMessage, PushHook, PushOptions } from "../index.js" */
/** @import { Encoded, TimerOptions, When } from "./message.js" */
/** @typedef {Encoded & { id: string }} Identified */

/**
 * @template Pushed, Scheduled
 * @typedef {object} Store Where messages go: to a broker, into a transaction, or into a test's capture.
 * @property {boolean} transactional
 * @property {(messages: Identified[]) => Promise<(Pushed | QueenError)[]>} push
 * @property {(message: Encoded, name: string, when: When) => Promise<Scheduled>} schedule
 * @property {(queue: string, name: string) => Promise<boolean>} cancelTimer
 */

/**
 * Each method reaches its store before its first await, so that a call without await stays in its transaction.
 * @template Pushed, Scheduled
 * @param {Store<Pushed, Scheduled>} store
 * @param {{ encode?: Encode, pushHook?: PushHook }} settings
 */
export function sender(store, { encode, pushHook }) {
  /** @param {(OutgoingMessage & { id: string })[]} messages */
  const push = (messages) =>
    aroundPush(pushHook, messages, async () =>
      store.push(messages.map((message) => ({ ...encodeMessage(message, encode), id: message.id }))),
    );
  return {
    /**
     * @param {string} queue
     * @param {unknown} payload
     * @param {PushOptions & { delayMs?: number }} options
     */
    async push(queue, payload, options = {}) {
      const [result] = await push([identified(queue, payload, options)]);
      if (result instanceof QueenError) throw result;
      return result;
    },

    /** @param {Iterable<Message & { delayMs?: number }>} messages */
    async pushMany(messages) {
      const results = await push(
        Array.from(messages, ({ queue, payload, ...options }) => identified(queue, payload, options)),
      );
      if (results.some((result) => result instanceof QueenError)) throw new BatchError(results);
      return /** @type {Pushed[]} */ (results);
    },

    /**
     * @param {string} queue
     * @param {Id} name
     * @param {unknown} payload
     * @param {TimerOptions} options
     */
    async schedule(queue, name, payload, options) {
      const { when, repeats, rest } = schedule(options);
      if (store.transactional && (repeats || when.timeZone))
        throw new TypeError("pass either delayMs or at; only queen.schedule can declare a repeating timer");
      const [message, timer] = [outgoing(queue, payload, rest), idText(name)];
      // A timer may fire between two attempts of a request, so it needs an id.
      if (!repeats && !store.transactional) message.id ??= fallbackId(queue);
      const [result] = await aroundPush(pushHook, [message], async () => [
        await store.schedule(encodeMessage(message, encode), timer, when),
      ]);
      return result;
    },

    /**
     * @param {string} queue
     * @param {Id} name
     */
    async cancelTimer(queue, name) {
      return store.cancelTimer(queue, idText(name));
    },
  };
}

/**
 * @param {string} queue
 * @param {unknown} payload
 * @param {PushOptions & { delayMs?: number }} options
 */
function identified(queue, payload, options) {
  if (typeof options !== "object") throw new TypeError(`the options are ${String(options)}; pass them as in { id }`);
  const { delayMs = 0, ...rest } = options;
  const message = outgoing(queue, payload, rest);
  return { ...message, id: message.id ?? fallbackId(queue), delayMs: delay(delayMs) || undefined };
}

/**
 * Returns a random UUID whose digits tell the broker that the queue's dedupSource takes precedence over it.
 * @param {string} queue
 */
function fallbackId(queue) {
  const [random, mark] = [randomUUID(), createHash("sha256").update(String(queue)).digest("hex")];
  return `${random.slice(0, 8)}-${mark.slice(0, 4)}-8${mark.slice(4, 7)}${random.slice(18)}`;
}
