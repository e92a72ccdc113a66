// A migrated projection's checkpoint lags behind what it wrote on its old server.  The last event that it wrote to a stream
// tells how far it had come there, and output up to that place is dropped.  Where the move has renumbered the input,
// events are recognized by their causes instead.

import { isAfter, mapLimited, tagOf } from "./history.mjs";

/**
 * @typedef {import("../writer.mjs").Batch} Batch
 * @typedef {{ id?: number, data?: unknown, metadata?: any }} Output id: in the feed, of the event that caused it
 * @typedef {{ id: number, counts: Map<unknown, number> }} Target it has all output of the events before id, and of later
 *   ones so many events, by their keys
 */

const MAX_TARGETS = 100000;
/** @type {Target} */
const EMPTY = { id: -1, counts: new Map() };

/** Entries in the list of partitions name no cause. @param {Output} event */
const causeOf = (event) => tagOf(event).$causedBy?.toLowerCase?.() ?? JSON.stringify(event.data);

export class MigratedOutput {
  #history;
  #checkpoint;
  #writer;
  /** @type {Map<string, Target>} */
  #targets = new Map();

  /** @param {import("./history.mjs").History} history @param {import("./checkpoint.mjs").Checkpoint} checkpoint
   * @param {import("../writer.mjs").Writer} writer */
  constructor(history, checkpoint, writer) {
    this.#history = history;
    this.#checkpoint = checkpoint;
    this.#writer = writer;
  }

  /** What is still to be written of a batch. @param {Batch} batch @returns {Promise<Batch>} */
  async without(batch) {
    const streams = batch.results.map(({ partition }) => this.#writer.resultStreams(partition));
    await this.#open([...batch.writes.map(({ stream }) => stream), ...streams.flat()]);
    const results = [];
    for (const [i, result] of batch.results.entries()) {
      const [own, links] = streams[i];
      if (!this.#has(own, result)) results.push(result);
      else if (links !== null && !this.#has(links, result)) results.push(...(await this.#linkTo(own, result)));
    }
    return { ...batch, results, writes: batch.writes.filter((written) => !this.#has(written.stream, written)) };
  }

  /** @param {string} stream @param {Output} output */
  #has(stream, output) {
    const { id, counts } = this.#targets.get(stream) ?? EMPTY;
    if (counts.size === 0 || output.id === undefined) return false;
    const key = this.#checkpoint.isExact ? output.id : causeOf(output);
    const count = counts.get(key) ?? 0;
    if (count > 0) counts.set(key, count - 1);
    return count > 0 || output.id < id;
  }

  /** A result that lacks only its link. @param {string} stream @param {Batch["results"][0]} result */
  async #linkTo(stream, result) {
    for await (const event of this.#sinceCheckpoint(stream))
      if (causeOf(event) === causeOf(result)) return [{ ...result, number: event.number }];
    return [];
  }

  /** @param {unknown[]} streams */
  async #open(streams) {
    if (this.#targets.size > MAX_TARGETS) this.#targets.clear();
    const unknown = [...new Set(streams)].flatMap((stream) => (typeof stream === "string" && !this.#targets.has(stream) ? [stream] : []));
    const last = await this.#writer.lastOf(unknown);
    await mapLimited(unknown, async (stream) => {
      if (last.get(stream) === -1 || this.#history.migration.engine === 2) this.#targets.set(stream, EMPTY);
      else this.#targets.set(stream, await (this.#checkpoint.isExact ? this.#readLast(stream) : this.#readCauses(stream)));
    });
  }

  /** What the old server wrote to a stream after the checkpoint, newest first. @param {string} stream */
  async *#sinceCheckpoint(stream) {
    const { tag, caughtUp } = this.#checkpoint.saved;
    for await (const event of this.#history.backward(stream)) {
      const isOwn = this.#history.wrote(event);
      if (isOwn ? !isAfter(tagOf(event), tag) : caughtUp) return;
      if (isOwn) yield event;
    }
  }

  /** @param {string} stream @returns {Promise<Target>} */
  async #readLast(stream) {
    const { value: last } = await this.#sinceCheckpoint(stream).next();
    if (!last) return EMPTY;
    const id = await this.#checkpoint.idOf(tagOf(last));
    return { id, counts: new Map([[id, await this.#countSiblings(stream, last)]]) };
  }

  /** How many events have the cause of the last one.  If a scavenge may have removed some, all count as written.
   * @param {string} stream @param {any} last */
  async #countSiblings(stream, last) {
    let count = 0;
    for await (const event of this.#history.backward(stream, last.number)) {
      if (event.number !== last.number - count) break;
      if (!this.#history.wrote(event) || isAfter(tagOf(last), tagOf(event))) return count;
      count++;
    }
    return count > last.number ? count : Infinity;
  }

  /** @param {string} stream @returns {Promise<Target>} */
  async #readCauses(stream) {
    const counts = new Map();
    for await (const event of this.#sinceCheckpoint(stream)) counts.set(causeOf(event), (counts.get(causeOf(event)) ?? 0) + 1);
    return { id: -1, counts };
  }
}
