// Several feeds as one, in the order in which their entries were written.  What stands in several of them comes once.

import { Part } from "./merge_input.mjs";

const MOST_WAITING = 1 << 20; // characters in all feeds
const PAUSE_MS = 100;

/**
 * @typedef {{ name: string, after: number, reach: number, places: Record<string, number>, as: string | null, signal: AbortSignal }} From
 *   name: the projection's
 *   after: up to which position all has been handled; places: for streams, the newest number that was, if it is known
 *   reach: a position that had been written before, so that all up to it has come when the feeds are live
 */

export class Merge {
  #parts;
  #reach;
  /** @type {Error | null} */
  #error = null;
  #isStopped = false;
  #hasChanged = false;
  #wake = () => {};
  #isTold = false; // that there is no more

  /** The position of the newest entry that was taken; null: none. @type {number | null} */
  last;

  /** @param {import("./node.mjs").Node} node @param {import("./source.mjs").Part[]} sources @param {From} from */
  constructor(node, sources, from) {
    this.last = from.after < 0 ? null : from.after;
    this.#reach = from.reach;
    this.#parts = sources.map((source) => new Part(node, source, { ...from, room: MOST_WAITING / sources.length }));
    for (const part of this.#parts)
      part.follow(() => this.#tell()).catch((error) => {
        this.#error = error;
        this.#tell();
      });
  }

  #tell() {
    this.#hasChanged = true;
    this.#wake();
  }

  /** Whether all that there was has come. */
  get isLive() {
    return this.#parts.every((part) => part.isLive);
  }

  get buffered() {
    return this.#parts.reduce((sum, part) => sum + part.buffered, 0);
  }

  /** Whether nothing more has come. */
  get isEmpty() {
    return this.#parts.every((part) => part.isEmpty);
  }

  /** Entries that are next, as far as no feed can have others before them.  @param {number} most */
  #next(most) {
    /** @type {{ lines: string[], ids: number[] }} */
    const found = { lines: [], ids: [] };
    while (found.lines.length < most) {
      const position = Math.min(...this.#parts.map((part) => part.next?.position ?? Infinity));
      if (position === Infinity || !this.#parts.every((part) => part.next || part.isClosed || part.known >= position)) break;
      const [first, ...others] = this.#parts.filter((part) => part.next?.position === position);
      const { line } = first.pass();
      for (const part of others) part.pass();
      if (position <= (this.last ?? -1)) continue;
      found.lines.push(line);
      found.ids.push(position);
      this.last = position;
    }
    return found;
  }

  /** Have those that have nothing next make sure of it, up to what others have. @returns {Promise<boolean>} whether any did */
  async #look() {
    const waiting = this.#parts.filter((part) => part.next);
    const quiet = this.#parts.filter((part) => !part.next && part.isEmpty && part.isLive && !part.isClosed);
    if (waiting.length === 0 || quiet.length === 0) return false;
    const first = Math.min(...waiting.map((part) => part.next.position));
    const reach = Math.max(...waiting.map((part) => part.reach));
    const unsure = quiet.filter((part) => part.known < first);
    await Promise.all(unsure.map((part) => part.look(reach)));
    return unsure.some((part) => part.known >= first);
  }

  /** Something new has come, or it is time to look again for what has not. */
  async #change() {
    if (!this.#hasChanged)
      await new Promise((resolve) => {
        const timer = this.#parts.some((part) => part.next) ? setTimeout(resolve, PAUSE_MS) : undefined;
        this.#wake = () => {
          clearTimeout(timer);
          resolve(undefined);
        };
      });
    this.#wake = () => {};
    this.#hasChanged = false;
  }

  /**
   * As Feed.take(); ids are positions.
   * @param {number} most @returns {Promise<{ lines: string[], ids: number[], last: number | null }>} Throws Unreadable.
   */
  async take(most) {
    for (;;) {
      if (this.#error) throw this.#error;
      const found = this.#next(most);
      const isOver = this.isLive && this.isEmpty && !this.#isTold;
      if (found.lines.length > 0 || isOver || this.#isStopped) {
        this.#isTold = found.lines.length === 0;
        if (this.#isTold && isOver && this.#reach > (this.last ?? -1)) this.last = this.#reach;
        return { ...found, last: this.last };
      }
      if (!(await this.#look())) await this.#change();
    }
  }

  /** How far each stream or index was when all up to a position had been handled. @param {number} position */
  placesAt(position) {
    return this.#parts.map((part) => ({ stream: part.stream, place: part.placeAt(position) }));
  }

  close() {
    this.#isStopped = true;
    for (const part of this.#parts) part.close();
    this.#tell();
  }
}
