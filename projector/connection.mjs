// The HTTP connection behind a live feed, opened again whenever it ends.
//
// Many projections read all of $all, where each would be sent whatever the others write.
// So such connections of one owner merge once they have caught up.  A reader that cannot
// keep up gets its own again, and so holds up no other.

import http from "node:http";

import { address, pause } from "./node.mjs";

const IDLE_TIMEOUT_MS = 45000; // the node sends something every 15 s
const PAUSE_MS = 500;

/**
 * @typedef {number | "end" | null} Place the id after which events come; null: from the start
 * @typedef {{ node: import("./node.mjs").Node, path: string, isRaw: boolean, withoutSystem: boolean, as?: string | null }} Target
 * @typedef {{ lines: string[], ids: number[], last: Place, hasAdvanced: boolean, isLive: boolean, startsOver: boolean }} Chunk
 *   hasAdvanced: also without an event
 * @typedef {{ connection?: Connection, receive: (chunk: Chunk) => void, interrupt: (error: Unreadable | null) => void,
 *   isFull: () => boolean, accepts?: (line: string) => boolean }} Reader connection: kept up to date here; interrupt: a
 *   response has ended, with an error for good; accepts: the events that it receives
 */

/** The node does not let it be read. */
export class Unreadable extends Error {
  status;

  /** @param {string} message @param {number} status */
  constructor(message, status) {
    super(message);
    this.status = status;
  }
}

/** Those whose response has caught up with $all. @type {Set<Connection>} */
const mergeable = new Set();

/** Whether two that are mergeable get the same events. @param {Target} a @param {Target} b */
const isSame = (a, b) => a.node === b.node && a.as === b.as && a.withoutSystem === b.withoutSystem;

export class Connection {
  #target;
  #last;
  /** None: it is closed. @type {Set<Reader>} */
  #readers = new Set();
  /** @type {http.IncomingMessage | null} */
  #response = null;
  #rest = "";
  /** Set while it waits for its only reader. @type {(() => void) | null} */
  #resume = null;

  /** @param {Target} target @param {Place} after @param {Reader} reader */
  constructor(target, after, reader) {
    this.#target = target;
    this.#last = after;
    this.#add(reader);
    this.#follow();
  }

  /** @param {Reader} reader */
  #add(reader) {
    this.#readers.add(reader);
    reader.connection = this;
  }

  /** @param {Reader} reader */
  remove(reader) {
    this.#readers.delete(reader);
    if (this.#readers.size > 0) return;
    mergeable.delete(this);
    this.#response?.destroy();
    this.resume();
  }

  /** A reader is no longer full. */
  resume() {
    this.#resume?.();
    this.#resume = null;
  }

  async #follow() {
    while (this.#readers.size > 0) {
      const error = await this.#read().then(() => null, (thrown) => (thrown instanceof Unreadable ? thrown : null));
      mergeable.delete(this);
      for (const reader of this.#readers) reader.interrupt(error);
      if (error) return;
      if (this.#readers.size > 0) await pause(PAUSE_MS);
    }
  }

  #open() {
    const { node, path, isRaw, withoutSystem, as } = this.#target;
    /** @type {Record<string, string>} */
    const headers = { Accept: "text/event-stream" };
    if (typeof this.#last === "number") headers["Last-Event-ID"] = String(this.#last);
    if (isRaw) headers["ES-ResolveLinkTos"] = "False";
    const added = [...(this.#last === "end" ? ["after=end"] : []), ...(withoutSystem ? ["withoutSystem=true"] : [])];
    const query = added.length > 0 ? (path.includes("?") ? "&" : "?") + added.join("&") : "";
    return node.open("GET", path + query, { headers, as, agent: new http.Agent() });
  }

  /** Read one response to its end. */
  async #read() {
    const response = await this.#open();
    this.#response = response;
    this.#rest = "";
    response.setEncoding("utf8");
    response.setTimeout(IDLE_TIMEOUT_MS, () => response.destroy());
    if (response.statusCode !== 200) {
      let text = "";
      for await (const part of response) text += part;
      const status = response.statusCode ?? 0;
      if (status >= 400 && status < 500) throw new Unreadable(`${decodeURIComponent(this.#target.path)}: ${text.trim()}`, status);
      return;
    }
    for await (const part of response) {
      if (this.#readers.size === 0) return;
      this.#deliver(part);
      if (this.#splitOffFull()) await new Promise((resolve) => (this.#resume = () => resolve(undefined)));
      else if (mergeable.has(this)) this.#merge();
    }
  }

  /** @returns {boolean} whether the last reader is full too */
  #splitOffFull() {
    for (const reader of this.#readers) {
      if (!reader.isFull()) continue;
      if (this.#readers.size === 1) return true;
      this.#readers.delete(reader);
      reader.connection = new Connection(this.#target, this.#last, reader);
    }
    return false;
  }

  #merge() {
    for (const other of mergeable) {
      if (other === this || other.#last !== this.#last || other.#resume || !isSame(other.#target, this.#target)) continue;
      for (const reader of this.#readers) {
        other.#add(reader);
        this.remove(reader);
      }
      return;
    }
  }

  /** @param {string} part */
  #deliver(part) {
    // Searching a large event again for each of its parts would take quadratic time.
    if (!part.includes("\n")) {
      this.#rest += part;
      return;
    }
    const text = this.#rest + part;
    /** @type {Chunk} */
    const chunk = { lines: [], ids: [], last: this.#last, hasAdvanced: false, isLive: false, startsOver: false };
    let start = 0;
    for (let end = text.indexOf("\n\n"); end >= 0; end = text.indexOf("\n\n", start)) {
      addMessage(chunk, text, start, end);
      start = end + 2;
    }
    this.#rest = text.slice(start);
    this.#last = chunk.last;
    if (chunk.startsOver) mergeable.delete(this);
    // Any other feed may leave out what was hidden while a reader changed its connection.
    else if (chunk.isLive && this.#target.isRaw && this.#target.path === address("$all")) mergeable.add(this);
    /** @type {Map<Reader["accepts"], Chunk>} */
    const chosen = new Map();
    for (const { accepts, receive } of this.#readers) {
      const own = chosen.get(accepts) ?? (accepts ? choose(chunk, accepts) : chunk);
      chosen.set(accepts, own);
      receive(own);
    }
  }
}

/** @param {Chunk} chunk @param {(line: string) => boolean} accepts @returns {Chunk} */
function choose(chunk, accepts) {
  const isWanted = chunk.lines.map((line) => accepts(line));
  const [lines, ids] = [chunk.lines.filter((_, i) => isWanted[i]), chunk.ids.filter((_, i) => isWanted[i])];
  return { ...chunk, lines, ids, hasAdvanced: chunk.hasAdvanced || lines.length < chunk.lines.length };
}

/** @param {Chunk} chunk @param {string} text @param {number} start @param {number} end */
function addMessage(chunk, text, start, end) {
  if (text.startsWith("id: ", start)) {
    const head = text.indexOf("\n", start);
    const line = text.slice(head + 7, end); // data: and a blank
    chunk.last = Number(text.slice(start + 4, head));
    // An id without data means that events up to it were skipped.
    if (line === "") {
      chunk.hasAdvanced = true;
      return;
    }
    chunk.lines.push(line);
    chunk.ids.push(chunk.last);
  } else if (text.startsWith("event: starts-over", start)) {
    chunk.startsOver = true;
  } else if (text.startsWith("event: caught-up", start)) {
    const id = /\nid: (\d+)/.exec(text.slice(start, end));
    if (id) chunk.last = Number(id[1]);
    chunk.isLive = chunk.hasAdvanced = true;
  }
}
