// What belongs to an event: those with the same correlation id, each below the one
// that caused it.

import { feed, streamPath } from "../api.js";
import { eventLink, h, streamLink } from "../dom.js";
import { numberOf, streamOf } from "./rows.js";
import { when } from "../widgets/time.js";

const MAX_EVENTS = 200;

/**
 * @typedef {import("./rows.js").Entry} Entry
 * @typedef {{ correlation: string, cause: string }} Ids empty: none
 */

/** @param {string | undefined} metadata @returns {Ids} */
export function idsOf(metadata) {
  /** @type {Record<string, unknown>} */
  let found = {};
  try {
    found = Object(JSON.parse(metadata ?? ""));
  } catch {
    // It need not be JSON.
  }
  const text = (/** @type {unknown} */ id) => (typeof id === "string" ? id : "");
  return { correlation: text(found.$correlationId), cause: text(found.$causationId) };
}

/** The first events of a correlation, in order. @param {string} id @param {AbortSignal} signal @returns {Promise<Entry[]>} */
export async function correlated(id, signal) {
  const page = await feed(streamPath(`$bc-${id}`, 0, "forward", MAX_EVENTS), { signal });
  return page.entries.reverse();
}

/** Each event with how deep below the first cause it stands. @param {Entry[]} events */
function tree(events) {
  const known = new Set(events.map((e) => e.eventId));
  /** @type {Map<string, Entry[]>} */
  const below = new Map();
  for (const event of events) {
    const { cause } = idsOf(event.metaData);
    const parent = known.has(cause) && cause !== event.eventId ? cause : "";
    below.set(parent, [...(below.get(parent) ?? []), event]);
  }
  /** @type {[Entry, number][]} */
  const found = [];
  /** @param {string} id @param {number} depth */
  function add(id, depth) {
    const children = below.get(id) ?? [];
    below.delete(id);
    for (const event of children) {
      found.push([event, depth]);
      add(event.eventId, depth + 1);
    }
  }
  add("", 0);
  // Events that cause each other stand below none.
  for (const rest of below.values()) for (const event of rest) found.push([event, 0]);
  return found;
}

/**
 * The table of them.
 * @param {Entry[]} events @param {string} id of the correlation @param {string} shown the id of the event that it stands beside
 */
export function relatedCard(events, id, shown) {
  const rows = tree(events).map(([event, depth]) => {
    const step = h("td", { class: "name" }, depth === 0 ? null : h("span", { class: "dim", "aria-hidden": "true" }, "└ "), event.eventType);
    step.style.paddingLeft = `${0.6 + Math.min(depth, 8) * 1.1}rem`;
    const isShown = event.eventId === shown;
    return h("tr", { class: isShown ? "shown" : null, "aria-current": isShown ? "true" : null }, step,
      h("td", { class: "name" }, eventLink(streamOf(event), numberOf(event))), h("td", { class: "right" }, when(event.updated)));
  });
  return h("section", { class: "card" }, h("div", { class: "title small" }, h("h2", null, "Correlated events"),
    streamLink(`$bc-${id}`, events.length === MAX_EVENTS ? `First ${MAX_EVENTS} shown; view all` : "View as a stream")),
  h("div", { class: "scroll" }, h("table", null, h("thead", null, h("tr", null, h("th", { scope: "col" }, "Type"), h("th", { scope: "col" }, "Event"),
    h("th", { scope: "col", class: "right" }, "Written"))), h("tbody", null, rows))));
}
