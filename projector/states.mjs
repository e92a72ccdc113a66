// The states of partitions in the store: a stream for each, of which the newest event counts.

import { randomUUID } from "node:crypto";

import { LINES, address, linesOf } from "./node.mjs";
import { isName } from "./targets.mjs";

/** @typedef {import("./engine/engine.mjs").StoredState} StoredState */
/** @typedef {(streams: string[]) => Promise<Map<string, number> | undefined>} ReadVersions */

/** Metadata of what the node shows by itself; whatever $settings say of the system's streams. */
export const STATE_METADATA = { $maxCount: 1, $acl: { $r: "$admins", $w: "$admins", $d: "$admins", $mr: "$admins", $mw: "$admins" } };

const STATE_METADATA_TEXT = JSON.stringify(STATE_METADATA);
const PIECE = 32 << 10; // characters
const CONCURRENCY = 16; // reads at a time: more would queue before those of other projections
const FEW = 8; // states, which are read one by one
const MAX_BATCH = 1000;
const MAX_PAGE = 1 << 20; // characters, if all states are as large as the first
const MIN_HIT_RATE = 0.1; // of the wanted states that a page must bring for another to be tried

/** @param {string} stream @param {string} type @param {string} members from the data on */
const printAppend = (stream, type, members) =>
  `,{"stream":${JSON.stringify(stream)},"events":[{"eventId":"${randomUUID()}","eventType":"${type}","data":${members}}]}`;

/**
 * Items for a request that appends to several streams, each behind a comma.  They become bytes piece by piece: as
 * objects, thousands of them would take many times the memory.
 * @param {string} prefix of the streams @param {import("./writer.mjs").Batch} batch
 * @returns {{ pieces: Buffer[], unnamed: string[], largest: number }} unnamed: streams that cannot be, so their states
 *   are left out; largest: the characters of the largest state
 */
export function printStates(prefix, { states, fresh, deleted }) {
  const [isFresh, isDeleted] = [new Set(fresh), new Set(deleted)];
  const pieces = [];
  const unnamed = [];
  let text = "";
  let largest = 0;
  for (const [partition, ...values] of states) {
    const stream = prefix + partition;
    if (!isName(stream)) {
      unnamed.push(stream);
      continue;
    }
    const metadata = isDeleted.has(partition) ? ',"metadata":{"deleted":true}' : "";
    const data = JSON.stringify(values);
    largest = Math.max(largest, data.length - "[]".length);
    text += printAppend(stream, "$ProjectionState", data + metadata);
    if (isFresh.has(partition)) text += printAppend(`$$${stream}`, "$metadata", STATE_METADATA_TEXT);
    if (text.length < PIECE) continue;
    pieces.push(Buffer.from(text));
    text = "";
  }
  return { pieces: [...pieces, Buffer.from(text)], unnamed, largest };
}

/** @param {string} partition @param {{ data: any, metadata: any } | null} event @returns {StoredState} */
const stateOf = (partition, event) => (event ? [partition, event.data[0], event.metadata?.deleted === true, event.data[1]] : [partition, null]);

/** Unlike a state that a handler has removed. @param {StoredState} state */
const isUnwritten = (state) => state.length === 2;

export class StateReader {
  #node;
  #prefix;
  #signal;

  /** @param {import("./node.mjs").Node} node @param {string} prefix of the streams @param {AbortSignal} signal */
  constructor(node, prefix, signal) {
    this.#node = node;
    this.#prefix = prefix;
    this.#signal = signal;
  }

  /**
   * The states of partitions as they are stored, in any order; null: there is none.
   * @param {string[]} partitions @param {ReadVersions} readVersions
   * @param {import("./migrated/states.mjs").MigratedStates | null} [migrated] has those that were never written here
   */
  async read(partitions, readVersions, migrated) {
    /** @type {StoredState[]} */
    const states = [];
    for (let at = 0; at < partitions.length; at += MAX_BATCH) {
      const some = partitions.slice(at, at + MAX_BATCH);
      const versions = some.length < FEW ? undefined : await readVersions(some.map((name) => this.#prefix + name).filter(isName));
      const found = await (versions ? this.#readMany(some, versions) : this.#readEach(some));
      const unwritten = found.filter(isUnwritten).map(([partition]) => partition);
      if (!migrated || unwritten.length === 0) states.push(...found);
      else states.push(...found.filter((state) => !isUnwritten(state)), ...(await migrated.read(unwritten, readVersions)));
    }
    return states;
  }

  /** States that are needed together were often written together, so that one page of $all has many of them.
   * @param {string[]} partitions @param {Map<string, number>} versions of their streams */
  async #readMany(partitions, versions) {
    const isAbsent = (/** @type {string} */ partition) => versions.get(this.#prefix + partition) === -1;
    const states = partitions.filter(isAbsent).map((partition) => stateOf(partition, null));
    const unread = new Set(partitions.filter((partition) => !isAbsent(partition)));
    while (unread.size >= FEW) {
      const [first] = unread;
      const before = unread.size;
      for (const event of await this.#pageFrom(first, before)) {
        const partition = event.streamId.slice(this.#prefix.length);
        if (event.eventNumber === versions.get(event.streamId) && unread.delete(partition)) states.push(stateOf(partition, event));
      }
      if (before - unread.size < before * MIN_HIT_RATE) break;
    }
    return states.concat(await this.#readEach([...unread]));
  }

  /** A partition's state, and those that were written next. @param {string} partition @param {number} count */
  async #pageFrom(partition, count) {
    const stream = this.#prefix + partition;
    const [newest] = isName(stream) ? await this.#page(`${address(stream)}/head/backward/1`) : [];
    if (!newest) return [];
    const max = Math.min(count, Math.ceil(MAX_PAGE / JSON.stringify(newest).length));
    return this.#page(`${address("$all")}/${newest.position}/forward/${max}?stream=${encodeURIComponent(`${this.#prefix}*`)}`);
  }

  /** @param {string} path */
  async #page(path) {
    return linesOf(await this.#node.requestWithRetry("GET", path, { headers: LINES, signal: this.#signal }));
  }

  /** @param {string[]} partitions */
  async #readEach(partitions) {
    /** @type {StoredState[]} */
    const states = [];
    const unread = partitions.values();
    const drain = async () => {
      for (const partition of unread) {
        const stream = this.#prefix + partition;
        states.push(stateOf(partition, isName(stream) ? await this.#node.newest(stream, this.#signal) : null));
      }
    };
    await Promise.all(Array.from({ length: CONCURRENCY }, drain));
    return states;
  }
}
