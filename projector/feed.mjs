// A live feed, read as fast as its events are taken.

import http from "node:http";

import { pause } from "./node.mjs";

const MOST_TAKEN = 128 << 10; // characters at a time, but for the event that reaches it
const MOST_WAITING = 2 * MOST_TAKEN; // beyond which it is read no further
const SILENCE_MS = 45000; // the node says something every 15 s
const PAUSE_MS = 500;

/** The node does not let it be read. */
export class Unreadable extends Error {
  status;

  /** @param {string} message @param {number} status */
  constructor(message, status) {
    super(message);
    this.status = status;
  }
}

export class Feed {
  #node;
  #path;
  #takes;
  #isRaw;
  #most;
  #as;
  /** @type {string[]} */
  #lines = [];
  /** @type {number[]} */
  #ids = [];
  #waiting = 0; // characters in these
  #rest = "";
  /** @type {http.IncomingMessage | null} */
  #answer = null;
  /** @type {Error | null} */
  #error = null;
  #isClosed = false;
  #hasMoved = false; // since somebody was told
  #wake = () => {};

  /** The newest id that it has told, of an event or of what it passed over. */
  last;
  /** Whether all that there was has come. */
  isLive = false;
  /** Whether its place was behind all events, so that it began again with the first. */
  startsOver = false;

  /**
   * @param {import("./node.mjs").Node} node @param {{ path: string, takes?: (line: string) => boolean, isRaw?: boolean, room?: number }} what
   *   takes: the events that are wanted; isRaw: links are not followed; room: characters that may wait
   * @param {number | "end" | null} after @param {string | null} [as] for whom it is read
   */
  constructor(node, { path, takes, isRaw = false, room = MOST_WAITING }, after, as) {
    this.#node = node;
    this.#path = path;
    this.#takes = takes;
    this.#isRaw = isRaw;
    this.#most = room;
    this.#as = as;
    this.last = after;
    this.#follow();
  }

  async #follow() {
    while (!this.#isClosed && !this.#error) {
      try {
        await this.#read();
      } catch (error) {
        if (error instanceof Unreadable) this.#error = error;
      }
      this.#wake();
      if (!this.#isClosed && !this.#error) await pause(PAUSE_MS);
    }
  }

  /** One answer, to its end. */
  async #read() {
    /** @type {Record<string, string>} */
    const headers = { Accept: "text/event-stream" };
    if (typeof this.last === "number") headers["Last-Event-ID"] = String(this.last);
    if (this.#isRaw) headers["ES-ResolveLinkTos"] = "False";
    const path = this.last === "end" ? `${this.#path}${this.#path.includes("?") ? "&" : "?"}after=end` : this.#path;
    const answer = await this.#node.open("GET", path, { headers, as: this.#as, agent: new http.Agent() });
    this.#answer = answer;
    this.#rest = "";
    answer.setEncoding("utf8");
    answer.setTimeout(SILENCE_MS, () => answer.destroy());
    if (answer.statusCode !== 200) {
      let text = "";
      for await (const part of answer) text += part;
      const status = answer.statusCode ?? 0;
      if (status >= 400 && status < 500) throw new Unreadable(`${decodeURIComponent(this.#path)}: ${text.trim()}`, status);
      return;
    }
    for await (const part of answer) {
      this.#take(part);
      if (this.#isClosed) return;
      if (this.#waiting > this.#most) await this.#room();
    }
  }

  /** @type {(() => void) | null} */
  #hasRoom = null;

  /** @returns {Promise<void>} */
  #room() {
    return new Promise((resolve) => (this.#hasRoom = resolve));
  }

  /** @param {string} part */
  #take(part) {
    // Searching a large event again for each of its parts would take quadratic time.
    if (!part.includes("\n")) {
      this.#rest += part;
      return;
    }
    const text = this.#rest + part;
    let start = 0;
    for (let end = text.indexOf("\n\n"); end >= 0; end = text.indexOf("\n\n", start)) {
      this.#message(text, start, end);
      start = end + 2;
    }
    this.#rest = text.slice(start);
    this.#wake();
  }

  /** @param {string} text @param {number} start @param {number} end */
  #message(text, start, end) {
    if (text.startsWith("id: ", start)) {
      const head = text.indexOf("\n", start);
      const id = Number(text.slice(start + 4, head));
      const line = text.slice(head + 7, end); // data: and a blank
      this.last = id;
      // Without data it tells that events were passed over, up to there.
      if (line === "" || (this.#takes && !this.#takes(line))) {
        this.#hasMoved = true;
        return;
      }
      this.#lines.push(line);
      this.#ids.push(id);
      this.#waiting += line.length;
    } else if (text.startsWith("event: starts-over", start)) {
      this.startsOver = true;
    } else if (text.startsWith("event: caught-up", start)) {
      const id = /\nid: (\d+)/.exec(text.slice(start, end));
      if (id) this.last = Number(id[1]);
      this.isLive = true;
      this.#hasMoved = true;
    }
  }

  /**
   * At most so many events, as they stand in the feed; none, if it has moved on without, to the id last.
   * @param {number} most @returns {Promise<{ lines: string[], ids: number[], last: Feed["last"] }>} Throws Unreadable.
   */
  async take(most) {
    if (this.#lines.length === 0 && !this.#hasMoved && !this.#error && !this.#isClosed)
      await new Promise((resolve) => (this.#wake = () => resolve(undefined)));
    this.#wake = () => {};
    this.#hasMoved = false;
    if (this.#error && this.#lines.length === 0) throw this.#error;
    const count = this.#countNext(most);
    const lines = this.#lines.splice(0, count);
    const ids = this.#ids.splice(0, count);
    for (const line of lines) this.#waiting -= line.length;
    if (this.#waiting <= this.#most) this.#hasRoom?.();
    return { lines, ids, last: this.last };
  }

  /** @param {number} most */
  #countNext(most) {
    const end = Math.min(most, this.#lines.length);
    let count = 0;
    for (let characters = 0; count < end && characters < MOST_TAKEN; count++) characters += this.#lines[count].length;
    return count;
  }

  /** Whether nothing more has come. */
  get isEmpty() {
    return this.#lines.length === 0;
  }

  close() {
    this.#isClosed = true;
    this.#answer?.destroy();
    this.#hasRoom?.();
    this.#wake();
  }
}
