// The node's HTTP API, as any client speaks it.

import http from "node:http";
import https from "node:https";
import { setTimeout as sleep } from "node:timers/promises";

import { redact, log } from "./log.mjs";

const PAUSE_MS = 250;
const TIMEOUT_MS = 30000;
const STARTING_MS = 10000; // in which a node that was started may not answer yet
const ANYBODY = "$anybody";
const ITSELF = "$projector";
const RETRY_LATER = [408, 429];
const NOT_READY = [423, 502, 503, 504]; // 423: the node takes no writes during a switch

/** @typedef {{ status: number, headers: http.IncomingHttpHeaders, body: Buffer }} Response */

/** @param {number} ms @param {AbortSignal} [signal] ends it early, without an error @returns {Promise<void>} */
export const pause = (ms, signal) => sleep(ms, undefined, { signal }).catch(() => {});

export const address = (/** @type {string} */ stream) => `/streams/${encodeURIComponent(stream)}`;

/** Headers that ask for a page as lines. */
export const LINES = { Accept: "application/x-ndjson", "ES-ResolveLinkTos": "False" };

/** @param {Response} response @returns {any[]} the events of a page */
export const linesOf = ({ status, body }) =>
  status === 200 ? body.toString().split("\n").filter((line) => line !== "").map((line) => JSON.parse(line)) : [];

/** Whether a 4xx comes from something in front of the workers, whose own responses all have CORS headers.
 * @param {http.IncomingMessage} response @returns {boolean} */
const isProxyRefusal = ({ statusCode = 0, headers }) =>
  statusCode >= 400 && statusCode < 500 && headers["access-control-allow-origin"] === undefined;

export class Node {
  #url;
  #key;
  #isTls;
  #trust;
  #agent;
  /** @type {number | null} null: it has answered the last time */
  #silentSince = null;
  #hasLogged = false;

  /** @param {string} url where it answers @param {string} key of its data folder
   * @param {import("./trust.mjs").Trust} [trust] if it serves TLS itself */
  constructor(url, key, trust) {
    this.#url = new URL(url);
    this.#isTls = this.#url.protocol === "https:";
    this.#trust = trust;
    const options = { keepAlive: true, maxSockets: 16 };
    this.#agent = this.#isTls ? this.#httpsAgent(options) : new http.Agent(options);
    this.#key = key;
  }

  /** @param {string} key that the data folder has now */
  useKey(key) {
    this.#key = key;
  }

  /** @param {https.AgentOptions} options @returns {https.Agent} */
  #httpsAgent(options) {
    return this.#trust?.agent(options) ?? new https.Agent(options);
  }

  /**
   * Send a request, and return the response as soon as it begins.
   * @param {string} method @param {string} path
   * @param {{ headers?: Record<string, string>, body?: string | Buffer[], as?: string | null, agent?: http.Agent,
   *   signal?: AbortSignal, discardOn?: number }} [options]
   *   as: for whom, as a definition or a worker's request names them; null: for anybody; none: for the projector itself.  agent:
   *   any, to have a connection of its own.  discardOn: a status with which request() does not keep the body
   * @returns {Promise<http.IncomingMessage>}
   */
  async open(method, path, options = {}) {
    const response = await this.#send(method, path, options);
    if (!isProxyRefusal(response)) return response;
    response.resume();
    // A proxy that refuses everything, as the gateway does once it has TLS, says nothing about this request.
    const isOutage = RETRY_LATER.includes(response.statusCode ?? 0) ||
      (await this.#send("GET", "/ping", { signal: options.signal })).resume().statusCode !== 200;
    if (!isOutage) return this.#send(method, path, options);
    const error = new Error(`the gateway or web server answers ${response.statusCode} ${response.statusMessage}`);
    this.#logOutage(error);
    throw error;
  }

  /** @param {string} method @param {string} path @param {Parameters<Node["open"]>[2]} [options]
   * @returns {Promise<http.IncomingMessage>} */
  #send(method, path, { headers = {}, body, as, agent, signal } = {}) {
    // The owner is in the key's header, so that no proxy passes on the key alone.
    const owner = as === undefined ? ITSELF : as ?? ANYBODY;
    /** @type {Record<string, string>} */
    const all = { Host: this.#url.host, ...headers, Authorization: `Rill-Projector ${this.#key} ${owner}` };
    if (Array.isArray(body)) all["Content-Length"] = String(body.reduce((sum, piece) => sum + piece.length, 0));
    const { hostname, port, pathname } = this.#url;
    const options = { host: hostname.replace(/[[\]]/g, ""), port: port || undefined, method, headers: all, signal,
      path: pathname.replace(/\/$/, "") + path, agent: agent ? undefined : this.#agent };
    return new Promise((resolve, reject) => {
      const request = this.#isTls ? https.request({ ...options, ...(agent && { agent: this.#httpsAgent({}) }) })
        : http.request({ ...options, ...(agent && { agent }) });
      request.on("response", (response) => {
        if (!isProxyRefusal(response)) {
          this.#silentSince = null;
          this.#hasLogged = false;
        }
        resolve(response);
      });
      request.on("error", (error) => {
        if (!signal?.aborted) this.#logOutage(error);
        reject(error);
      });
      request.setTimeout(TIMEOUT_MS, () => request.destroy(new Error(`no response to ${method} ${redact(path)}`)));
      if (Array.isArray(body)) for (const piece of body) request.write(piece);
      request.end(Array.isArray(body) ? undefined : body);
    });
  }

  /** Log once why the node cannot be reached: behind https at once, since a certificate will not get better.
   * @param {NodeJS.ErrnoException} error */
  #logOutage(error) {
    this.#silentSince ??= performance.now();
    const mayBeStarting = !this.#isTls || error.code === "ECONNREFUSED";
    if (this.#hasLogged || (mayBeStarting && performance.now() - this.#silentSince < STARTING_MS)) return;
    this.#hasLogged = true;
    const local = `${this.#trust ? "https" : "http"}://127.0.0.1:PORT`;
    const hint = this.#isTls ? `; you can give the node's local address with --url ${local}` : "";
    log(`${this.#url.origin} cannot be reached: ${error.message}${hint}`);
  }

  /** @param {string} method @param {string} path @param {Parameters<Node["open"]>[2]} [options] @returns {Promise<Response>} */
  async request(method, path, options) {
    const response = await this.open(method, path, options);
    /** @type {Buffer[]} */
    const parts = [];
    for await (const part of response) if (response.statusCode !== options?.discardOn) parts.push(part);
    return { status: response.statusCode ?? 0, headers: response.headers, body: Buffer.concat(parts) };
  }

  /**
   * The same, again and again while the node cannot be reached or is not ready.  Every request here may be repeated.
   * @param {string} method @param {string} path @param {Parameters<Node["open"]>[2] & { signal?: AbortSignal }} [options]
   * @returns {Promise<Response>}
   */
  async requestWithRetry(method, path, options = {}) {
    for (;;) {
      const response = await this.request(method, path, options).catch(() => null);
      if (response && !NOT_READY.includes(response.status)) return response;
      await pause(PAUSE_MS, options.signal);
      options.signal?.throwIfAborted();
    }
  }

  /**
   * The newest event of a stream.
   * @param {string} stream @param {AbortSignal} [signal]
   * @returns {Promise<{ number: number, type: string, data: any, metadata: any } | null>}
   */
  async newest(stream, signal) {
    const response = await this.requestWithRetry("GET", `${address(stream)}/head`, { signal,
      headers: { Accept: "application/vnd.eventstore.event+json", "ES-ResolveLinkTos": "False", "ES-RequireMaster": "True" } });
    if (response.status === 404 || response.status === 410) return null;
    if (response.status !== 200) throw new Error(`reading the newest event of ${redact(stream)}: ${response.status} ${response.body}`);
    const event = JSON.parse(response.body.toString());
    return { number: event.eventNumber, type: event.eventType, data: event.data, metadata: event.metadata };
  }

  /** Streams whose names begin so. @param {string} prefix @param {AbortSignal} [signal] @returns {AsyncGenerator<string>} */
  async *streams(prefix, signal) {
    let after = "";
    do {
      const path = `/streams?count=1000&prefix=${encodeURIComponent(prefix)}&after=${encodeURIComponent(after)}`;
      const response = await this.requestWithRetry("GET", path, { headers: { Accept: "application/json" }, signal });
      if (response.status !== 200) throw new Error(`listing the streams ${prefix}*: ${response.status} ${response.body}`);
      const page = JSON.parse(response.body.toString());
      for (const { streamId } of page.streams) yield streamId;
      const next = page.links.find((/** @type {{ relation: string }} */ link) => link.relation === "next");
      after = next ? new URL(next.uri, this.#url).searchParams.get("after") ?? "" : "";
    } while (after !== "");
  }

  /** Delete a stream, so that it can be written again; or leave it, if its newest event is not the one expected.
   * @param {string} stream @param {number} [expected] @param {string} [as] */
  async remove(stream, expected = -2, as) {
    const response = await this.requestWithRetry("DELETE", address(stream), { headers: { "ES-ExpectedVersion": String(expected) }, as });
    const isLeft = expected >= 0 && response.status === 400;
    if (response.status >= 400 && response.status !== 410 && !isLeft)
      throw new Error(`deleting a stream: ${response.status} ${redact(`${stream}: ${response.body}`)}`);
  }

  close() {
    this.#agent.destroy();
  }
}
