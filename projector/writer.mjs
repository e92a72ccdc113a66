// What a projection's events have come to, written at once: how far it is, states,
// results and new events are one request, which happens whole or not at all.  Its
// condition is that the definition and the newest progress are those that are known
// here: so no kill, reset or second process doubles or loses anything.

import { randomUUID } from "node:crypto";
import { isDeepStrictEqual } from "node:util";

import { redact } from "./log.mjs";
import { address } from "./node.mjs";
import { hideEarlierRuns } from "./reset.mjs";
import { KEPT, StateReader, printStates } from "./states.mjs";
import { baseOf, faultOf, isReserved } from "./targets.mjs";

/**
 * @typedef {import("./engine/engine.mjs").Outcome} Outcome
 * @typedef {Pick<Outcome, "states" | "fresh" | "deleted" | "writes" | "results">} Batch what is written at once
 * @typedef {{ eventId: string, eventType: string, data?: unknown, dataBase64?: string, metadata?: unknown }} Event
 * @typedef {{ stream: string, expectedVersion?: number, events?: Event[] }} Append
 * @typedef {import("./engine/engine.mjs").Written} Written
 * @typedef {{ name: string, number: number, run: string, tracks: boolean, isTransient: boolean, as?: string | null,
 *   definition: import("./engine/engine.mjs").Definition, stamp?: import("./stamp.mjs").Stamp | null, wasMoved?: boolean }} About
 *   number: of the definition's event; as: with whose rights it writes; stamp: none in Event Store 4's dialect
 */

const NO_VERSION = Number.MAX_SAFE_INTEGER; // that no stream can have
const MOST_KNOWN = 100000;
const MOST_TRIES = 20; // while others write to the same streams
/** As the reference writes it.  The node narrows it to those who may read the state: see result_access.h. */
const RESULTS_ACL = { $acl: { $r: "$all", $mr: "$all" } };

/** The definition has changed, or another process runs the projection. */
export class Superseded extends Error {}

/** The node does not take what was written for some events: these are to be handled one by one, to find the one at fault. */
export class Refused extends Error {}

/** @param {unknown} stream @param {string} why */
const cannotWrite = (stream, why) => new Refused(`cannot write to ${JSON.stringify(stream)?.slice(0, 200)}: ${why}`);

/** @param {string} type @param {unknown} data @param {unknown} [metadata] @returns {Event} */
const event = (type, data, metadata) => ({ eventId: randomUUID(), eventType: type, data, metadata });

/** One whose data is a text, and no JSON. @param {string} type @param {string | Buffer} text @param {unknown} [metadata] @returns {Event} */
const plain = (type, text, metadata) => ({ ...event(type, undefined, metadata), dataBase64: Buffer.from(text).toString("base64") });

/** @param {Written} written @returns {unknown} the id of the event that it comes from */
const causeOf = (written) => /** @type {any} */ (written.metadata).$causedBy;

/** @param {unknown} data of a result */
export const resultType = (data) => (data === null ? "ResultRemoved" : "Result");

/** What is to be written, and where it belongs. @typedef {{ outcome: Batch, copies: Map<object, Buffer>, progress: object }} Step */

export class Writer {
  #node;
  #about;
  #progress;
  #version;
  #as;
  #stateSize = 0; // characters of the largest state in the last request that had any
  /** @type {Map<string, { last: number, isNew: boolean, hasMetadata?: boolean }>} streams that are written to; isNew: it makes them */
  #known = new Map();
  /** @type {AbortSignal} */
  #signal;

  /**
   * @param {import("./node.mjs").Node} node @param {About} about
   * @param {number} version of the stream that says how far it is @param {AbortSignal} signal
   */
  constructor(node, about, version, signal) {
    this.#node = node;
    this.#about = about;
    this.#progress = `$projected-${about.run}`;
    this.#version = version;
    this.#as = about.as;
    this.#signal = signal;
  }

  /** Where results go that have no partition. */
  get resultStream() {
    return this.resultStreams("")[0];
  }

  /** @param {string} partition */
  stateStream(partition) {
    return `${this.#progress}/${partition}`;
  }

  /**
   * The states of partitions as they are stored; null: there is none.
   * @param {string[]} partitions @param {import("./migrated/states.mjs").MovedStates | null} moved has those never written here
   * @returns {Promise<import("./engine/engine.mjs").StoredState[]>}
   */
  readStates(partitions, moved) {
    const reader = new StateReader(this.#node, this.stateStream(""), this.#signal);
    return reader.read(partitions, async (streams) => (await this.#askVersions(streams)).versions, moved);
  }

  /**
   * Write it, also when others write to the same streams.  Throws Superseded, Refused.
   * @param {Batch} batch @param {object} progress
   */
  async write(batch, progress) {
    const outcome = this.#about.isTransient ? { ...batch, writes: [], results: [] } : batch;
    const step = { outcome, copies: await this.#readCopies(outcome.writes), progress };
    for (let tries = 0; ; tries++) {
      const { appends, states } = await this.#print(step);
      const isForeign = appends.some(({ stream }) => !isReserved(baseOf(stream) ?? stream));
      // The answer lists each stream, megabytes of them; only the versions of those that are known here matter.
      const isListWanted = appends.some(({ stream }) => this.#known.has(stream));
      const answer = await this.#send(appends, { as: isForeign ? this.#as : undefined, drops: isListWanted ? undefined : 201 }, states);
      if (answer.status === 201) {
        this.#version++;
        return this.#note(isListWanted ? JSON.parse(answer.body.toString()).streams : []);
      }
      if (answer.status === 409) this.#learn(JSON.parse(answer.body.toString()).failed, tries === MOST_TRIES);
      else if (answer.status === 400 || answer.status === 413)
        throw new Refused(`the node rejected the projection's output: ${answer.body.toString().trim()}`);
      else throw new Error(`cannot write: ${answer.body.toString().trim()}`);
    }
  }

  /** @param {Append[]} appends @param {{ as?: string | null, drops?: number }} [how]
   * @param {Buffer[]} [more] appends that are printed already */
  #send(appends, how = {}, more = []) {
    const body = [Buffer.from(`{"append":${JSON.stringify(appends).slice(0, -1)}`), ...more, Buffer.from("]}")];
    return this.#node.insist("POST", "/streams", { ...how, headers: { "Content-Type": "application/json" }, body, signal: this.#signal });
  }

  /** @param {{ stream: string, currentVersion: number }[]} streams */
  #note(streams) {
    for (const { stream, currentVersion } of streams)
      if (this.#known.has(stream)) this.#known.set(stream, { last: currentVersion, isNew: false });
    if (this.#known.size > MOST_KNOWN) this.#known.clear();
  }

  /** Why it was not written.
   * @param {{ stream: string, reason: string, refused?: boolean }[]} failed @param {boolean} isLast */
  #learn(failed, isLast) {
    for (const { stream, reason, refused } of failed) {
      if (stream === this.#progress || stream === `$projection-${this.#about.name}`)
        throw new Superseded(`${this.#about.name} was changed, or is running elsewhere`);
      if (refused) throw cannotWrite(stream, reason);
      if (!this.#known.delete(baseOf(stream) ?? stream) || isLast) throw new Error(`cannot write to ${redact(`${stream}: ${reason}`)}`);
    }
  }

  /** The bytes of events that are no JSON, where their text does not tell all.
   * @param {Outcome["writes"]} writes @returns {Promise<Map<object, Buffer>>} */
  async #readCopies(writes) {
    const found = new Map();
    for (const written of writes) {
      if (!written.isBytes) continue;
      found.set(written, Buffer.from(String(written.data)));
      if (!written.copy || !String(written.data).includes("\ufffd")) continue;
      const { streamId, number } = written.copy;
      const answer = await this.#node.insist("GET", `${address(streamId)}/${number}`, {
        headers: { Accept: "application/octet-stream", "ES-ResolveLinkTos": "False" }, as: this.#as, signal: this.#signal });
      if (answer.status === 200) found.set(written, answer.body);
    }
    return found;
  }

  /** With one request that can write nothing.
   * @param {string[]} streams @returns {Promise<{ versions?: Map<string, number>, why?: string }>} why: it was refused */
  async #askVersions(streams) {
    const conditions = streams.map((stream) => ({ stream, expectedVersion: NO_VERSION }));
    const never = { stream: this.#progress, expectedVersion: NO_VERSION, events: [event("$Never", "")] };
    const answer = await this.#send([...conditions, never]);
    if (answer.status !== 409) return { why: answer.body.toString().trim() };
    const versions = new Map();
    for (const { stream, currentVersion } of JSON.parse(answer.body.toString()).failed) versions.set(stream, currentVersion);
    return { versions };
  }

  /** Learn the versions of streams, and whether they have metadata. @param {string[]} streams */
  async #look(streams) {
    const unknown = streams.filter((stream) => !this.#known.has(stream));
    if (unknown.length === 0) return;
    const { versions: found, why } = await this.#askVersions(unknown.flatMap((stream) => [stream, `$$${stream}`]));
    if (!found) throw new Refused(`the node rejected the projection's output: ${why}`);
    const { stamp } = this.#about;
    const written = stamp?.wasReset ? unknown.filter((stream) => (found.get(stream) ?? -1) >= 0) : [];
    if (stamp) await hideEarlierRuns(this.#node, written, { stamp, as: this.#as, signal: this.#signal });
    for (const stream of unknown) {
      const last = found.get(stream) ?? -1;
      const hasMetadata = (found.get(`$$${stream}`) ?? -1) >= 0;
      this.#known.set(stream, { last, isNew: last < 0 && !hasMetadata, hasMetadata });
    }
  }

  /** The newest number of each of these streams; -1: it is not there, or this projection does not write to it.
   * @param {string[]} streams @returns {Promise<Map<string, number>>} */
  async lastOf(streams) {
    const known = streams.filter((stream) => baseOf(stream) === null && faultOf(this.#about.name, stream) === null);
    await this.#look(known);
    return new Map(streams.map((stream) => [stream, this.#known.get(stream)?.last ?? -1]));
  }

  /** @param {string} partition @returns {[string, string | null]} the stream of results, and that of links to them */
  resultStreams(partition) {
    const { name, definition } = this.#about;
    const { resultStreamName, partitionResultStreamNamePattern } = definition.options;
    const all = resultStreamName ?? `$projections-${name}-result`;
    if (partition === "") return [all, null];
    const one = partitionResultStreamNamePattern?.replaceAll("{0}", () => partition);
    return [one ?? `$projections-${name}-${partition}-result`, all];
  }

  /** The metadata of an event, with who wrote it. @param {string} type @param {object} [metadata] */
  #mark(type, metadata) {
    const { name, stamp, wasMoved } = this.#about;
    return { ...metadata, ...(stamp?.members ?? (type === "$>" || wasMoved ? { $projection: name } : {})) };
  }

  /** @param {Written} written @param {Map<object, Buffer>} copies @returns {Event} */
  #printOne(written, copies) {
    const { type, data, metadata } = written;
    const marked = this.#mark(type, metadata);
    const bytes = copies.get(written);
    return bytes ? plain(type, bytes, marked) : event(type, data, marked);
  }

  /** Learn of the streams that are written to.  Throws Refused. @param {Batch} batch */
  async #checkTargets({ writes, results }) {
    const targets = new Set(writes.map(({ stream }) => stream));
    for (const { partition } of results)
      for (const stream of this.resultStreams(partition))
        if (stream !== null && baseOf(stream) !== null) throw cannotWrite(stream, "results cannot be written to a metadata stream");
        else if (stream !== null) targets.add(stream);
    for (const stream of targets) {
      const fault = faultOf(this.#about.name, stream);
      if (fault) throw cannotWrite(stream, fault);
    }
    await this.#look([...new Set([...targets].map((stream) => baseOf(stream) ?? stream))]);
  }

  /** The writes without metadata that is in force already, as after a reset.  Throws Refused for a change of it.
   * @param {Written[]} writes */
  async #withoutRepeatedMetadata(writes) {
    /** @type {Map<string, unknown>} */
    const firstCauses = new Map();
    for (const written of writes) if (!firstCauses.has(written.stream)) firstCauses.set(written.stream, causeOf(written));
    /** @type {Map<string, unknown>} */
    const inForce = new Map();
    const rest = [];
    for (const written of writes) {
      const base = baseOf(written.stream);
      if (base === null || (this.#known.get(base)?.isNew && firstCauses.get(base) === causeOf(written))) {
        if (base !== null) inForce.set(base, written.data);
        rest.push(written);
        continue;
      }
      if (!inForce.has(base)) inForce.set(base, (await this.#node.newest(written.stream, this.#signal))?.data);
      const there = Object(inForce.get(base));
      if (!isDeepStrictEqual({ ...there, ...Object(written.data) }, there))
        throw cannotWrite(written.stream, "only the event that creates a stream can set its metadata");
    }
    return rest;
  }

  /** New events and results, by their streams.  @param {Step} step */
  async #printEvents({ outcome, copies }) {
    const { writes, results } = outcome;
    await this.#checkTargets(outcome);
    /** @type {Map<string, Event[]>} */
    const events = new Map();
    const add = (/** @type {string} */ stream, /** @type {Event} */ one) => {
      const there = events.get(stream);
      if (there) there.push(one);
      else events.set(stream, [one]);
    };
    for (const { partition, data, metadata, number: written } of results) {
      const [stream, all] = this.resultStreams(partition);
      const number = written ?? (this.#known.get(stream)?.last ?? -1) + (events.get(stream)?.length ?? 0) + 1;
      if (written === undefined) add(stream, event(resultType(data), data, this.#mark("Result", metadata)));
      if (all) add(all, plain("$>", `${number}@${stream}`, this.#mark("$>", metadata)));
    }
    for (const written of await this.#withoutRepeatedMetadata(writes)) add(written.stream, this.#printOne(written, copies));
    return events;
  }

  /** Events of streams that are there, or that it makes, which have metadata then. @param {Map<string, Event[]>} events @param {Step} step */
  #printTargets(events, { outcome }) {
    // Links to results name their numbers, so these must be as expected.
    const named = new Set(outcome.results.map(({ partition }) => this.resultStreams(partition)[0]));
    /** @type {Append[]} */
    const appends = [];
    for (const [stream, added] of events) {
      if (baseOf(stream) !== null) continue;
      const { last, isNew, hasMetadata } = this.#known.get(stream) ?? { last: -1, isNew: false };
      appends.push({ stream, events: added, ...(isNew || named.has(stream) ? { expectedVersion: last } : {}) });
      const meta = `$$${stream}`;
      const given = events.get(meta) ?? [event("$metadata", stream.startsWith("$projections-") ? RESULTS_ACL : { $acl: {} })];
      // Outside $projections-, the node guards only results that have metadata.
      const isUnguarded = hasMetadata === false && !isReserved(stream) && (named.has(stream) || stream === this.resultStream);
      if (isNew || isUnguarded) appends.push({ stream: meta, expectedVersion: -1, events: given });
    }
    return appends;
  }

  /** The whole request. @param {Step} step */
  async #print(step) {
    const { name, number, run, tracks } = this.#about;
    const events = await this.#printEvents(step);
    const targets = this.#printTargets(events, step);
    const { pieces: states, unnamed, largest } = printStates(this.stateStream(""), step.outcome);
    if (largest > 0) this.#stateSize = largest;
    if (unnamed.length > 0) throw cannotWrite(unnamed[0], "not a valid name for a partition that has state");
    const progress = { ...step.progress, stateSize: this.#stateSize || undefined };
    /** @type {Append[]} */
    const appends = [
      { stream: `$projection-${name}`, expectedVersion: number },
      { stream: this.#progress, expectedVersion: this.#version, events: [event("$ProjectionProgress", progress)] },
      ...targets,
    ];
    if (this.#version < 0) appends.push({ stream: `$$${this.#progress}`, events: [event("$metadata", KEPT)] });
    const made = tracks ? targets.filter(({ stream }) => !isReserved(stream) && this.#known.get(stream)?.isNew) : [];
    if (made.length > 0)
      appends.push({ stream: `$projections-${name}-emittedstreams`,
        events: made.map(({ stream }) => event("$StreamTracked", stream, { $run: run })) });
    return { appends, states };
  }
}
