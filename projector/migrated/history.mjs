// What a projection wrote on the server that it was migrated from.  store/projections/migrated.h describes these streams.

import { membersOf } from "../links.mjs";
import { redact } from "../log.mjs";
import { nextOf } from "../merge_input.mjs";
import { LINES, address, linesOf } from "../node.mjs";

/**
 * @typedef {{ $c?: number, $p?: number, $s?: Record<string, number>, $ph?: number, $causedBy?: string }} Tag a place in
 *   the projection's input, in KurrentDB's terms: a position in $all, or a number for each stream
 * @typedef {{ name: string, id?: number, epoch: number, number: number, engine?: number, renumbered?: boolean,
 *   recomputes?: boolean, resultIsState?: boolean, translated?: { number: number, tag: Tag },
 *   sources?: { streams?: string[], categories?: string[] } }} Migration
 */

const FIRST_PAGE = 4;
const PAGE = 500;
const CONCURRENCY = 16; // reads at a time

/** What was copied does not show where the projection is to resume. */
export class CannotResume extends Error {}

/** Whether a tag lies beyond another; null is the beginning. @param {Tag} tag @param {Tag | null} other */
export function isAfter(tag, other) {
  if (other === null) return true;
  if (tag.$c !== undefined) return tag.$c === other.$c ? Number(tag.$p) > Number(other.$p) : tag.$c > (other.$c ?? -1);
  return Object.entries(tag.$s ?? {}).some(([stream, number]) => number > (other.$s?.[stream] ?? -1));
}

/** Whether the projection wrote an event on its old server, since its last reset there.
 * @param {Migration} migration @param {unknown} metadata as a line has it */
export function isFrom(migration, metadata) {
  const { $v, $projection } = membersOf(metadata);
  if (typeof $v !== "string" || $projection !== undefined) return false;
  const [id, , version] = $v.split(":").map(Number);
  return id === (migration.id ?? id) && version >= migration.epoch;
}

/** @param {{ metadata?: unknown }} event @returns {Tag} */
export const tagOf = (event) => membersOf(event.metadata);

/** Like Promise.all() of a map, but a few at a time.
 * @template T, R @param {T[]} items @param {(item: T) => Promise<R>} work @returns {Promise<R[]>} */
export async function mapLimited(items, work) {
  /** @type {R[]} */
  const results = [];
  const rest = items.entries();
  const drain = async () => {
    for (const [i, item] of rest) results[i] = await work(item);
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, drain));
  return results;
}

export class History {
  #node;
  #signal;
  migration;

  /** @param {import("../node.mjs").Node} node @param {Migration} migration @param {AbortSignal} [signal] */
  constructor(node, migration, signal) {
    this.#node = node;
    this.migration = migration;
    this.#signal = signal;
  }

  /** @param {string} kind such as "checkpoint" @param {string} [partition] */
  stream(kind, partition = "") {
    return `$projections-${this.migration.name}-${partition === "" ? "" : `${partition}-`}${kind}`;
  }

  /** @param {{ metadata?: unknown }} event */
  wrote(event) {
    return isFrom(this.migration, event.metadata);
  }

  /** @param {string} path @param {{ headers?: Record<string, string>, as?: string | null }} [how] */
  async get(path, how = {}) {
    const response = await this.#node.requestWithRetry("GET", path, { headers: LINES, signal: this.#signal, ...how });
    if (![200, 401, 404, 410].includes(response.status)) throw new Error(`reading ${redact(path)}: ${response.status} ${response.body}`);
    return response;
  }

  /** The events from a page on. @param {string | null} path @returns {AsyncGenerator<any>} */
  async *#read(path) {
    while (path !== null) {
      const response = await this.get(path);
      yield* linesOf(response);
      path = response.status === 200 ? nextOf(response)?.replace(/\/\d+(\?|$)/, `/${PAGE}$1`) ?? null : null;
    }
  }

  /** @param {string} stream @param {number} from */
  forward(stream, from) {
    return this.#read(`${address(stream)}/${from}/forward/${FIRST_PAGE}`);
  }

  /** All that is still stored, also what the stream hides. @param {string} stream @param {number | "head"} [from] */
  backward(stream, from = "head") {
    return this.#read(`${address(stream)}/${from}/backward/${FIRST_PAGE}?rules=kurrentdb&hiddenSince=0`);
  }

  /** The newest event that a stream shows. @param {string} stream */
  async newest(stream) {
    return linesOf(await this.get(`${address(stream)}/head/backward/1`))[0] ?? null;
  }

  /** The position of a stream's entry, or of the last one before it; -1: there is none.
   * @param {string} stream @param {number} number @returns {Promise<number>} */
  async positionAt(stream, number) {
    if (number >= 0) for await (const { position } of this.backward(stream, number)) return position;
    return -1;
  }

  /** The position here of a tag in $all. @param {Tag} tag */
  async positionOf({ $c = 0, $p = $c, $causedBy }) {
    let position = $c - 1;
    if ($p <= 0 || $p >= $c) return Math.max(position, -1);
    // The events of an explicit transaction shared a commit position, and have consecutive ones here.
    for await (const event of this.forward("$all", position)) {
      if (event.position > position + 1) break;
      position = event.position;
      if (event.eventId === $causedBy) break;
    }
    return position;
  }

  /** The partitions that may have a stream of this kind. @param {string} kind @returns {AsyncGenerator<string>} */
  async *partitions(kind) {
    const prefix = this.stream("");
    for await (const stream of this.#node.streams(prefix, this.#signal))
      if (stream.endsWith(`-${kind}`)) yield stream.slice(prefix.length, -kind.length - 1);
  }

  /** Delete the checkpoints.  Those of a projection "a-b" are named like those of partitions of "a". */
  async remove() {
    const removeOwn = async (/** @type {string} */ stream) => {
      const event = await this.newest(stream);
      if (event && isFrom({ ...this.migration, epoch: -1 }, event.metadata)) await this.#node.remove(stream);
    };
    if (this.migration.id === undefined) return;
    /** @type {string[]} */
    const streams = [this.stream("order")];
    for await (const partition of this.partitions("checkpoint"))
      if (streams.push(this.stream("checkpoint", partition)) === PAGE) await mapLimited(streams.splice(0), removeOwn);
    await mapLimited(streams, removeOwn);
  }
}
