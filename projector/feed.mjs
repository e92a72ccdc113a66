// A live feed, read as fast as its events are taken.

import { Connection } from "./connection.mjs";

export { Unreadable } from "./connection.mjs";

const MOST_TAKEN = 128 << 10; // characters at a time, but for the event that reaches it
const MOST_WAITING = 2 * MOST_TAKEN; // beyond which it is read no further

export class Feed {
  #takes;
  /** @type {import("./connection.mjs").Reader} */
  #reader;
  /** @type {string[]} */
  #lines = [];
  /** @type {number[]} */
  #ids = [];
  #waiting = 0; // characters in these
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
    this.#takes = takes;
    this.last = after;
    this.#reader = {
      receive: (chunk) => this.#receive(chunk),
      isFull: () => this.#waiting > room,
      interrupt: (error) => {
        this.#error = error;
        this.#wake();
      },
    };
    this.#reader.connection = new Connection({ node, path, isRaw, as }, after, this.#reader);
  }

  /** @param {import("./connection.mjs").Chunk} chunk */
  #receive({ lines, ids, last, hasMoved, isLive, startsOver }) {
    for (let i = 0; i < lines.length; i++)
      if (this.#takes && !this.#takes(lines[i])) this.#hasMoved = true;
      else {
        this.#lines.push(lines[i]);
        this.#ids.push(ids[i]);
        this.#waiting += lines[i].length;
      }
    this.last = last;
    this.#hasMoved ||= hasMoved;
    this.isLive ||= isLive;
    this.startsOver ||= startsOver;
    this.#wake();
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
    if (!this.#reader.isFull()) this.#reader.connection?.resume();
    return { lines, ids, last: this.last };
  }

  /** @param {number} most */
  #countNext(most) {
    const end = Math.min(most, this.#lines.length);
    let count = 0;
    for (let characters = 0; count < end && characters < MOST_TAKEN; count++) characters += this.#lines[count].length;
    return count;
  }

  /** Events that have come and have not been taken. */
  get buffered() {
    return this.#lines.length;
  }

  /** Whether nothing more has come. */
  get isEmpty() {
    return this.#lines.length === 0;
  }

  close() {
    this.#isClosed = true;
    this.#reader.connection?.remove(this.#reader);
    this.#wake();
  }
}
