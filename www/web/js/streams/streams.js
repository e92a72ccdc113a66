// All streams that one may read: the last written to first, or by name.

import { address, rename } from "../address.js";
import { json, pathOf, user } from "../api.js";
import { fill, h, notify, snippet, streamLink } from "../dom.js";
import { when } from "../widgets/time.js";

const PAGE = 50;
// A page may pass over many streams, and have few or none: then the next ones are asked for.
const MOST_PAGES = 8;
const TYPING_MS = 150;
const MOST_CATEGORIES = 7;
// How often a store without streams is looked at for the first one.
const EMPTY_MS = 2000;

/**
 * @typedef {{ streamId: string, currentVersion: number, updated?: string }} Listed
 *
 * @typedef {object} Asked
 * @property {string} prefix
 * @property {string} type only streams with events of it
 * @property {"name" | "recent" | ""} order
 * @property {boolean} system
 */

/** Of a category the recent ones are found as fast as those of a name. @param {Asked} asked */
function orderOf({ prefix, type, order }) {
  if (type !== "") return "recent";
  return order || (prefix === "" || /^[^-]+-$/.test(prefix) ? "recent" : "name");
}

/** @param {Asked} asked */
function pathFor(asked) {
  const system = asked.system || asked.prefix.startsWith("$");
  const query = new URLSearchParams({ prefix: asked.prefix, order: orderOf(asked), system: String(system), count: String(PAGE) });
  if (asked.type !== "") query.set("type", asked.type);
  return `/streams?${query}`;
}

/** @param {Listed} stream */
function row({ streamId, currentVersion, updated }) {
  return h("tr", null, h("td", { class: "name" }, streamLink(streamId)),
    h("td", { class: "right number" }, (currentVersion + 1).toLocaleString()),
    h("td", { class: "right" }, updated ? when(updated) : h("span", { class: "dim" }, "—")));
}

export function firstStream() {
  const text = `curl -L ${location.origin}/streams/order-42 \\
  -H 'Content-Type: application/json' -H 'ES-EventType: order-placed' \\
  -d '{"total": 19.90}'`;
  return h("div", { class: "start" }, h("h2", null, "No streams yet"),
    h("p", null, "A stream is created by its first event. Append one from a terminal:"), snippet(text),
    h("p", null, "Or ", h("a", { href: "#/append" }, "use the form"), ". The new stream appears on this page automatically."));
}

/** @param {Asked} asked */
function nothing({ prefix, type }) {
  if (prefix === "" && type === "") return firstStream();
  return h("p", { class: "empty" }, type === "" ? ["No stream name starts with ", h("strong", null, prefix), ". "] : "No stream has events of this type. ",
    type === "" && !prefix.startsWith("$") ? h("a", { href: address(["append", prefix]) }, "Create this stream") : null);
}

/**
 * The largest ones, to choose one.
 * @param {(prefix: string) => void} choose @param {AbortSignal} signal
 */
async function categories(choose, signal) {
  /** @type {{ indexes: { name: string, streams: number }[] }} */
  const { indexes } = await json("/indexes/categories?count=500", { signal });
  if (indexes.length === 0) return null;
  const largest = indexes.sort((a, b) => b.streams - a.streams).slice(0, MOST_CATEGORIES);
  return h("div", { class: "chips", role: "group", "aria-label": "Categories" }, largest.map(({ name, streams }) =>
    h("button", { type: "button", onclick: () => choose(`${name}-`) }, name, " ", h("small", null, streams.toLocaleString()))),
  h("a", { href: "#/categories" }, indexes.length > MOST_CATEGORIES ? `All ${indexes.length} categories` : "All categories"));
}

/** The streams in a table that grows. @param {AbortSignal} signal */
function list(signal) {
  const body = h("tbody");
  const table = h("div", { class: "scroll" }, h("table", { class: "streams" }, h("thead", null, h("tr", null, h("th", { scope: "col" }, "Stream"),
    h("th", { scope: "col", class: "right" }, "Events"), h("th", { scope: "col", class: "right" }, "Last written"))), body));
  const more = h("button", { type: "button", onclick: () => grow() }, "Show more");
  const none = h("div");
  /** @type {Set<string>} */
  let shown = new Set();
  let next = "", turn = 0;

  async function grow() {
    const mine = turn, enough = shown.size + PAGE / 2;
    for (let i = 0; i < MOST_PAGES && next !== "" && shown.size < enough; i++) {
      const page = await json(next, { signal });
      if (mine !== turn) return false;
      const found = page.streams.filter((/** @type {Listed} */ s) => !shown.has(s.streamId));
      for (const stream of found) shown.add(stream.streamId);
      body.append(...found.map(row));
      const link = page.links.find((/** @type {{ relation: string }} */ l) => l.relation === "next");
      next = link ? pathOf(link.uri) : "";
    }
    more.hidden = next === "";
    return true;
  }

  return {
    element: h("div", null, table, none, h("div", { class: "pager" }, more)),
    /** @param {Asked} asked */
    async show(asked) {
      turn++;
      const before = [...body.rows];
      shown = new Set();
      next = pathFor(asked);
      if (!(await grow())) return;
      before.forEach((r) => r.remove());
      table.hidden = shown.size === 0;
      const isEmpty = shown.size === 0 && next === "";
      fill(none, isEmpty ? nothing(asked) : null);
      if (isEmpty && asked.prefix === "" && asked.type === "") this.wait(asked, turn);
    },
    /** For the first stream of all. @param {Asked} asked @param {number} mine */
    async wait(asked, mine) {
      await new Promise((resolve) => setTimeout(resolve, EMPTY_MS));
      if (!signal.aborted && mine === turn) await this.show(asked).catch(() => this.wait(asked, mine));
    },
  };
}

/** @param {Asked} asked @param {() => void} changed */
function controls(asked, changed) {
  const name = h("input", { id: "prefix", value: asked.prefix, placeholder: "order-", autocomplete: "off", spellcheck: "false" });
  const order = h("select", { id: "order", "aria-label": "Sort order" }, h("option", { value: "recent" }, "Recently written"), h("option", { value: "name" }, "By name"));
  const system = h("input", { type: "checkbox", id: "system", checked: asked.system });
  const type = h("span", { class: "chip" }, "Event type ", h("strong", null, asked.type), " ",
    h("button", { type: "button", class: "plain", "aria-label": "Remove the type filter", onclick: () => {
      asked.type = "";
      change();
    } }, "×"));
  let timer = 0;

  function change() {
    type.hidden = asked.type === "";
    order.disabled = asked.type !== "";
    order.value = orderOf(asked);
    changed();
  }
  name.addEventListener("input", () => {
    clearTimeout(timer);
    timer = setTimeout(() => {
      asked.prefix = name.value.trimStart();
      asked.order = "";
      change();
    }, TYPING_MS);
  });
  order.addEventListener("change", () => {
    asked.order = order.value === "name" ? "name" : "recent";
    change();
  });
  system.addEventListener("change", () => {
    asked.system = system.checked;
    change();
  });
  /** @param {string} prefix */
  function choose(prefix) {
    name.value = prefix;
    Object.assign(asked, { prefix, type: "", order: "" });
    change();
  }
  type.hidden = asked.type === "";
  order.disabled = asked.type !== "";
  order.value = orderOf(asked);
  return { choose, element: h("div", { class: "filters" }, h("label", { class: "grow", for: "prefix" }, h("span", null, "Name starts with"), name), type, order,
    h("label", { class: "switch", for: "system" }, system, "System streams")) };
}

/** @param {{ main: Element, signal: AbortSignal, query: URLSearchParams }} view */
export async function streamsView({ main, signal, query }) {
  const order = query.get("order");
  /** @type {Asked} */
  const asked = { prefix: query.get("prefix") ?? "", type: query.get("type") ?? "", system: query.has("system"),
    order: order === "name" || order === "recent" ? order : "" };
  const streams = list(signal);
  document.title = "Streams · Rill";
  const chips = h("div", { class: "later" });
  const filters = controls(asked, () => {
    if (signal.aborted) return;
    rename(address(["streams"], { ...asked, system: asked.system ? "yes" : "" }));
    streams.show(asked).catch((error) => signal.aborted || notify(error.message, "fault"));
  });
  fill(main, h("div", { class: "title" }, h("h1", null, "Streams"),
    h("a", { class: "button", href: address(["streams", "$all"]) }, "All events"),
    h("a", { class: "button primary", href: "#/append" }, "Append an event")),
  h("section", { class: "card" }, filters.element, chips, streams.element),
  user() ? null : h("p", { class: "dim center" }, "Only public streams are shown. ", h("a", { href: "#/sign-in" }, "Sign in"), " to see the others."));
  await streams.show(asked);
  // The rest comes when the streams are there.
  categories(filters.choose, signal).then((found) => fill(chips, found)).catch(() => {});
}
