// The streams that a run has read through stored links.  They count as its sources (store/access/projections.h), so
// each is recorded before a handler gets its event.  The record stays as long as results may: for ever.

import { randomUUID } from "node:crypto";

import { Superseded } from "./writer.mjs";

/**
 * @typedef {import("./writer.mjs").Append} Append
 * @typedef {{ streams: string[], categories: string[], dashless: boolean, allStreams: boolean, isUnknown: boolean }} Targets
 *   dashless: every ordinary one without a dash in its name;
 *   allStreams: every ordinary one; isUnknown: too many of the system's, so that no reader passes by the sources
 */

const MAX_STREAMS = 200;
const MAX_CATEGORIES = 100;
const STREAM = /^\{"streamId":("(?:[^"\\]|\\.)*")/;
const RESULTS = /^(\$projections-.+-)result$/s;

/** @param {string} run @returns {string} */
export const linkTargetsStream = (run) => `$projected-$links-${run}`;

/** @param {string} eventType @param {unknown} data @param {unknown} [metadata] @returns {import("./writer.mjs").Event[]} */
const oneEvent = (eventType, data, metadata) => [{ eventId: randomUUID(), eventType, data, metadata }];

/** A partition's results are guarded like the stream that collects them. @param {string} stream @param {string} from @returns {boolean} */
function isPartitionOf(stream, from) {
  const [, prefix] = RESULTS.exec(from) ?? [];
  return prefix !== undefined && stream.startsWith(prefix) && stream.endsWith("-result");
}

/** @param {string} stream @returns {boolean} */
const isDashless = (stream) => !stream.startsWith("$") && !stream.includes("-");

/** A bounded set of streams: beyond the bound, whole categories stand for theirs, or all dashless ones, then all ordinary ones. */
export class TargetSet {
  #categoryOf;
  #streams;
  #categories;
  #dashless;
  #allStreams;
  #isUnknown;

  /** @param {import("./category.mjs").CategoryOf} categoryOf @param {Partial<Targets>} [stored] */
  constructor(categoryOf, { streams = [], categories = [], dashless = false, allStreams = false, isUnknown = false } = {}) {
    this.#categoryOf = (/** @type {string} */ stream) => (stream.startsWith("$") ? "" : categoryOf(stream));
    this.#streams = new Set(streams);
    this.#categories = new Set(categories);
    this.#dashless = dashless;
    this.#allStreams = allStreams;
    this.#isUnknown = isUnknown;
  }

  /** @param {string} stream @returns {boolean} */
  has(stream) {
    return this.#isUnknown || this.#streams.has(stream) || (this.#allStreams && !stream.startsWith("$")) ||
      (this.#dashless && isDashless(stream)) || this.#categories.has(this.#categoryOf(stream));
  }

  /** @param {string} stream */
  add(stream) {
    if (this.#streams.add(stream).size <= MAX_STREAMS) return;
    /** @type {Map<string, number>} */
    const counts = new Map();
    for (const category of [...this.#streams].map(this.#categoryOf)) if (category !== "") counts.set(category, (counts.get(category) ?? 0) + 1);
    const [[largest, count] = ["", 0]] = [...counts].sort(([, a], [, b]) => b - a);
    const hasRoom = count > 0 && this.#categories.size < MAX_CATEGORIES;
    if ([...this.#streams].filter(isDashless).length > (hasRoom ? count : 0)) this.#dashless = true;
    else if (hasRoom) this.#categories.add(largest);
    else if (!this.#allStreams) this.#allStreams = true;
    else this.#isUnknown = true;
    if (this.#allStreams) this.#categories.clear();
    for (const name of [...this.#streams]) if (this.#streams.delete(name) && !this.has(name)) this.#streams.add(name);
  }

  /** @returns {Targets} */
  toJSON() {
    return { streams: [...this.#streams], categories: [...this.#categories], dashless: this.#dashless,
      allStreams: this.#allStreams, isUnknown: this.#isUnknown };
  }
}

export class LinkTargets {
  #node;
  #projection;
  #categoryOf;
  #signal;
  /** null: no link has come yet. @type {TargetSet | null} */
  #targets = null;
  #version = -1;

  /** @param {import("./node.mjs").Node} node @param {{ name: string, number: number, run: string, isTransient: boolean }} projection
   * @param {import("./category.mjs").CategoryOf} categoryOf @param {AbortSignal} signal */
  constructor(node, projection, categoryOf, signal) {
    this.#node = node;
    this.#projection = projection;
    this.#categoryOf = categoryOf;
    this.#signal = signal;
  }

  /** Record the targets that are new.  After it has thrown, it is of no more use. @param {string[]} lines of a feed */
  async record(lines) {
    let hasGrown = false;
    for (const line of lines) {
      if (!line.includes(',"link":{') || this.#targets?.has(JSON.parse(STREAM.exec(line)?.[1] ?? '""'))) continue;
      const { streamId, link } = JSON.parse(line);
      if (!link || isPartitionOf(streamId, link.streamId)) continue;
      const targets = this.#targets ?? await this.#load();
      if (targets.has(streamId)) continue;
      targets.add(streamId);
      hasGrown = true;
    }
    if (hasGrown) await this.#write();
  }

  /** @returns {Promise<TargetSet>} */
  async #load() {
    const found = await this.#node.newest(linkTargetsStream(this.#projection.run), this.#signal);
    this.#version = found?.number ?? -1;
    return (this.#targets = new TargetSet(this.#categoryOf, found?.data));
  }

  async #write() {
    const { name, number, run } = this.#projection;
    const stream = linkTargetsStream(run);
    /** @type {Append[]} */
    const append = [{ stream: `$projection-${name}`, expectedVersion: number },
      { stream, expectedVersion: this.#version, events: oneEvent("$ProjectionLinkTargets", this.#targets) }];
    if (this.#version < 0) append.push(...await this.#printFirst(stream));
    const { status, body } = await this.#node.requestWithRetry("POST", "/streams", {
      headers: { "Content-Type": "application/json" }, body: JSON.stringify({ append }), signal: this.#signal });
    if (status === 409) throw new Superseded(`${name} was changed, or is running elsewhere`);
    if (status !== 201) throw new Error(`cannot record the targets of its links: ${status} ${body}`);
    this.#version++;
  }

  /** Once a projection is deleted, only the copy of its definition leads to the record; but one by 0.5 lacks the run.
   * @param {string} stream of the record @returns {Promise<Append[]>} */
  async #printFirst(stream) {
    const { name, run, isTransient } = this.#projection;
    const metadata = { stream: `$$${stream}`, events: oneEvent("$metadata", { $maxCount: 1 }) };
    const copy = isTransient ? null : await this.#node.newest(`$projections-${name}`, this.#signal);
    if (!copy || copy.data?.run === run) return [metadata];
    const events = oneEvent(copy.type, { ...copy.data, run }, copy.metadata || undefined);
    return [metadata, { stream: `$projections-${name}`, expectedVersion: copy.number, events }];
  }
}
