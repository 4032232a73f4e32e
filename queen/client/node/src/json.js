// JSON whose integers are exact. JSON.parse would round one beyond 2^53, and JSON.stringify refuses a bigint.

import { randomUUID } from "node:crypto";

// A bigint passes through those two as a string that starts with this, which no payload can know.
const MARK = randomUUID();
const MARKED = new RegExp(`"${MARK}(-?\\d+)"`, "g");

/**
 * Like JSON.parse, but an integer that is not a safe one becomes a bigint.
 * @param {string} text
 */
export function parse(text) {
  const marked = /[:,[\s-]\d{16}/.test(text) ? markIntegers(text) : text;
  if (marked.length === text.length) return JSON.parse(text);
  return JSON.parse(marked, (_, value) =>
    typeof value === "string" && value.startsWith(MARK) ? BigInt(value.slice(MARK.length)) : value,
  );
}

/** @param {string} text */
function markIntegers(text) {
  // One pattern for a whole string would overflow the stack on a long one.
  const tokens = /"|\\.|-?\d[\d.eE+-]*/g;
  let inString = false;
  return text.replace(tokens, (token) => {
    if (token === '"') inString = !inString;
    const integer = inString ? undefined : /^(-?\d{16,})(\.0+)?$/.exec(token)?.[1];
    return integer && !Number.isSafeInteger(Number(integer)) ? `"${MARK}${integer}"` : token;
  });
}

/**
 * Like JSON.stringify, but it writes a bigint as an integer, and refuses the numbers that would become null.
 * @param {unknown} value
 * @param {import("../index.js").Encode} [encode]
 * @returns {string | undefined}
 */
export function stringify(value, encode) {
  const text = JSON.stringify(value, function (name, member) {
    if (encode) member = encode.call(this, name, member);
    if (typeof member === "number" && !Number.isFinite(member))
      throw new TypeError(`${name ? JSON.stringify(name) : "the value"} is ${member}, which JSON cannot hold`);
    return typeof member === "bigint" ? `${MARK}${member}` : member;
  });
  return text?.replace(MARKED, "$1");
}
