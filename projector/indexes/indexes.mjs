// Fills the computed indexes, through fcgi/http/routes/user_indexes/runtime.c.
//
// The node knows how far each index is, so after any failure its work simply starts again from there.

import http from "node:http";

import { log } from "../log.mjs";
import { pause } from "../node.mjs";
import { Evaluator } from "./evaluator.mjs";

/**
 * @typedef {import("../node.mjs").Node} Node
 * @typedef {{ id: number, position: number, countsFailures?: boolean, definition: import("./evaluator.mjs").Definition }} Task
 */

export const DEFINITIONS = "$all-indexes";

export const RUNTIME = "/index-runtime";
const RETRY_MS = 1000;
const LIVE_PAUSE_MS = 10; // so that not every append costs a commit
// Results are collected up to these limits: the more events a batch has, the more of them share a row.
const BATCH_CHARACTERS = 2 << 20;
const BATCH_MS = 2000;
// During an upgrade, the workers may still be of release 0.5, which would index the event of such a line.
const FAILURE = /^.*,(\{\}|\[\])\]\n/gm;

/** The index is not where this process thought, or has gone. */
class Conflict extends Error {}

/** @param {import("../node.mjs").Response} response */
function checked(response) {
  if (response.status === 200) return response;
  throw new (response.status === 409 ? Conflict : Error)(`the node answers ${response.status} ${response.body.toString().trim()}`);
}

/** A failure counts when the promise is awaited, which may be later, or never.
 * @template T @param {Promise<T>} promise @returns {Promise<T>} */
function inBackground(promise) {
  promise.catch(() => {});
  return promise;
}

class Filler {
  #node;
  #id;
  #filled;
  #countsFailures;
  #evaluator;
  #stopping = new AbortController();
  #agent = new http.Agent({ keepAlive: true }); // its long polls must not use up the shared connections

  /** @param {Node} node @param {Task} task */
  constructor(node, { id, position, countsFailures, definition }) {
    this.#node = node;
    this.#id = id;
    this.#filled = position;
    this.#countsFailures = countsFailures;
    this.#evaluator = new Evaluator(definition);
  }

  /** @param {number} from */
  async #fetch(from) {
    const path = `${RUNTIME}/events?id=${this.#id}&from=${from}&filled=${this.#filled}`;
    const { headers, body } = checked(await this.#node.requestWithRetry("GET", path, { signal: this.#stopping.signal, agent: this.#agent }));
    const [next, end] = String(headers["es-position"]).split("/").map(Number);
    return { events: body, next, isLast: next >= end };
  }

  /** In several requests if one would be too large. @param {string} results @param {number} end */
  async #post(results, end) {
    for (let at = 0; this.#filled < end; ) {
      const cut = results.indexOf("\n", at + BATCH_CHARACTERS) + 1 || results.length;
      const to = cut < results.length ? parseInt(results.slice(cut + 1), 10) : end;
      checked(await this.#node.requestWithRetry("POST", `${RUNTIME}?id=${this.#id}&from=${this.#filled}&to=${to}`,
        { signal: this.#stopping.signal, body: [Buffer.from(results.slice(at, cut))] }));
      this.#filled = to;
      at = cut;
    }
  }

  /** While it has a backlog, it fetches, evaluates and posts at the same time.  It ends only by throwing. */
  async run() {
    let fetching = this.#fetch(this.#filled), posting = Promise.resolve(), results = "", postedAt = performance.now();
    for (;;) {
      const { events, next, isLast } = await fetching;
      if (!isLast) fetching = inBackground(this.#fetch(next));
      results += await this.#evaluator.evaluate(events);
      if (!isLast && results.length < BATCH_CHARACTERS && performance.now() - postedAt < BATCH_MS) continue;
      await posting;
      posting = inBackground(this.#post(this.#countsFailures ? results : results.replace(FAILURE, ""), next));
      results = "";
      postedAt = performance.now();
      if (isLast) fetching = posting.then(() => pause(LIVE_PAUSE_MS)).then(() => this.#fetch(next));
    }
  }

  stop() {
    this.#stopping.abort();
    this.#evaluator.close();
    this.#agent.destroy();
  }
}

export class Indexes {
  #node;
  /** @type {Map<number, Filler>} */
  #running = new Map();
  #refreshed = Promise.resolve();
  #stopping = new AbortController();
  #lastFault = "";

  /** @param {Node} node */
  constructor(node) {
    this.#node = node;
  }

  /** To be called at the start, and after each event of DEFINITIONS. */
  refresh() {
    this.#refreshed = this.#refreshed.then(() => this.#reconcile()).catch((error) => this.#retry("indexes", error));
  }

  /** @param {string} subject @param {Error} error */
  #retry(subject, error) {
    const fault = `${subject}: ${error.message}`;
    if (this.#stopping.signal.aborted) return;
    if (!(error instanceof Conflict) && fault !== this.#lastFault) log(this.#lastFault = fault);
    setTimeout(() => this.refresh(), RETRY_MS);
  }

  async #reconcile() {
    const response = await this.#node.requestWithRetry("GET", RUNTIME, { signal: this.#stopping.signal });
    // During an upgrade, the workers may still be of a version without indexes.
    if (response.status === 404 || this.#stopping.signal.aborted) return;
    const tasks = /** @type {Task[]} */ (JSON.parse(checked(response).body.toString()));
    for (const id of this.#running.keys()) if (!tasks.some((task) => task.id === id)) this.#end(id);
    for (const task of tasks) if (!this.#running.has(task.id)) this.#begin(task);
  }

  /** @param {Task} task */
  #begin(task) {
    const filler = new Filler(this.#node, task);
    this.#running.set(task.id, filler);
    filler.run().catch((error) => {
      if (this.#running.get(task.id) !== filler) return;
      this.#end(task.id);
      this.#retry(`index ${task.definition.name}`, error);
    });
  }

  /** @param {number} id */
  #end(id) {
    this.#running.get(id)?.stop();
    this.#running.delete(id);
  }

  stop() {
    this.#stopping.abort();
    for (const id of this.#running.keys()) this.#end(id);
  }
}
