// Runs a source over the newest events that it reads.  Nothing is written.

import { readCategoryRule } from "./category.mjs";
import { Exhausted } from "./engine/engine.mjs";
import { Unreadable } from "./feed.mjs";
import { readLinks } from "./links.mjs";
import { formatFault } from "./log.mjs";
import { isClosed, nextOf, positionOf } from "./merge_input.mjs";
import { feedOf } from "./source.mjs";

/**
 * @typedef {import("./engine/engine.mjs").Engine} Engine
 * @typedef {import("./engine/engine.mjs").Definition} Definition
 * @typedef {{ partition: string, state: unknown, result?: unknown }} Computed
 * @typedef {{ events: number, handled: number, fault: string, partitions: number, states: Computed[],
 *   written: number, writes: import("./engine/engine.mjs").Written[], logs: string[] }} Outcome
 *   partitions, written: how many there are; of states and writes only the first that fit
 */

const MAX_EVENTS = 1000;
const PAGE = 100; // events of a page
const FILTERED_PAGE = 1000; // the same, where a filter drops most of them
const MAX_PAGES = 100; // a filter may leave none of a page
const MAX_BYTES = 16 << 20; // of events
const READ_TIMEOUT_MS = 5000;
const TIMEOUT_MS = 10000; // the node waits for 15 s
const MAX_SHOWN = 100;
const MAX_CHARACTERS = 100000; // of all states, or writes, or logs that are shown

/**
 * The newest events of a feed, the newest first, as its lines.
 * @param {import("./node.mjs").Node} node @param {import("./source.mjs").Part} feed @param {string | null} as for whom
 * @param {{ end: number, bytes: number }} limits what is left of them
 */
async function readBack(node, { path: feed, accepts }, as, limits) {
  const [stream, query = ""] = feed.split("?");
  /** @type {string[]} */
  const lines = [];
  let path = /** @type {string | null} */ (`${stream}/head/backward/${accepts ? FILTERED_PAGE : PAGE}?${query}`);
  for (let pages = 0; path !== null && lines.length < MAX_EVENTS; pages++) {
    if (pages === MAX_PAGES || limits.bytes < 0 || performance.now() > limits.end) break;
    const response = await node.request("GET", path, { headers: { Accept: "application/x-ndjson" }, as });
    if (response.status === 404) break; // nobody has written to it
    if (response.status !== 200) throw new Unreadable(`${decodeURIComponent(stream)}: ${response.body.toString().trim()}`, response.status);
    lines.push(...response.body.toString().split("\n").filter((line) => line !== "" && (!accepts || accepts(line))));
    limits.bytes -= response.body.length;
    path = nextOf(response);
  }
  return lines;
}

/**
 * The newest events that a source reads, the oldest first.
 * @param {import("./node.mjs").Node} node @param {import("./source.mjs").Source} source @param {string | null} as for whom
 */
async function readNewest(node, source, as) {
  const end = performance.now() + READ_TIMEOUT_MS;
  const { parts } = source;
  if (!parts) return (await readBack(node, source, as, { end, bytes: MAX_BYTES })).slice(0, MAX_EVENTS).reverse();
  const pages = await Promise.all(parts.map((part) =>
    readBack(node, part, as, { end, bytes: MAX_BYTES / parts.length }).catch((error) => {
      if (error instanceof Unreadable && isClosed(error)) return [];
      throw error;
    })));
  const found = new Map(pages.reverse().flat().map((line) => [positionOf(line), line]));
  return [...found].sort(([a], [b]) => a - b).slice(-MAX_EVENTS).map(([, line]) => line);
}

/** The first of them that fit. @template T @param {T[]} items @returns {T[]} */
function fitting(items) {
  let characters = 0;
  const end = items.findIndex((item, i) => i === MAX_SHOWN || (characters += JSON.stringify(item).length) > MAX_CHARACTERS);
  return end < 0 ? items : items.slice(0, end);
}

/** The outcome of some of the events; the fault, if the source has used more than it may.
 * @param {Engine} engine @param {string[]} lines @param {(string | null)[]} links @returns {Promise<import("./engine/engine.mjs").Outcome>} */
async function handleSome(engine, lines, links) {
  try {
    // It remembers all states, since its results could be asked for in the end.
    return await engine.handle(lines, async () => [], { links });
  } catch (error) {
    if (!(error instanceof Exhausted)) throw error;
    const message = `The dry run was stopped: ${error.message}, or it ran out of memory`;
    return { handled: 0, fault: { message, line: null, handler: "" }, states: [], fresh: [], deleted: [], writes: [], results: [], logs: [] };
  }
}

/** @param {Engine} engine @param {string[]} lines @param {(string | null)[]} links @returns {Promise<Outcome>} */
async function handle(engine, lines, links) {
  /** @type {Map<string, Computed | null>} null: it is not shown */
  const states = new Map();
  /** @type {Outcome} */
  const all = { events: lines.length, handled: 0, fault: "", partitions: 0, states: [], written: 0, writes: [], logs: [] };
  while (all.handled < lines.length && all.fault === "") {
    const { handled, fault, states: changed, writes, logs } = await handleSome(engine, lines.slice(all.handled), links.slice(all.handled));
    all.handled += handled;
    all.fault = fault ? formatFault(fault) : "";
    for (const [partition, state, result] of changed) {
      const computed = { partition, state, result };
      const isShown = (states.get(partition) || states.size < MAX_SHOWN) && JSON.stringify(computed).length <= MAX_CHARACTERS;
      states.set(partition, isShown ? computed : null);
    }
    if (all.writes.length === all.written) all.writes = fitting([...all.writes, ...writes]);
    all.written += writes.length;
    all.logs = fitting([...all.logs, ...logs]);
  }
  const shown = /** @type {Computed[]} */ ([...states.values()].filter((computed) => computed !== null));
  return { ...all, partitions: states.size, states: fitting(shown) };
}

/**
 * @param {import("./node.mjs").Node} node @param {Engine} engine that has loaded the source, to be asked for results
 * in the end @param {string} source @param {Definition} definition @param {string | null} as who reads
 * @returns {Promise<Outcome>} Throws when the events cannot be read.
 */
export async function runDry(node, engine, source, definition, as) {
  const timer = setTimeout(() => engine.stop(new Exhausted(`it took longer than ${TIMEOUT_MS / 1000} s`)), TIMEOUT_MS);
  try {
    const feed = feedOf(definition, { isDry: true, categoryOf: await readCategoryRule(node) });
    const lines = await readNewest(node, feed, as);
    const links = await readLinks(node, { stream: feed.stream, as }, source, lines);
    return await handle(engine, lines, links);
  } finally {
    clearTimeout(timer);
  }
}
