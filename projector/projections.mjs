// All projections of the node: those that are to run, do; what deleted ones have
// written is removed.

import { randomUUID } from "node:crypto";

import { keepSpare } from "./engine/pool.mjs";
import { Feed } from "./feed.mjs";
import { DEFINITIONS, Indexes } from "./indexes/indexes.mjs";
import { Limiter } from "./limiter.mjs";
import { linkTargetsStream } from "./link_targets.mjs";
import { log } from "./log.mjs";
import { History } from "./migrated/history.mjs";
import { LINES, address, linesOf, pause } from "./node.mjs";
import { awaitOutput } from "./output_wait.mjs";
import { Runner } from "./runner.mjs";
import { nameOfRights } from "./screen.mjs";
import { removeStateStreams } from "./state_streams.mjs";
import { isReserved } from "./targets.mjs";
import { check } from "./worker_requests.mjs";

/**
 * @typedef {import("./runner.mjs").Stored & { rights?: string[], maker?: string, sourceFault?: string | null, deleteEmitted?: boolean | string }} Stored
 *   rights: its roles; without them, and if it is transient, it runs as its owner
 *   maker: its owner, as the node names them; older definitions have runAs, "login; group, group"; first: the run
 *   that it began with, those before were others' of its name; deleteEmitted: for whom
 */

export const PREFIX = "$projection-";
const CONCURRENCY = 16; // requests at a time
const PAUSE_MS = 1000;

export class Projections {
  /** For transient ones, which anybody with an account may make. */
  #limiter = new Limiter({ perOwner: 4, total: 8 });
  #checks = new Limiter({ perOwner: 4, total: 8 });
  #node;
  #queryExpiry;
  /** Their definitions come by the same feed, which saves a connection. */
  #indexes;
  /** @type {Map<string, { number: number, runner: Runner | null, busy: Promise<void>, expiry?: NodeJS.Timeout }>} */
  #known = new Map();
  /** @type {Feed | null} */
  #feed = null;
  #isStopped = false;
  /** Resolved when all that were there have been read. */
  started;
  isIdle;

  /** @param {import("./node.mjs").Node} node
   * @param {number} [queryExpiry] milliseconds after which an unused transient one is deleted; by default never
   * @param {boolean} [isIdle] the node takes no writes: only indexes are filled, which needs no event */
  constructor(node, queryExpiry, isIdle = false) {
    this.isIdle = isIdle;
    this.#queryExpiry = queryExpiry;
    this.#node = node;
    this.#indexes = new Indexes(node);
    keepSpare();
    this.started = this.#start();
  }

  async #start() {
    // From before they are listed, so that no change is missed in between.
    const feed = new Feed(this.#node, { path: `/streams/%24all?stream=${[`${PREFIX}*`, DEFINITIONS].map(encodeURIComponent)}&eager=true` }, "end");
    this.#feed = feed;
    while (!feed.isLive && feed.isEmpty && !this.#isStopped) await feed.fetch(0);
    this.#indexes.refresh();
    for await (const stream of this.isIdle ? [] : this.#node.streams(PREFIX)) {
      const found = await this.#node.newest(stream);
      if (found) await this.#restore(stream, found.number, found.data);
    }
    this.#follow(feed);
  }

  /** @param {Feed} feed */
  async #follow(feed) {
    while (!this.#isStopped)
      try {
        for (const line of (await feed.fetch(1000)).lines) {
          const { streamId, eventNumber, data } = JSON.parse(line);
          if (streamId === DEFINITIONS) this.#indexes.refresh();
          else if (!this.isIdle) this.#change(streamId.slice(PREFIX.length), eventNumber, data);
        }
      } catch (error) {
        log(`definitions cannot be read: ${/** @type {Error} */ (error).message}`);
        await pause(PAUSE_MS);
      }
  }

  /** One that was there before.  A transient one is forgotten then.
   * @param {string} stream @param {number} number @param {Stored} stored */
  async #restore(stream, number, stored) {
    if (stored.mode !== "Transient" || stored.deleted || stored.brought === number) this.#change(stream.slice(PREFIX.length), number, stored);
    else await this.#replace(stream, number, { ...stored, enabled: false, deleted: true });
  }

  /** Write the next version of a definition, unless somebody else has. @param {string} stream @param {number} number
   * @param {object} data @returns {Promise<boolean>} whether it was written */
  async #replace(stream, number, data) {
    const event = { eventId: randomUUID(), eventType: "$ProjectionUpdated", data };
    const response = await this.#node.requestWithRetry("POST", "/streams", { headers: { "Content-Type": "application/json" },
      body: JSON.stringify({ append: [{ stream, expectedVersion: number, events: [event] }] }) });
    return response.status === 201;
  }

  /** @param {string} name @param {number} number @param {Stored} stored */
  #change(name, number, stored) {
    const known = this.#known.get(name) ?? { number: -1, runner: null, busy: Promise.resolve() };
    if (number <= known.number || this.#isStopped) return;
    known.number = number;
    this.#known.set(name, known);
    clearTimeout(known.expiry);
    known.expiry = this.#queryExpiry && stored.mode === "Transient" && !stored.deleted && stored.brought !== number
      ? setTimeout(() => this.#expire(name, number, stored), this.#queryExpiry) : undefined;
    // One change after the other.
    known.busy = known.busy.then(() => this.#apply(name, number, stored)).catch((error) => log(`${name}: ${error.message}`));
  }

  /** @param {string} name @param {number} number @param {Stored} stored */
  async #apply(name, number, stored) {
    const known = this.#known.get(name);
    if (!known) return;
    await known.runner?.stop();
    known.runner = null;
    if (this.#isStopped || number !== known.number) return;
    // A migration may be under way, and an event written now could take the position of one that is still to come.
    if (stored.brought === number && !stored.enabled) return;
    await removeStateStreams(this.#node, name, stored);
    if (stored.deleted) await this.#remove(name, number, stored);
    else if (stored.enabled && !stored.sourceFault && !stored.definition) await this.#define(name, number, stored);
    else if (stored.enabled && !stored.sourceFault) {
      const runAs = await this.#ownerOf(name, stored);
      if (number === known.number) known.runner = new Runner(this.#node, name, number, { ...stored, runAs }, this.#limiter);
    }
    if (!stored.deleted) this.#removeFormer(name, stored.former ?? []);
  }

  /** See output_wait.mjs. @param {string} name @param {number} position @returns {Promise<void>} */
  async awaitOutput(name, position) {
    const runner = this.#known.get(name)?.runner;
    if (runner) await awaitOutput(runner, position);
  }

  /** A client has read it. @param {string} name */
  recordUse(name) {
    this.#known.get(name)?.expiry?.refresh();
  }

  /** @param {string} name @param {number} number @param {Stored} stored */
  async #expire(name, number, stored) {
    if (await this.#replace(PREFIX + name, number, { ...stored, enabled: false, deleted: true }))
      log(`${name}: deleted, since nobody has used it for ${this.#queryExpiry} ms`, "info");
  }

  /** Check the source of one that rillctl has enabled. @param {string} name @param {number} number @param {Stored} stored */
  async #define(name, number, stored) {
    while (!this.#isStopped && number === this.#known.get(name)?.number) {
      const as = stored.rights ? nameOfRights(stored.rights) : stored.maker ?? null;
      const release = await this.#checks.acquire(as);
      const { definition = null, fault = null, mayPass } = await check({ check: stored.query, dialect: stored.dialect, as }).finally(release);
      if (mayPass) log(`${name}: ${fault}`);
      else if (await this.#replace(PREFIX + name, number, { ...stored, definition, sourceFault: fault })) return;
      await pause(PAUSE_MS);
    }
  }

  /** Meanwhile the projection runs. @param {string} name @param {string[]} runs */
  async #removeFormer(name, runs) {
    try {
      for (const run of runs) await this.#removeAll(`$projected-${run}`);
    } catch (error) {
      log(`${name}: ${/** @type {Error} */ (error).message}`);
    }
  }

  /** Where its definition began, in $all. @param {string} name */
  async #createdAt(name) {
    const response = await this.#node.requestWithRetry("GET", `${address(`${PREFIX}${name}`)}/0/forward/1`, { headers: LINES });
    const [line] = linesOf(response);
    return line ? Number(line.position) : 0;
  }

  /** @param {string} name @param {Stored} stored @returns {Promise<string | null>} null: for anybody */
  async #ownerOf(name, { mode, rights, maker, runAs }) {
    if (rights && mode !== "Transient") return nameOfRights(rights);
    if (maker || !runAs) return maker ?? null;
    const [login, groups = ""] = runAs.split(";");
    const roles = [login, ...groups.split(",")].map((role) => role.trim()).filter((role) => role !== "");
    return ["$before", await this.#createdAt(name), ...roles.map(encodeURIComponent)].join(";");
  }

  /** @param {string} name @param {number} number @param {Stored} stored */
  async #remove(name, number, stored) {
    for (const run of [...(stored.former ?? []), stored.run]) await this.#removeAll(`$projected-${run}`);
    if (stored.mode !== "Transient") await this.#removeTracked(name, stored);
    else await this.#removeAll(linkTargetsStream(stored.run));
    if (stored.moved) await new History(this.#node, stored.moved).remove();
    await this.#node.remove(`${PREFIX}${name}`, number);
  }

  /** @param {string} prefix */
  async #removeAll(prefix) {
    /** @type {string[]} */
    let some = [];
    const flush = async () => {
      await Promise.all(some.map((stream) => this.#node.remove(stream)));
      some = [];
    };
    for await (const stream of this.#node.streams(prefix)) if (some.push(stream) === CONCURRENCY) await flush();
    await flush();
  }

  /** Delete the streams that it has created, if that is wanted, and the list of them. @param {string} name @param {Stored} stored */
  async #removeTracked(name, stored) {
    const list = `$projections-${name}-emittedstreams`;
    const newest = await this.#node.newest(list);
    if (!newest) return;
    const as = typeof stored.deleteEmitted === "string" ? stored.deleteEmitted : undefined;
    if (stored.deleteEmitted)
      for (const stream of await this.#tracked(name, list, stored))
        await this.#node.remove(stream, undefined, as).catch((error) => log(`${name}: ${error.message}`));
    await this.#node.remove(list);
  }

  /** What a list has of this projection's, and not of one that had its name before.
   * @param {string} name @param {string} list @param {Stored} stored @returns {Promise<Set<string>>} */
  async #tracked(name, list, { run, former = [], first }) {
    const runs = [...former, run];
    const begin = Math.max(0, first ? runs.indexOf(first) : 0);
    const own = new Set(runs.slice(begin));
    const createdAt = begin > 0 ? Infinity : await this.#createdAt(name);
    /** @type {Set<string>} */
    const streams = new Set();
    for (let from = 0; ; ) {
      const response = await this.#node.requestWithRetry("GET", `${address(list)}/${from}/forward/1000`, { headers: LINES });
      const lines = linesOf(response);
      for (const { number, position, metadata } of lines) {
        from = number + 1;
        // Those of older versions do not say of which run they are.
        if (metadata?.$run ? !own.has(metadata.$run) : position < createdAt) continue;
        const found = await this.#node.requestWithRetry("GET", `${address(list)}/${number}`, { headers: { Accept: "application/octet-stream" } });
        if (found.status === 200 && !isReserved(found.body.toString())) streams.add(found.body.toString());
      }
      if (lines.length === 0) return streams;
    }
  }

  async stop() {
    this.#isStopped = true;
    this.#feed?.close();
    this.#indexes.stop();
    for (const { expiry } of this.#known.values()) clearTimeout(expiry);
    await Promise.all([...this.#known.values()].map(({ runner }) => runner?.stop()));
  }
}
