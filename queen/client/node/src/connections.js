// One HTTP request and its response, on a connection of Node's agents.

import dns from "node:dns";
import http from "node:http";
import https from "node:https";
import { Unreachable } from "./errors.js";

/** @import { LookupFunction } from "node:net" */
/** @import { ConnectionOptions } from "node:tls" */
/** @typedef {{ status: number, headers: http.IncomingHttpHeaders, body: Buffer }} Response */

const IDLE_MS = 15_000; // a firewall may drop an idle connection without telling either side

export class Connections {
  #agents;
  /** @type {string[]} The IP addresses at which a request has failed, the latest last. */
  #failed = [];

  /**
   * @param {ConnectionOptions | undefined} tls
   * @param {number} maxSockets to each broker
   */
  constructor(tls, maxSockets) {
    // autoSelectFamily moves on to a name's next address if one is silent. Node 18 does not enable it.
    const options = { keepAlive: true, maxSockets, timeout: IDLE_MS, autoSelectFamily: true, lookup: this.#lookup };
    this.#agents = { http: new http.Agent(options), https: new https.Agent({ ...options, ...tls }) };
  }

  close() {
    for (const agent of Object.values(this.#agents)) agent.destroy();
  }

  /**
   * @param {URL} url
   * @param {http.RequestOptions} options
   * @param {string | undefined} body
   * @param {number} timeoutMs
   * @returns {Promise<Response>}
   */
  exchange(url, options, body, timeoutMs) {
    const secure = url.protocol === "https:";
    const agent = secure ? this.#agents.https : this.#agents.http;
    return new Promise((resolve, reject) => {
      let connected = false; // with TLS, after the handshake
      /** @type {string | undefined} Of the connection, until the response has arrived. */
      let address;
      /** @param {NodeJS.ErrnoException} cause */
      const fail = (cause) => {
        if (address && !options.signal?.aborted) this.#distrust(agent, address);
        clearTimeout(timer);
        request.destroy();
        // With TLS 1.3, the refusal of a client certificate arrives after the request was written.
        const tlsRefused = /CERT|^ERR_(SSL|TLS)_|^UNABLE_TO_|^EPROTO$/.test(cause.code ?? "");
        const sent = connected && !tlsRefused;
        reject(new Unreachable(`${url.origin}: ${cause.message || cause.code}`, { cause, sent, tlsRefused }));
      };
      const request = (secure ? https : http).request(url.origin, { ...options, agent }, (response) => {
        /** @type {Buffer[]} */
        const chunks = [];
        response.on("data", (chunk) => chunks.push(chunk)).on("error", fail);
        response.on("end", () => {
          address = undefined;
          clearTimeout(timer);
          resolve({ status: response.statusCode ?? 0, headers: response.headers, body: Buffer.concat(chunks) });
        });
      });
      // If a handler has blocked the event loop, the response may have arrived long ago. It is read before the immediate.
      const timer = setTimeout(() => setImmediate(() => request.destroyed || fail(new Error("timed out"))), timeoutMs);
      request.on("error", fail).on("socket", (socket) => {
        connected = request.reusedSocket || !socket.connecting;
        if (connected) address = socket.remoteAddress;
        else {
          socket.once("connect", () => (address = socket.remoteAddress));
          socket.once(secure ? "secureConnect" : "connect", () => (connected = true));
        }
      });
      request.end(body);
    });
  }

  /**
   * What has silenced one connection has probably silenced the other kept ones, and each would cost a retry its whole
   * timeout. So the next request gets a new connection, to another address if the name has one.
   * @param {http.Agent} agent
   * @param {string} address
   */
  #distrust(agent, address) {
    this.#failed = [...this.#failed.filter((other) => other !== address).slice(-32), address];
    for (const socket of Object.values(agent.freeSockets).flat())
      if (socket?.remoteAddress === address) socket.destroy();
  }

  /** @type {LookupFunction} */
  #lookup = (hostname, options, done) =>
    dns.lookup(hostname, options, (error, found, family) => {
      if (Array.isArray(found)) found.sort((a, b) => this.#failed.indexOf(a.address) - this.#failed.indexOf(b.address));
      done(error, found, family);
    });
}
