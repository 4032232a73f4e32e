// Encodes a job's result.

import { types } from "node:util";

/** @import { Encode } from "../index.js" */

// The broker's limits.
const BYTES_MAX = 64 << 10;
const DEPTH_MAX = 500;

class NotStorable extends TypeError {}

/**
 * Returns a result as JSON text, or undefined for none. Throws a TypeError for a value that the broker cannot store.
 *
 * A handler may return anything by accident. JSON.stringify would walk all of a huge value, and would store the
 * internals of a response or a connection, with their credentials. So this stops at the size limit, and takes an
 * instance of a class only if its toJSON or `encode` converts it.
 * @param {unknown} result
 * @param {Encode | undefined} encode
 */
export function resultText(result, encode) {
  if (result === undefined || result === null) return undefined;
  let left = BYTES_MAX;

  /** @param {number} bytes */
  function spend(bytes) {
    if ((left -= bytes) < 0)
      throw new NotStorable(`the result exceeds ${BYTES_MAX} bytes; store it elsewhere, and return its key`);
  }

  /**
   * Spends no more than the text's size, and at least a byte for each value but the outermost.
   * @param {object} holder
   * @param {string} name
   * @param {number} depth
   * @returns {string | undefined}
   */
  function write(holder, name, depth) {
    const value = converted(holder, name, encode);
    if (typeof value === "string") spend(value.length);
    if (typeof value === "bigint") return String(value);
    if (typeof value === "number" && !Number.isFinite(value))
      throw new NotStorable(`the result has ${value}, which JSON cannot hold`);
    if (typeof value !== "object" || value === null) return JSON.stringify(value);
    if (depth === DEPTH_MAX) throw new NotStorable(`the result is circular, or has more than ${DEPTH_MAX} levels`);
    if (Array.isArray(value)) {
      spend(value.length);
      return `[${Array.from({ length: value.length }, (_, n) => write(value, `${n}`, depth + 1) ?? "null")}]`;
    }
    // Jest's tests have an Object.prototype of their own, so it is known only by having no prototype.
    if (Object.getPrototypeOf(Object.getPrototypeOf(value) ?? Object.prototype) !== null)
      throw new NotStorable(
        `the result has a ${value.constructor.name}; return plain objects, or convert it with the option encode`,
      );
    const members = Object.keys(value).flatMap((key) => {
      spend(key.length + 1);
      const text = write(value, key, depth + 1);
      return text === undefined ? [] : `${JSON.stringify(key)}:${text}`;
    });
    return `{${members}}`;
  }

  try {
    const text = write({ "": result }, "", 0);
    left = BYTES_MAX;
    if (text === undefined) throw new NotStorable(`the result is a ${typeof result} that JSON cannot hold`);
    spend(Buffer.byteLength(text));
    return text === "null" ? undefined : text;
  } catch (cause) {
    if (cause instanceof NotStorable) throw cause;
    throw new TypeError(
      `a getter, toJSON or encode has thrown for the result: ${types.isNativeError(cause) ? cause.message : typeof cause}`,
      { cause },
    );
  }
}

/**
 * Returns a member as JSON.stringify would see it.
 * @param {object} holder
 * @param {string} name
 * @param {Encode | undefined} encode
 * @returns {unknown}
 */
function converted(holder, name, encode) {
  let value = Reflect.get(holder, name);
  // A Buffer's toJSON would copy each byte into an array.
  if (typeof value?.toJSON === "function" && !ArrayBuffer.isView(value)) {
    value = value.toJSON(name);
    if (types.isPromise(value)) value.catch(() => {}); // its rejection would end the process
  }
  return encode ? encode.call(holder, name, value) : value;
}
