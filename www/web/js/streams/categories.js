// Which categories and types there are, the tag rules, and the projections that the server has of its own.

import { address } from "../address.js";
import { json, pathOf } from "../api.js";
import { fill, h, streamLink } from "../dom.js";
import { rulesCard } from "./tag_rules.js";
import { userIndexesCard } from "./user_indexes.js";
import { table } from "../widgets/table.js";
import { when } from "../widgets/time.js";

const PAGE = 1000;

/**
 * @typedef {{ name: string, streamId: string, events: number, streams: number, updated: string }} Index
 * @typedef {{ name: string, status: string, progress: number }} Projection
 * @typedef {{ relation: string, uri: string }} Link
 */

// What each of them keeps, and an address where it can be seen.
const KEEPS = new Map([
  ["$by_category", ["$ce-…", "the events of each category"]],
  ["$stream_by_category", ["$category-…", "the streams of each category"]],
  ["$by_event_type", ["$et-…", "the events of each type"]],
  ["$by_correlation_id", ["$bc-…", "the events of each correlation ID"]],
  ["$streams", ["$streams", "the first event of every stream"]],
]);

const name = { title: "Name", by: (/** @type {Index} */ i) => i.name, cell: (/** @type {Index} */ i) => streamLink(i.streamId, i.name) };
const events = { title: "Events", kind: "right number", by: (/** @type {Index} */ i) => i.events, cell: (/** @type {Index} */ i) => i.events.toLocaleString() };
const written = { title: "Last written", kind: "right", by: (/** @type {Index} */ i) => i.updated, cell: (/** @type {Index} */ i) => when(i.updated) };
const streams = { title: "Streams", kind: "right number", by: (/** @type {Index} */ i) => i.streams,
  cell: (/** @type {Index} */ i) => h("a", { href: address(["streams"], { prefix: `${i.name}-` }) }, i.streams.toLocaleString()) };
/**
 * One kind of indexes.  Pages are added until there are no more.
 * @param {string} title @param {string} kind @param {import("../widgets/table.js").Column<Index>[]} columns @param {AbortSignal} signal
 */
async function indexes(title, kind, columns, signal) {
  const shown = table(title, columns, 1);
  const more = h("button", { type: "button", onclick: () => grow() }, "Show more");
  const count = h("span", { class: "dim" });
  /** @type {Index[]} */
  let found = [];
  let next = `/indexes/${kind}?count=${PAGE}`;

  async function grow() {
    const page = await json(next, { signal });
    const link = page.links.find((/** @type {Link} */ l) => l.relation === "next");
    next = link ? pathOf(link.uri) : "";
    found = found.concat(page.indexes);
    more.hidden = next === "";
    fill(count, found.length.toLocaleString(), next === "" ? "" : "+");
    shown.show(found);
  }
  await grow();
  const none = h("p", { class: "empty" }, kind === "types" ? "No events yet." : ["No categories yet. A category is the part of a stream's name before the first dash: ",
    h("code", null, "order"), " for ", h("code", null, "order-42"), "."]);
  return h("section", { class: "card" }, h("div", { class: "title small" }, h("h2", null, title), count),
    found.length === 0 ? none : [shown.element, h("div", { class: "pager" }, more)]);
}

/** What a projection is good for. @param {Projection} projection */
function about({ name }) {
  const [keeps, text] = KEEPS.get(name) ?? ["", ""];
  return [keeps === "$streams" ? streamLink(keeps) : h("code", null, keeps), h("span", { class: "dim" }, ` ${text}`)];
}

/** @param {Projection} projection */
function state({ status, progress }) {
  const isHealthy = status.startsWith("Running") && progress >= 100;
  return h("span", { class: isHealthy ? "tag" : "tag warn" }, status.startsWith("Running") && !isHealthy ? `indexing, ${progress.toFixed(1)}%` : status.toLowerCase());
}

/** @param {AbortSignal} signal */
async function projections(signal) {
  const found = await json("/projections/any", { signal });
  return h("section", { class: "card" }, h("h2", null, "Built-in projections"),
    h("p", { class: "dim" }, "These always run. The ones you write are under ", h("a", { href: "#/projections" }, "Projections"), "."),
    h("div", { class: "scroll" }, h("table", { class: "built-in" }, h("thead", null, h("tr", null, ["Projection", "Maintains", "Status"].map((t) => h("th", { scope: "col" }, t)))),
      h("tbody", null, found.projections.filter((/** @type {Projection} */ p) => KEEPS.has(p.name)).map((/** @type {Projection} */ p) =>
        h("tr", null, h("td", { class: "name" }, p.name), h("td", null, about(p)), h("td", null, state(p))))))));
}

/** @param {{ main: Element, signal: AbortSignal }} view */
export async function categoriesView({ main, signal }) {
  document.title = "Categories and types · Rill";
  const [categories, types, own, rules, server] = await Promise.all([indexes("Categories", "categories", [name, streams, events, written], signal),
    indexes("Types", "types", [name, events, written], signal), userIndexesCard(signal), rulesCard(signal), projections(signal)]);
  fill(main, h("div", { class: "title" }, h("h1", null, "Categories and types"), h("a", { class: "button", href: "#/sizes" }, "Sizes")),
    h("div", { class: "grid" }, categories, types), own, rules, server);
}
