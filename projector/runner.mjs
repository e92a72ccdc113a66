// One projection at work: events from its feed through its engine into the store.

import { setMaxListeners } from "node:events";

import { readCategoryRule } from "./category.mjs";
import { checkpointSlot } from "./checkpoints.mjs";
import { Emitted } from "./emitted.mjs";
import { Engine, Exhausted } from "./engine/engine.mjs";
import { Feed, Unreadable } from "./feed.mjs";
import { LinkTargets } from "./link_targets.mjs";
import { followLinks, readLinks } from "./links.mjs";
import { ProjectionLog, formatFault, redact, log } from "./log.mjs";
import { Merge } from "./merge.mjs";
import { GONE, positionOf } from "./merge_input.mjs";
import { Checkpoint } from "./migrated/checkpoint.mjs";
import { CannotResume, History } from "./migrated/history.mjs";
import { MigratedOutput } from "./migrated/output.mjs";
import { MigratedStates } from "./migrated/states.mjs";
import { pause } from "./node.mjs";
import { ALL_RIGHTS, Screen } from "./screen.mjs";
import { feedOf } from "./source.mjs";
import { IncompatibleSource, SourceChange, earlierPositionOf } from "./source_change.mjs";
import { Stamp } from "./stamp.mjs";
import { engineOf, hasStateStreams } from "./state_streams.mjs";
import { Refused, Superseded, Writer } from "./writer.mjs";

/**
 * @typedef {{ mode: string, query: string, enabled: boolean, run: string, former?: string[], runAs: string | null,
 *   config: Record<string, any>, definition: import("./engine/engine.mjs").Definition, deleted?: boolean,
 *   deleteEmitted?: boolean, dialect?: import("./engine/engine.mjs").Dialect, version?: number, epoch?: number,
 *   engineVersion?: number, computesAs?: number,
 *   first?: string, rightsSince?: number, brought?: number, wasStopped?: boolean, moved?: import("./migrated/history.mjs").Migration }} Stored
 *   a definition as the store has it
 * @typedef {{ definition: number, stream: string, id: number, last: number, at: Record<string, any>, position: string,
 *   progress: number, handled: number, after?: number, fault?: string, lacksRight?: boolean, completed?: boolean, printed?: number,
 *   emitted?: Record<string, number>, version?: number, sinceStart?: number, busyMs?: number, cached?: number, buffered?: number,
 *   moved?: import("./migrated/checkpoint.mjs").Saved, earlier?: import("./source_change.mjs").Earlier[], source?: number }
 *   & import("./screen.mjs").Screened} Progress
 *   last: the highest position of an event; after: up to which position events count as handled, wherever the feed
 *   is; printed: results that have been written in the end; emitted: see Emitted; source: the definition that the
 *   places belong to, if that is an earlier one
 */

const MAX_EVENTS = 4000; // handled at a time, unless the settings say otherwise
const MAX_KEPT_MS = 3000; // while there are more events, their output is written together
const MAX_UNBUFFERED = 100000; // events after a fault, for which that is not done
const MAX_SKIPPED = 5000; // positions that the feed may skip before that is recorded
const MAX_RESULTS = 2000;
const POLL_MS = 5000;
const PAUSE_MS = 1000;
const DENIED = 401;
const AGAIN = Symbol("the next attempt goes on from the progress that was written");
const NOTHING = { states: [], fresh: [], deleted: [], writes: [], results: [] };
const NONE_KEPT = { handled: 0, id: -1, last: -1 };

/** The projection is faulted, and needs attention. */
class Failed extends Error {}

/** Whether other rights would mend a fault. @param {Error} error @returns {boolean} */
const isDenial = (error) =>
  error instanceof Unreadable ? error.status === DENIED : error.message.endsWith("is not allowed to write to this stream.");

/** @param {string} line of a feed @returns {string} */
function nameOf(line) {
  const { eventNumber, streamId } = JSON.parse(line);
  return `${eventNumber}@${streamId}`;
}

/** @param {import("./engine/engine.mjs").Outcome} outcome */
const changesNothing = ({ fault, states, writes, results, logs }) =>
  !fault && states.length + writes.length + results.length + logs.length === 0;

export class Runner {
  #node;
  #name;
  #number;
  #stored;
  #log;
  #feedOf;
  #ends;
  #abort = new AbortController();
  /** @type {Engine | null} */
  #engine = null;
  /** @type {Feed | Merge | null} */
  #feed = null;
  /** @type {Screen | null} */
  #screen = null;
  /** @type {LinkTargets | null} */
  #linkTargets = null;
  /** @type {Writer | null} */
  #writer = null;
  /** @type {Emitted | MigratedOutput | null} */
  #emitted = null;
  /** @type {MigratedStates | null} */
  #migratedStates = null;
  /** @type {((line: string) => boolean) | null} */
  #isGained = null;
  /** @type {Progress | null} */
  #progress = null;
  /** The same without what is still being written. @type {Progress | null} */
  #committed = null;
  #writing = Promise.resolve();
  #newest = { id: 0, polledAt: -Infinity };
  #after = -1;
  /** Events that are still to be handled one by one, since one of them is at fault; or, to find out which these are,
   * not together with those before. */
  #singleSteps = 0;
  #unbuffered = 0;
  /** What the engine keeps: of how many events, up to which id and position. */
  #kept = NONE_KEPT;
  /** Until then, a checkpoint for kept events that have changed nothing waits. @type {Promise<void> | null} */
  #slot = null;
  /** The outcome of the kept events, if the engine has returned it. @type {import("./engine/engine.mjs").Outcome | null} */
  #deferred = null;
  #isFetching = false; // everything that it has fetched is handled
  #hasEnded = false;
  #hasCaughtUp = false; // and its status shows it
  #hasKept = false; // since it was started
  #writtenAt = -Infinity;
  /** @type {number | null} events that had been handled when it was started */
  #handledBefore = null;
  #busyMs = 0; // since then
  #cached = 0;
  /** Resolved when it has ended, for whatever reason. */
  ended;

  /** @param {import("./node.mjs").Node} node @param {string} name @param {number} number of the definition's event
   * @param {Stored} stored @param {import("./limiter.mjs").Limiter} limiter of transient ones */
  constructor(node, name, number, stored, limiter) {
    // Many concurrent requests listen to this signal.
    setMaxListeners(0, this.#abort.signal);
    this.#node = node;
    this.#name = name;
    this.#number = number;
    this.#stored = stored;
    this.#log = new ProjectionLog(name, stored.query);
    this.#feedOf = feedOf(stored.definition);
    this.#ends = stored.mode !== "Continuous";
    this.ended = stored.mode === "Transient" ? this.#runLimited(limiter) : this.#run();
    this.ended.finally(() => (this.#hasEnded = true));
  }

  /** The position up to which the output of all events is written.  null: it has ended, or does not read $all itself.
   * @returns {number | null} */
  get writtenUpTo() {
    const feed = this.#feed;
    if (this.#hasEnded || this.#feedOf.stream !== "$all" || !this.#feedOf.isRaw) return null;
    const hasNoOutput = this.#committed === this.#progress && (this.#kept.handled === 0 || this.#deferred !== null);
    const isIdle = this.#isFetching && feed?.isEmpty && hasNoOutput;
    return isIdle && typeof feed.last === "number" ? feed.last : this.#committed?.id ?? -1;
  }

  /** @param {import("./limiter.mjs").Limiter} limiter */
  async #runLimited(limiter) {
    const release = await limiter.acquire(this.#stored.runAs);
    await this.#run().finally(release);
  }

  stop() {
    this.#abort.abort();
    this.#close();
    return this.ended;
  }

  #close() {
    this.#engine?.stop();
    this.#feed?.close();
  }

  async #run() {
    while (!this.#abort.signal.aborted) {
      try {
        if ((await this.#attempt()) !== AGAIN) return;
      } catch (error) {
        if (this.#abort.signal.aborted) return;
        await this.#recover(/** @type {Error} */ (error));
      } finally {
        this.#close();
      }
    }
  }

  /** @param {Error} error */
  async #recover(error) {
    await this.#writing.catch(() => {});
    const isDueToEvents = error instanceof Exhausted || error instanceof Refused;
    if (isDueToEvents && this.#singleSteps === 0) {
      if (this.#hasKept) this.#unbuffered = MAX_UNBUFFERED;
      else this.#singleSteps = 2 * this.#batchSize;
      return;
    }
    // Whoever has changed the definition also has this runner stopped; until then it tries.
    if (!(error instanceof Superseded)) log(`${this.#name}: ${isDueToEvents || error instanceof SyntaxError ? redact(error.message) : error.message}`);
    await pause(PAUSE_MS, this.#abort.signal);
  }

  get #batchSize() {
    return this.#stored.config.checkpointHandledThreshold || MAX_EVENTS;
  }

  /** From what the store knows to the end, or a fault. */
  async #attempt() {
    const { run, config, mode, definition, runAs } = this.#stored;
    const [found, categoryOf] = await Promise.all([
      this.#node.newest(`$projected-${run}`, this.#abort.signal), readCategoryRule(this.#node, this.#abort.signal)]);
    this.#progress = found?.data ?? null;
    if (this.#progress?.completed || (this.#progress?.fault && this.#progress.definition === this.#number)) return;
    this.#feedOf = feedOf(definition, { isTransient: mode === "Transient", categoryOf });
    this.#handledBefore ??= this.#progress?.handled ?? 0;
    this.#writing = Promise.resolve();
    this.#kept = NONE_KEPT;
    this.#slot = null;
    this.#hasKept = false;
    const stamp = definition.dialect === "kurrentdb" ? new Stamp(this.#name, this.#stored) : null;
    this.#writer = new Writer(this.#node, { name: this.#name, number: this.#number, run, definition, as: runAs, stamp,
      wasMigrated: this.#stored.moved !== undefined, hasStateStreams: hasStateStreams(this.#stored),
      tracks: config.trackEmittedStreams === true, isTransient: mode === "Transient" }, found?.number ?? -1, this.#abort.signal);
    this.#linkTargets = new LinkTargets(this.#node, { name: this.#name, number: this.#number, run, isTransient: mode === "Transient" },
      categoryOf, this.#abort.signal);
    this.#feed = null;
    const checkpoint = this.#openMigrated(this.#writer);
    // After a reset, what another server emitted is replaced like all earlier output.
    if (!checkpoint && mode !== "Transient" && (!stamp?.wasReset || this.#migration))
      this.#emitted = new Emitted(this.#node, this.#writer, this.#progress?.emitted ?? {}, this.#abort.signal);
    const change = new SourceChange(this.#node, { name: this.#name, number: this.#number, definition }, this.#abort.signal);
    try {
      this.#progress &&= await change.translate(this.#progress, this.#feedOf);
      this.#committed = this.#progress;
      if (checkpoint && !this.#progress?.moved) return await this.#resumeFrom(await checkpoint.load());
      await this.#load();
      if (checkpoint?.isReplaying) return await this.#replay(checkpoint);
      if (checkpoint) this.#feedOf = await checkpoint.source(categoryOf);
      if (checkpoint) this.#isGained = change.gainedSince(this.#migration?.sources, this.#feedOf, categoryOf);
      this.#feedOf = await change.withoutPassed(this.#feedOf, this.#progress, categoryOf);
      this.#screen = await Screen.open(this.#node, this.#stored, this.#progress, this.#abort.signal);
      if (this.#screen) this.#feedOf = await this.#screen.restrict(this.#feedOf);
      this.#abort.signal.throwIfAborted();
      this.#feed = this.#open(this.#screen ? ALL_RIGHTS : runAs);
      await this.#follow();
    } catch (error) {
      const isFault = [Failed, Unreadable, CannotResume, IncompatibleSource].some((kind) => error instanceof kind);
      if (this.#abort.signal.aborted || !isFault || !(error instanceof Error)) throw error;
      if (error instanceof Unreadable) await this.#flush();
      await this.#writeFault(error);
      log(`projection ${JSON.stringify(this.#name)} stopped, and its status says why: ${redact(error.message)}`, "error");
    }
  }

  /** The checkpoint stays as it is. @param {Error} error */
  async #writeFault(error) {
    await this.#writing;
    const { stream, id, at, position, progress, source, definition } = this.#progress ??
      { stream: this.#feedOf.stream, id: -1, at: {}, position: "", progress: 0 };
    await this.#write(NOTHING, { stream, id, at, position, progress, fault: error.message, lacksRight: isDenial(error) || undefined,
      ...(error instanceof IncompatibleSource && { source: source ?? definition }) });
    await this.#writing;
  }

  /** Where it was migrated from, unless it has been reset here. */
  get #migration() {
    const { moved, run, first } = this.#stored;
    return run === first ? moved : undefined;
  }

  /** null: it does not resume the work of another server. @param {Writer} writer */
  #openMigrated(writer) {
    const { moved, handled = 0 } = this.#progress ?? {};
    if (!this.#migration || (!moved && (this.#migration.recomputes || handled > 0))) return null;
    const history = new History(this.#node, this.#migration, this.#abort.signal);
    const checkpoint = new Checkpoint(history, this.#stored, this.#feedOf);
    if (moved) checkpoint.saved = moved;
    this.#migratedStates = new MigratedStates(history, checkpoint, this.#stored);
    this.#emitted = new MigratedOutput(history, checkpoint, writer);
    return checkpoint;
  }

  /** @param {Partial<Progress>} progress */
  async #resumeFrom(progress) {
    await this.#write(NOTHING, progress);
    await this.#writing;
    return AGAIN;
  }

  /** Handle events in the order that another server has recorded. @param {Checkpoint} checkpoint */
  async #replay(checkpoint) {
    for await (const { lines, ids } of checkpoint.replay(this.#progress?.id ?? -1)) await this.#handle(lines, ids);
    await this.#flush();
    return this.#resumeFrom(await checkpoint.startOfFeed());
  }

  async #load() {
    const isNew = this.#progress === null;
    this.#engine = this.#engine?.successor() ?? new Engine(this.#stored.runAs);
    const how = { name: this.#name, dialect: this.#stored.dialect, feed: this.#feedOf.stream,
      emits: this.#stored.config.emitEnabled === true, isNew, ends: this.#ends,
      engineVersion: engineOf(this.#stored), hasStateStreams: hasStateStreams(this.#stored),
      executionTimeout: this.#stored.config.projectionExecutionTimeout };
    const { fault } = await this.#engine.load(this.#stored.query, how).catch((error) => {
      throw error instanceof Exhausted ? new Failed(`The source cannot be run: ${error.message}`) : error;
    });
    if (fault) throw new Failed(formatFault(fault));
    if (this.#ends && !isNew) await this.#engine.remember(await this.#readAll());
  }

  /** All states, which results are made of in the end. */
  async #readAll() {
    const prefix = this.#writer?.stateStream("") ?? "";
    const partitions = new Set();
    for await (const stream of this.#node.streams(prefix)) partitions.add(stream.slice(prefix.length));
    for await (const partition of this.#migratedStates?.partitions() ?? []) partitions.add(partition);
    return this.#writer?.readStates([...partitions], this.#migratedStates) ?? [];
  }

  /** @param {string | null} as @returns {Feed | Merge} */
  #open(as) {
    const { id = -1, after = -1 } = this.#progress ?? {};
    const start = id < 0 ? null : id;
    this.#after = after;
    const { parts } = this.#feedOf;
    if (!parts) return new Feed(this.#node, this.#feedOf, start, as);
    const from = { after: Math.max(id, after), places: this.#progress?.at.$s ?? {}, knownEnd: earlierPositionOf(this.#progress) };
    return new Merge(this.#node, parts, { ...from, name: this.#name, as, signal: this.#abort.signal });
  }

  async #follow() {
    const feed = /** @type {Feed | Merge} */ (this.#feed);
    while (this.#progress?.printed === undefined) {
      const next = this.#fetch(feed);
      if (this.#slot) await this.#flushInSlot(next);
      const fetched = await next;
      this.#abort.signal.throwIfAborted();
      if (fetched === null) break;
      const { lines, ids, last } = fetched;
      // An imported category lacks the entries of events that had been removed: what was handled comes again.
      if (feed instanceof Feed && feed.startsOver) this.#after = Math.max(this.#after, this.#progress?.last ?? -1);
      if (lines.length > 0) await this.#handle(lines, ids);
      else if (this.#slot && this.#kept.handled > 0) await this.#writing;
      else await this.#idle(feed, last);
      if (this.#screen?.isPending) continue;
      if (this.#ends && feed.isLive && feed.isEmpty) break;
      if (feed.isLive && feed.isEmpty) await this.#recordCaughtUp();
    }
    await this.#flush();
    await this.#writing;
    if (this.#ends) await this.#finish();
  }

  /** Write the checkpoint that waits, unless the feed has something first. @param {Promise<unknown>} next */
  async #flushInSlot(next) {
    if (await Promise.race([this.#slot, next.then(() => true, () => true)])) return;
    this.#slot = null;
    await this.#flush();
  }

  /** Whether the checkpoint of this outcome waits for a slot. @param {import("./engine/engine.mjs").Outcome} outcome */
  #defer(outcome) {
    this.#hasCaughtUp ||= this.#progress?.progress === 100 && this.#progress.definition === this.#number;
    if (!this.#hasCaughtUp || this.#singleSteps > 0 || !changesNothing(outcome)) return false;
    this.#slot ??= checkpointSlot();
    return this.#slot !== null;
  }

  async #recordCaughtUp() {
    const moved = this.#progress?.moved;
    if (!moved || moved.caughtUp) return;
    await this.#flush();
    await this.#write(NOTHING, { moved: { ...moved, caughtUp: true } });
  }

  /** null: its stream was deleted for good, which in KurrentDB is no fault. @param {Feed | Merge} feed */
  async #fetch(feed) {
    this.#isFetching = true;
    try {
      const max = this.#singleSteps > 0 ? 1 : this.#batchSize;
      return await (this.#screen?.fetch(feed, max) ?? feed.fetch(max));
    } catch (error) {
      if (error instanceof Unreadable && error.status === GONE && this.#stored.definition.dialect) return null;
      throw error;
    } finally {
      this.#isFetching = false;
    }
  }

  /** @param {string[]} received @param {number[]} ids */
  async #handle(received, ids) {
    const from = { stream: this.#feedOf.stream, as: this.#stored.runAs, signal: this.#abort.signal };
    const lines = this.#feedOf.isRaw && !this.#stored.definition.allStreams ? await followLinks(this.#node, from, received) : received;
    await this.#linkTargets?.record(lines);
    const links = await readLinks(this.#node, from, this.#stored.query, lines);
    // Ids show what the old server has handled, which is nothing of a source that came later.
    const migratedIds = this.#migratedStates ? ids.map((id, i) => (this.#isGained?.(received[i]) ? Number.MAX_SAFE_INTEGER : id)) : [];
    for (let done = 0; done < lines.length; ) {
      const outcome = await this.#callEngine(lines.slice(done), links.slice(done), this.#mayKeep, migratedIds.slice(done));
      done += outcome.handled;
      if (outcome.handled > 0) this.#keep(outcome.handled, ids[done - 1], lines[done - 1]);
      this.#deferred = !outcome.isKept && this.#defer(outcome) ? outcome : null;
      if (!outcome.isKept && !this.#deferred) await this.#writeKept(outcome);
      if (outcome.fault) throw new Failed(formatFault(outcome.fault));
      if (this.#singleSteps > 0) await this.#endSingleStep(lines[0]);
    }
  }

  /** @param {number} handled @param {number} id @param {string} line the last of these events */
  #keep(handled, id, line) {
    const position = this.#feedOf.stream === "$all" ? id : positionOf(line);
    this.#unbuffered = Math.max(0, this.#unbuffered - handled);
    this.#kept = { handled: this.#kept.handled + handled, id, last: Math.max(position, this.#kept.last) };
  }

  /** Write the output that the engine keeps. */
  async #flush() {
    if (this.#kept.handled > 0) await this.#writeKept(this.#deferred ?? await this.#callEngine([], [], false));
  }

  /** @param {import("./engine/engine.mjs").Outcome} outcome of all events that were kept */
  async #writeKept(outcome) {
    for (const text of outcome.logs) this.#log.write(text);
    const { handled, id, last } = this.#kept;
    this.#kept = NONE_KEPT;
    this.#cached = outcome.cached ?? 0;
    if (handled > 0) await this.#write(outcome, { id, last: Math.max(last, this.#progress?.last ?? -1) }, handled);
    this.#writtenAt = performance.now();
  }

  /** Whether the output of events may wait for that of the next ones, which are about to come. */
  get #mayKeep() {
    const isLast = this.#feed?.isLive && this.#feed.isEmpty;
    return !isLast && performance.now() - this.#writtenAt < MAX_KEPT_MS && this.#singleSteps === 0 && this.#unbuffered === 0;
  }

  /** @param {string[]} lines @param {(string | null)[]} links @param {boolean} mayKeep @param {number[]} [ids] */
  async #callEngine(lines, links, mayKeep, ids) {
    const engine = /** @type {Engine} */ (this.#engine);
    this.#hasKept ||= mayKeep;
    const startedAt = performance.now();
    try {
      return await engine.handle(lines, async (partitions) => {
        await this.#writing; // it may have newer ones
        return this.#writer?.readStates(partitions, this.#migratedStates) ?? [];
      }, { after: this.#after, links, ids, mayKeep });
    } catch (error) {
      if (!(error instanceof Exhausted) || this.#singleSteps === 0 || this.#abort.signal.aborted) throw error;
      throw new Failed(`Event ${nameOf(lines[0])}: ${error.message}, or it ran out of memory`);
    } finally {
      this.#busyMs += performance.now() - startedAt;
    }
  }

  /** Wait for the output of one event. @param {string} line */
  async #endSingleStep(line) {
    this.#singleSteps--;
    await this.#awaitOutput(`Event ${nameOf(line)}`);
  }

  /** Output that is refused is a fault, and counts as not handled. @param {string} cause what it came from */
  async #awaitOutput(cause) {
    try {
      await this.#writing;
    } catch (error) {
      this.#writing = Promise.resolve();
      this.#progress = this.#committed;
      throw error instanceof Refused ? new Failed(`${cause}: ${error.message}`) : error;
    }
  }

  /** Nothing came, or the feed has skipped events up to this id. @param {Feed | Merge} feed @param {Feed["last"]} id */
  async #idle(feed, id) {
    await this.#flush();
    await this.#writing;
    const { id: before = -1, progress = 0 } = this.#progress ?? {};
    const isBehind = feed.isLive && progress < 100;
    // For a source without events, record once that it has caught up.
    if (typeof id !== "number") return isBehind ? this.#write(NOTHING, {}) : undefined;
    const hasRejoined = feed instanceof Merge && id > before && id === earlierPositionOf(this.#progress);
    if (isBehind || hasRejoined || this.#screen?.hasSkipped || id - before > MAX_SKIPPED || id < before) await this.#write(NOTHING, { id });
  }

  /**
   * Write the output of events, after what is being written: the next ones are handled meanwhile.
   * @param {import("./writer.mjs").Batch} outcome
   * @param {Partial<Progress>} changed @param {number} [handled]
   */
  async #write(outcome, changed, handled = 0) {
    const { stream } = this.#feedOf;
    const before = this.#progress;
    const isSame = before?.stream === stream;
    const id = changed.id ?? (isSame ? before.id : -1);
    const kept = before ?? { last: -1, handled: 0 };
    this.#progress = {
      ...kept, fault: undefined, lacksRight: undefined, definition: this.#number, stream, id, ...(this.#after >= 0 ? { after: this.#after } : {}),
      ...this.#placeAt(id), progress: await this.#percent(id), handled: kept.handled + handled,
      version: this.#stored.version, sinceStart: kept.handled + handled - (this.#handledBefore ?? 0),
      busyMs: Math.ceil(this.#busyMs), cached: this.#cached, buffered: this.#feed?.buffered || undefined, ...changed,
      ...this.#screen?.progressAt(before, stream, id, handled > 0),
    };
    const progress = this.#progress;
    await this.#writing;
    this.#writing = this.#writeNew(outcome, progress);
    // The next await gets the error, which must not have to wait for more events.
    this.#writing.catch(() => this.#feed?.close());
  }

  /** Write what was not there before the store was migrated. @param {import("./writer.mjs").Batch} batch @param {Progress} progress */
  async #writeNew(batch, progress) {
    const rest = this.#emitted ? await this.#emitted.without(batch, this.#stored.definition) : batch;
    const places = this.#emitted instanceof Emitted ? this.#emitted.places : {};
    if (Object.keys(places).length > 0) progress.emitted = places;
    await this.#writer?.write(rest, progress);
    this.#committed = progress;
  }

  /** How far it is in each stream, or in $all. @param {number} id @returns {{ at: Record<string, any>, position: string }} */
  #placeAt(id) {
    const { stream } = this.#feedOf;
    const places = stream !== "$all" ? [{ stream, place: id }] : this.#feed instanceof Merge ? this.#feed.placesAt(id) : [];
    const separate = places.filter((one) => one.stream !== "$all").map((one) => /** @type {const} */ ([one.stream, one.place ?? -1]));
    const isInAll = separate.length === 0 || separate.length < places.length;
    return {
      at: { ...(isInAll ? { $c: id, $p: id } : {}), ...(separate.length > 0 ? { $s: Object.fromEntries(separate) } : {}) },
      position: [...(isInAll ? [`C:${id}/P:${id}`] : []), ...separate.map((one) => one.join(": "))].join("; "),
    };
  }

  /** @param {number} id @returns {Promise<number>} */
  async #percent(id) {
    if (this.#feed?.isLive && this.#feed.isEmpty) return 100;
    if (performance.now() - this.#newest.polledAt > POLL_MS) {
      const response = await this.#node.requestWithRetry("GET", this.#feedOf.path, {
        headers: { Accept: "application/x-ndjson" }, as: this.#stored.runAs, signal: this.#abort.signal });
      const line = response.status === 200 ? response.body.toString().split("\n")[0] : "";
      const newest = line === "" ? {} : JSON.parse(line);
      this.#newest = { id: (this.#feedOf.stream === "$all" ? newest.position : newest.number) ?? 0, polledAt: performance.now() };
    }
    return Math.min(99.9, Math.round((1000 * (id + 1)) / (this.#newest.id + 1)) / 10);
  }

  /** Write the results of a projection that has read all there was. */
  async #finish() {
    const engine = /** @type {Engine} */ (this.#engine);
    const { dialect, options } = this.#stored.definition;
    const hasResults = this.#stored.mode !== "Transient" && engineOf(this.#stored) !== 2 && (options.producesResults || dialect === "kurrentdb");
    const { results = [], fault } = hasResults ? await engine.results() : {};
    if (fault) throw new Failed(formatFault(fault));
    const eof = { stream: "", type: "$Eof", data: "", metadata: { $cp: true } };
    for (let printed = this.#progress?.printed ?? 0; !this.#progress?.completed; ) {
      const part = results.slice(printed, printed + MAX_RESULTS);
      printed += part.length;
      const completed = printed >= results.length;
      const writes = completed && hasResults ? [{ ...eof, stream: this.#writer?.resultStream ?? "" }] : [];
      await this.#write({ ...NOTHING, results: part, writes }, { printed, completed, progress: 100, position: "Phase: 1 (completed)" });
      await this.#awaitOutput("The final results");
    }
  }
}
