// Erasing only some fields: the question which, and what a dry run has found.

import { confirmed, eventLink, field, h } from "../dom.js";
import { isJson } from "../widgets/json.js";

/**
 * @typedef {{ data: string, metadata: string }} Content
 * @typedef {{ stream: string, number: number, type: string, in?: string, field?: string, why?: string, before?: Content, after?: Content }} Finding
 * @typedef {{ count: number, listed: Finding[] }} Findings
 * @typedef {{ changes?: Findings, skipped?: Findings, leftovers?: Findings, unchecked?: Findings, moreValues?: boolean, indexes?: string[] }} Survey
 */

/**
 * The member of a request that names the fields, as text, so that a value keeps its digits.  Null: cancelled.
 * @returns {Promise<string | null>}
 */
export async function askForFields() {
  const personal = h("input", { type: "checkbox" }), value = h("input", { autocomplete: "off", placeholder: "null" });
  const [data, metadata] = [3, 2].map((rows) => h("textarea", { rows, spellcheck: "false" }));
  const fault = h("p", { role: "alert", class: "fault" });
  personal.addEventListener("change", () => [data, metadata, value].forEach((control) => control.toggleAttribute("disabled", personal.checked)));
  const form = [
    h("p", null, h("label", null, personal, " The personal fields that $settings names")),
    field("Fields of the data", data, "One on each line, such as /customer/address or /items/*/note."),
    field("Fields of the metadata", metadata),
    field("Replace them with", value, 'Optional. JSON, such as "erased" with its quotes.'),
    fault];
  while (await confirmed("Erase which fields?", form, "Preview")) {
    if (personal.checked) return '"personal":true';
    const replacement = value.value.trim() || "null";
    const items = Object.entries({ data, metadata }).flatMap(([part, control]) => control.value.split("\n").map((line) => line.trim()).filter(Boolean)
      .map((pointer) => ({ pointer, text: `{"field":${JSON.stringify(pointer)},"in":"${part}","value":${replacement}}` })));
    if (items.length === 0 || items.some(({ pointer }) => !pointer.startsWith("/"))) fault.textContent = "Name at least one field, and start each with a slash.";
    else if (!isJson(replacement)) fault.textContent = "The value must be JSON, so a string needs its quotes.";
    else return `"fields":[${items.map(({ text }) => text).join(",")}]`;
  }
  return null;
}

/** @param {string} title @param {Findings | undefined} findings @param {(finding: Finding) => any} describe */
function listing(title, findings, describe) {
  if (!findings?.count) return null;
  const more = findings.count - findings.listed.length;
  return [h("p", null, title), h("ul", { class: "copies findings", tabindex: 0, "aria-label": title },
    findings.listed.map((finding) => h("li", null, eventLink(finding.stream, finding.number), describe(finding))), more > 0 && h("li", null, `${more} more`))];
}

/** @param {Finding} change */
const difference = ({ before, after }) => /** @type {const} */ (["data", "metadata"]).map((part) => before?.[part] !== after?.[part]
  && [h("div", null, "Before: ", h("code", null, before?.[part])), h("div", null, "After: ", h("code", null, after?.[part]))]);

/** @param {Finding} skipped */
function cause(skipped) {
  if (skipped.why === "noPersonalFields") return `: $settings names no fields of ${skipped.type}`;
  if (skipped.why === "notInAll") return `: its ${skipped.in} has elements without ${skipped.field}`;
  return skipped.why === "notJson" ? `: its ${skipped.in} is not JSON` : `: its ${skipped.in} has no ${skipped.field}`;
}

/** Nothing for an erasure of whole events. @param {Survey} survey @param {boolean} isPreview */
export function findings({ changes, skipped, leftovers, unchecked, moreValues, indexes = [] }, isPreview) {
  return [
    isPreview && listing("These events change:", changes, difference),
    listing("These fields are skipped:", skipped, cause),
    listing("An erased value stays here:", leftovers, (left) => `, in its ${left.in}${left.field ? ` at ${left.field}` : ""}`),
    listing("These copies cannot be checked, since not all erased values are known:", unchecked, () => null),
    moreValues && h("p", null, "There were too many values to look for each in all events."),
    indexes.length > 0 && h("p", null, `These computed indexes leave the events out until you fill them anew: ${indexes.join(", ")}.`),
  ];
}
