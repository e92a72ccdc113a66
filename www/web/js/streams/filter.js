// A part of a feed: by type, by stream, by time, by a value in the data.  It stands
// in the page's address as the node's own parameters.  $all also has a switch for system
// events, which is made of those.  The members that are shown as columns travel with it.

import { address, queryString } from "../address.js";
import { json } from "../api.js";
import { fill, h } from "../dom.js";
import { findCondition, guessCondition, labelOf } from "./field_names.js";
import { isCondition, satisfies } from "./matches.js";
import { localTime } from "../widgets/time.js";

const MAX_SUGGESTED = 200; // names of fields

/** @typedef {import("./field_names.js").Member} Member */
/** @typedef {{ type: string, stream: string, since: string, until: string, where: string[], contains: string[], index: string,
 *   system: string, column: string[] }} Filter */

/** @param {URLSearchParams} query @returns {Filter} */
export function readFilter(query) {
  const get = (/** @type {string} */ name) => query.get(name) ?? "";
  const all = (/** @type {string} */ name) => query.getAll(name).filter((value) => value !== "");
  return { type: get("type"), stream: get("stream"), since: get("since"), until: get("until"), where: all("where"), contains: all("contains"),
    index: get("index"), system: get("system"), column: all("column") };
}

/** Whether a field is filled in. @param {Filter} filter */
export const isFiltered = (filter) => queryString({ ...filter, system: "", column: [] }) !== "";

/**
 * Through any filter but since, the node leaves system events and links out of $all, unless
 * a name in the filter begins with $.  Only the whole of $all is for administrators alone.
 * @param {Filter} filter @param {boolean} mayReadAll
 */
function ofAll(filter, mayReadAll) {
  if (filter.system === "") return { stream: filter.stream || "*" };
  if (mayReadAll && !isFiltered({ ...filter, since: "" })) return {};
  return { type: filter.type || "*,$*,$streamDeleted", stream: filter.stream || "*,$*" };
}

/** The query string, without the ?; empty: for everything. @param {string} feed @param {Filter} filter */
export function queryOf(feed, filter, mayReadAll = true) {
  return queryString({ ...filter, ...(feed === "$all" && ofAll(filter, mayReadAll)), system: "", column: [] });
}

/** A time of the node as the field has it: where the person is. @param {string} since */
function toLocal(since) {
  const time = new Date(since);
  if (Number.isNaN(time.getTime())) return "";
  return localTime(time).slice(0, 16);
}

/** @param {string} local */
function toUtc(local) {
  return local === "" ? "" : `${new Date(local).toISOString().slice(0, 19)}Z`;
}

/** What the field cannot hold, such as seconds, stays as it was. @param {HTMLInputElement} field @param {string} was */
function timeOf(field, was) {
  return field.value === toLocal(was) ? was : toUtc(field.value);
}

/** Of the last rows that were shown, for a filter that follows one without matches. @type {{ feed: string, members: Member[] }} */
let lastShown = { feed: "", members: [] };

/** A name with a dot is taken for a field's, even if no row shows it.
 * @param {string} text @param {Member[]} members @param {Filter} was @returns {string | null} null: it is a text */
function conditionIn(text, members, was) {
  const known = findCondition(text, members, was);
  if (known === null && isCondition(text)) return text.replace(/ *([<>!]?=) */, "$1");
  return known ?? (/^[^<>=]*\./.test(text) ? guessCondition(text) : null);
}

/**
 * name=value or /pointer>5 asks for a value there, anything else for a text.
 * @param {string[]} texts @param {Filter} was @param {Member[]} leaves of the rows, for their names
 */
function conditionsOf(texts, was, leaves) {
  const all = texts.map((typed) => {
    if (was.where.includes(typed)) return { where: typed };
    if (was.contains.includes(typed)) return { contains: typed };
    const text = typed.trim(), where = conditionIn(text, leaves, was);
    if (where === null) return { contains: text };
    // To the node, a null is no value, so it is looked for as a text.
    const empty = leaves.find((leaf) => leaf.text === "null" && where.endsWith("=null") && satisfies(where, leaf));
    return empty ? { contains: empty.written } : { where };
  });
  return { contains: all.flatMap(({ contains }) => contains ?? []), where: all.flatMap(({ where }) => where ?? []) };
}

/**
 * The fields; another address is gone to when one of them has changed.
 * @param {string} feed its name @param {Filter} filter @param {boolean} hasStreams whether it has events of several
 * @param {() => Member[]} readLeaves the members of the rows that are shown
 */
export function filterForm(feed, filter, hasStreams, readLeaves) {
  const types = h("datalist", { id: "types" }), names = h("datalist", { id: "field-names" });
  const suggestNames = () => fill(names, [...new Set(readLeaves().map(({ anyPointer }) => labelOf(anyPointer)))].slice(0, MAX_SUGGESTED)
    .map((name) => h("option", { value: `${name}=` })));
  const type = h("input", { id: "by-type", value: filter.type, list: "types", placeholder: "e.g. order-*", autocomplete: "off", spellcheck: "false" });
  const stream = h("input", { id: "by-stream", value: filter.stream, placeholder: "e.g. order-*", autocomplete: "off", spellcheck: "false" });
  const since = h("input", { id: "by-since", type: "datetime-local", value: toLocal(filter.since) });
  const until = h("input", { id: "by-until", type: "datetime-local", value: toLocal(filter.until) });
  const index = h("input", { id: "by-index", value: filter.index, placeholder: "name:value", autocomplete: "off", spellcheck: "false" });
  const values = [...filter.where, ...filter.contains, ""].map((value, i) =>
    h("input", { id: `by-value-${i}`, value, list: names.id, onfocus: suggestNames, placeholder: "text, id=17 or total>100", autocomplete: "off", spellcheck: "false" }));
  const system = h("input", { id: "by-system", type: "checkbox", checked: filter.system !== "" });
  type.addEventListener("focus", async () => {
    const found = await json("/indexes/types?count=500").catch(() => ({ indexes: [] }));
    fill(types, found.indexes.map((/** @type {{ name: string }} */ i) => h("option", { value: i.name })));
  }, { once: true });

  function go() {
    const members = readLeaves();
    if (members.length > 0 || lastShown.feed !== feed) lastShown = { feed, members };
    location.hash = address(["streams", feed], { type: type.value.trim(), stream: stream.value.trim(),
      since: timeOf(since, filter.since), until: timeOf(until, filter.until), ...conditionsOf(values.map(({ value }) => value), filter, lastShown.members),
      index: index.value.trim(), system: system.checked ? "yes" : "", column: filter.column });
  }
  for (const field of [type, stream, since, until, index, system]) field.addEventListener("change", go);
  // To choose a suggested name is a change too, but the value is still to come.
  for (const field of values) field.addEventListener("change", () => [...names.options].some(({ value }) => value === field.value) || go());
  const all = isFiltered(filter) ? h("a", { class: "button", href: address(["streams", feed], { system: filter.system, column: filter.column }) }, "Clear") : null;
  return h("form", { class: "filters", onsubmit: (/** @type {Event} */ event) => {
    event.preventDefault();
    go();
  } }, h("label", { for: "by-type" }, h("span", null, "Type"), type, types),
  hasStreams ? h("label", { for: "by-stream" }, h("span", null, "Stream"), stream) : null,
  h("label", { for: "by-since" }, h("span", null, "Since"), since),
  h("label", { for: "by-until" }, h("span", null, "Until"), until),
  filter.index === "" ? null : h("label", { for: "by-index" }, h("span", null, "Index"), index),
  values.map((input, i) => h("label", { for: input.id }, h("span", null, i === 0 ? "Contains" : "And"), input)), names,
  feed === "$all" ? h("label", { class: "switch", for: "by-system" }, system, "System events and links") : null, all);
}
