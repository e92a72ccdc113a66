// Several feeds as one, in the order in which their entries were written.  An entry of several of them comes once.

import { MergeInput } from "./merge_input.mjs";

const MAX_BUFFERED = 1 << 20; // characters in all feeds
const PAUSE_MS = 100;

/**
 * @typedef {{ name: string, after: number, knownEnd: number, places: Record<string, number>, as: string | null, signal: AbortSignal }} From
 *   name: the projection's
 *   after: up to which position all has been handled; places: for streams, the newest number that was, if it is known
 *   knownEnd: a position that had been written before, so that all up to it has come when the feeds are live
 */

export class Merge {
  #inputs;
  #knownEnd;
  /** @type {Error | null} */
  #error = null;
  #isStopped = false;
  #hasChanged = false;
  #wake = () => {};
  #hasReportedEnd = false;

  /** The position of the newest entry that was fetched; null: none. @type {number | null} */
  last;

  /** @param {import("./node.mjs").Node} node @param {import("./source.mjs").Part[]} sources @param {From} from */
  constructor(node, sources, from) {
    this.last = from.after < 0 ? null : from.after;
    this.#knownEnd = from.knownEnd;
    this.#inputs = sources.map((source) => new MergeInput(node, source, { ...from, capacity: MAX_BUFFERED / sources.length }));
    for (const input of this.#inputs)
      input.follow(() => this.#notify()).catch((error) => {
        this.#error = error;
        this.#notify();
      });
  }

  #notify() {
    this.#hasChanged = true;
    this.#wake();
  }

  /** Whether it has caught up. */
  get isLive() {
    return this.#inputs.every((input) => input.isLive);
  }

  get buffered() {
    return this.#inputs.reduce((sum, input) => sum + input.buffered, 0);
  }

  /** Whether nothing more has come. */
  get isEmpty() {
    return this.#inputs.every((input) => input.isEmpty);
  }

  /** Entries that are next, as far as no feed can have others before them.  @param {number} max */
  #next(max) {
    /** @type {{ lines: string[], ids: number[] }} */
    const found = { lines: [], ids: [] };
    while (found.lines.length < max) {
      const position = Math.min(...this.#inputs.map((input) => input.next?.position ?? Infinity));
      if (position === Infinity || !this.#inputs.every((input) => input.next || input.isClosed || input.known >= position)) break;
      const [first, ...others] = this.#inputs.filter((input) => input.next?.position === position);
      const { line } = first.shift();
      for (const input of others) input.shift();
      if (position <= (this.last ?? -1)) continue;
      found.lines.push(line);
      found.ids.push(position);
      this.last = position;
    }
    return found;
  }

  /** Have the empty inputs confirm that they are, up to what the others hold. @returns {Promise<boolean>} whether any did */
  async #probe() {
    const waiting = this.#inputs.filter((input) => input.next);
    const quiet = this.#inputs.filter((input) => !input.next && input.isEmpty && input.isLive && !input.isClosed);
    if (waiting.length === 0 || quiet.length === 0) return false;
    const first = Math.min(...waiting.map((input) => input.next.position));
    const newest = Math.max(...waiting.map((input) => input.lastPosition));
    const unsure = quiet.filter((input) => input.known < first);
    await Promise.all(unsure.map((input) => input.probe(newest)));
    return unsure.some((input) => input.known >= first);
  }

  /** Something new has come, or it is time to probe again for what has not. */
  async #awaitChange() {
    if (!this.#hasChanged)
      await new Promise((resolve) => {
        const timer = this.#inputs.some((input) => input.next) ? setTimeout(resolve, PAUSE_MS) : undefined;
        this.#wake = () => {
          clearTimeout(timer);
          resolve(undefined);
        };
      });
    this.#wake = () => {};
    this.#hasChanged = false;
  }

  /**
   * As Feed.fetch(); ids are positions.
   * @param {number} max @returns {Promise<{ lines: string[], ids: number[], last: number | null }>} Throws Unreadable.
   */
  async fetch(max) {
    for (;;) {
      if (this.#error) throw this.#error;
      const found = this.#next(max);
      const isOver = this.isLive && this.isEmpty && !this.#hasReportedEnd;
      if (found.lines.length > 0 || isOver || this.#isStopped) {
        this.#hasReportedEnd = found.lines.length === 0;
        if (this.#hasReportedEnd && isOver && this.#knownEnd > (this.last ?? -1)) this.last = this.#knownEnd;
        return { ...found, last: this.last };
      }
      if (!(await this.#probe())) await this.#awaitChange();
    }
  }

  /** How far each stream or index was when all up to a position had been handled. @param {number} position */
  placesAt(position) {
    return this.#inputs.map((input) => ({ stream: input.stream, place: input.placeAt(position) }));
  }

  close() {
    this.#isStopped = true;
    for (const input of this.#inputs) input.close();
    this.#notify();
  }
}
