// Requests to a cluster's brokers: logins, redirects and failover.

import { unescape } from "node:querystring";
import { setTimeout as sleep } from "node:timers/promises";
import { Connections } from "./connections.js";
import { BrokerError, overQuota, QueenError, Unreachable } from "./errors.js";
import { parse } from "./json.js";

/** @import { QueenOptions } from "../index.js" */
/** @import { Response } from "./connections.js" */
/** @typedef {{ urls: URL[] } & Pick<QueenOptions, "login" | "token" | "tls">} Cluster */

const REQUESTS_MAX = 10; // of one attempt, with its redirects
const CONNECTIONS_MAX = 64; // to each broker
export const BACKOFF_MIN_MS = 25;
const BACKOFF_MAX_MS = 2000;

/**
 * @param {string} text
 * @param {URL} [base]
 */
export function parseUrl(text, base) {
  const url = URL.canParse(text, base?.href) ? new URL(text, base) : undefined;
  return url?.protocol === "http:" || url?.protocol === "https:" ? url : undefined;
}

/**
 * Reports whether a redirect may take the login and the body along.
 * @param {URL} from
 * @param {URL} to
 */
function sameServer(from, to) {
  const upgrade = to.hostname === from.hostname && from.protocol === "http:" && to.protocol === "https:";
  return upgrade || to.origin === from.origin;
}

/** Sends requests to one broker, and moves to the next when that one fails. */
export class Brokers {
  #cluster;
  #connections;
  #current = 0;
  #reached = false; // a request has succeeded, so the addresses and the TLS settings are right

  /** @param {Cluster} cluster */
  constructor(cluster, connectionsMax = CONNECTIONS_MAX) {
    this.#cluster = cluster;
    this.#connections = new Connections(cluster.tls, connectionsMax);
    this.count = cluster.urls.length;
  }

  close() {
    this.#connections.close();
  }

  /**
   * Makes one attempt of a request below /api/v1/, and never rejects. A request without a body is a GET.
   * @template T
   * @param {string} path
   * @param {string | undefined} body
   * @param {number} timeoutMs
   * @param {{ signal?: AbortSignal, decode?: (body: Buffer) => T }} [options]
   * @returns {Promise<T | QueenError>}
   */
  async send(path, body, timeoutMs, { signal, decode = (body) => parse(body.toString()) } = {}) {
    const at = this.#current;
    const url = this.#cluster.urls[at];
    try {
      const response = decode(await this.#follow(url, path, body, timeoutMs, signal));
      this.#reached = true;
      return response;
    } catch (cause) {
      const error =
        cause instanceof QueenError
          ? cause
          : new QueenError(`${url.origin} does not respond like a Queen broker`, { cause });
      if (at === this.#current && !signal?.aborted) this.failed(error);
      return error;
    }
  }

  /**
   * Moves on from the current broker, unless the error would be the same at the next.
   * @param {QueenError} error
   */
  failed(error) {
    if (this.retriable(error) && !overQuota(error)) this.#current = (this.#current + 1) % this.count;
  }

  /**
   * A response that no broker sent, or a refused TLS handshake, is a configuration error at first. After a request
   * has succeeded it is an outage, such as a proxy without a backend.
   * @param {QueenError} error
   */
  retriable(error) {
    if (!(error instanceof BrokerError)) return this.#reached || (error instanceof Unreachable && !error.tlsRefused);
    if (error.status >= 500 || [408, 429].includes(error.status) || error.code === "body_unreadable") return true;
    return this.#reached && !error.code && ![401, 403, 413].includes(error.status);
  }

  /**
   * Returns how long to wait after that many failures in a row.
   * @param {number} failures
   * @param {QueenError} error
   */
  pauseMs(failures, error) {
    const pause = (Math.min(BACKOFF_MIN_MS * 2 ** (failures - 1), BACKOFF_MAX_MS) * (1 + Math.random())) / 2;
    return error instanceof BrokerError && (failures >= this.count || overQuota(error))
      ? Math.max(pause, error.retryAfterMs)
      : pause;
  }

  /**
   * @param {URL} base
   * @param {string} path
   * @param {string | undefined} body
   * @param {number} timeoutMs
   * @param {AbortSignal} [signal]
   */
  async #follow(base, path, body, timeoutMs, signal) {
    const authorization = await this.#authorization(base, timeoutMs, signal);
    let url = base;
    path = `${base.pathname.replace(/\/+$/, "")}/api/v1/${path}`; // not parsed, because ".." is an ordinary name
    for (let requests = 1; ; requests++) {
      const headers = { "content-type": "application/json", "user-agent": "queen-node", ...authorization };
      const response = await this.#connections.exchange(
        url,
        { path, headers, signal, method: body ? "POST" : "GET" },
        body,
        timeoutMs,
      );
      if (response.status < 300) return response.body;
      const target = response.status < 400 && response.headers.location && parseUrl(response.headers.location, url);
      if (!target) throw refusal(url, response);
      // The other statuses would turn a write into a GET.
      if (![307, 308].includes(response.status) || !sameServer(url, target) || requests === REQUESTS_MAX) {
        const where = target.origin + target.pathname.split("/api/v1/")[0];
        throw new BrokerError(`${url.origin} redirects to ${where}; use that as the broker's URL`, response.status);
      }
      [url, path] = [target, target.pathname + target.search];
    }
  }

  /**
   * @param {URL} url
   * @param {number} timeoutMs
   * @param {AbortSignal} [signal]
   * @returns {Promise<{ authorization?: string }>}
   */
  async #authorization(url, timeoutMs, signal) {
    const { token, login = { user: unescape(url.username), password: unescape(url.password) } } = this.#cluster;
    if (!token && !login.user) return {};
    if (!token) return { authorization: `Basic ${Buffer.from(`${login.user}:${login.password}`).toString("base64")}` };
    let text;
    try {
      text = (typeof token === "function" ? await within(timeoutMs, signal, token) : token).trim();
    } catch (cause) {
      throw new Unreachable(`cannot get a token: ${cause}`, { cause });
    }
    if (/[^ -~]/.test(text)) throw new BrokerError("the token has characters that a header cannot carry", 401);
    return { authorization: `Bearer ${text}` };
  }
}

/**
 * Waits for the application's function, but not beyond a timeout or an abort.
 * @param {number} timeoutMs
 * @param {AbortSignal | undefined} signal
 * @param {() => string | Promise<string>} work
 */
async function within(timeoutMs, signal, work) {
  const timer = new AbortController();
  const abort = () => timer.abort();
  signal?.addEventListener("abort", abort);
  try {
    const result = work();
    const late = sleep(timeoutMs, undefined, { signal: timer.signal }).then(() =>
      Promise.reject(new Error("timed out")),
    );
    return await Promise.race([result, late]);
  } finally {
    signal?.removeEventListener("abort", abort);
    abort();
  }
}

/**
 * @param {URL} url
 * @param {Response} response
 */
function refusal(url, { status, headers, body }) {
  const retryAfterMs = Math.min(Number(headers["retry-after"]) || 0, 3600) * 1000;
  try {
    const fields = parse(body.toString());
    if (typeof fields.code === "string" && fields.error)
      return new BrokerError(fields.error, status, fields, retryAfterMs);
  } catch {
    // It is not from a broker.
  }
  const text = JSON.stringify(body.toString("utf8", 0, 100).trim());
  return new BrokerError(`${url.origin} responded with status ${status}: ${text}`, status, {}, retryAfterMs);
}
