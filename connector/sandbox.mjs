// Runs a connector's JavaScript.  sandbox.c embeds this file, and confines the process.
//
// It writes "{}" when it is ready.  The first line that it reads has the sources, and each further one a record.  A reply
// is a JSON line with the members that have changed, or "!" and an error.  Only strings cross into the sources' realm.

import { readSync, writeSync } from "node:fs";
import vm from "node:vm";

/** @returns {string} "" at the end of the input */
function readLine() {
  const parts = [];
  do {
    const n = readSync(0, received);
    if (n === 0) return "";
    parts.push(Buffer.from(received.subarray(0, n)));
  } while (parts.at(-1)?.at(-1) !== 0x0a);
  return Buffer.concat(parts).toString();
}

/** @param {() => string} work */
function reply(work) {
  let text;
  try {
    text = work();
  } catch (error) {
    text = `!${String(error).slice(0, 500).replace(/\s+/g, " ")}`;
  }
  const bytes = Buffer.from(`${text}\n`);
  for (let at = 0; at < bytes.length; ) at += writeSync(1, bytes, at);
}

/**
 * Its text is evaluated in the realm, so it uses nothing else in this file.
 * @param {string} line @param {Function | undefined} transform @param {Map<string, Function>} extractors
 */
function handle(line, transform, extractors) {
  const JSON_DATA = 1;
  let record = JSON.parse(line), changed = {};
  if (transform && record.schemaInfo.type === JSON_DATA) {
    const returned = transform(record);
    if (returned instanceof Promise) throw new TypeError("transform() cannot be async");
    if (returned?.value !== undefined) record = { ...record, ...returned };
    record.isTransformed = true;
    changed = { streamId: String(record.position.streamId), eventType: String(record.schemaInfo.subject), isTransformed: true,
      data: JSON.parse(JSON.stringify(record.value) ?? "null"), metadata: { ...record.headers } };
  }
  const extract = extractors.get(record.schemaInfo.subject);
  return JSON.stringify({ ...changed, parameters: extract && { ...extract(record) } });
}

// PostgreSQL converts texts by itself, except for the days of a .NET TimeSpan.
const HELPERS = String.raw`var Guid = (text) => text, DateTime = Guid, console = { log() {} },
  TimeSpan = (text) => text && String(text).replace(/^(-?)(\d+)\.(?=\d+:)/, "$1$2 days $1");`;

/** @param {{ transformer: string, extractors: Record<string, string> | null }} sources @returns {(line: string) => string} */
function load({ transformer, extractors }) {
  const realm = vm.createContext(Object.create(null), { codeGeneration: { strings: false, wasm: false } });
  const evaluate = (/** @type {string} */ source) => vm.runInContext(source, realm);
  const handler = evaluate(`${HELPERS} (${handle})`), byType = evaluate("new Map()");
  const transform = transformer && evaluate(`${Buffer.from(transformer, "base64")}\n;transform`);
  if (transformer && typeof transform !== "function") throw new TypeError("transform is not a function");
  for (const [type, source] of Object.entries(extractors ?? {})) byType.set(type, evaluate(`(${source.replace(/;\s*$/, "")}\n)`));
  return (line) => handler(line, transform, byType);
}

const received = Buffer.alloc(65536);
/** @type {(line: string) => string} */
let respond = (sources) => {
  respond = load(JSON.parse(sources));
  return "{}";
};
reply(() => "{}");
for (let line = readLine(); line !== ""; line = readLine()) reply(() => respond(line));
