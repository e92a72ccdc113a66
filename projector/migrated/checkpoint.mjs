// Where a migrated projection resumes: its checkpoint on the old server, as a place in its feed here.
//
// A projection that reads several streams and emits has recorded in which order it handled the events after its
// checkpoint.  These are replayed first, in that order; its feed then begins behind them.

import { positionOf } from "../merge_input.mjs";
import { LINES, address } from "../node.mjs";
import { namesOf } from "../source.mjs";
import { CannotResume, isAfter, mapLimited, tagOf } from "./history.mjs";

/**
 * @typedef {import("./history.mjs").Tag} Tag
 * @typedef {import("../source.mjs").Source} Source
 * @typedef {{ tag: Tag | null, start: Tag | null, order?: number, caughtUp?: boolean }} Saved kept with the progress.
 *   tag: of the checkpoint; start: where the feed begins, in this store's numbers; order: the first entry to replay
 */

const INDEX = /^\$(ce|et|bc|category)-|^\$streams$/;
const MAX_REPLAYED = 200; // events at a time

/** It rises with each event that is read from any of the streams. @param {Tag} tag */
const sumOf = ({ $s = {} }) => Object.values($s).reduce((sum, number) => sum + number + 1, 0);

/** @param {Tag} tag @returns {Tag} with nothing but its place */
function placeOf({ $c, $p, $s }) {
  // Beside a position, $s has numbers in the indexes of types, which say nothing more.
  if (Number.isSafeInteger($c ?? $p)) return { $c: $c ?? $p, $p };
  if ($s && !Array.isArray($s) && Object.values($s).every(Number.isInteger)) return { $s };
  throw new CannotResume("The checkpoint that was copied names no position. Reset the projection to compute it again.");
}

export class Checkpoint {
  #history;
  #stored;
  #source;
  /** @type {Saved} */
  saved = { tag: null, start: null };
  /** Whether the old server's tags mean the same places here. */
  isExact;

  /** @param {import("./history.mjs").History} history @param {import("../runner.mjs").Stored} stored @param {Source} source */
  constructor(history, stored, source) {
    const { definition } = stored;
    this.#history = history;
    this.#stored = stored;
    this.#source = source;
    this.isExact = !history.migration.renumbered ||
      !(history.migration.engine === 2 || definition.allStreams || namesOf(definition).some((name) => INDEX.test(name)));
  }

  get isReplaying() {
    return this.saved.order !== undefined;
  }

  /** The first progress here. @returns {Promise<Partial<import("../runner.mjs").Progress>>} Throws CannotResume. */
  async load() {
    const history = this.#history;
    if (await this.#isCompleted()) return { moved: this.saved, completed: true, progress: 100, position: "Phase: 1 (completed)" };
    const event = await history.newest(history.stream("checkpoint"));
    if (event && history.migration.engine === 2) this.#adopt(event, { $c: event.data?.commitPosition, $p: event.data?.preparePosition });
    else if (event?.eventType === "$ProjectionCheckpoint" && history.wrote(event)) this.#adopt(event, tagOf(event));
    if (this.isExact && namesOf(this.#stored.definition).length > 1) await this.#findOrder();
    return this.isReplaying ? { moved: this.saved } : this.startOfFeed();
  }

  async #isCompleted() {
    if (this.#stored.mode === "Continuous") return false;
    const event = await this.#history.newest(this.#stored.definition.options.resultStreamName ?? this.#history.stream("result"));
    return event?.eventType === "$Eof" && this.#history.wrote(event);
  }

  /** @param {{ number: number }} event @param {Tag} given */
  #adopt(event, given) {
    const { translated } = this.#history.migration;
    const tag = placeOf(given);
    const start = translated?.number === event.number ? translated.tag : this.isExact ? tag : null;
    if (start === null)
      throw new CannotResume("Its checkpoint has not been translated yet. Let rillctl migrate run to its end, then enable it again.");
    this.saved = { tag, start };
  }

  async #findOrder() {
    for await (const entry of this.#history.backward(this.#history.stream("order"))) {
      if (!this.#history.wrote(entry) || !isAfter(tagOf(entry), this.saved.tag)) break;
      if (!this.isReplaying) this.saved.start = placeOf(tagOf(entry));
      this.saved.order = entry.number;
    }
  }

  /** The progress from which the feed is read. @returns {Promise<Partial<import("../runner.mjs").Progress>>} */
  async startOfFeed() {
    const moved = { ...this.saved, order: undefined };
    const { stream, parts } = this.#source;
    const { start } = moved;
    if (start === null) return { moved, id: -1 };
    if (start.$c !== undefined) {
      const last = await this.#history.positionOf(start);
      return stream === "$all" ? { moved, id: last, last } : { moved, id: -1, after: last, last };
    }
    const positions = [...(await this.#positionsOf(start)).values()];
    if (positions.length === 0) throw new CannotResume("It reads $all, but its checkpoint is in a stream. Reset it to compute it again.");
    const last = Math.max(...positions);
    if (stream !== "$all") return { moved, id: start.$s?.[stream] ?? -1, last };
    return { moved, id: Math.min(...positions), last, ...(parts && { at: start }) };
  }

  /** @param {Tag} tag @returns {Promise<Map<string, number>>} for each stream that the projection reads */
  async #positionsOf({ $s = {} }) {
    const names = namesOf(this.#stored.definition);
    const positions = await mapLimited(names, (name) => this.#history.positionAt(name, $s[name] ?? -1));
    return new Map(names.map((name, i) => [name, positions[i]]));
  }

  /** The id in the feed, or in the replay, of the event that a tag names; -1: it is not read here. @param {Tag} tag */
  async idOf(tag) {
    const { stream } = this.#source;
    if (this.isReplaying) return sumOf(tag);
    if (!this.isExact || !isAfter(tag, this.saved.start)) return -1;
    if (stream !== "$all") return tag.$s?.[stream] ?? -1;
    if (tag.$c !== undefined) return this.#history.positionOf(tag);
    return Math.max(-1, ...(await this.#positionsOf(tag)).values());
  }

  /** While it ran on the old server, it saw events that have been hidden since.
   * @returns {Promise<(path: string) => string>} what makes a feed's path show them */
  async #revealer() {
    if (this.saved.caughtUp || this.#stored.wasStopped) return (path) => path;
    const { name, number } = this.#history.migration;
    const started = Math.max(0, await this.#history.positionAt(`$projection-${name}`, number));
    return (path) => `${path}${path.includes("?") ? "&" : "?"}hiddenSince=${started}`;
  }

  /** The feed, without the events before the start.
   * @param {import("../category.mjs").CategoryOf} categoryOf @returns {Promise<Source>} */
  async source(categoryOf) {
    const reveal = await this.#revealer();
    const { start } = this.saved;
    const isMixed = start?.$s && this.#source.stream === "$all";
    const handled = isMixed ? await this.#positionsOf(start) : new Map();
    const last = Math.max(-1, ...handled.values());
    let isPast = last < 0;
    const isNew = (/** @type {string} */ line) => {
      if ((isPast ||= positionOf(line) > last)) return true;
      const { streamId, link, eventType } = JSON.parse(line);
      const stream = (link?.streamId ?? streamId).replace(/^\$\$/, "");
      return [stream, `$ce-${categoryOf(stream)}`, `$et-${eventType}`].every((name) => positionOf(line) > (handled.get(name) ?? -1));
    };
    /** @param {import("../source.mjs").Part} part */
    const adapt = (part) => ({ ...part, path: part.isRaw ? part.path : reveal(part.path), handled: start?.$s?.[part.stream],
      ...(isMixed && part.stream === "$all" && { accepts: (/** @type {string} */ line) => (part.accepts?.(line) ?? true) && isNew(line) }) });
    return { ...adapt(this.#source), parts: this.#source.parts?.map(adapt) };
  }

  /** The recorded events behind an id. @param {number} after @returns {AsyncGenerator<{ lines: string[], ids: number[] }>} */
  async *replay(after) {
    const reveal = await this.#revealer();
    const end = sumOf(this.saved.start ?? {});
    const read = async (/** @type {any[]} */ entries) => {
      const lines = await mapLimited(entries, (entry) => this.#readRecorded(String(entry.data), reveal));
      return { lines: lines.filter((line) => line !== ""), ids: entries.filter((_, i) => lines[i] !== "").map(tagOf).map(sumOf) };
    };
    const entries = [];
    for await (const entry of this.#history.forward(this.#history.stream("order"), this.saved.order ?? 0)) {
      const id = sumOf(tagOf(entry));
      if (id > after && id <= end && entries.push(entry) === MAX_REPLAYED) yield read(entries.splice(0));
    }
    yield read(entries);
  }

  /** @param {string} link NUMBER@STREAM @param {(path: string) => string} reveal @returns {Promise<string>} "": it is gone */
  async #readRecorded(link, reveal) {
    const [, number, stream] = /^(\d+)@(.+)$/s.exec(link) ?? [];
    if (stream === undefined) return "";
    const response = await this.#history.get(reveal(`${address(stream)}/${number}/forward/1`),
      { headers: { ...LINES, "ES-ResolveLinkTos": "True" }, as: this.#stored.runAs });
    const [line] = response.status === 200 ? response.body.toString().split("\n") : [""];
    return line !== "" && JSON.parse(line).number === Number(number) ? line : "";
  }
}
