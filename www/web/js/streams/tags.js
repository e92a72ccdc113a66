// On an event's page: its tags, and its fields to make rules from.

import { address } from "../address.js";
import { isIn, send, streamPath } from "../api.js";
import { fill, h, notify } from "../dom.js";
import { isJson } from "../widgets/json.js";
import { readRules, ruleState, watchRules } from "./tag_rules.js";
import { addRule } from "./settings.js";

const MAX_FIELDS = 100;
const MAX_DEPTH = 16;
const MAX_NAME_BYTES = 64;

/**
 * @typedef {{ from: string, in: string, names: string[] }} Field one that a rule can take tags from; names: the members on the way to it
 * @typedef {import("./tag_rules.js").Filling} Filling
 * @typedef {{ stream: string, number: number, type: string, data: string, metadata?: string }} Shown
 */

/** @param {unknown} value @param {string} from @param {string[]} names @param {number} depth @returns {Generator<[string, string[]]>} */
function* leaves(value, from, names, depth) {
  if (value === null || depth > MAX_DEPTH) return;
  if (typeof value !== "object") yield [from, names];
  else if (Array.isArray(value)) {
    // A rule takes all the plain values of an array by the array's own pointer.
    for (const each of value) yield* leaves(each, typeof each === "object" ? `${from}/*` : from, names, depth + 1);
  } else {
    for (const [name, each] of Object.entries(value))
      yield* leaves(each, `${from}/${name.replaceAll("~", "~0").replaceAll("/", "~1")}`, [...names, name], depth + 1);
  }
}

/** Without the node's own members of metadata, such as $tags. @param {string | undefined} text @param {string} part data or metadata @returns {Field[]} */
function fieldsOf(text, part) {
  if (text === undefined || !isJson(text)) return [];
  return [...new Map(leaves(JSON.parse(text), "", [], 0))].map(([from, names]) => ({ from, in: part, names }))
    .filter(({ names }) => names.length > 0 && !(part === "metadata" && names[0].startsWith("$")));
}

/** customer for /customer/id and /customerId, and the category for /id. @param {Field} field @param {string} category */
function tagName({ names }, category) {
  const words = [category, ...names].map((name) => name.replace(/(^|[_-])(id|Id|ID)s?$|(?<=[a-z\d])(Id|ID)s?$/, "").replace(/[:,\s]+/g, "-"));
  const word = words.filter((each) => each !== "").pop() ?? "id";
  return word.slice(0, new TextEncoder().encodeInto(word, new Uint8Array(MAX_NAME_BYTES)).read);
}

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
