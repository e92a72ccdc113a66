// Where a projection resumes after its source has changed.  Streams and indexes that it read before resume where they
// were, and new ones are read from their start.
//
// A feed that gains something therefore begins again.  The progress lists the earlier sources and how far each came,
// and what they have passed is left out until the feed is beyond them.

import { redact } from "./log.mjs";
import { LINES, address, linesOf } from "./node.mjs";
import { namesOf } from "./source.mjs";

/**
 * @typedef {import("./engine/engine.mjs").Definition} Definition
 * @typedef {import("./runner.mjs").Progress} Progress
 * @typedef {import("./source.mjs").Part} Part
 * @typedef {import("./source.mjs").Source} Source
 * @typedef {{ definition: number, position: number }} Earlier the number of a definition's event, and up to which
 *   position its sources were read
 * @typedef {{ names: Set<string>, types: string[], position: number }} Passed the same, with what it read; no types: all
 */

const MAX_EARLIER = 20;
const RESET = "Reset the projection to compute it again, or restore its source.";

/** The checkpoint says nothing about the new source. */
export class IncompatibleSource extends Error {}

/** What KurrentDB calls the checkpoints of a source. @param {Definition} definition */
function kindOf(definition) {
  if (definition.allStreams) return definition.events.length > 0 ? "EventTypeIndex" : "Position";
  return namesOf(definition).length > 1 ? "MultiStream" : "Stream";
}

/** Up to which position the feed has been read. @param {Progress} progress */
const readPositionOf = ({ stream, id, last, after = -1 }) => Math.max(stream === "$all" ? id : last, after);

/** Up to which position any earlier source was read. @param {Progress | null} progress */
export const earlierPositionOf = (progress) => Math.max(-1, ...(progress?.earlier ?? []).map(({ position }) => position));

/** @param {string[]} some @param {string[]} all */
const isSubset = (some, all) => new Set([...all, ...some]).size === new Set(all).size;

/** @param {string[]} a @param {string[]} b */
const isSameSet = (a, b) => isSubset(a, b) && isSubset(b, a);

/**
 * The streams and indexes that are known to have an entry of a feed.
 * @param {Part} part @param {any} entry @param {import("./category.mjs").CategoryOf} categoryOf @returns {string[]}
 */
function namesWith(part, { streamId, link, eventType }, categoryOf) {
  if (part.stream.startsWith("$category-")) return [part.stream];
  const stream = link?.streamId ?? (part.isRaw ? streamId.replace(/^\$\$/, "") : streamId);
  if (stream.startsWith("$")) return [part.stream, stream];
  return [part.stream, stream, `$ce-${categoryOf(stream)}`, ...(link ? [] : [`$et-${eventType}`])];
}

/**
 * Of the names that have an event, those by which it is still to come: none, if it has been handled.
 * @param {string[]} names @param {string} type @param {Passed[]} earlier those that came as far, the oldest first
 */
function unread(names, type, earlier) {
  let rest = names;
  for (const { names: read, types } of earlier) {
    if (rest.some((name) => read.has(name)) && (types.length === 0 || types.includes(type))) return [];
    rest = rest.filter((name) => !read.has(name));
  }
  return rest;
}

export class SourceChange {
  #node;
  #current;
  #signal;

  /** @param {import("./node.mjs").Node} node @param {{ name: string, number: number, definition: Definition }} current
   * @param {AbortSignal} signal */
  constructor(node, current, signal) {
    this.#node = node;
    this.#current = current;
    this.#signal = signal;
  }

  /** @param {number} number @returns {Promise<Definition | null>} null: somebody has removed that version */
  async #read(number) {
    const path = `${address(`$projection-${this.#current.name}`)}/${number}/forward/1`;
    const response = await this.#node.requestWithRetry("GET", path, { headers: LINES, signal: this.#signal });
    if (response.status !== 200) throw new Error(`reading ${redact(path)}: ${response.status} ${response.body}`);
    const [event] = linesOf(response);
    return event?.number === number ? event.data?.definition ?? null : null;
  }

  /**
   * A stored progress, as one in the current source's feed.  Throws IncompatibleSource.
   * @param {Progress} stored @param {Source} feed @returns {Promise<Progress>}
   */
  async translate({ source, ...progress }, { stream }) {
    const { number, definition: now } = this.#current;
    const from = source ?? progress.definition;
    if (from === number || progress.moved?.order !== undefined) return progress;
    const fromStart = { ...progress, stream, id: -1, last: -1, after: undefined, progress: 0 };
    const position = readPositionOf(progress);
    if (progress.id < 0 && position < 0 && !progress.earlier && progress.handled === 0) return fromStart;
    const before = await this.#read(from);
    if (before === null && progress.stream === stream) return progress;
    if (before === null) throw new IncompatibleSource(`The source that its checkpoint belongs to is gone. ${RESET}`);
    if (before.allStreams && now.allStreams) return progress;
    const [read, reads] = [namesOf(before), namesOf(now)];
    if (before.allStreams || now.allStreams)
      throw new IncompatibleSource("A change between fromAll() and named streams is not supported: a checkpoint of the " +
        `kind ${kindOf(before)} cannot be converted to ${kindOf(now)}. ${RESET}`);
    const isSameFeed = isSameSet(read, reads) && progress.stream === stream;
    if (isSameFeed && isSameSet(before.events, now.events)) return progress;
    const earlier = [...(progress.earlier ?? []), { definition: from, position }];
    // Of many, the one that came least far matters least.
    const min = Math.min(...earlier.map((one) => one.position));
    if (earlier.length > MAX_EARLIER) earlier.splice(earlier.findIndex((one) => one.position === min), 1);
    if (isSameFeed) return { ...progress, earlier };
    if (stream !== "$all") return { ...fromStart, earlier, id: progress.at.$s?.[stream] ?? -1 };
    return { ...fromStart, earlier, id: isSubset(reads, read) ? position : -1 };
  }

  /**
   * Recognizes the lines that come only by what the source has gained since it was migrated; null: it has gained nothing.
   * @param {Partial<Definition> | undefined} original what it read on the other server
   * @param {Source} source @param {import("./category.mjs").CategoryOf} categoryOf
   * @returns {((line: string) => boolean) | null}
   */
  gainedSince(original, source, categoryOf) {
    const { definition } = this.#current;
    const read = namesOf({ ...definition, streams: original?.streams ?? [], categories: original?.categories ?? [] });
    const reads = namesOf(definition);
    if (read.length === 0 || isSubset(reads, read)) return null;
    const isKnownFromLine = !read.some((name) => /^\$(bc-|category-|streams$)/.test(name));
    return (line) => {
      const names = namesWith(source, JSON.parse(line), categoryOf);
      return !names.some((name) => read.includes(name)) && (isKnownFromLine || names.some((name) => reads.includes(name)));
    };
  }

  /**
   * The feed without what earlier sources have passed.
   * @param {Source} source @param {Progress | null} progress @param {import("./category.mjs").CategoryOf} categoryOf
   * @returns {Promise<Source>}
   */
  async withoutPassed(source, progress, categoryOf) {
    const end = earlierPositionOf(progress);
    if (!progress?.earlier || readPositionOf(progress) >= end) return source;
    const earlier = await Promise.all(progress.earlier.map(async ({ definition, position }) => {
      const found = await this.#read(definition);
      return { names: new Set(found ? namesOf(found) : []), types: found?.events ?? [], position };
    }));
    const reads = new Set(namesOf(this.#current.definition));
    const narrow = (/** @type {Part} */ part) => {
      let isBeyond = false;
      const isNew = (/** @type {string} */ line) => {
        const entry = JSON.parse(line);
        const position = entry.link?.position ?? entry.position;
        isBeyond = position > end;
        const passed = earlier.filter((one) => one.position >= position);
        return isBeyond || unread(namesWith(part, entry, categoryOf), entry.eventType, passed).some((name) => reads.has(name));
      };
      return { ...part, accepts: (/** @type {string} */ line) => (part.accepts?.(line) ?? true) && (isBeyond || isNew(line)) };
    };
    return { ...narrow(source), parts: source.parts?.map(narrow) };
  }
}
