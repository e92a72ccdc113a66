// Which events a projection gets that has less than the rights of $admins.
//
// As a connector's, its feed is read with all rights, so that an event which it may not read can be counted, or stop it.
// The node judges the streams: see store/access/own_rights.h.  No line may reach the engine but through fetch().

import { Unreadable } from "./feed.mjs";

/**
 * @typedef {"held" | "neverHeld" | "lost"} Right
 * @typedef {{ lines: string[], ids: number[], last: number | "end" | null }} Fetched
 * @typedef {{ at: Record<string, any>, position: string }} Place
 * @typedef {{ rightsSince?: number, unreadable?: number, disclosed?: Place }} Screened members of a progress
 *   disclosed: the place of the last handled event, which says nothing of skipped ones
 * @typedef {{ mode: string, runAs: string | null, rightsSince?: number }} Stored
 */

const MAX_STREAMS = 500; // in a request
const IDLE_CHECK_MS = 5000; // of the sources, while no events come
const DENIED = 401;
const INDEX = /^\$(et|bc|tag)-|^\$streams$/; // whose ACL is not that of a category

/** How the projector names roles to the node; equal for equal ones. @param {string[]} roles @returns {string} */
export const nameOfRights = (roles) => ["$rights", ...[...new Set(roles)].sort().map(encodeURIComponent)].join(";");

export const ALL_RIGHTS = nameOfRights(["$admins"]);

/** Those that a reader must be allowed to read to get a line. @param {string} line @returns {string[]} */
function streamsOf(line) {
  const { streamId, eventType, data, link } = JSON.parse(line);
  const isName = eventType === "$@" && streamId.startsWith("$category-");
  return [streamId, ...(link ? [link.streamId] : []), ...(isName ? [String(data)] : [])];
}

/** @param {string} stream @param {Right | undefined} right @returns {Unreadable} */
function denial(stream, right) {
  const remedy = 'Open the stream to one of its roles and enable the projection, or add a role to its setting "rights".';
  return new Unreadable(right === "lost"
    ? `It has lost the right to read the stream ${JSON.stringify(stream)}, or cannot tell because the stream's earlier metadata ` +
      `was scavenged. ${remedy} To go on without the stream, set "acceptLostRights" to true.`
    : `It may not read the stream ${JSON.stringify(stream)}. ${remedy}`, DENIED);
}

export class Screen {
  #node;
  #as;
  #since;
  #signal;
  /** Sources without which it cannot go on. @type {string[]} */
  #required = [];
  #checkedAt = -Infinity;
  /** Ids of skipped events that no progress counts yet. @type {number[]} */
  #skipped = [];
  /** The id of a skipped event behind the last line that was fetched. @type {number | null} */
  #trailing = null;
  /** What the next event does. @type {Unreadable | null} */
  #stop = null;

  /** @param {import("./node.mjs").Node} node @param {string} as @param {number | undefined} since @param {AbortSignal} signal */
  constructor(node, as, since, signal) {
    this.#node = node;
    this.#as = as;
    this.#since = since;
    this.#signal = signal;
  }

  /** null: the projection needs none, and reads with its own rights.  Throws Unreadable.
   * @param {import("./node.mjs").Node} node @param {Stored} stored @param {Screened | null} progress @param {AbortSignal} signal
   * @returns {Promise<Screen | null>} */
  static async open(node, { mode, runAs, rightsSince }, progress, signal) {
    if (mode === "Transient" || runAs === null || runAs === ALL_RIGHTS) return null;
    const screen = new Screen(node, runAs, rightsSince ?? progress?.rightsSince, signal);
    const { since, isLimited } = await screen.#ask([]);
    screen.#since = since;
    return isLimited ? screen : null;
  }

  /** @param {string[]} streams @returns {Promise<{ rights: Right[], since: number, isLimited: boolean }>} */
  async #ask(streams) {
    const { status, body } = await this.#node.requestWithRetry("POST", "/projection-runtime/screen", { as: this.#as, signal: this.#signal,
      headers: { "Content-Type": "application/json" }, body: JSON.stringify({ streams, since: this.#since }) });
    if (status === 200) return JSON.parse(body.toString());
    throw status < 500 ? new Unreadable(body.toString().trim(), status) : new Error(`checking its rights: ${status} ${body}`);
  }

  /** Throws Unreadable if a required source is closed. @param {string[]} streams @returns {Promise<Map<string, Right>>} */
  async #judge(streams) {
    const names = [...new Set([...this.#required, ...streams])];
    /** @type {Map<string, Right>} */
    const found = new Map();
    for (let i = 0; i < names.length; i += MAX_STREAMS)
      (await this.#ask(names.slice(i, i + MAX_STREAMS))).rights.forEach((right, k) => found.set(names[i + k], right));
    this.#checkedAt = performance.now();
    const closed = this.#required.find((name) => found.get(name) !== "held");
    if (closed !== undefined) throw denial(closed, found.get(closed));
    return found;
  }

  /** A source without the indexes that it never could read.  Throws Unreadable if its only feed is closed.
   * @param {import("./source.mjs").Source} source @returns {Promise<import("./source.mjs").Source>} */
  async restrict(source) {
    const indexes = (source.parts ?? []).map(({ stream }) => stream).filter((stream) => INDEX.test(stream));
    const isFiltered = source.stream === "$all" && !source.isRaw;
    this.#required = isFiltered ? [] : [source.stream];
    const rights = await this.#judge(indexes);
    if (!source.parts) return source;
    this.#required = indexes.filter((index) => rights.get(index) !== "neverHeld");
    return { ...source, parts: source.parts.filter(({ stream }) => rights.get(stream) !== "neverHeld") };
  }

  /** As Feed.fetch().  What comes before an event that stops the projection is still fetched.
   * @param {{ fetch: (max: number) => Promise<Fetched> }} feed @param {number} max @returns {Promise<Fetched>} */
  async fetch(feed, max) {
    const last = this.#trailing;
    this.#trailing = null;
    if (last !== null) return { lines: [], ids: [], last };
    if (this.#stop) throw this.#stop;
    const fetched = await feed.fetch(max);
    if (fetched.lines.length === 0) {
      if (performance.now() - this.#checkedAt > IDLE_CHECK_MS) await this.#judge([]);
      return fetched;
    }
    const passed = await this.#pass(fetched);
    return passed.lines.length > 0 ? passed : this.fetch(feed, max);
  }

  /** @param {Fetched} fetched @returns {Promise<Fetched>} */
  async #pass({ lines, ids }) {
    const streams = lines.map(streamsOf);
    const rights = await this.#judge(streams.flat());
    /** @type {Fetched} */
    const passed = { lines: [], ids: [], last: null };
    for (const [i, names] of streams.entries()) {
      const closed = names.filter((name) => rights.get(name) !== "held");
      if (closed.length === 0) {
        passed.lines.push(lines[i]);
        passed.ids.push((passed.last = ids[i]));
        this.#trailing = null;
      } else if (closed.every((name) => rights.get(name) === "lost")) {
        this.#stop = denial(closed[0], "lost");
        break;
      } else this.#skipped.push((this.#trailing = ids[i]));
    }
    return passed;
  }

  /** Whether fetch() has something that the feed no longer has. */
  get isPending() {
    return this.#trailing !== null || this.#stop !== null;
  }

  /** Whether a progress at the feed's place would count more events. */
  get hasSkipped() {
    return this.#skipped.length > 0;
  }

  /**
   * Its members of the next progress.
   * @param {(Screened & Partial<Place>) | null} before @param {string} stream of the feed @param {number} id the new place
   * @param {boolean} isHandled that of an event which was handled @returns {Screened}
   */
  progressAt(before, stream, id, isHandled) {
    const count = this.#skipped.filter((skipped) => skipped <= id).length;
    this.#skipped.splice(0, count);
    const place = stream === "$all" ? { at: { $c: id, $p: id }, position: `C:${id}/P:${id}` }
      : { at: { $s: { [stream]: id } }, position: `${stream}: ${id}` };
    return { rightsSince: this.#since, unreadable: (before?.unreadable ?? 0) + count,
      disclosed: isHandled ? place : before?.disclosed ?? { at: before?.at ?? {}, position: before?.position ?? "" } };
  }
}
