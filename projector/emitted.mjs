// What Event Store's projections had emitted before their streams were migrated.  A projection that reads all again
// computes the same events: those that exist are not written twice.

import { membersOf } from "./links.mjs";
import { nextOf } from "./merge_input.mjs";
import { address } from "./node.mjs";
import { isName, isReserved } from "./targets.mjs";
import { resultType } from "./writer.mjs";

/**
 * @typedef {import("./writer.mjs").Batch} Batch
 * @typedef {{ stream: unknown, type: string, metadata?: any }} Output
 * @typedef {{ page: string | null, found: Map<string, number[]>, count: number, last: number }} Target
 *   page: what is to be read next; found: the numbers of events by what they are, and how many these are together;
 *   last: the newest that the projection has computed again
 */

const FIRST_PAGE = 100; // events of a stream; a page without any that was emitted there is the last one
const PAGE = 1000;
const MAX_AHEAD = 100000; // events of a stream that are remembered
const MAX_CACHED = 200000; // of all
const MAX_TARGETS = 100000;
const SLACK = 1000; // events by which the order may differ from the old one
const MIN_RESUME_NUMBER = 10000; // below it, a restart reads the stream from its beginning

/** @param {string} type @param {unknown} cause */
const keyOf = (type, cause) => `${String(cause).toLowerCase()} ${type}`;

export class Emitted {
  #node;
  #writer;
  #signal;
  /** @type {Map<string, Target>} what was used last stands last */
  #targets = new Map();
  #count = 0;
  /** Where it resumes in long streams. @type {Record<string, number>} */
  places;

  /** @param {import("./node.mjs").Node} node @param {import("./writer.mjs").Writer} writer that knows which streams are there
   * @param {Record<string, number>} places @param {AbortSignal} signal */
  constructor(node, writer, places, signal) {
    this.#node = node;
    this.#writer = writer;
    this.places = { ...places };
    this.#signal = signal;
  }

  /**
   * What is to be written of a batch.
   * @param {Batch} batch @param {import("./engine/engine.mjs").Definition} definition @returns {Promise<Batch>}
   */
  async without(batch, { options }) {
    const { resultStreamName: all, partitionResultStreamNamePattern: each } = options;
    const results = batch.results.map(({ partition, data, metadata }) => ({
      stream: partition === "" ? all : each?.replaceAll("{0}", () => partition), type: resultType(data), metadata }));
    const streams = [...new Set([...batch.writes, ...results].map(({ stream }) => stream))];
    await this.#open(streams.filter((stream) => isName(stream) && !isReserved(String(stream))).map(String));
    const rest = { writes: await this.#unwritten(batch.writes, batch.writes), results: await this.#unwritten(batch.results, results) };
    this.#dropUnused(null);
    return { ...batch, ...rest };
  }

  /** Those that do not exist yet. @template T @param {T[]} items @param {Output[]} outputs what each would write */
  async #unwritten(items, outputs) {
    const left = [];
    for (const [i, { stream, type, metadata }] of outputs.entries()) {
      const target = this.#targets.get(String(stream));
      const exists = target && (target.page !== null || target.count > 0) &&
        (await this.#match(String(stream), target, keyOf(type, metadata?.$causedBy)));
      if (!exists) left.push(items[i]);
    }
    return left;
  }

  /** Find out whether anything was emitted to these streams. @param {string[]} streams */
  async #open(streams) {
    const unknown = streams.filter((stream) => !this.#targets.has(stream));
    const last = await this.#writer.lastOf(unknown);
    for (const stream of streams) {
      const exists = (last.get(stream) ?? -1) >= 0;
      const target = this.#targets.get(stream) ??
        { page: exists ? this.#page(stream, FIRST_PAGE) : null, found: new Map(), count: 0, last: -1 };
      this.#targets.delete(stream);
      this.#targets.set(stream, target);
    }
    const targets = unknown.map((stream) => /** @type {Target} */ (this.#targets.get(stream)));
    await Promise.all(targets.map((target) => target.page && this.#readPage(target)));
  }

  /** @param {string} stream @param {number} count */
  #page(stream, count) {
    return `${address(stream)}/${this.places[stream] ?? 0}/forward/${count}`;
  }

  /** @param {Target} target */
  async #readPage(target) {
    const response = await this.#node.requestWithRetry("GET", String(target.page), {
      headers: { Accept: "application/x-ndjson", "ES-ResolveLinkTos": "False" }, signal: this.#signal });
    const lines = response.status === 200 ? response.body.toString().split("\n").filter((line) => line !== "") : [];
    const before = target.count;
    for (const line of lines) {
      const { eventNumber, eventType, metadata } = JSON.parse(line);
      const { $v, $causedBy, $projection } = membersOf(metadata);
      if (typeof $v !== "string" || !$causedBy || $projection !== undefined) continue;
      const key = keyOf(eventType, $causedBy);
      const numbers = target.found.get(key);
      if (numbers) numbers.push(eventNumber);
      else target.found.set(key, [eventNumber]);
      target.count++;
    }
    this.#count += target.count - before;
    const isOver = lines.length > 0 && target.count === before;
    target.page = isOver ? null : nextOf(response)?.replace(/\/\d+(\?|$)/, `/${PAGE}$1`) ?? null;
  }

  /** Whether the event exists, and has not been matched before. @param {string} stream @param {Target} target @param {string} key */
  async #match(stream, target, key) {
    while (!target.found.has(key) && target.page !== null && target.count < MAX_AHEAD) await this.#readPage(target);
    const numbers = target.found.get(key);
    if (numbers) {
      target.last = Math.max(target.last, /** @type {number} */ (numbers.shift()));
      this.#forget(target, numbers.length === 0 ? key : null, 1);
      if (target.last >= MIN_RESUME_NUMBER) this.places[stream] = target.last - SLACK;
    }
    this.#evict(stream, target);
    return numbers !== undefined;
  }

  /** @param {Target} target @param {string | null} key @param {number} count */
  #forget(target, key, count) {
    if (key !== null) target.found.delete(key);
    target.count -= count;
    this.#count -= count;
  }

  /** Forget old events that were never matched. @param {string} stream @param {Target} target */
  #evict(stream, target) {
    if (target.count > MAX_AHEAD / 2)
      for (const [key, numbers] of target.found) {
        if (numbers[numbers.length - 1] >= target.last - SLACK) break;
        this.#forget(target, key, numbers.length);
      }
    this.#dropUnused(stream);
  }

  /** Forget streams that have not been written to for long. @param {string | null} needed */
  #dropUnused(needed) {
    for (const [name, other] of this.#targets) {
      if (name === needed || (this.#count <= MAX_CACHED && this.#targets.size <= MAX_TARGETS)) break;
      this.#count -= other.count;
      this.#targets.delete(name);
    }
  }
}
