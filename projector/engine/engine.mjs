// A projection's engine: the process that its source runs in (sandbox.mjs), and
// the limits that it has.

import { execFile, spawn } from "node:child_process";
import { readFile } from "node:fs/promises";
import { fileURLToPath } from "node:url";

/**
 * @typedef {"kurrentdb" | "eventstore4" | "auto"} Dialect
 * @typedef {{ message: string, line: number | null, handler: string, event?: string }} Fault
 * @typedef {{ stream: string, type: string, data: unknown, metadata: object, isBytes?: boolean,
 *   copy?: { streamId: string, number: number }, id?: number }} Written isBytes: data is no JSON; copy: of which event;
 *   id: of the line that caused it
 * @typedef {{ partition: string, data: unknown, metadata?: object, id?: number, number?: number }} Result data: null if
 *   the result was removed; number: it is written already, but the link to it is not
 * @typedef {[partition: string, state: unknown, isDeleted?: boolean, result?: unknown, movedAt?: number]} StoredState
 *   movedAt: it comes from another server, and includes the lines up to this id
 * @typedef {{ handled: number, fault: Fault | null, logs: string[], states: [string, unknown, unknown?][],
 *   fresh: string[], deleted: string[], writes: Written[], results: Result[], isKept?: boolean, cached?: number }} Outcome
 *   fresh, deleted: partitions, of those with states, that had none before, and whose stream is deleted; isKept: what
 *   came of the events will be told with the next ones; cached: how many states it remembers
 * @typedef {{ allStreams?: boolean, allEvents?: boolean, categories: string[], streams: string[], events: string[],
 *   byStreams?: boolean, byCustomPartitions?: boolean, options: Record<string, any>, dialect?: "kurrentdb" }} Definition
 */

/** Seconds of the processor's time that one answer may take; and of any time. */
const MOST_WORK_S = 3;
const MOST_WAIT_S = 60;
const MEMORY_MB = 256; // for objects
const MOST_DATA = (MEMORY_MB + 256) << 20; // bytes that node itself, and buffers, take as well
const TICKS = 100; // of /proc/PID/stat, a second
// For V8: a small young generation, and no threads that would each have memory of their own.
const SMALL = ["--max-semi-space-size=1", "--single-threaded", "--expose-gc"];
/** It collects its garbage when it has had no question for so long, after so many bytes of them. */
const REST_MS = 1000;
const REST_BYTES = 256 << 10;

/** @type {Outcome} */
const KEPT = { handled: 0, isKept: true, fault: null, logs: [], states: [], fresh: [], deleted: [], writes: [], results: [] };

const PROGRAM = fileURLToPath(new URL("sandbox.mjs", import.meta.url));
const FOLDER = fileURLToPath(new URL(".", import.meta.url));

/** Members of an event that KurrentDB does not have.  Stored projections depend on this list: it must never change. */
const ONLY_EVENT_STORE_4 = /\.(streamMetadata|isSoftDeleted)\b/;

/** A definition that names no dialect was stored before there were several.
 * @param {string} source @param {Dialect | null} [named] @returns {Dialect} */
function dialectOf(source, named) {
  return !named || (named === "auto" && ONLY_EVENT_STORE_4.test(source)) ? "eventstore4" : named;
}

/** The source has used more than it may: nobody knows with which event. */
export class Exhausted extends Error {}

/** Somebody else has ended the process, or it was stopped: it is no fault of the source. */
export class Ended extends Error {}

/** What of the system node itself can deny the process. @returns {string[]} */
function permissions() {
  const major = Number(process.versions.node.split(".")[0]);
  if (major < 20) return [];
  return [major < 24 ? "--experimental-permission" : "--permission", `--allow-fs-read=${FOLDER}*`];
}

/**
 * Take from a process what it does not need any more: to open a file or a socket, to start a process, to write to a
 * disk, to take all memory.  (A process of root's may still start others.)
 * @param {number} pid @returns {Promise<void>}
 */
function confine(pid) {
  const limits = ["--nofile=0", "--nproc=0", "--fsize=0", "--core=0", `--data=${MOST_DATA}`];
  return new Promise((resolve, reject) => {
    execFile("prlimit", ["--pid", String(pid), ...limits], (error) => (error ? reject(error) : resolve()));
  });
}

/** @param {number} pid @returns {Promise<number>} seconds of the processor's time so far */
async function workOf(pid) {
  const text = await readFile(`/proc/${pid}/stat`, "utf8").catch(() => "");
  const fields = text.slice(text.lastIndexOf(")") + 2).split(" ");
  return (Number(fields[11]) + Number(fields[12])) / TICKS || 0;
}

export class Engine {
  /** @type {import("node:child_process").ChildProcess} */
  #child;
  /** @type {Buffer[]} */
  #came = [];
  #size = 0;
  /** @type {{ resolve: (text: string) => void, reject: (error: Error) => void } | null} */
  #waiting = null;
  /** @type {Error | null} */
  #ended = null;
  #asked = 0; // bytes since it has rested
  /** @type {NodeJS.Timeout | undefined} */
  #resting;

  constructor() {
    const node = [...permissions(), "--no-warnings", "--disallow-code-generation-from-strings",
      `--max-old-space-size=${MEMORY_MB}`, ...SMALL, PROGRAM];
    this.#child = spawn("setpriv", ["--no-new-privs", "--pdeathsig", "KILL", process.execPath, ...node],
      { cwd: "/", env: {}, stdio: ["pipe", "pipe", "ignore"] });
    this.#child.stdout?.on("data", (part) => this.#take(part));
    this.#child.stdin?.on("error", () => {}); // it has ended: that is told below
    this.#child.on("error", (error) => this.#end(new Ended(`the engine cannot be started: ${error.message}`)));
    this.#child.on("close", (status, signal) => {
      // When memory runs out, node ends itself by another signal.
      const how = `the engine exited (${signal ?? status})`;
      this.#end(signal === "SIGKILL" || signal === "SIGTERM" ? new Ended(how) : new Exhausted(how));
    });
  }

  /** @param {Buffer} part */
  #take(part) {
    this.#came.push(part);
    this.#size += part.length;
    if (this.#size < 4) return;
    if (this.#came[0].length < 4) this.#came = [Buffer.concat(this.#came)];
    const n = this.#came[0].readUInt32LE();
    if (this.#size < 4 + n) return;
    const text = Buffer.concat(this.#came).toString("utf8", 4);
    this.#came = [];
    this.#size = 0;
    this.#waiting?.resolve(text);
    this.#waiting = null;
  }

  /** @param {Error} why */
  #end(why) {
    this.#ended ??= why;
    this.#waiting?.reject(this.#ended);
    this.#waiting = null;
  }

  /** End it now. @param {Error} [why] */
  stop(why = new Ended("the engine was stopped")) {
    this.#ended ??= why;
    this.#child.kill("SIGKILL");
  }

  /** Kill it when it works for too long. @returns {() => void} to be called when it has answered */
  #watch() {
    const pid = this.#child.pid ?? 0;
    const end = Date.now() + 1000 * MOST_WAIT_S;
    let before = -1;
    const timer = setInterval(async () => {
      const work = await workOf(pid);
      if (before < 0) before = work;
      if (work - before > MOST_WORK_S || Date.now() > end)
        this.stop(new Exhausted(`it took more than ${MOST_WORK_S} s of CPU time`));
    }, 500);
    return () => clearInterval(timer);
  }

  /** @param {object} question @param {string[]} [lines] @returns {Promise<any>} */
  async #ask(question, lines = []) {
    const body = Buffer.from([JSON.stringify(question), ...lines].join("\n"));
    const head = Buffer.alloc(4);
    head.writeUInt32LE(body.length);
    clearTimeout(this.#resting);
    this.#asked += body.length;
    const done = this.#watch();
    try {
      const text = await new Promise((resolve, reject) => {
        if (this.#ended) reject(this.#ended);
        this.#waiting = { resolve, reject };
        this.#child.stdin?.write(head);
        this.#child.stdin?.write(body);
      });
      return JSON.parse(text);
    } finally {
      done();
      if (this.#asked > REST_BYTES) this.#resting = setTimeout(() => this.#rest(), REST_MS).unref();
    }
  }

  #rest() {
    this.#asked = 0;
    if (!this.#ended) this.#child.stdin?.write(Buffer.alloc(4));
  }

  /**
   * Run a source, which says what it wants.  isNew: nothing has been computed before.  ends: results are asked for in
   * the end, and not told with each event.  name: whose links are left out.  feed: the stream that is read.
   * @param {string} source
   * @param {{ name?: string, dialect?: Dialect | null, feed?: string, emits: boolean, isNew: boolean, ends: boolean }} how
   * @returns {Promise<{ definition?: Definition, fault?: Fault, logs?: string[] }>}
   */
  async load(source, how) {
    await this.#ask({ do: "prepare", ...how, dialect: dialectOf(source, how.dialect) });
    await confine(this.#child.pid ?? 0);
    return this.#ask({ do: "load", source });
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
    let answer = await this.#ask({ do: "handle", after, links, ids, mayKeep }, lines);
    while (answer.need) answer = await this.#ask({ do: "states", states: await read(answer.need) });
    if (answer.isKept) return { ...KEPT, handled: answer.handled };
    if (!Array.isArray(answer.states)) throw new Exhausted(answer.fault?.message ?? "the engine is not responding");
    return answer;
  }

  /** Tell it states. @param {StoredState[]} states */
  async remember(states) {
    await this.#ask({ do: "states", states });
  }

  /** The result of each partition, in the order of their names. @returns {Promise<{ results?: Result[], fault?: Fault }>} */
  results() {
    return this.#ask({ do: "results" });
  }
}
