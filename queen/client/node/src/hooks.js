// Runs the application's hooks around jobs and pushes.

import { QueenError } from "./errors.js";

/** @import { OutgoingMessage, PushHook } from "../index.js" */

/**
 * Returns the outcome of `work`, which the hook starts. A hook may throw an error of its own. But it cannot hide a
 * failure, or end before the work, because a forgotten await would then complete a job that has not run.
 * @template Subject, T
 * @param {string} name of the hook
 * @param {(subject: Subject, next: () => Promise<T>) => unknown} hook
 * @param {Subject} subject
 * @param {() => T | Promise<T>} work
 */
export async function around(name, hook, subject, work) {
  /** @type {Promise<T> | undefined} */
  let running;
  let late = false;
  /** @returns {Promise<T>} */
  const start = async () => {
    if (late) throw new TypeError(`the ${name} has already returned; end it with "return next()"`);
    return work();
  };
  try {
    await hook(subject, () => {
      running ??= start();
      running.catch(() => {}); // it is awaited below
      return running;
    });
  } catch (error) {
    late = true;
    await running?.catch(() => {});
    throw error;
  }
  late = true;
  if (running) return running;
  throw new TypeError(`the ${name} has returned without calling next; end it with "return next()"`);
}

/**
 * Sends messages together, once the hook has called `next` for each. If it fails for one before that, none is sent.
 * @template T
 * @param {PushHook | undefined} hook
 * @param {OutgoingMessage[]} messages
 * @param {() => Promise<T[]>} send Returns a result or a QueenError for each message.
 */
export async function aroundPush(hook, messages, send) {
  if (!hook || messages.length === 0) return send();
  let waiting = messages.length;
  let begin = () => {};
  /** @type {(error: unknown) => void} */
  let refuse;
  /** @type {Promise<T[]>} */
  const sent = new Promise((resolve, reject) => ([begin, refuse] = [() => resolve(send()), reject]));
  sent.catch(() => {}); // it is awaited below
  const hooks = messages.map((message, n) =>
    around("pushHook", hook, message, async () => {
      if (--waiting === 0) begin();
      const result = (await sent)[n];
      if (result instanceof QueenError) throw result;
      return result;
    }).catch((error) => {
      refuse(error);
      throw error;
    }),
  );
  const ends = await Promise.allSettled(hooks);
  const results = await sent;
  for (const [n, end] of ends.entries()) if (end.status === "rejected" && end.reason !== results[n]) throw end.reason;
  return results;
}
