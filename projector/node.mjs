// The node's HTTP API, as any client speaks it.

import http from "node:http";
import https from "node:https";

import { redact, say } from "./log.mjs";

const PAUSE_MS = 250;
const PATIENCE_MS = 30000;
const STARTING_MS = 10000; // in which a node that was started may not answer yet
const ANYBODY = "$anybody";
const ITSELF = "$projector";
const RETRY_LATER = [408, 429];

/** @typedef {{ status: number, headers: http.IncomingHttpHeaders, body: Buffer }} Answer */

/** @param {number} ms @returns {Promise<void>} */
export const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

export const address = (/** @type {string} */ stream) => `/streams/${encodeURIComponent(stream)}`;

/** Headers that ask for a page as lines. */
export const LINES = { Accept: "application/x-ndjson", "ES-ResolveLinkTos": "False" };

/** @param {Answer} answer @returns {any[]} the events of a page */
export const linesOf = ({ status, body }) =>
  status === 200 ? body.toString().split("\n").filter((line) => line !== "").map((line) => JSON.parse(line)) : [];

/** Whether a 4xx comes from something in front of the workers, whose own responses all have CORS headers.
 * @param {http.IncomingMessage} answer @returns {boolean} */
const isProxyRefusal = ({ statusCode = 0, headers }) =>
  statusCode >= 400 && statusCode < 500 && headers["access-control-allow-origin"] === undefined;

export class Node {
  #url;
  #key;
  #isSecret; // what is sent
  #trust;
  #agent;
  /** @type {number | null} null: it has answered the last time */
  #silentSince = null;
  #isTold = false;

  /** @param {string} url where it answers @param {string} key of its data folder
   * @param {import("./trust.mjs").Trust} [trust] if it serves TLS itself */
  constructor(url, key, trust) {
    this.#url = new URL(url);
    this.#isSecret = this.#url.protocol === "https:";
    this.#trust = trust;
    const how = { keepAlive: true, maxSockets: 16 };
    this.#agent = this.#isSecret ? this.#httpsAgent(how) : new http.Agent(how);
    this.#key = key;
  }

  /** @param {https.AgentOptions} how @returns {https.Agent} */
  #httpsAgent(how) {
    return this.#trust?.agent(how) ?? new https.Agent(how);
  }

  /**
   * Send a request, and hand back the answer as it begins.
   * @param {string} method @param {string} path
   * @param {{ headers?: Record<string, string>, body?: string | Buffer[], as?: string | null, agent?: http.Agent,
   *   signal?: AbortSignal, drops?: number }} [how]
   *   as: for whom, as a definition or a question says it; null: for anybody; none: for this program itself.  agent:
   *   any, to have a connection of its own.  drops: a status with which ask() does not keep the body
   * @returns {Promise<http.IncomingMessage>}
   */
  async open(method, path, how = {}) {
    const answer = await this.#send(method, path, how);
    if (!isProxyRefusal(answer)) return answer;
    answer.resume();
    // A proxy that refuses everything, as the gateway does once it has TLS, says nothing about this request.
    const isOutage = RETRY_LATER.includes(answer.statusCode ?? 0) ||
      (await this.#send("GET", "/ping", { signal: how.signal })).resume().statusCode !== 200;
    if (!isOutage) return this.#send(method, path, how);
    const error = new Error(`the gateway or web server answers ${answer.statusCode} ${answer.statusMessage}`);
    this.#complain(error);
    throw error;
  }

  /** @param {string} method @param {string} path @param {Parameters<Node["open"]>[2]} [how]
   * @returns {Promise<http.IncomingMessage>} */
  #send(method, path, { headers = {}, body, as, agent, signal } = {}) {
    // The owner is in the key's header, so that no proxy passes on the key alone.
    const owner = as === undefined ? ITSELF : as ?? ANYBODY;
    /** @type {Record<string, string>} */
    const all = { Host: this.#url.host, ...headers, Authorization: `Rill-Projector ${this.#key} ${owner}` };
    if (Array.isArray(body)) all["Content-Length"] = String(body.reduce((sum, piece) => sum + piece.length, 0));
    const { hostname, port, pathname } = this.#url;
    const whole = { host: hostname.replace(/[[\]]/g, ""), port: port || undefined, method, headers: all, signal,
      path: pathname.replace(/\/$/, "") + path, agent: agent ? undefined : this.#agent };
    return new Promise((resolve, reject) => {
      const request = this.#isSecret ? https.request({ ...whole, ...(agent && { agent: this.#httpsAgent({}) }) })
        : http.request({ ...whole, ...(agent && { agent }) });
      request.on("response", (answer) => {
        if (!isProxyRefusal(answer)) {
          this.#silentSince = null;
          this.#isTold = false;
        }
        resolve(answer);
      });
      request.on("error", (error) => {
        if (!signal?.aborted) this.#complain(error);
        reject(error);
      });
      request.setTimeout(PATIENCE_MS, () => request.destroy(new Error(`no response to ${method} ${redact(path)}`)));
      if (Array.isArray(body)) for (const piece of body) request.write(piece);
      request.end(Array.isArray(body) ? undefined : body);
    });
  }

  /** Say once why the node cannot be reached: behind https at once, since a certificate will not get better.
   * @param {NodeJS.ErrnoException} error */
  #complain(error) {
    this.#silentSince ??= Date.now();
    const mayBeStarting = !this.#isSecret || error.code === "ECONNREFUSED";
    if (this.#isTold || (mayBeStarting && Date.now() - this.#silentSince < STARTING_MS)) return;
    this.#isTold = true;
    const local = `${this.#trust ? "https" : "http"}://127.0.0.1:PORT`;
    const hint = this.#isSecret ? `; you can give the node's local address with --url ${local}` : "";
    say(`${this.#url.origin} cannot be reached: ${error.message}${hint}`);
  }

  /** @param {string} method @param {string} path @param {Parameters<Node["open"]>[2]} [how] @returns {Promise<Answer>} */
  async ask(method, path, how) {
    const answer = await this.open(method, path, how);
    /** @type {Buffer[]} */
    const parts = [];
    for await (const part of answer) if (answer.statusCode !== how?.drops) parts.push(part);
    return { status: answer.statusCode ?? 0, headers: answer.headers, body: Buffer.concat(parts) };
  }

  /**
   * The same, again and again while the node cannot be reached or is not ready.  Every request here may be repeated.
   * @param {string} method @param {string} path @param {Parameters<Node["open"]>[2] & { signal?: AbortSignal }} [how]
   * @returns {Promise<Answer>}
   */
  async insist(method, path, how = {}) {
    for (;;) {
      const answer = await this.ask(method, path, how).catch(() => null);
      if (answer && answer.status !== 503 && answer.status !== 502 && answer.status !== 504) return answer;
      if (!how.signal?.aborted) await pause(PAUSE_MS);
      how.signal?.throwIfAborted();
    }
  }

  /**
   * The newest event of a stream.
   * @param {string} stream @param {AbortSignal} [signal]
   * @returns {Promise<{ number: number, data: any, metadata: any } | null>}
   */
  async newest(stream, signal) {
    const answer = await this.insist("GET", `${address(stream)}/head`, { signal,
      headers: { Accept: "application/vnd.eventstore.event+json", "ES-ResolveLinkTos": "False", "ES-RequireMaster": "True" } });
    if (answer.status === 404 || answer.status === 410) return null;
    if (answer.status !== 200) throw new Error(`reading the newest event of ${redact(stream)}: ${answer.status} ${answer.body}`);
    const event = JSON.parse(answer.body.toString());
    return { number: event.eventNumber, data: event.data, metadata: event.metadata };
  }

  /** Streams whose names begin so. @param {string} prefix @param {AbortSignal} [signal] @returns {AsyncGenerator<string>} */
  async *streams(prefix, signal) {
    let after = "";
    do {
      const path = `/streams?count=1000&prefix=${encodeURIComponent(prefix)}&after=${encodeURIComponent(after)}`;
      const answer = await this.insist("GET", path, { headers: { Accept: "application/json" }, signal });
      if (answer.status !== 200) throw new Error(`listing the streams ${prefix}*: ${answer.status} ${answer.body}`);
      const page = JSON.parse(answer.body.toString());
      for (const { streamId } of page.streams) yield streamId;
      const next = page.links.find((/** @type {{ relation: string }} */ link) => link.relation === "next");
      after = next ? new URL(next.uri, this.#url).searchParams.get("after") ?? "" : "";
    } while (after !== "");
  }

  /** Delete a stream, so that it can be written again; or leave it, if its newest event is not the one expected.
   * @param {string} stream @param {number} [expected] @param {string} [as] */
  async remove(stream, expected = -2, as) {
    const answer = await this.insist("DELETE", address(stream), { headers: { "ES-ExpectedVersion": String(expected) }, as });
    const isLeft = expected >= 0 && answer.status === 400;
    if (answer.status >= 400 && answer.status !== 410 && !isLeft)
      throw new Error(`deleting a stream: ${answer.status} ${redact(`${stream}: ${answer.body}`)}`);
  }

  close() {
    this.#agent.destroy();
  }
}
