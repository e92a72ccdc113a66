// Where a projection's writes may go, and what is said of those that may not.  The node judges the same once more, and
// by the rights of the projection's maker: see multi_append.h.

import { redact, say } from "./say.mjs";

const LONGEST_NAME = 1000; // bytes
const MOST_LINES = 10; // of the log in this time:
const PAUSE_MS = 10000;

const events = (/** @type {number} */ n) => `${n} ${n === 1 ? "event" : "events"}`;

/** @param {string} stream @returns {string | null} whose metadata it holds; null: it is no metastream */
export const baseOf = (stream) => (stream.startsWith("$$") ? stream.slice(2) : null);

/** @param {unknown} stream @returns {boolean} whether a stream can be called so */
export function isName(stream) {
  return typeof stream === "string" && stream !== "" && stream !== "." && stream !== ".." &&
    Buffer.byteLength(stream) <= LONGEST_NAME && !/[\p{Cc}\p{Cs}]/u.test(stream);
}

/**
 * Streams' names often come from events, which anybody may have written.
 * @param {string} projection its name @param {unknown} stream @returns {string | null} why it does not write there
 */
export function faultOf(projection, stream) {
  const name = typeof stream === "string" ? baseOf(stream) ?? stream : stream;
  if (!isName(name)) return "not a valid stream name";
  const own = `$projections-${projection}-`; // "a" has what begins like that of "a-b", but for what that one made
  const isOpen = !String(name).startsWith("$") || (stream === name && String(name).startsWith(own) && !String(name).endsWith("-emittedstreams"));
  return isOpen ? null : "projections are not allowed to write to this stream";
}

/** Counts what is refused, and tells of it; of many in a short time, only how many there were. */
export class Refusals {
  #projection;
  #lines = MOST_LINES; // that may still be written
  #untold = 0;
  /** @type {NodeJS.Timeout | null} */
  #timer = null;
  /** @type {number | null} null: it is not known yet how many there were */
  count = null;

  /** @param {string} projection */
  constructor(projection) {
    this.#projection = projection;
  }

  /** @param {Map<unknown, { count: number, why: string }>} refused by their streams */
  add(refused) {
    for (const [stream, { count, why }] of refused) {
      this.count = (this.count ?? 0) + count;
      if (this.#timer === null) this.#timer = setTimeout(() => this.#rest(), PAUSE_MS).unref();
      if (this.#lines-- <= 0) this.#untold += count;
      else say(`${this.#projection}: ${events(count)} not written to ${redact(`${JSON.stringify(stream)?.slice(0, 200)}: ${why}`)}`);
    }
  }

  #rest() {
    if (this.#untold > 0) say(`${this.#projection}: ${events(this.#untold)} more not written`);
    this.#timer = null;
    this.#untold = 0;
    this.#lines = MOST_LINES;
  }
}
