// One of several feeds that are merged.

import { Feed, Unreadable } from "./feed.mjs";
import { redact, log } from "./log.mjs";
import { pause } from "./node.mjs";

const MAX_HELD = 1000; // entries
const RETRY_MS = 5000; // until a closed stream is tried again
const CLOSED = 401;
export const GONE = 410;
const EXPECTED_STATUSES = [200, CLOSED, 404, GONE];

/** @typedef {{ number: number, position: number }} Entry */

/** Whether the stream has nothing for its reader, who lacks the right, or it was deleted for good. @param {Unreadable} error */
export const isClosed = ({ status }) => status === CLOSED || status === GONE;

/** An entry's position in $all: that of a link is its own, not that of the event it leads to.
 * @param {string} line @returns {number} */
export function positionOf(line) {
  const { position, link } = JSON.parse(line);
  return link?.position ?? position;
}

/** @param {import("./node.mjs").Response} response @returns {string | null} the path of the page that follows */
export function nextOf({ headers }) {
  const [, uri] = /<([^>]*)>; rel="next"/.exec(String(headers.link ?? "")) ?? [];
  return uri === undefined ? null : uri.slice(uri.indexOf("/streams/"));
}

export class MergeInput {
  #node;
  #source;
  #from;
  /** @type {{ line: string, id: number, position: number }[]} */
  #held = [];
  #at = 0; // of these the next one
  /** @type {[position: number, id: number][]} entries consumed since the last placeAt() */
  #passed = [];
  /** @type {number | null} the newest id that was handled */
  #place = null;
  /** The page on which there was nothing yet, behind this id. @type {{ last: Feed["last"], path: string } | null} */
  #probed = null;
  #onDrained = () => {};
  #isStopped = false;
  #hasLogged = false; // that it is closed
  /** @type {Feed | null} */
  #feed = null;
  /** Its reader lacks the right, or the stream was deleted for good: then it has no entries. */
  isClosed = false;
  /** Up to this position it has nothing that has not come. */
  known = -1;

  /** @param {import("./node.mjs").Node} node @param {import("./source.mjs").Part} source
   * @param {import("./merge.mjs").From & { capacity: number }} from capacity: characters that may wait */
  constructor(node, source, from) {
    this.#node = node;
    this.#source = source;
    this.#from = from;
  }

  get stream() {
    return this.#source.stream;
  }

  get next() {
    return this.#held[this.#at];
  }

  /** The position of the newest entry that is held. */
  get lastPosition() {
    return this.#held[this.#held.length - 1]?.position ?? -1;
  }

  get isLive() {
    return this.isClosed || this.#feed?.isLive === true;
  }

  get buffered() {
    return this.#held.length - this.#at + (this.#feed?.buffered ?? 0);
  }

  get isEmpty() {
    return this.next === undefined && (this.isClosed || this.#feed?.isEmpty !== false);
  }

  /** Read it until it is closed. @param {() => void} notify called for anything new. Throws Unreadable. */
  async follow(notify) {
    const place = Math.max((await this.#begin()) ?? -1, this.#source.handled ?? -1);
    this.#place = place < 0 ? null : place;
    while (!this.#isStopped)
      try {
        this.#feed = new Feed(this.#node, { ...this.#source, capacity: this.#from.capacity }, this.#place, this.#from.as);
        this.isClosed = false;
        await this.#read(this.#feed, notify);
      } catch (error) {
        if (!(error instanceof Unreadable) || !isClosed(error)) throw error;
        this.isClosed = true;
        if (!this.#hasLogged) log(`${this.#from.name} continues without a source, which answers ${error.status}: ${redact(error.message)}`);
        this.#hasLogged = true;
        notify();
        if (error.status === GONE) return;
        await pause(RETRY_MS);
      }
  }

  /** @param {Feed} feed @param {() => void} notify */
  async #read(feed, notify) {
    while (!this.#isStopped) {
      const { lines, ids } = await feed.fetch(MAX_HELD);
      this.#held = lines.map((line, i) => ({ line, id: ids[i], position: this.stream === "$all" ? ids[i] : positionOf(line) }));
      this.#at = 0;
      notify();
      if (lines.length > 0 && !this.#isStopped) await new Promise((resolve) => (this.#onDrained = () => resolve(undefined)));
    }
  }

  /** Consume the next entry. */
  shift() {
    const passed = this.#held[this.#at++];
    this.known = passed.position;
    this.#passed.push([passed.position, passed.id]);
    if (this.next === undefined) this.#onDrained();
    return passed;
  }

  /** The newest id that had been consumed when all up to a position was handled. @param {number} position */
  placeAt(position) {
    const end = this.#passed.findIndex(([passed]) => passed > position);
    const [last] = this.#passed.splice(0, end < 0 ? this.#passed.length : end).slice(-1);
    if (last) this.#place = last[1];
    return this.#place;
  }

  /** @param {number | string} from @returns {string} the page that has one entry from there on */
  #page(from) {
    const [path, query] = this.#source.path.split("?");
    return `${path}/${from}/1${query ? `?${query}` : ""}`;
  }

  /** The first entry from a page on, and the page that it was found on, or that was the last one.
   * @param {string} path @returns {Promise<{ path: string, entry: Entry | null }>} */
  async #seek(path) {
    for (;;) {
      const response = await this.#node.requestWithRetry("GET", path, {
        headers: { Accept: "application/x-ndjson" }, as: this.#from.as, signal: this.#from.signal });
      if (!EXPECTED_STATUSES.includes(response.status)) {
        const why = `${path}: ${response.body.toString().trim()}`;
        throw response.status < 500 ? new Unreadable(why, response.status) : new Error(`reading a source: ${response.status} ${redact(why)}`);
      }
      const line = response.status === 200 ? response.body.toString().split("\n")[0] : "";
      if (line !== "") return { path, entry: { number: JSON.parse(line).number, position: positionOf(line) } };
      const next = response.status === 200 ? nextOf(response) : null;
      if (next === null) return { path, entry: null };
      path = next;
    }
  }

  /** Where it is to be read from: it has to be searched for if the progress has only a position in $all. */
  async #begin() {
    const { after, places } = this.#from;
    if (places[this.stream] !== undefined) return places[this.stream] < 0 ? null : places[this.stream];
    if (after < 0 || this.stream === "$all") return after < 0 ? null : after;
    const { entry: newest } = await this.#seek(this.#page("head/backward"));
    let [low, high] = [0, (newest?.number ?? -1) + 1]; // between them is the first entry behind it
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      const { entry } = await this.#seek(this.#page(`${middle}/forward`));
      if (entry === null || entry.position > after) high = middle;
      else low = entry.number + 1;
    }
    return low === 0 ? null : low - 1;
  }

  /** Find out whether it has entries that have not come, up to a position that has been written. @param {number} position */
  async probe(position) {
    const last = this.#feed?.last ?? null;
    if (this.stream === "$all" && Number(last ?? -1) >= position) {
      this.known = position;
      return;
    }
    const path = this.#probed?.last === last ? this.#probed.path : this.#page(`${Number(last ?? -1) + 1}/forward`);
    const found = await this.#seek(path);
    this.#probed = { last, path: found.path };
    this.known = Math.max(this.known, found.entry ? found.entry.position - 1 : position);
  }

  close() {
    this.#isStopped = true;
    this.#feed?.close();
    this.#onDrained();
  }
}
