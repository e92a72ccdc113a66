// Writes a projection's output atomically: its progress, states,
// results and new events are one request, which happens whole or not at all.  Its
// condition is that the definition and the newest progress are those that are known
// here: so no kill, reset or second process doubles or loses anything.

import { randomUUID } from "node:crypto";
import { isDeepStrictEqual } from "node:util";

import { appendTogether } from "./checkpoints.mjs";
import { redact } from "./log.mjs";
import { address } from "./node.mjs";
import { hideEarlierRuns } from "./reset.mjs";
import { markId } from "./stamp.mjs";
import { stateWrites } from "./state_streams.mjs";
import { STATE_METADATA, StateReader, printStates } from "./states.mjs";
import { baseOf, targetError, isReserved } from "./targets.mjs";

/**
 * @typedef {import("./engine/engine.mjs").Outcome} Outcome
 * @typedef {Pick<Outcome, "states" | "fresh" | "deleted" | "writes" | "results" | "causes">} Batch what is written at once
 * @typedef {{ eventId: string, eventType: string, data?: unknown, dataBase64?: string, metadata?: unknown }} Event
 * @typedef {{ stream: string, expectedVersion?: number, events?: Event[] }} Append
 * @typedef {import("./engine/engine.mjs").Written} Written
 * @typedef {{ name: string, number: number, run: string, tracks: boolean, isTransient: boolean, as?: string | null,
 *   definition: import("./engine/engine.mjs").Definition, stamp?: import("./stamp.mjs").Stamp | null, wasMigrated?: boolean,
 *   hasStateStreams?: boolean }} Projection
 *   number: of the definition's event; as: with whose rights it writes; stamp: none in Event Store 4's dialect
 */

const NO_VERSION = Number.MAX_SAFE_INTEGER; // that no stream can have
const MAX_KNOWN = 100000;
const MAX_TRIES = 20; // while others write to the same streams
const DELETED = "The stream was deleted."; // for good; the node adds "refused" only if the write is made as somebody
/** As the reference writes it.  The node narrows it to those who may read the state: see store/access/result_streams.h. */
const RESULTS_ACL = { $acl: { $r: "$all", $mr: "$all" } };

/** The definition has changed, or another process runs the projection. */
export class Superseded extends Error {}

/** The node rejects the output of some events: these are to be handled one by one, to find the one at fault. */
export class Refused extends Error {}

/** @param {unknown} stream @param {string} why */
const cannotWrite = (stream, why) => new Refused(`cannot write to ${JSON.stringify(stream)?.slice(0, 200)}: ${why}`);

/** A web server's own refusal is a page of HTML, which names no limit.
 * @param {import("./node.mjs").Response} response @param {boolean} [hasStateStreams] */
function tooLarge({ headers, body }, hasStateStreams) {
  const why = headers["content-type"]?.includes("html")
    ? "It is too large for the web server. The body can be at most max_body_bytes, by default 16 MiB." : body.toString().trim();
  const hint = hasStateStreams ? " Engine version 2 writes a state twice, so a state can take only half of max_body_bytes." : "";
  return new Refused(`the node rejected the projection's output: ${why}${hint}`);
}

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
  #projection;
  #progress;
  #version;
  #as;
  #stateSize = 0; // characters of the largest state in the last request that had any
  /** @type {Map<string, { last: number, isNew: boolean, hasMetadata?: boolean }>} streams that are written to; isNew: it makes them */
  #known = new Map();
  /** @type {AbortSignal} */
  #signal;

  /**
   * @param {import("./node.mjs").Node} node @param {Projection} projection
   * @param {number} version of the progress stream @param {AbortSignal} signal
   */
  constructor(node, projection, version, signal) {
    this.#node = node;
    this.#projection = projection;
    this.#progress = `$projected-${projection.run}`;
    this.#version = version;
    this.#as = projection.as;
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
   * @param {string[]} partitions @param {import("./migrated/states.mjs").MigratedStates | null} migrated has those never written here
   * @returns {Promise<import("./engine/engine.mjs").StoredState[]>}
   */
  readStates(partitions, migrated) {
    const reader = new StateReader(this.#node, this.stateStream(""), this.#signal);
    return reader.read(partitions, async (streams) => (await this.#readVersions(streams)).versions, migrated);
  }

  /**
   * Write it, also when others write to the same streams.  Throws Superseded, Refused.
   * @param {Batch} batch @param {{ last: number }} progress
   */
  async write(batch, progress) {
    const { isTransient, hasStateStreams } = this.#projection;
    const writes = hasStateStreams ? [...batch.writes, ...stateWrites(this.#projection, batch, progress.last)] : batch.writes;
    const outcome = isTransient ? { ...batch, writes: [], results: [] } : { ...batch, writes };
    const step = { outcome, copies: await this.#readCopies(outcome.writes), progress };
    for (let tries = 0; ; tries++) {
      const { appends, states } = await this.#print(step);
      const isCheckpoint = appends.length === 2 && states.every((piece) => piece.length === 0);
      if (isCheckpoint && (await appendTogether(this.#node, appends, this.#signal))) return void this.#version++;
      const isForeign = appends.some(({ stream }) => !isReserved(baseOf(stream) ?? stream));
      // The response lists each stream, megabytes of them; only the versions of those that are known here matter.
      const isListWanted = appends.some(({ stream }) => this.#known.has(stream));
      const response = await this.#send(appends, { as: isForeign ? this.#as : undefined, discardOn: isListWanted ? undefined : 201 }, states);
      if (response.status === 201) {
        this.#version++;
        return this.#recordVersions(isListWanted ? JSON.parse(response.body.toString()).streams : []);
      }
      if (response.status === 409) this.#handleConflict(JSON.parse(response.body.toString()).failed, tries === MAX_TRIES);
      else if (response.status === 413) throw tooLarge(response, hasStateStreams);
      else if (response.status === 400)
        throw new Refused(`the node rejected the projection's output: ${response.body.toString().trim()}`);
      else throw new Error(`cannot write: ${response.body.toString().trim()}`);
    }
  }

  /** @param {Append[]} appends @param {{ as?: string | null, discardOn?: number }} [options]
   * @param {Buffer[]} [more] appends that are printed already */
  #send(appends, options = {}, more = []) {
    const body = [Buffer.from(`{"append":${JSON.stringify(appends).slice(0, -1)}`), ...more, Buffer.from("]}")];
    return this.#node.requestWithRetry("POST", "/streams", { ...options, headers: { "Content-Type": "application/json" }, body, signal: this.#signal });
  }

  /** @param {{ stream: string, currentVersion: number }[]} streams */
  #recordVersions(streams) {
    for (const { stream, currentVersion } of streams)
      if (this.#known.has(stream)) this.#known.set(stream, { last: currentVersion, isNew: false });
    if (this.#known.size > MAX_KNOWN) this.#known.clear();
  }

  /** Throws, unless the write can be retried.
   * @param {{ stream: string, reason: string, refused?: boolean }[]} failed @param {boolean} isLast */
  #handleConflict(failed, isLast) {
    for (const { stream, reason, refused } of failed) {
      if (stream === this.#progress || stream === `$projection-${this.#projection.name}`)
        throw new Superseded(`${this.#projection.name} was changed, or is running elsewhere`);
      if (refused || reason === DELETED) throw cannotWrite(stream, reason);
      if (!this.#known.delete(baseOf(stream) ?? stream) || isLast) throw new Error(`cannot write to ${redact(`${stream}: ${reason}`)}`);
    }
  }

  /** The bytes of events that are no JSON, where their text is not exact.
   * @param {Outcome["writes"]} writes @returns {Promise<Map<object, Buffer>>} */
  async #readCopies(writes) {
    const found = new Map();
    for (const written of writes) {
      if (!written.isBytes) continue;
      found.set(written, Buffer.from(String(written.data)));
      if (!written.copy || !String(written.data).includes("\ufffd")) continue;
      const { streamId, number } = written.copy;
      const response = await this.#node.requestWithRetry("GET", `${address(streamId)}/${number}`, {
        headers: { Accept: "application/octet-stream", "ES-ResolveLinkTos": "False" }, as: this.#as, signal: this.#signal });
      if (response.status === 200) found.set(written, response.body);
    }
    return found;
  }

  /** With one request that can write nothing.
   * @param {string[]} streams @returns {Promise<{ versions?: Map<string, number>, why?: string }>} why: it was refused */
  async #readVersions(streams) {
    const conditions = streams.map((stream) => ({ stream, expectedVersion: NO_VERSION }));
    const never = { stream: this.#progress, expectedVersion: NO_VERSION, events: [event("$Never", "")] };
    const response = await this.#send([...conditions, never]);
    if (response.status !== 409) return { why: response.body.toString().trim() };
    const versions = new Map();
    for (const { stream, currentVersion } of JSON.parse(response.body.toString()).failed) versions.set(stream, currentVersion);
    return { versions };
  }

  /** Read the versions of streams, and whether they have metadata. @param {string[]} streams */
  async #loadVersions(streams) {
    const unknown = streams.filter((stream) => !this.#known.has(stream));
    if (unknown.length === 0) return;
    const { versions: found, why } = await this.#readVersions(unknown.flatMap((stream) => [stream, `$$${stream}`]));
    if (!found) throw new Refused(`the node rejected the projection's output: ${why}`);
    const { stamp } = this.#projection;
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
    const known = streams.filter((stream) => baseOf(stream) === null && targetError(this.#projection.name, stream) === null);
    await this.#loadVersions(known);
    return new Map(streams.map((stream) => [stream, this.#known.get(stream)?.last ?? -1]));
  }

  /** @param {string} partition @returns {[string, string | null]} the stream of results, and that of links to them */
  resultStreams(partition) {
    const { name, definition } = this.#projection;
    const { resultStreamName, partitionResultStreamNamePattern } = definition.options;
    const all = resultStreamName ?? `$projections-${name}-result`;
    if (partition === "") return [all, null];
    const one = partitionResultStreamNamePattern?.replaceAll("{0}", () => partition);
    return [one ?? `$projections-${name}-${partition}-result`, all];
  }

  /** The metadata of an event, with who wrote it. @param {string} type @param {object} [metadata] */
  #stamp(type, metadata) {
    const { name, stamp, wasMigrated } = this.#projection;
    return { ...metadata, ...(stamp?.members ?? (type === "$>" || wasMigrated ? { $projection: name } : {})) };
  }

  /** @param {Written} written @param {Map<object, Buffer>} copies @returns {Event} */
  #printOne(written, copies) {
    const { type, data, metadata } = written;
    const stamped = this.#stamp(type, metadata);
    const bytes = copies.get(written);
    return bytes ? plain(type, bytes, stamped) : event(type, data, stamped);
  }

  /** Check the streams that are written to.  Throws Refused. @param {Batch} batch */
  async #checkTargets({ writes, results }) {
    const targets = new Set(writes.map(({ stream }) => stream));
    for (const { partition } of results)
      for (const stream of this.resultStreams(partition))
        if (stream !== null && baseOf(stream) !== null) throw cannotWrite(stream, "results cannot be written to a metadata stream");
        else if (stream !== null) targets.add(stream);
    for (const stream of targets) {
      const error = targetError(this.#projection.name, stream);
      if (error) throw cannotWrite(stream, error);
    }
    await this.#loadVersions([...new Set([...targets].map((stream) => baseOf(stream) ?? stream))]);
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
      const existing = Object(inForce.get(base));
      if (!isDeepStrictEqual({ ...existing, ...Object(written.data) }, existing))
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
      if (Object(one.metadata).$projection !== undefined) one.eventId = markId(one.eventId, stream);
      const existing = events.get(stream);
      if (existing) existing.push(one);
      else events.set(stream, [one]);
    };
    for (const { partition, data, metadata, number: written } of results) {
      const [stream, all] = this.resultStreams(partition);
      const number = written ?? (this.#known.get(stream)?.last ?? -1) + (events.get(stream)?.length ?? 0) + 1;
      if (written === undefined) add(stream, event(resultType(data), data, this.#stamp("Result", metadata)));
      if (all) add(all, plain("$>", `${number}@${stream}`, this.#stamp("$>", metadata)));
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
    const { name, number, run, tracks } = this.#projection;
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
    if (this.#version < 0) appends.push({ stream: `$$${this.#progress}`, events: [event("$metadata", STATE_METADATA)] });
    const created = tracks ? targets.filter(({ stream }) => !isReserved(stream) && this.#known.get(stream)?.isNew) : [];
    if (created.length > 0)
      appends.push({ stream: `$projections-${name}-emittedstreams`,
        events: created.map(({ stream }) => event("$StreamTracked", stream, { $run: run })) });
    return { appends, states };
  }
}
