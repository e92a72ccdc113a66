// What a source makes of the newest events that it reads.  Nothing is written.

import { readCategoryRule } from "./category.mjs";
import { Exhausted } from "./engine/engine.mjs";
import { Unreadable } from "./feed.mjs";
import { readLinks } from "./links.mjs";
import { explain } from "./log.mjs";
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

const MOST_EVENTS = 1000;
const MOST_AT_ONCE = 100; // events of a page
const MOST_PASSED = 1000; // where most are none of them
const MOST_PAGES = 100; // a filter may leave none of a page
const MOST_BYTES = 16 << 20; // of events
const MOST_READING_MS = 5000;
const MOST_MS = 10000; // the node waits for 15 s
const MOST_SHOWN = 100;
const MOST_CHARACTERS = 100000; // of all states, or writes, or logs that are shown

/**
 * The newest events of a feed, the newest first, as its lines.
 * @param {import("./node.mjs").Node} node @param {import("./source.mjs").Part} feed @param {string | null} as for whom
 * @param {{ end: number, bytes: number }} limits what is left of them
 */
async function readBack(node, { path: feed, takes }, as, limits) {
  const [stream, query = ""] = feed.split("?");
  /** @type {string[]} */
  const lines = [];
  let path = /** @type {string | null} */ (`${stream}/head/backward/${takes ? MOST_PASSED : MOST_AT_ONCE}?${query}`);
  for (let pages = 0; path !== null && lines.length < MOST_EVENTS; pages++) {
    if (pages === MOST_PAGES || limits.bytes < 0 || Date.now() > limits.end) break;
    const answer = await node.ask("GET", path, { headers: { Accept: "application/x-ndjson" }, as });
    if (answer.status === 404) break; // nobody has written to it
    if (answer.status !== 200) throw new Unreadable(`${decodeURIComponent(stream)}: ${answer.body.toString().trim()}`, answer.status);
    lines.push(...answer.body.toString().split("\n").filter((line) => line !== "" && (!takes || takes(line))));
    limits.bytes -= answer.body.length;
    path = nextOf(answer);
  }
  return lines;
}

/**
 * The newest events that a source reads, the oldest first.
 * @param {import("./node.mjs").Node} node @param {import("./source.mjs").Source} source @param {string | null} as for whom
 */
async function readNewest(node, source, as) {
  const end = Date.now() + MOST_READING_MS;
  const { parts } = source;
  if (!parts) return (await readBack(node, source, as, { end, bytes: MOST_BYTES })).slice(0, MOST_EVENTS).reverse();
  const pages = await Promise.all(parts.map((part) =>
    readBack(node, part, as, { end, bytes: MOST_BYTES / parts.length }).catch((error) => {
      if (error instanceof Unreadable && isClosed(error)) return [];
      throw error;
    })));
  const found = new Map(pages.reverse().flat().map((line) => [positionOf(line), line]));
  return [...found].sort(([a], [b]) => a - b).slice(-MOST_EVENTS).map(([, line]) => line);
}

/** The first of them that fit. @template T @param {T[]} items @returns {T[]} */
function fitting(items) {
  let characters = 0;
  const end = items.findIndex((item, i) => i === MOST_SHOWN || (characters += JSON.stringify(item).length) > MOST_CHARACTERS);
  return end < 0 ? items : items.slice(0, end);
}

/** What a part of the events came to; the fault, if the source has used more than it may.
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
    all.fault = fault ? explain(fault) : "";
    for (const [partition, state, result] of changed) {
      const computed = { partition, state, result };
      const isShown = (states.get(partition) || states.size < MOST_SHOWN) && JSON.stringify(computed).length <= MOST_CHARACTERS;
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
  const timer = setTimeout(() => engine.stop(new Exhausted(`it took longer than ${MOST_MS / 1000} s`)), MOST_MS);
  try {
    const feed = feedOf(definition, { isDry: true, categoryOf: await readCategoryRule(node) });
    const lines = await readNewest(node, feed, as);
    const links = await readLinks(node, { stream: feed.stream, as }, source, lines);
    return await handle(engine, lines, links);
  } finally {
    clearTimeout(timer);
  }
}
