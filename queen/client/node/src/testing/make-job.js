// Jobs that no broker has delivered.

import { isUtf8 } from "node:buffer";
import { randomUUID } from "node:crypto";
import { findDriver, transactionDriver } from "../drivers.js";
import { Job } from "../job.js";
import { parse } from "../json.js";
import { DEFAULT_GROUP, encodeMessage, outgoing, refuseUnknown } from "../message.js";
import { resultText } from "../result.js";

/** @import { JobFields } from "../../testing.js" */
/** @import { Encoded } from "../message.js" */
/** @import { Message } from "../wire.js" */

/**
 * @param {unknown} payload
 * @param {JobFields} fields
 */
export function makeJob(payload, fields = {}) {
  const {
    queue = "test",
    attempt = 1,
    lastAttempt = false,
    signal = new AbortController().signal,
    ...options
  } = fields;
  const message = delivered(encodeMessage(outgoing(queue, payload, options), undefined));
  const state = { completed: false, result: /** @type {unknown} */ (null) };
  const job = new Job(
    { ...message, deliveryCount: attempt, lastAttempt },
    {
      signal,
      async complete(connection, { result, ...rest } = {}) {
        refuseUnknown(rest);
        if (findDriver(connection)) transactionDriver(connection); // a pool is refused, but a mock is fine
        Object.assign(job, { completed: true, result: parse(resultText(result, undefined) ?? "null") });
      },
    },
  );
  return Object.assign(job, state);
}

/**
 * Returns a message as a pop would.
 * @param {Encoded} message
 * @returns {Message}
 */
export function delivered({ queue, id = randomUUID(), payload, key, partition = "Default", headers = {} }) {
  return {
    ...data(payload),
    transactionId: id,
    key: key?.toString() ?? null,
    keyBase64: key && !isUtf8(key) ? key.toString("base64") : undefined,
    headers: Object.entries(headers).map(([key, value]) => ({ key, value })),
    queue,
    partition,
    partitionId: "0",
    offset: 0,
    leaseId: "",
    consumerGroup: DEFAULT_GROUP,
    createdAt: new Date().toISOString(),
    deliveryCount: 1,
  };
}

/** @param {Buffer} payload */
function data(payload) {
  try {
    if (isUtf8(payload)) return { data: parse(payload.toString()) };
  } catch {
    // It is not JSON.
  }
  return { dataBase64: payload.toString("base64") };
}
