// The user-defined indexes, and how far each is filled.

import { address } from "../address.js";
import { json } from "../api.js";
import { fill, h, onChange } from "../dom.js";
import { ruleState } from "./tag_rules.js";

const INTERVAL_MS = 1000;

/**
 * @typedef {{ name: string, filter: string, fields: { name: string, selector: string }[], state: string, compiled: boolean,
 *   position: number, percent: number, complete: boolean, failures?: { thrown: number, wrongType: number },
 *   rights?: string[], unreadable?: number, lostRight?: boolean }} UserIndex
 */

/** @param {AbortSignal} signal @returns {Promise<UserIndex[]>} without the position, which changes with every append */
async function readIndexes(signal) {
  const { end, indexes } = await json("/indexes/user", { signal });
  return indexes.map((/** @type {UserIndex} */ { position, ...index }) => ({ ...index, percent: Math.floor((100 * position) / end) }));
}

/** @param {UserIndex} index */
function row(index) {
  const { name, filter, fields, compiled, failures, rights, unreadable, lostRight } = index;
  const isStarted = index.state === "INDEX_STATE_STARTED" && !lostRight;
  return h("tr", null, h("td", { class: "name" }, isStarted ? h("a", { href: address(["streams", "$all"], { index: name }) }, name) : name),
    h("td", null, filter ? h("code", null, filter) : "all events"),
    h("td", null, fields.map((field) => h("div", null, `${field.name}: `, h("code", null, field.selector)))),
    h("td", null, compiled ? "compiled" : "computed"),
    h("td", null, isStarted ? ruleState(index) : h("span", { class: "tag idle" }, lostRight ? "lost a right" : "stopped"),
      rights && rights[0] !== "$admins" ? h("div", null, `Reads as ${rights.join(", ")}; ${unreadable} unreadable`) : null,
      failures ? h("div", null, `Left out: ${failures.thrown} by an exception, ${failures.wrongType} for a wrong type`) : null));
}

/** null: there are none, or nobody is signed in. @param {AbortSignal} signal */
export async function userIndexesCard(signal) {
  const first = await readIndexes(signal).catch((error) => (error.status === 401 ? [] : Promise.reject(error)));
  if (first.length === 0 || signal.aborted) return null;
  const body = h("tbody"), show = onChange((/** @type {UserIndex[]} */ all) => fill(body, all.map(row)));
  const timer = setInterval(() => document.hidden || readIndexes(signal).then(show, () => {}), INTERVAL_MS);
  signal.addEventListener("abort", () => clearInterval(timer));
  show(first);
  return h("section", { class: "card", "aria-label": "User-defined indexes" }, h("h2", null, "User-defined indexes"), h("div", { class: "scroll" },
    h("table", null, h("thead", null, h("tr", null, ["Name", "Filter", "Fields", "Kind", "Status"].map((text) => h("th", { scope: "col" }, text)))), body)));
}
