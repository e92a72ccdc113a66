// The process that a projection's source runs in.  It reads questions from its
// standard input and writes answers to its standard output, each with its length
// (4 bytes, little-endian) before it, and needs nothing else of the system; who
// starts it takes the rest away (engine.mjs).  An empty question has no answer: it
// says that this is a good time to collect garbage.
//
// Node's vm is no wall by itself.  Only text goes over this border, no text can be
// made code behind it, and what is built in on this side cannot be changed.

import { readFileSync, readSync, writeSync } from "node:fs";
import { setFlagsFromString } from "node:v8";
import vm from "node:vm";

const MOST_BYTES = 256 << 20;

/** @param {Buffer} buffer @returns {boolean} false: the other side has gone */
function fill(buffer) {
  for (let at = 0; at < buffer.length; ) {
    const n = readSync(0, buffer, at, buffer.length - at, null);
    if (n === 0) return false;
    at += n;
  }
  return true;
}

/** @returns {string | null} */
function read() {
  const head = Buffer.alloc(4);
  if (!fill(head) || head.readUInt32LE() > MOST_BYTES) return null;
  const body = Buffer.allocUnsafe(head.readUInt32LE());
  return fill(body) ? body.toString() : null;
}

/** @param {string} text */
function write(text) {
  const body = Buffer.from(text);
  const head = Buffer.alloc(4);
  head.writeUInt32LE(body.length);
  for (const part of [head, body])
    for (let at = 0; at < part.length; ) at += writeSync(1, part, at);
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
const realm = vm.createContext(Object.create(null), { codeGeneration: { strings: false, wasm: false } });
const valueOf = (/** @type {string} */ filename) =>
  vm.runInContext(readFileSync(new URL(filename, import.meta.url), "utf8"), realm, { filename });
/** @type {(text: string, error?: unknown) => string} */
const answer = valueOf("realm.js")(valueOf("events.js"));

/** @param {{ source: string }} question @returns {string} */
function load({ source }) {
  const { script, fault } = compile(source);
  if (!script) return JSON.stringify({ fault });
  try {
    script.runInContext(realm);
  } catch (error) {
    return answer("describe", error);
  }
  return answer('{"do":"define"}');
}

/** It waits without an event loop, so V8 never does this by itself.  The second time frees what the first has emptied. */
function collect() {
  globalThis.gc?.();
  globalThis.gc?.();
}

for (const name of Object.getOwnPropertyNames(globalThis)) {
  const value = Object.getOwnPropertyDescriptor(globalThis, name)?.value;
  if (typeof value !== "function" || !value.prototype) continue;
  Object.freeze(value.prototype);
  Object.freeze(value);
}

for (let text = read(); text !== null; text = read())
  if (text === "") collect();
  else write(text.startsWith('{"do":"load"') ? load(JSON.parse(text)) : String(answer(text)));
process.exit();
