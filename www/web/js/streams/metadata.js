// A stream's metadata: what the store does with it, who may do what, and the
// document itself.  What this page does not know stays as it is.

import { accessTable, explanation } from "./access.js";
import { address } from "../address.js";
import { ApiError, streamPath, text, writeMetadata } from "../api.js";
import { lastChange } from "../audit/last_change.js";
import { field, fill, h, notify, streamLink } from "../dom.js";
import { jsonError, showInputError, locationOf } from "../widgets/input_error.js";
import { guard, release } from "../widgets/unsaved.js";

const LIMITS = [
  ["$maxCount", "Maximum count", "Older events are hidden, and removed by the next scavenge."],
  ["$maxAge", "Maximum age (seconds)", "Older events are hidden."],
  ["$tb", "Truncate before", "Events with lower numbers are hidden."],
  ["$cacheControl", "Cache time (seconds)", "How long caches can keep the newest page. If empty, they revalidate every time."],
];

/** @param {string} name */
async function read(name) {
  try {
    const document = (await text(streamPath(name, "metadata"), "application/json")).trim();
    return document === "" ? "{}" : document;
  } catch (error) {
    if (error instanceof ApiError && error.status === 404) return "{}";
    throw error;
  }
}

/** @param {string} key @param {string} title @param {string} hint @param {unknown} value */
function limit(key, title, hint, value) {
  const input = h("input", { inputmode: "numeric", value: value ?? "" }), fault = h("p", { class: "fault", role: "alert" });
  return { key, input, fault, element: h("div", null, field(title, input, hint), fault) };
}

/** The member that a line of an indented document belongs to. @param {string} document @param {number} line */
function memberAt(document, line) {
  const names = document.split("\n").slice(0, line).reverse().map((l) => /^\s*"(\$\w+)":/.exec(l)?.[1]);
  return names.find((name) => name !== undefined);
}

/** @param {{ main: Element, signal: AbortSignal, args: string[] }} view */
export async function metadataView({ main, signal, args }) {
  const [name] = args;
  document.title = `Metadata of ${name} · Rill`;
  const source = await read(name);
  /** @type {Record<string, any>} */
  const known = JSON.parse(source);
  const raw = h("textarea", { rows: 10, class: "mono", spellcheck: "false", value: source });
  const limits = LIMITS.map(([key, title, hint]) => limit(key, title, hint, known[key]));
  const access = await accessTable(name, known.$acl ?? {});
  const fault = h("p", { class: "fault", role: "alert" }), rawFault = h("p", { class: "fault", role: "alert" });
  const fields = [...limits, ...access.fields];

  function composed() {
    const result = { ...known };
    for (const { key, input } of limits) {
      const value = input.value.trim();
      if (value === "") delete result[key];
      // What is no number is the node's to refuse, with a sentence.
      else if (value !== String(known[key])) result[key] = /^-?\d+$/.test(value) ? Number(value) : value;
    }
    result.$acl = access.acl();
    if (Object.keys(result.$acl).length === 0) delete result.$acl;
    return JSON.stringify(result, null, 2);
  }

  /** @param {string} document */
  async function save(document) {
    await writeMetadata(name, document);
    release();
    notify("Saved the metadata.");
    await metadataView({ main, signal, args });
  }

  /** @param {Event} event */
  async function saveFields(event) {
    event.preventDefault();
    for (const each of [fault, ...fields.map((f) => f.fault)]) fill(each);
    const document = composed();
    await save(document).catch((error) => {
      const member = memberAt(document, locationOf(error.message)?.line ?? 0);
      const wrong = fields.find((f) => f.key === member);
      fill(wrong?.fault ?? fault, error.message.replace(/^.* of the metadata: /, ""));
      wrong?.input.focus();
    });
  }

  /** @param {Event} event */
  async function saveDocument(event) {
    event.preventDefault();
    fill(rawFault);
    const mistake = jsonError(raw.value);
    if (mistake !== "") showInputError(raw, rawFault, mistake);
    else await save(raw.value).catch((error) => showInputError(raw, rawFault, error.message.replace(/^Write request body invalid\. /, "")));
  }

  const saved = composed(), savedText = raw.value;
  guard(signal, () => composed() !== saved || raw.value !== savedText);
  fill(main, h("div", { class: "title" }, h("h1", null, h("span", { class: "dim" }, "Metadata of "), streamLink(name)),
    h("a", { class: "button", href: address(["streams", `$$${name}`]) }, "History")),
  h("form", { class: "card", onsubmit: saveFields }, h("h2", null, "Permissions"), explanation(), access.element,
    h("h2", { class: "next" }, "Limits"), h("div", { class: "columns" }, limits.map((l) => l.element)), fault,
    h("div", { class: "actions" }, h("button", { class: "primary" }, "Save"))),
  h("form", { class: "card", onsubmit: saveDocument }, h("h2", null, "Metadata as JSON"), h("p", { class: "dim" }, "You can add your own properties here. The form above leaves them unchanged."),
    field("Document", raw), rawFault, h("div", { class: "actions" }, h("button", null, "Save JSON"))),
  lastChange("Streams", { stream: name }, signal));
}
