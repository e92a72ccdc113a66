// A live feed, read as fast as its events are fetched.

import { Connection } from "./connection.mjs";

export { Unreadable } from "./connection.mjs";

const MAX_FETCHED = 128 << 10; // characters at a time, but for the event that reaches it
const MAX_BUFFERED = 2 * MAX_FETCHED; // beyond which it is read no further
const MAX_UNNOTICED = 1000; // ids that a raw feed skips before it says so: it may have hundreds of readers

export class Feed {
  #isRaw;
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
  #hasAdvanced = false; // since the last fetch
  #fetchedUpTo = -1; // the id last, then
  #wake = () => {};

  /** The newest id received, of an event or of what was skipped. */
  last;
  /** Whether it has caught up. */
  isLive = false;
  /** Whether its place was behind all events, so that it began again with the first. */
  startsOver = false;

  /**
   * @param {import("./node.mjs").Node} node
   * @param {Omit<import("./source.mjs").Part, "stream"> & { capacity?: number }} what capacity: characters that may wait
   * @param {number | "end" | null} after @param {string | null} [as] for whom it is read
   */
  constructor(node, { path, accepts, isRaw = false, withoutSystem = false, capacity = MAX_BUFFERED }, after, as) {
    this.#isRaw = isRaw;
    this.last = after;
    this.#reader = {
      accepts,
      receive: (chunk) => this.#receive(chunk),
      isFull: () => this.#waiting > capacity,
      interrupt: (error) => {
        this.#error = error;
        this.#wake();
      },
    };
    this.#reader.connection = new Connection({ node, path, isRaw, withoutSystem, as }, after, this.#reader);
  }

  /** @param {import("./connection.mjs").Chunk} chunk */
  #receive({ lines, ids, last, hasAdvanced, isLive, startsOver }) {
    for (let i = 0; i < lines.length; i++) {
      this.#lines.push(lines[i]);
      this.#ids.push(ids[i]);
      this.#waiting += lines[i].length;
    }
    this.last = last;
    const isQuiet = this.#isRaw && this.isLive && !isLive && !startsOver && Math.abs(Number(last) - this.#fetchedUpTo) < MAX_UNNOTICED;
    if (isQuiet && lines.length === 0) return;
    this.#hasAdvanced ||= hasAdvanced;
    this.isLive ||= isLive;
    this.startsOver ||= startsOver;
    this.#wake();
  }

  /**
   * Up to max events, as lines of the feed; none, if it has only advanced, to the id last.
   * @param {number} max @returns {Promise<{ lines: string[], ids: number[], last: Feed["last"] }>} Throws Unreadable.
   */
  async fetch(max) {
    if (this.#lines.length === 0 && !this.#hasAdvanced && !this.#error && !this.#isClosed)
      await new Promise((resolve) => (this.#wake = () => resolve(undefined)));
    this.#wake = () => {};
    this.#hasAdvanced = false;
    if (this.#error && this.#lines.length === 0) throw this.#error;
    const count = this.#countNext(max);
    const lines = this.#lines.splice(0, count);
    const ids = this.#ids.splice(0, count);
    for (const line of lines) this.#waiting -= line.length;
    if (!this.#reader.isFull()) this.#reader.connection?.resume();
    this.#fetchedUpTo = Number(this.last);
    return { lines, ids, last: this.last };
  }

  /** @param {number} max */
  #countNext(max) {
    const end = Math.min(max, this.#lines.length);
    let count = 0;
    for (let characters = 0; count < end && characters < MAX_FETCHED; count++) characters += this.#lines[count].length;
    return count;
  }

  /** Events received and not yet fetched. */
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
