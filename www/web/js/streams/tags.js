// On an event's page: its tags, and its fields to make rules from.

import { address } from "../address.js";
import { isIn, send, streamPath } from "../api.js";
import { fill, h, notify } from "../dom.js";
import { fieldsOf, tagName } from "./fields.js";
import { readRules, ruleState, watchRules } from "./tag_rules.js";
import { addRule } from "./settings.js";

const MAX_FIELDS = 100;

/**
 * @typedef {import("./fields.js").Field} Field
 * @typedef {import("./tag_rules.js").Filling} Filling
 * @typedef {{ stream: string, number: number, type: string, data: string, metadata?: string }} Shown
 */

/** @param {Shown} event @param {AbortSignal} signal */
async function tagLinks({ stream, number }, signal) {
  try {
    const response = await send(`${streamPath(stream, number, "forward", 1)}?withTags=true`, { headers: { Accept: "application/x-ndjson" }, signal });
    const { tags = [] } = await response.json();
    return tags.length === 0 ? h("span", { class: "dim" }, "None")
      : tags.map((/** @type {string} */ tag) => h("a", { class: "tag", href: address(["streams", `$tag-${tag}`]) }, tag));
  } catch (error) {
    return h("span", { class: "dim" }, /** @type {Error} */ (error).message);
  }
}

/** @param {Field} field @param {string} category empty: all streams */
function ruleForm(field, category) {
  const name = h("input", { value: tagName(field, category), required: true, "aria-label": `Tag for ${field.from}`, autocomplete: "off", spellcheck: "false" });
  const button = h("button", null, "Add rule");

  /** @param {Event} event */
  async function add(event) {
    event.preventDefault();
    const tag = name.value.trim();
    button.disabled = true;
    await addRule({ tag, from: field.from, ...(category !== "" && { category }), ...(field.in !== "data" && { in: field.in }) })
      .then(() => notify(`Added the rule for ${tag}.`), (error) => notify(error.message, "fault"));
    button.disabled = false;
  }
  return h("form", { onsubmit: add }, name, button);
}

/** A field with the rules that apply to it, or else a form for one. @param {Field} field @param {string} category @param {string} type */
function fieldRow(field, category, type) {
  const form = ruleForm(field, category), container = h("div");
  return {
    element: h("li", null, h("span", null, h("code", null, field.from), field.in === "metadata" && h("small", { class: "dim" }, " in metadata")), container),
    /** @param {Filling[]} rules */
    show(rules) {
      const own = rules.filter((r) => r.from === field.from && (r.in ?? "data") === field.in && (r.category ?? category) === category && (r.type ?? type) === type);
      if (own.length > 0) fill(container, own.map((rule) => [rule.tag, " ", ruleState(rule)]));
      else if (!container.contains(form)) fill(container, form);
    },
  };
}

/** @param {Shown} event @param {AbortSignal} signal @param {() => void} changed called when the rules that are ready have changed */
async function fieldsCard(event, signal, changed) {
  const fields = [...fieldsOf(event.data, "data"), ...fieldsOf(event.metadata, "metadata")];
  const first = fields.length === 0 ? null : await readRules(signal).catch(() => null);
  if (first === null) return null;
  const category = /^([^-]*)-/.exec(event.stream)?.[1] ?? "";
  const rows = fields.slice(0, MAX_FIELDS).map((field) => fieldRow(field, category, event.type));
  const readyOf = (/** @type {Filling[]} */ rules) => rules.filter((rule) => rule.complete).map((rule) => rule.tag).join();
  let ready = readyOf(first);
  watchRules(first, signal, (rules) => {
    rows.forEach((row) => row.show(rules));
    if (readyOf(rules) !== ready) changed();
    ready = readyOf(rules);
  });
  return h("section", { class: "card" }, h("div", { class: "title small" }, h("h2", null, "Tag by a field"), h("a", { href: "#/categories" }, "All rules")),
    h("p", { class: "dim" }, `A rule tags old and new events of ${category === "" ? "all streams" : `the category ${category}`} with the field's value.`),
    h("ul", { class: "fields" }, rows.map((row) => row.element)),
    fields.length > rows.length && h("p", { class: "dim" }, `Showing the first ${MAX_FIELDS} of ${fields.length.toLocaleString()} fields.`));
}

/** The links to an event's tags, and a card for administrators; null for an event that cannot have tags. @param {Shown} event @param {AbortSignal} signal */
export async function tagging(event, signal) {
  if (event.stream.startsWith("$")) return null;
  const links = h("span", { class: "tags" });
  const refresh = async () => fill(links, await tagLinks(event, signal));
  const [card] = await Promise.all([isIn("$admins") ? fieldsCard(event, signal, refresh) : null, refresh()]);
  return { links, card };
}
