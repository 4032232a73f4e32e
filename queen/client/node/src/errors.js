// The errors of requests to a broker.

/** @import { Result } from "./wire.js" */

/** An item of a push or an ack has a code, but no HTTP status. Other codes stand for 400. */
const ITEM_CODES = {
  401: ["unauthorized"],
  403: ["forbidden"],
  404: ["unknown_queue", "unresolvable"],
  409: ["lease_lost", "policy"],
  413: ["message_too_large"],
  429: ["quota_exceeded"],
  500: ["internal", "schema_damaged"],
  503: ["outcome_unknown", "unavailable", "storage_full", "timed_out", "overloaded", "closing", "not_coordinator"],
};

export class QueenError extends Error {
  name = this.constructor.name;
}

export class BrokerError extends QueenError {
  /**
   * @param {string} message
   * @param {number} status
   * @param {Result} [body]
   */
  constructor(message, status, body = {}, retryAfterMs = 0) {
    super(message);
    this.status = status;
    this.code = body.code ?? "";
    this.body = body;
    this.retryAfterMs = retryAfterMs;
  }
}

export class Unreachable extends QueenError {
  /**
   * @param {string} message
   * @param {{ cause?: unknown, sent?: boolean, tlsRefused?: boolean }} options
   */
  constructor(message, { sent = false, tlsRefused = false, ...options }) {
    super(message, options);
    this.sent = sent;
    this.tlsRefused = tlsRefused;
  }
}

export class OutcomeUnknown extends QueenError {
  /**
   * @param {string} message
   * @param {string | undefined} id
   * @param {QueenError} cause
   */
  constructor(message, id, cause) {
    super(`${message}: ${cause.message}`, { cause });
    this.id = id;
  }
}

export class BatchError extends QueenError {
  /** @param {unknown[]} results */
  constructor(results) {
    const errors = results.filter((result) => result instanceof QueenError);
    super(`${errors.length} of ${results.length} messages failed; the first: ${errors[0].message}`);
    this.results = results;
  }
}

/** @param {Result} result of one item of a push or an ack */
export function itemError(result) {
  const [status] = Object.entries(ITEM_CODES).find(([, codes]) => codes.includes(result.code ?? "")) ?? [400];
  return new BrokerError((result.error ?? "").replace(/^items\[\d+\][.: ]*/, ""), Number(status), result);
}

/** @param {QueenError} error */
export function mayHaveApplied(error) {
  if (error instanceof BrokerError) return error.status >= 500 && error.code !== "storage_full";
  return !(error instanceof Unreachable) || error.sent;
}

/** @param {unknown} error */
export function overQuota(error) {
  return error instanceof BrokerError && error.status === 429;
}

/**
 * Returns the results of a push or an ack, or its error. The results may be in the error.
 * @param {Result[] | QueenError | undefined} response
 * @param {number} count
 */
export function itemResults(response, count) {
  const results = response instanceof BrokerError ? response.body.items : response;
  if (Array.isArray(results) && results.length === count) return results;
  return response instanceof QueenError ? response : new QueenError("the response does not have every result");
}
