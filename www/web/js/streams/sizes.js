// What takes the space: events and bytes for each category and type, and the largest streams.

import { json, pathOf } from "../api.js";
import { fill, h, several, streamLink } from "../dom.js";
import { bytes } from "../widgets/size.js";
import { table } from "../widgets/table.js";
import { scan } from "./scan.js";

const LARGEST = 20;
const MAX_ROWS = 1000;

/**
 * @typedef {{ name: string, events: number, bytes: number, streams: number, estimated?: boolean }} Total
 * @typedef {import("../widgets/table.js").Column<Total>} Column
 */

const UNNAMED = new Map([["$", "System streams and metadata"], ["", "No category"]]);

/** @type {Column} */
const STREAMS = { title: "Streams", kind: "right number", by: (t) => t.streams, cell: (t) => t.streams.toLocaleString() };

/** @param {Total[]} all @param {number} count */
const largestOf = (all, count) => [...all].sort((a, b) => b.bytes - a.bytes).slice(0, count);

/** @param {string} title @param {(total: Total) => any} name @param {Column[]} more */
function totalsTable(title, name, ...more) {
  return table(title, [{ title: "Name", by: (t) => t.name, cell: name }, ...more,
    { title: "Events", kind: "right number", by: (t) => t.events, cell: (t) => t.events.toLocaleString() },
    { title: "Size", kind: "right number", by: (t) => t.bytes, cell: (t) => (t.estimated ? "≈ " : "") + bytes(t.bytes) }], more.length + 2);
}

/** @param {string} title @param {...any} children */
const card = (title, ...children) => h("section", { class: "card" }, h("h2", null, title), children);

/** @param {AbortSignal} signal */
async function streamCards(signal) {
  const categoryTable = totalsTable("Categories", ({ name }) => UNNAMED.get(name) ?? streamLink(`$ce-${name}`, name), STREAMS);
  const streamTable = totalsTable("Largest streams", ({ name }) => streamLink(name));
  /** @type {Map<string, Total>} */
  const categories = new Map();
  /** @type {Total[]} */
  let largest = [];
  let page = { after: "", streams: 0 }, scanned = 0;

  /** @param {AbortSignal} stop */
  async function step(stop) {
    const part = await json(`/admin/sizes?${new URLSearchParams({ after: page.after })}`, { signal: stop });
    for (const total of /** @type {Total[]} */ (part.categories)) {
      for (const member of /** @type {const} */ (["streams", "events", "bytes"])) total[member] += categories.get(total.name)?.[member] ?? 0;
      categories.set(total.name, total);
    }
    page = part;
    scanned += part.scanned;
    categoryTable.show(largestOf([...categories.values()], MAX_ROWS));
    streamTable.show(largest = largestOf([...largest, ...part.largest], LARGEST));
  }

  await step(signal);
  const isDone = () => page.after === undefined;
  const progress = () => `Counted ${isDone() ? "all" : `${scanned.toLocaleString()} of ${page.streams.toLocaleString()}`} streams`;
  return [card("Categories", scan({ step, isDone, progress }, signal), categoryTable.element), card("Largest streams", streamTable.element)];
}

/** @param {AbortSignal} signal */
function typeCard(signal) {
  const shown = totalsTable("Types", ({ name }) => streamLink(`$et-${name}`, name));
  /** @type {Total[]} */
  const types = [];
  let next = "/indexes/types?count=8";

  /** @param {AbortSignal} stop */
  async function step(stop) {
    const { indexes, links } = await json(next, { signal: stop });
    types.push(...await Promise.all(indexes.map((/** @type {Total} */ { name }) => json(`/admin/sizes/type?${new URLSearchParams({ name })}`, { signal: stop }))));
    const link = links.find((/** @type {{ relation: string }} */ { relation }) => relation === "next");
    next = link ? pathOf(link.uri) : "";
    shown.show(largestOf(types, MAX_ROWS));
  }

  return card("Types", scan({ step, isDone: () => next === "", progress: () => `Measured ${several(types.length, "type")}` }, signal), shown.element);
}

/** @param {{ main: Element, signal: AbortSignal }} view */
export async function sizesView({ main, signal }) {
  document.title = "Sizes · Rill";
  fill(main, h("div", { class: "title" }, h("h1", null, "Sizes")),
    h("p", { class: "dim" }, "Before compression. Deleted events count until they are scavenged. Rows with ≈ are estimated from a sample."),
    h("div", { class: "grid" }, h("div", null, await streamCards(signal)), typeCard(signal)));
}
