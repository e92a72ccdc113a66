// What Event Store's projections had emitted before their streams were moved here.  A projection that reads all again
// comes to the same events: what stands there already is not written once more.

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
 *   last: the newest that a projection has come to again
 */

const FIRST = 100; // events of a stream; a page without any that was emitted there is the last one
const PAGE = 1000;
const MOST_AHEAD = 100000; // events of a stream that are remembered
const MOST = 200000; // of all
const MOST_TARGETS = 100000;
const SLACK = 1000; // by so many the order may be another than it was
const FAR = 10000; // from where on a stream is not read from its beginning, after a restart

/** @param {string} type @param {unknown} cause */
const keyOf = (type, cause) => `${String(cause).toLowerCase()} ${type}`;

export class Emitted {
  #node;
  #writer;
  #signal;
  /** @type {Map<string, Target>} what was used last stands last */
  #targets = new Map();
  #count = 0;
  /** Where it goes on in long streams. @type {Record<string, number>} */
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
    const rest = { writes: await this.#left(batch.writes, batch.writes), results: await this.#left(batch.results, results) };
    this.#dropUnused(null);
    return { ...batch, ...rest };
  }

  /** Those that do not stand there. @template T @param {T[]} items @param {Output[]} outputs what each would write */
  async #left(items, outputs) {
    const left = [];
    for (const [i, { stream, type, metadata }] of outputs.entries()) {
      const target = this.#targets.get(String(stream));
      const isThere = target && (target.page !== null || target.count > 0) &&
        (await this.#meet(String(stream), target, keyOf(type, metadata?.$causedBy)));
      if (!isThere) left.push(items[i]);
    }
    return left;
  }

  /** Know of these streams whether anything was emitted there. @param {string[]} streams */
  async #open(streams) {
    const unknown = streams.filter((stream) => !this.#targets.has(stream));
    const last = await this.#writer.lastOf(unknown);
    for (const stream of streams) {
      const isThere = (last.get(stream) ?? -1) >= 0;
      const target = this.#targets.get(stream) ??
        { page: isThere ? this.#page(stream, FIRST) : null, found: new Map(), count: 0, last: -1 };
      this.#targets.delete(stream);
      this.#targets.set(stream, target);
    }
    const targets = unknown.map((stream) => /** @type {Target} */ (this.#targets.get(stream)));
    await Promise.all(targets.map((target) => target.page && this.#readOn(target)));
  }

  /** @param {string} stream @param {number} count */
  #page(stream, count) {
    return `${address(stream)}/${this.places[stream] ?? 0}/forward/${count}`;
  }

  /** @param {Target} target */
  async #readOn(target) {
    const answer = await this.#node.insist("GET", String(target.page), {
      headers: { Accept: "application/x-ndjson", "ES-ResolveLinkTos": "False" }, signal: this.#signal });
    const lines = answer.status === 200 ? answer.body.toString().split("\n").filter((line) => line !== "") : [];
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
    target.page = isOver ? null : nextOf(answer)?.replace(/\/\d+(\?|$)/, `/${PAGE}$1`) ?? null;
  }

  /** Whether it stands there, and has not been met before. @param {string} stream @param {Target} target @param {string} key */
  async #meet(stream, target, key) {
    while (!target.found.has(key) && target.page !== null && target.count < MOST_AHEAD) await this.#readOn(target);
    const numbers = target.found.get(key);
    if (numbers) {
      target.last = Math.max(target.last, /** @type {number} */ (numbers.shift()));
      this.#forget(target, numbers.length === 0 ? key : null, 1);
      if (target.last >= FAR) this.places[stream] = target.last - SLACK;
    }
    this.#makeRoom(stream, target);
    return numbers !== undefined;
  }

  /** @param {Target} target @param {string | null} key @param {number} count */
  #forget(target, key, count) {
    if (key !== null) target.found.delete(key);
    target.count -= count;
    this.#count -= count;
  }

  /** Forget what nothing has come to again. @param {string} stream @param {Target} target */
  #makeRoom(stream, target) {
    if (target.count > MOST_AHEAD / 2)
      for (const [key, numbers] of target.found) {
        if (numbers[numbers.length - 1] >= target.last - SLACK) break;
        this.#forget(target, key, numbers.length);
      }
    this.#dropUnused(stream);
  }

  /** Forget streams that have not been written to for long. @param {string | null} needed */
  #dropUnused(needed) {
    for (const [name, other] of this.#targets) {
      if (name === needed || (this.#count <= MOST && this.#targets.size <= MOST_TARGETS)) break;
      this.#count -= other.count;
      this.#targets.delete(name);
    }
  }
}
