// A part of a feed: by type, by stream, by time, by a value in the data.  It stands
// in the page's address as the node's own parameters.  $all also has a switch for system
// events, which is made of those.

import { address } from "../address.js";
import { json } from "../api.js";
import { fill, h } from "../dom.js";
import { localTime } from "../widgets/time.js";

/** @typedef {{ type: string, stream: string, since: string, until: string, where: string, contains: string, system: string }} Filter */

/** @param {URLSearchParams} query @returns {Filter} */
export function readFilter(query) {
  const get = (/** @type {string} */ name) => query.get(name) ?? "";
  return { type: get("type"), stream: get("stream"), since: get("since"), until: get("until"), where: get("where"), contains: get("contains"), system: get("system") };
}

/** Whether a field is filled in. @param {Filter} filter */
export const isFiltered = (filter) => Object.values({ ...filter, system: "" }).some((value) => value !== "");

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
  const parameters = { ...filter, ...(feed === "$all" && ofAll(filter, mayReadAll)), system: "" };
  return new URLSearchParams(Object.entries(parameters).filter(([, value]) => value !== "")).toString();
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

/** /pointer=value asks for a value at that pointer, anything else for a text. @param {string} text @param {Filter} was */
function valueOf(text, { where, contains }) {
  if (text === (where || contains)) return { where, contains };
  return /^\/.*=/.test(text.trim()) ? { where: text.trim() } : { contains: text.trim() };
}

/**
 * The fields; another address is gone to when one of them has changed.
 * @param {string} feed its name @param {Filter} filter @param {boolean} hasStreams whether it has events of several
 */
export function filterForm(feed, filter, hasStreams) {
  const types = h("datalist", { id: "types" });
  const type = h("input", { id: "by-type", value: filter.type, list: "types", placeholder: "e.g. order-*", autocomplete: "off", spellcheck: "false" });
  const stream = h("input", { id: "by-stream", value: filter.stream, placeholder: "e.g. order-*", autocomplete: "off", spellcheck: "false" });
  const since = h("input", { id: "by-since", type: "datetime-local", value: toLocal(filter.since) });
  const until = h("input", { id: "by-until", type: "datetime-local", value: toLocal(filter.until) });
  const value = h("input", { id: "by-value", value: filter.where || filter.contains, placeholder: "text or /pointer=value", autocomplete: "off", spellcheck: "false" });
  const system = h("input", { id: "by-system", type: "checkbox", checked: filter.system !== "" });
  type.addEventListener("focus", async () => {
    const found = await json("/indexes/types?count=500").catch(() => ({ indexes: [] }));
    fill(types, found.indexes.map((/** @type {{ name: string }} */ i) => h("option", { value: i.name })));
  }, { once: true });

  function go() {
    location.hash = address(["streams", feed], { type: type.value.trim(), stream: stream.value.trim(),
      since: timeOf(since, filter.since), until: timeOf(until, filter.until), ...valueOf(value.value, filter), system: system.checked ? "yes" : "" });
  }
  for (const field of [type, stream, since, until, value, system]) field.addEventListener("change", go);
  const all = isFiltered(filter) ? h("a", { class: "button", href: address(["streams", feed], { system: filter.system }) }, "Clear") : null;
  return h("form", { class: "filters", onsubmit: (/** @type {Event} */ event) => {
    event.preventDefault();
    go();
  } }, h("label", { for: "by-type" }, h("span", null, "Type"), type, types),
  hasStreams ? h("label", { for: "by-stream" }, h("span", null, "Stream"), stream) : null,
  h("label", { for: "by-since" }, h("span", null, "Since"), since),
  h("label", { for: "by-until" }, h("span", null, "Until"), until),
  h("label", { for: "by-value" }, h("span", null, "Contains"), value),
  feed === "$all" ? h("label", { class: "switch", for: "by-system" }, system, "System events and links") : null, all);
}
