// A confined process that runs sandbox.mjs: its realms take turns to answer, and one
// that takes too long is interrupted.

import { execFile, spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

import { Batch } from "./batch.mjs";

/**
 * @typedef {{ text: string, waitedMs: number }} Reply waitedMs: for how long the process had no CPU meanwhile
 * @typedef {{ cpuMs: number, bytes: number, timedOut: () => Error, isUrgent?: boolean }} Budget of one request; bytes: of
 *   its reply; isUrgent: it goes before those that are not
 * @typedef {{ realm: number, body: Buffer, budget: Budget, resolve: (reply: Reply) => void,
 *   reject: (error: Error) => void, since?: { cpuMs: number, at: number }, isSlow?: boolean, isInterrupted?: boolean }} Request
 *   since: when it was first seen running
 */

const REPLY_HEAD = 16; // bytes: see sandbox.mjs
const NO_REALM = 0;
const EMPTY = Buffer.alloc(0);

const WATCH_MS = 250;
const INTERRUPT_MS = 1000; // of CPU time, after which a process that has ignored an interrupt is killed
const MAX_SLOWDOWN = 20; // of the clock's time to CPU time
const MAX_REALMS = 256;
const MEMORY_MB = 256; // for objects, as in sandbox.json
const MAX_DATA = (MEMORY_MB + 256) << 20; // bytes that node itself, and buffers, take as well
const TICKS = 100; // of /proc/PID/stat, a second
// For V8: no threads that would each have memory of their own.
const SMALL = ["--v8-pool-size=1", "--expose-gc"];
/** It collects its garbage when it has had no request for so long, after so many bytes of them. */
const GC_IDLE_MS = 1000;
const GC_BYTES = 256 << 10;
const GC_BYTES_PER_REALM = 32 << 10; // since each makes that pause longer
const REALM_BYTES = 64 << 10; // what a closed realm counts towards them

const PROGRAM = fileURLToPath(new URL("sandbox.mjs", import.meta.url));
const FOLDER = fileURLToPath(new URL(".", import.meta.url));
// It does what Node.js cannot do to a child.  `make install` changes this path, and a build elsewhere sets the variable.
const TETHER = process.env.RILL_TETHER || join(FOLDER, "../../launcher/rill-tether");

/** The source has used more than it may: nobody knows with which event. */
export class Exhausted extends Error {}

/** Somebody else has ended the process, or it was stopped: it is no fault of the source. */
export class Ended extends Error {}

/** The process has ended by itself, as it does when its memory runs out. */
export class Crashed extends Exhausted {}

/** The flags and limits of all JavaScript that users write: connector/script.c embeds the same file.
 * @type {{ flags: string[], permissionFlags: string[], zeroLimits: string[] }} */
const SANDBOX = JSON.parse(readFileSync(new URL("sandbox.json", import.meta.url), "utf8"));

/** What Node.js itself can deny the process, from version 20 on. @returns {string[]} */
function permissions() {
  const flag = SANDBOX.permissionFlags.find((each) => process.allowedNodeEnvironmentFlags.has(each));
  return flag === undefined ? [] : [flag, `--allow-fs-read=${FOLDER}*`];
}

/**
 * Take from a process what it does not need any more: to open a file or a socket, to start a process, to write to a
 * disk, to take all memory.  (A process of root's may still start others.)
 * @param {number} pid @returns {Promise<void>}
 */
function confine(pid) {
  const limits = [...SANDBOX.zeroLimits.map((name) => `${name}=0`), `data=${MAX_DATA}`];
  return new Promise((resolve, reject) => {
    execFile(TETHER, ["--limit", String(pid), ...limits], (error) => (error ? reject(error) : resolve()));
  });
}

/** @param {number} pid @returns {Promise<number>} seconds of the processor's time so far */
async function cpuTimeOf(pid) {
  const text = await readFile(`/proc/${pid}/stat`, "utf8").catch(() => "");
  const fields = text.slice(text.lastIndexOf(")") + 2).split(" ");
  return (Number(fields[11]) + Number(fields[12])) / TICKS || 0;
}

export class SandboxProcess {
  /** @type {import("node:child_process").ChildProcess} */
  #child;
  /** @type {Set<number>} */
  #realms = new Set();
  #lastRealm = NO_REALM;
  /** @type {Request[]} */
  #queue = [];
  /** The unanswered ones of the last message.  The first is running. @type {Request[]} */
  #sent = [];
  #willSend = false;
  #isConfined = false;
  /** @type {Buffer[]} */
  #received = [];
  #size = 0;
  /** @type {Error | null} */
  #ended = null;
  #usedMb = 0;
  #garbage = 0; // bytes since the last collection
  /** @type {NodeJS.Timeout | undefined} */
  #gcTimer;
  /** @type {NodeJS.Timeout | undefined} */
  #watchdog;

  /** @param {number} semiSpaceMb the limit of V8's young generation, which trades memory for speed */
  constructor(semiSpaceMb = 1) {
    const node = [...permissions(), ...SANDBOX.flags, "--no-flush-bytecode", `--max-semi-space-size=${semiSpaceMb}`, ...SMALL, PROGRAM];
    this.#child = spawn(TETHER, ["--sandbox", String(process.pid), process.execPath, ...node],
      { cwd: "/", env: { UV_THREADPOOL_SIZE: "1" }, stdio: ["pipe", "pipe", "ignore"] });
    // Only the watchdog keeps the projector alive, while a reply is due.
    for (const handle of /** @type {any[]} */ ([this.#child, this.#child.stdin, this.#child.stdout])) handle?.unref();
    const fail = (/** @type {Error} */ error) => this.kill(new Ended(`the engine cannot be started: ${error.message}`));
    this.#child.stdout?.on("data", (part) => this.#receive(part));
    this.#child.stdin?.on("error", () => {}); // it has ended: that is handled below
    this.#child.on("error", fail);
    this.#child.on("close", (status, signal) => {
      const how = `the engine exited (${signal ?? status})`;
      this.kill(signal === "SIGKILL" || signal === "SIGTERM" ? new Ended(how) : new Crashed(how));
    });
    this.#start().catch(fail);
  }

  /** No request is sent before the process is confined, which has to wait until it has read its files. */
  async #start() {
    const budget = { cpuMs: 3000, bytes: 0, timedOut: () => new Error("it is not responding") };
    await new Promise((resolve, reject) => this.#watch([{ realm: NO_REALM, body: EMPTY, budget, resolve, reject }]));
    await confine(this.#child.pid ?? 0);
    this.#isConfined = true;
    this.#sendNext();
  }

  get hasEnded() {
    return this.#ended !== null;
  }

  /** How many realms are open. */
  get size() {
    return this.#realms.size;
  }

  get isEmpty() {
    return this.#realms.size === 0;
  }

  /** Whether another realm would find memory, and would not wait behind a slow one. */
  get hasCapacity() {
    const isHeldUp = this.#isConfined && this.#sent[0]?.isSlow;
    return !this.hasEnded && !isHeldUp && this.#realms.size < MAX_REALMS && this.#usedMb < MEMORY_MB / 2;
  }

  /** @returns {number} a new realm */
  open() {
    this.#realms.add(++this.#lastRealm);
    return this.#lastRealm;
  }

  /** @param {number} realm @param {Error} why its unanswered requests fail */
  close(realm, why) {
    this.#realms.delete(realm);
    for (const request of [...this.#sent, ...this.#queue]) if (request.realm === realm) request.reject(why);
    this.#queue = this.#queue.filter((request) => request.realm !== realm);
    this.#garbage += REALM_BYTES;
    this.#sendEmpty(realm);
  }

  /** After a failure the realm can only be closed.
   * @param {number} realm @param {Buffer} body @param {Budget} budget @returns {Promise<Reply>} */
  request(realm, body, budget) {
    return new Promise((resolve, reject) => {
      if (this.#ended) return reject(this.#ended);
      this.#queue.push({ realm, body, budget, resolve, reject });
      this.#sendSoon();
    });
  }

  /** @param {Error} [why] for the request that is running; the others fail with Ended */
  kill(why = new Ended("the engine was stopped")) {
    if (this.#ended) return;
    this.#ended = why instanceof Ended ? why : new Ended("its process ended, which it shared with other projections");
    clearInterval(this.#watchdog);
    if (this.#child.pid !== undefined) this.#child.kill("SIGKILL");
    this.#sent.shift()?.reject(why);
    this.#received = [];
    for (const request of [...this.#sent.splice(0), ...this.#queue.splice(0)]) request.reject(this.#isConfined ? this.#ended : why);
  }

  /** @param {number} realm */
  #sendEmpty(realm) {
    const batch = new Batch();
    batch.add(realm, EMPTY);
    if (!this.#ended) this.#child.stdin?.write(batch.print());
  }

  /** Once all that the same event has woken have made their requests. */
  #sendSoon() {
    if (this.#willSend || this.#sent.length > 0) return;
    this.#willSend = true;
    process.nextTick(() => {
      this.#willSend = false;
      this.#sendNext();
    });
  }

  #sendNext() {
    if (this.#sent.length > 0 || this.#queue.length === 0 || !this.#isConfined) return;
    clearTimeout(this.#gcTimer);
    const queue = [...this.#queue.filter(({ budget }) => budget.isUrgent), ...this.#queue.filter(({ budget }) => !budget.isUrgent)];
    const batch = new Batch();
    let count = 0;
    while (count < queue.length && batch.add(queue[count].realm, queue[count].body)) count++;
    this.#queue = queue.splice(count);
    this.#watch(queue);
    const message = batch.print();
    this.#garbage += message.length;
    this.#child.stdin?.write(message);
  }

  #collectGarbage() {
    this.#garbage = 0;
    this.#sendEmpty(NO_REALM);
  }

  /** @param {Request[]} requests whose replies come next */
  #watch(requests) {
    this.#sent = requests;
    this.#watchdog = setInterval(() => this.#checkRunning(), WATCH_MS);
  }

  async #checkRunning() {
    const [request] = this.#sent;
    const cpuMs = 1000 * (await cpuTimeOf(this.#child.pid ?? 0));
    if (!request || this.#sent[0] !== request) return;
    request.isSlow = request.since !== undefined;
    request.since ??= { cpuMs, at: performance.now() };
    const used = cpuMs - request.since.cpuMs;
    const { budget, realm } = request;
    const isOverdue = performance.now() - request.since.at > MAX_SLOWDOWN * budget.cpuMs;
    // Nobody waits for the reply of a closed realm.
    const allowed = realm === NO_REALM || this.#realms.has(realm) ? budget.cpuMs : 0;
    if (used > budget.cpuMs + INTERRUPT_MS || isOverdue) this.kill(budget.timedOut());
    else if (used > allowed) request.isInterrupted ||= this.#child.kill("SIGINT");
  }

  /** @param {Buffer} part */
  #receive(part) {
    this.#received.push(part);
    this.#size += part.length;
    while (this.#size > 0 && !this.#ended) {
      const [request] = this.#sent;
      if (!request) return this.kill(new Ended("the engine replied without a request"));
      if (this.#size < REPLY_HEAD) return;
      if (this.#received[0].length < REPLY_HEAD) this.#received = [Buffer.concat(this.#received)];
      const length = this.#received[0].readUInt32LE();
      if (length > request.budget.bytes) return this.kill(new Exhausted(`its output has more than ${request.budget.bytes} bytes`));
      // The reply has overtaken the signal, which would hit the next realm.
      if (request.isInterrupted && length > 0) return this.kill(request.budget.timedOut());
      if (this.#size < REPLY_HEAD + length) return;
      const all = this.#received.length === 1 ? this.#received[0] : Buffer.concat(this.#received);
      this.#size -= REPLY_HEAD + length;
      this.#received = this.#size > 0 ? [all.subarray(REPLY_HEAD + length)] : [];
      this.#finish(request, all, length);
    }
  }

  /** @param {Request} request the first that was sent @param {Buffer} reply @param {number} length of its text */
  #finish(request, reply, length) {
    this.#sent.shift();
    if (request.isInterrupted) request.reject(request.budget.timedOut());
    else request.resolve({ text: reply.toString("utf8", REPLY_HEAD, REPLY_HEAD + length), waitedMs: reply.readUInt32LE(8) });
    if (this.#sent.length > 0 && reply.readUInt32LE(12) === 0) return;
    clearInterval(this.#watchdog);
    this.#usedMb = reply.readUInt32LE(4);
    this.#queue.unshift(...this.#sent.splice(0).filter(({ realm }) => this.#realms.has(realm)));
    if (this.#queue.length > 0) this.#sendNext();
    else if (this.#garbage > Math.max(GC_BYTES, this.#realms.size * GC_BYTES_PER_REALM)) this.#gcTimer = setTimeout(() => this.#collectGarbage(), GC_IDLE_MS).unref();
  }
}
