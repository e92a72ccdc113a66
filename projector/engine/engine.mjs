// A projection's engine: the realm that its source runs in, and the limits that it has.

import { defaultLimits, limitsOf } from "./limits.mjs";
import { acquire, release } from "./pool.mjs";
import { Crashed, Ended, Exhausted } from "./process.mjs";

export { Ended, Exhausted };

/**
 * @typedef {"kurrentdb" | "eventstore4" | "auto"} Dialect
 * @typedef {{ message: string, line: number | null, handler: string, event?: string }} Fault
 * @typedef {{ stream: string, type: string, data: unknown, metadata: object, isBytes?: boolean,
 *   copy?: { streamId: string, number: number }, id?: number }} Written isBytes: data is no JSON; copy: of which event;
 *   id: of the line that caused it
 * @typedef {{ partition: string, data: unknown, metadata?: object, id?: number, number?: number }} Result data: null if
 *   the result was removed; number: it is written already, but the link to it is not
 * @typedef {[partition: string, state: unknown, isDeleted?: boolean, result?: unknown, migratedAt?: number]} StoredState
 *   migratedAt: it comes from another server, and includes the lines up to this id
 * @typedef {{ handled: number, fault: Fault | null, logs: string[], states: [string, unknown, unknown?][],
 *   fresh: string[], deleted: string[], writes: Written[], results: Result[], isKept?: boolean, cached?: number,
 *   causes?: [partition: string, eventId: string][] }} Outcome causes: what changed each state last, with hasStateStreams;
 *   fresh, deleted: partitions, of those with states, that had none before, and whose stream is deleted; isKept: the
 *   output will be returned with that of the next events; cached: how many states it remembers
 * @typedef {{ allStreams?: boolean, allEvents?: boolean, categories: string[], streams: string[], events: string[],
 *   byStreams?: boolean, byCustomPartitions?: boolean, options: Record<string, any>, dialect?: "kurrentdb" }} Definition
 */

// A request also reads and prints JSON, and handles events for up to 200 ms before the one that takes too long.
const MIN_REQUEST_MS = 3000;
const REQUEST_EXTRA_MS = 250;
/** Replies are parsed in this process, on which all owners depend. */
const MAX_REPLY_BYTES = 64 << 20;
/** An engine that has exchanged more may be why a shared process ran out of memory. */
const LARGE_BYTES = 4 << 20;
/** Somebody is waiting for a projection that starts, so for so long its requests go before those of others. */
const URGENT_MS = 1000;

/** @type {Outcome} */
const KEPT = { handled: 0, isKept: true, fault: null, logs: [], states: [], fresh: [], deleted: [], writes: [], results: [] };

/** Members of an event that KurrentDB does not have.  Stored projections depend on this list: it must never change. */
const ONLY_EVENT_STORE_4 = /\.(streamMetadata|isSoftDeleted)\b/;

/** A definition that names no dialect was stored before there were several.
 * @param {string} source @param {Dialect | null} [named] @returns {Dialect} */
function dialectOf(source, named) {
  return !named || (named === "auto" && ONLY_EVENT_STORE_4.test(source)) ? "eventstore4" : named;
}

/** A call has returned, but too late. */
class Overran extends Exhausted {}

export class Engine {
  #owner;
  #sandbox;
  #realm;
  #limits = defaultLimits;
  /** @type {Error | null} */
  #stopped = null;
  #exchanged = 0; // bytes
  #createdAt = performance.now();
  #isSuspect = false;

  /** @param {string | null} [owner] with whose other sources it may share a process; null: with none */
  constructor(owner = null) {
    this.#owner = owner;
    this.#sandbox = acquire(owner);
    this.#realm = this.#sandbox.open();
  }

  /** An engine for the next attempt.  If this one may have harmed those that shared its process, that one runs alone. */
  successor() {
    return new Engine(this.#isSuspect ? null : this.#owner);
  }

  /** End it now. @param {Error} [why] */
  stop(why = new Ended("the engine was stopped")) {
    if (this.#stopped) return;
    this.#stopped = why;
    this.#close(why);
  }

  /** @param {Error} why */
  #close(why) {
    this.#sandbox.close(this.#realm, why);
    release(this.#sandbox);
  }

  /** @param {{ do: string } & Record<string, unknown>} request @param {string[]} [lines] @returns {Promise<any>} */
  async #request(request, lines = []) {
    if (this.#stopped) throw this.#stopped;
    const { compilationTimeout, executionTimeout, maxStateSize } = this.#limits;
    const [action, timeout] = request.do === "load" ? ["compile", compilationTimeout] : ["execute", executionTimeout];
    const tooLong = `it took too long to ${action}: more than ${timeout / 1000} s of CPU time`;
    const body = Buffer.from([JSON.stringify(request), ...lines].join("\n"));
    try {
      const { text, waitedMs } = await this.#sandbox.request(this.#realm, body, {
        cpuMs: Math.max(MIN_REQUEST_MS, timeout + REQUEST_EXTRA_MS), timedOut: () => new Exhausted(tooLong),
        isUrgent: performance.now() - this.#createdAt < URGENT_MS,
        bytes: request.do === "results" ? Infinity : Math.max(MAX_REPLY_BYTES, 4 * maxStateSize) });
      this.#exchanged += body.length + text.length;
      const { longestCallMs = 0, ...reply } = JSON.parse(text);
      if (longestCallMs - waitedMs > timeout) throw new Overran(tooLong);
      return reply;
    } catch (error) {
      this.#isSuspect ||= error instanceof Exhausted || (this.#sandbox.hasEnded && this.#exchanged > LARGE_BYTES);
      // Another source may have taken the memory.
      throw error instanceof Crashed && this.#owner !== null ? new Ended(`${error.message}; it restarts in a process of its own`) : error;
    }
  }

  /**
   * Run a source, to get its definition.  isNew: nothing has been computed before.  ends: results are asked for in
   * the end, and not returned with each event.  name: whose links are left out.  feed: the stream that is read.
   * executionTimeout: see limitsOf().
   * @param {string} source
   * @param {{ name?: string, dialect?: Dialect | null, feed?: string, emits: boolean, isNew: boolean, ends: boolean,
   *   executionTimeout?: unknown, engineVersion?: number, hasStateStreams?: boolean }} how
   * @returns {Promise<{ definition?: Definition, fault?: Fault, logs?: string[] }>}
   */
  async load(source, how) {
    const dialect = dialectOf(source, how.dialect);
    this.#limits = limitsOf(dialect, how.executionTimeout);
    const request = { do: "load", source, how: { ...how, dialect, maxStateSize: this.#limits.maxStateSize } };
    try {
      return await this.#request(request);
    } catch (error) {
      // The others in its process may be to blame, if only by the time that it took to collect their garbage.
      if (this.#stopped || this.#owner === null || !(error instanceof Ended || error instanceof Overran)) throw error;
      this.#close(error);
      if (this.#isSuspect) this.#owner = null;
      this.#sandbox = acquire(this.#owner);
      this.#realm = this.#sandbox.open();
      return this.#request(request);
    }
  }

  /**
   * Have events handled: the first of them at least, unless there is a fault.  read gives the states of partitions as
   * they are stored, null for those that are not there.
   * @param {string[]} lines @param {(partitions: string[]) => Promise<StoredState[]>} read
   * @param {{ after?: number, links?: (string | null)[], ids?: number[], mayKeep?: boolean }} [how] after: position that
   *   has been handled before; ids: of the lines; links: those by which the events came; mayKeep: see isKept
   * @returns {Promise<Outcome>}
   */
  async handle(lines, read, { after = -1, links = [], ids = [], mayKeep = false } = {}) {
    let reply = await this.#request({ do: "handle", after, links, ids, mayKeep }, lines);
    while (reply.need) reply = await this.#request({ do: "states", states: await read(reply.need) });
    if (reply.isKept) return { ...KEPT, handled: reply.handled };
    if (!Array.isArray(reply.states)) throw new Exhausted(reply.fault?.message ?? "the engine is not responding");
    return reply;
  }

  /** Give it states. @param {StoredState[]} states */
  async remember(states) {
    await this.#request({ do: "states", states });
  }

  /** The result of each partition, in the order of their names. @returns {Promise<{ results?: Result[], fault?: Fault }>} */
  results() {
    return this.#request({ do: "results" });
  }
}
