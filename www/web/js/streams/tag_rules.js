// The tag rules of the node, and how far each is filled.

import { isIn, json } from "../api.js";
import { confirmed, fill, h, notify } from "../dom.js";
import { keyOf, removeRule } from "./settings.js";

const INTERVAL_MS = 1000;

/** @typedef {import("./settings.js").Rule & { percent: number, complete: boolean }} Filling */

/** @param {AbortSignal} signal @returns {Promise<Filling[]>} */
export async function readRules(signal) {
  const { end, rules } = await json("/indexes/tags", { signal });
  return rules.map((/** @type {Filling & { position: number }} */ rule) => ({ ...rule, percent: Math.max(0, Math.floor((100 * rule.position) / Math.max(end, 1))) }));
}

/**
 * Show the rules, and again whenever they change, until the page is left.
 * @param {Filling[]} first @param {AbortSignal} signal @param {(rules: Filling[]) => void} show
 */
export async function watchRules(first, signal, show) {
  const textOf = (/** @type {Filling[]} */ rules) => rules.map((rule) => keyOf(rule) + (rule.complete || rule.percent)).join();
  let shown = first;
  show(shown);
  while (!signal.aborted) {
    await new Promise((resolve) => setTimeout(resolve, INTERVAL_MS));
    const rules = document.hidden ? shown : await readRules(signal).catch(() => shown);
    if (textOf(rules) !== textOf(shown)) show(rules);
    shown = rules;
  }
}

/** @param {{ complete: boolean, percent: number }} rule */
export function ruleState({ complete, percent }) {
  return h("span", { class: complete ? "tag" : "tag warn" }, complete ? "ready" : `indexing, ${percent}%`);
}

/** @param {Filling} rule */
async function remove(rule) {
  const text = `Events lose the tags that it takes from ${rule.from}, and readers of the ${rule.tag} indexes must be reset. The events themselves do not change.`;
  if (!(await confirmed(`Remove the rule for ${rule.tag}?`, text, "Remove the rule"))) return;
  await removeRule(rule).then(() => notify("Removed the rule."), (error) => notify(error.message, "fault"));
}

/** @param {Filling} rule */
function row(rule) {
  const scope = [rule.category && `category ${rule.category}`, rule.type && `type ${rule.type}`].filter(Boolean).join(", ");
  return h("tr", null, h("td", { class: "name" }, rule.tag),
    h("td", null, h("code", null, rule.from), rule.in === "metadata" && h("small", { class: "dim" }, " in metadata")),
    h("td", null, scope || "all events"), h("td", null, ruleState(rule)),
    isIn("$admins") && h("td", { class: "right" }, h("button", { type: "button", class: "plain", onclick: () => remove(rule) }, "Remove")));
}

/** The list of all rules; null for a user who may not read them. @param {AbortSignal} signal */
export async function rulesCard(signal) {
  const first = await readRules(signal).catch((error) => {
    if (![401, 403].includes(error.status)) throw error;
    return null;
  });
  if (first === null) return null;
  const box = h("div", { class: "scroll" });
  const heads = ["Tag", "Field", "Applies to", "Status", ...(isIn("$admins") ? ["Action"] : [])];
  watchRules(first, signal, (rules) => fill(box, rules.length === 0
    ? h("p", { class: "empty" }, "No rules yet. An administrator can make one from a field on an event's page.")
    : h("table", null, h("thead", null, h("tr", null, heads.map((text) => h("th", { scope: "col", class: text === "Action" && "right" }, text)))), h("tbody", null, rules.map(row)))));
  return h("section", { class: "card", "aria-label": "Tag rules" }, h("h2", null, "Tag rules"), box);
}
