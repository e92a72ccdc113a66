// One of several feeds that are merged.

import { Feed, Unreadable } from "./feed.mjs";
import { redact, say } from "./log.mjs";
import { pause } from "./node.mjs";

const MOST_HELD = 1000; // entries
const AGAIN_MS = 5000; // until a closed stream is tried again
const CLOSED = 401;
export const GONE = 410;
const ANSWERS = [200, CLOSED, 404, GONE];

/** @typedef {{ number: number, position: number }} Entry */

/** Whether the stream has nothing for its reader, who lacks the right, or it was deleted for good. @param {Unreadable} error */
export const isClosed = ({ status }) => status === CLOSED || status === GONE;

/** Where an entry stands in $all: that of a link is its own, not that of the event it leads to.
 * @param {string} line @returns {number} */
export function positionOf(line) {
  const { position, link } = JSON.parse(line);
  return link?.position ?? position;
}

/** @param {import("./node.mjs").Answer} answer @returns {string | null} the path of the page that follows */
export function nextOf({ headers }) {
  const [, uri] = /<([^>]*)>; rel="next"/.exec(String(headers.link ?? "")) ?? [];
  return uri === undefined ? null : uri.slice(uri.indexOf("/streams/"));
}

export class Part {
  #node;
  #source;
  #from;
  /** @type {{ line: string, id: number, position: number }[]} */
  #held = [];
  #at = 0; // of these the next one
  /** @type {[position: number, id: number][]} what has been passed since somebody asked */
  #passed = [];
  /** @type {number | null} the newest id that was handled */
  #place = null;
  /** The page on which there was nothing yet, behind this id. @type {{ last: Feed["last"], path: string } | null} */
  #looked = null;
  #hasRoom = () => {};
  #isStopped = false;
  #isToldOf = false; // that it is closed
  /** @type {Feed | null} */
  #feed = null;
  /** Its reader lacks the right, or the stream was deleted for good: then it has no entries. */
  isClosed = false;
  /** Up to this position it has nothing that has not come. */
  known = -1;

  /** @param {import("./node.mjs").Node} node @param {import("./source.mjs").Part} source
   * @param {import("./merge.mjs").From & { room: number }} from room: characters that may wait */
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
  get reach() {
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

  /** Read it until it is closed. @param {() => void} tell of anything new. Throws Unreadable. */
  async follow(tell) {
    const place = Math.max((await this.#begin()) ?? -1, this.#source.handled ?? -1);
    this.#place = place < 0 ? null : place;
    while (!this.#isStopped)
      try {
        this.#feed = new Feed(this.#node, { ...this.#source, room: this.#from.room }, this.#place, this.#from.as);
        this.isClosed = false;
        await this.#read(this.#feed, tell);
      } catch (error) {
        if (!(error instanceof Unreadable) || !isClosed(error)) throw error;
        this.isClosed = true;
        if (!this.#isToldOf) say(`${this.#from.name} continues without a source, which answers ${error.status}: ${redact(error.message)}`);
        this.#isToldOf = true;
        tell();
        if (error.status === GONE) return;
        await pause(AGAIN_MS);
      }
  }

  /** @param {Feed} feed @param {() => void} tell */
  async #read(feed, tell) {
    while (!this.#isStopped) {
      const { lines, ids } = await feed.take(MOST_HELD);
      this.#held = lines.map((line, i) => ({ line, id: ids[i], position: this.stream === "$all" ? ids[i] : positionOf(line) }));
      this.#at = 0;
      tell();
      if (lines.length > 0 && !this.#isStopped) await new Promise((resolve) => (this.#hasRoom = () => resolve(undefined)));
    }
  }

  /** Take the next entry. */
  pass() {
    const passed = this.#held[this.#at++];
    this.known = passed.position;
    this.#passed.push([passed.position, passed.id]);
    if (this.next === undefined) this.#hasRoom();
    return passed;
  }

  /** The newest id that had been passed when all up to a position was handled. @param {number} position */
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
      const answer = await this.#node.insist("GET", path, {
        headers: { Accept: "application/x-ndjson" }, as: this.#from.as, signal: this.#from.signal });
      if (!ANSWERS.includes(answer.status)) {
        const why = `${path}: ${answer.body.toString().trim()}`;
        throw answer.status < 500 ? new Unreadable(why, answer.status) : new Error(`reading a source: ${answer.status} ${redact(why)}`);
      }
      const line = answer.status === 200 ? answer.body.toString().split("\n")[0] : "";
      if (line !== "") return { path, entry: { number: JSON.parse(line).number, position: positionOf(line) } };
      const next = answer.status === 200 ? nextOf(answer) : null;
      if (next === null) return { path, entry: null };
      path = next;
    }
  }

  /** Where it is to be read from: a progress that tells of $all alone leaves that to be found. */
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

  /** Learn whether it has entries that have not come, up to a position that has been written. @param {number} position */
  async look(position) {
    const last = this.#feed?.last ?? null;
    if (this.stream === "$all" && Number(last ?? -1) >= position) {
      this.known = position;
      return;
    }
    const path = this.#looked?.last === last ? this.#looked.path : this.#page(`${Number(last ?? -1) + 1}/forward`);
    const found = await this.#seek(path);
    this.#looked = { last, path: found.path };
    this.known = Math.max(this.known, found.entry ? found.entry.position - 1 : position);
  }

  close() {
    this.#isStopped = true;
    this.#feed?.close();
    this.#hasRoom();
  }
}
