// The process that one owner's sources run in, each in a realm of its own.  It reads
// requests from its standard input and writes replies to its standard output, and
// needs nothing else of the system; who starts it takes the rest away (process.mjs).
//
// Numbers have 4 bytes, little-endian.  A message brings one or more requests, which may share a text:
//
//   message   the length of what follows the next number; how many requests; these; their texts
//   request   the realm; where its text begins among the texts; its length
//   reply     the text's length; MiB in use; milliseconds spent without a CPU; 1 if it is the last; the text
//
// Requests are answered in order, each at once, so the other side knows which realm runs.  After SLICE_MS the
// rest of a message is dropped, since more urgent requests may have come.  Only the last reply has the MiB.
//
// A realm's first request loads its source.  An empty request comes alone and has no reply: it closes
// the realm, or with realm 0 says that this is a good time to collect garbage.  An
// empty reply says that the process is ready, or that SIGINT has ended a request.
//
// Node's vm is no wall by itself.  Only text goes over this border, no text can be
// made code behind it, and what is built in on this side cannot be changed.

import { readFileSync, readSync, writeSync } from "node:fs";
import { getHeapStatistics, setFlagsFromString } from "node:v8";
import vm from "node:vm";

const MAX_BYTES = 256 << 20;
const ENTRY = 12; // bytes of a request
const REPLY_HEAD = 16;
const SLICE_MS = 4;

/** @typedef {{ body: Buffer, count: number }} Message */

/** @param {Buffer} buffer @returns {boolean} false: the other side has gone */
function fill(buffer) {
  for (let at = 0; at < buffer.length; ) {
    const n = readSync(0, buffer, at, buffer.length - at, null);
    if (n === 0) return false;
    at += n;
  }
  return true;
}

/** @returns {Message | null} */
function read() {
  const head = Buffer.alloc(8);
  if (!fill(head) || head.readUInt32LE() > MAX_BYTES) return null;
  const body = Buffer.allocUnsafe(head.readUInt32LE());
  return fill(body) ? { body, count: head.readUInt32LE(4) } : null;
}

/** @param {string} text @param {number} waitedMs @param {boolean} isLast */
function write(text, waitedMs, isLast) {
  const { used_heap_size: objects = 0, external_memory: buffers = 0 } = isLast ? getHeapStatistics() : {};
  const length = Buffer.byteLength(text);
  const reply = Buffer.allocUnsafe(REPLY_HEAD + length);
  reply.writeUInt32LE(length);
  reply.writeUInt32LE((objects + buffers) >>> 20, 4);
  reply.writeUInt32LE(Math.max(0, Math.round(waitedMs)), 8);
  reply.writeUInt32LE(Number(isLast), 12);
  reply.write(text, REPLY_HEAD);
  for (let at = 0; at < reply.length; ) at += writeSync(1, reply, at);
}

/** @param {string} source @returns {{ script?: vm.Script, fault?: object }} */
function compile(source) {
  try {
    return { script: new vm.Script(source, { filename: "projection.js" }) };
  } catch (error) {
    const line = /^projection\.js:(\d+)/.exec(String(error instanceof Error && error.stack));
    return { fault: { message: String(error), line: line && Number(line[1]), handler: "" } };
  }
}

// The source does not get gc().
setFlagsFromString("--no-expose-gc");
const [POLYFILLS, EVENTS, API, INDEX_API, NUMBERS] = ["polyfills.js", "events.js", "projection_api.js", "index_api.js", "numbers.js"]
  .map((filename) => new vm.Script(readFileSync(new URL(filename, import.meta.url), "utf8"), { filename }));

/** @type {Map<number, (text: string, error?: unknown) => string>} */
const realms = new Map();

/** @param {boolean} hasBuiltins */
function createContext(hasBuiltins) {
  const context = vm.createContext(Object.create(null), { codeGeneration: { strings: false, wasm: false } });
  if (hasBuiltins) POLYFILLS.runInContext(context);
  return context;
}

/** A realm that no source has run in. @param {boolean} hasBuiltins */
function createRealm(hasBuiltins) {
  const context = createContext(hasBuiltins);
  return { context, dispatch: API.runInContext(context)(EVENTS.runInContext(context)) };
}

/** Created after a reply, while the other side is busy with that. @type {ReturnType<typeof createRealm> | null} */
let spare = null;

/** @param {number} realm @param {{ source: string, how: { dialect: string }, index?: any }} request @returns {string} */
function load(realm, { source, how, index }) {
  if (index) return loadIndex(realm, index);
  const { context, dispatch } = how.dialect === "eventstore4" ? createRealm(false) : spare ?? createRealm(true);
  if (context === spare?.context) spare = null;
  realms.set(realm, dispatch);
  dispatch(JSON.stringify({ do: "prepare", ...how }));
  const startedAt = Date.now();
  const { script, fault } = compile(source);
  if (!script) return JSON.stringify({ fault });
  try {
    script.runInContext(context);
  } catch (error) {
    return dispatch("describe", error);
  }
  return dispatch(JSON.stringify({ do: "define", tookMs: Date.now() - startedAt }));
}

/** @param {vm.Context} context @param {string} source @returns {Function | string} or else what is wrong */
function loadFunction(context, source) {
  const { script, fault } = compile(`"use strict"; (${source.replace(/;\s*$/, "")}\n)`);
  try {
    const value = script?.runInContext(context);
    return typeof value === "function" && value.length === 1 ? value : Object(fault).message ?? "it is something else";
  } catch {
    return "it throws an exception";
  }
}

/** @param {number} realm @param {import("../indexes/evaluator.mjs").Definition} definition @returns {string} */
function loadIndex(realm, { filter, fields }) {
  const context = createContext(true), bind = INDEX_API.runInContext(context)(NUMBERS.runInContext(context));
  const functions = [filter || "_ => true", ...fields.map((field) => field.selector)].map((source) => loadFunction(context, source));
  const bad = functions.findIndex((each) => typeof each === "string");
  const subject = bad > 0 ? `The selector of ${fields[bad - 1].name}` : "The filter";
  if (bad >= 0) return JSON.stringify({ fault: `${subject} must be a JavaScript function of one argument: ${functions[bad]}.` });
  realms.set(realm, bind(...functions));
  return "{}";
}

/** It waits without an event loop, so V8 never does this by itself.  The second time frees what the first has emptied. */
function collect() {
  globalThis.gc?.();
  globalThis.gc?.();
}

const caller = vm.createContext({ work: null });
const CALL = new vm.Script("work()");

/** SIGINT ends the innermost of these calls, which then returns "". @param {() => string | void} work @returns {string} */
function interruptibly(work) {
  caller.work = work;
  try {
    return CALL.runInContext(caller, { breakOnSigint: true });
  } catch (error) {
    if (Object(error).code === "ERR_SCRIPT_EXECUTION_INTERRUPTED") return "";
    throw error;
  } finally {
    caller.work = null;
  }
}

/** A clock in milliseconds that stands still while this process has a CPU.  It follows Date, by which realms measure. */
function waitClock() {
  const { user, system } = process.cpuUsage();
  return Date.now() - (user + system) / 1000;
}

/** Reply to the requests of a message for which there is time. @param {Message} message */
function answer({ body, count }) {
  /** By where they begin.  Realms share only strings, which none can change. @type {Map<number, string>} */
  const texts = new Map();
  const [begunAt, before] = [Date.now(), waitClock()];
  for (let i = 0, isLast = false; !isLast; i++) {
    const realm = body.readUInt32LE(i * ENTRY);
    const start = count * ENTRY + body.readUInt32LE(i * ENTRY + 4);
    const text = texts.get(start) ?? body.toString("utf8", start, start + body.readUInt32LE(i * ENTRY + 8));
    texts.set(start, text);
    const dispatch = realms.get(realm);
    const calledAt = Date.now();
    const reply = String(dispatch ? dispatch(text) : load(realm, JSON.parse(text)));
    const now = Date.now();
    isLast = i === count - 1 || Math.abs(now - begunAt) >= SLICE_MS;
    write(reply, now > calledAt ? waitClock() - before : 0, isLast);
  }
  return "done";
}

/** V8 compiles a function when it is first called: the first projection does not have to wait for that. */
function warmUp() {
  const how = { dialect: "kurrentdb", emits: true, isNew: true, maxStateSize: 2 };
  const request = { do: "handle", after: -1, links: [], ids: [] };
  const event = { streamId: "a", eventNumber: 0, position: 0, eventType: "a", updated: "", data: {} };
  interruptibly(() => load(0, { source: "fromAll().when({$any: (_, event) => linkTo('b', event)})", how }));
  realms.get(0)?.(`${JSON.stringify(request)}\n${JSON.stringify(event)}`);
  realms.delete(0);
  spare = createRealm(true);
}

function serve() {
  warmUp();
  write("", 0, true);
  for (let message = read(); message !== null; message = read()) {
    const [realm, length] = [message.body.readUInt32LE(0), message.body.readUInt32LE(8)];
    if (length > 0) {
      if (interruptibly(answer.bind(null, message)) === "") write("", 0, true);
      spare ??= createRealm(true);
    } else if (realm === 0) collect();
    else realms.delete(realm);
  }
}

for (const name of Object.getOwnPropertyNames(globalThis)) {
  const value = Object.getOwnPropertyDescriptor(globalThis, name)?.value;
  if (typeof value !== "function" || !value.prototype) continue;
  Object.freeze(value.prototype);
  Object.freeze(value);
}

// Node starts a thread for the outermost of such calls, which it could not do once the process is confined.
interruptibly(serve);
process.exit();
