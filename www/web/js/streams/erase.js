// Erasing an event, a stream's events, or those with a tag, or some of their fields: a dry run, a confirmation, and then the offer of a purge.

import { isIn, send } from "../api.js";
import { confirmed, eventLink, field, h, notify, several } from "../dom.js";
import { startPurge } from "../node/purge.js";
import { bytes } from "../widgets/size.js";
import { askForFields, findings } from "./erase_fields.js";

/**
 * @typedef {{ stream: string, number?: number } | { tag: string }} Choice
 * @typedef {{ stream: string, number: number, projection: string | null }} Copy
 * @typedef {{ events: number, bytes: number, streams: number, alreadyErased: number, projections: string[], connectors?: string[], copies: Copy[], spared?: Omit<Copy, "projection">[], parked: object[], moreCopies: boolean } & import("./erase_fields.js").Survey} Result
 */

/** @param {Choice} choice @param {{ dryRun?: boolean, reason?: string }} options @param {string} fields see askForFields(); empty: all @returns {Promise<Result>} */
async function request(choice, options, fields) {
  const body = `{${fields && `${fields},`}${JSON.stringify({ ...choice, ...options }).slice(1)}`;
  return (await send("/admin/erase", { method: "POST", headers: { Accept: "application/json", "Content-Type": "application/json" }, body })).json();
}

/** @param {Choice} choice */
function subject(choice) {
  if ("tag" in choice) return `all events with the tag ${choice.tag}`;
  return choice.number === undefined ? `all events of ${choice.stream}` : `event ${choice.number} of ${choice.stream}`;
}

/** What may still hold the data. @param {Result} result */
function leftovers({ projections, connectors = [], copies, spared = [], moreCopies }) {
  return [
    connectors.length > 0 && h("p", null, `These connectors may have sent the data, so erase it at their destinations too: ${connectors.join(", ")}.`),
    projections.length > 0 && h("p", null, `These projections may keep some of the data in their state: ${projections.join(", ")}.`),
    copies.length > 0 && [h("p", null, "Projections emitted these events, which stay until you erase them too:"),
      h("ul", { class: "copies" }, copies.map((copy) => h("li", null, eventLink(copy.stream, copy.number), copy.projection && ` by ${copy.projection}`)))],
    spared.length > 0 && [h("p", null, "Check these too. They seem to be copies of other events with the same ids:"),
      h("ul", null, spared.map((copy) => h("li", null, eventLink(copy.stream, copy.number))))],
    moreCopies && h("p", null, "Projections may have emitted copies that are not listed here."),
  ];
}

/**
 * Whether to erase, or else to ask for fields.
 * @param {Choice} choice @param {Result} found @param {HTMLElement} reason @param {boolean} isPartial
 */
async function ask(choice, found, reason, isPartial) {
  let wantsFields = false;
  const events = several(found.events, "event"), what = isPartial ? "fields of " : "";
  const narrow = h("button", { type: "button", onclick: () => { wantsFields = true; narrow.closest("dialog")?.close(); } }, "Erase only some fields…");
  const isAgreed = await confirmed(`Erase ${what}${subject(choice)}?`, [
    h("p", null, `This removes ${what || "the data and metadata of "}${events} in ${several(found.streams, "stream")} (${bytes(found.bytes)}). `,
      isPartial ? "Everything else stays." : "Numbers, IDs, types and times stay.", " You cannot undo this."),
    !isPartial && h("p", null, narrow),
    findings(found, true),
    found.parked.length > 0 && h("p", null, `It also removes the reason from ${several(found.parked.length, "parked message")}.`),
    leftovers(found),
    field("Reason", reason, "Optional. It is kept in $erasures for good, so leave personal data out of it."),
  ], `Erase ${what}${events}`);
  return { isAgreed, wantsFields };
}

/** @param {Choice} choice @param {string} [fields] @returns {Promise<void>} */
async function erase(choice, fields = "") {
  const found = await request(choice, { dryRun: true }, fields);
  if (found.events === 0 && (found.skipped?.count ?? 0) > 0) {
    if (await confirmed("No event would change", findings(found, true), "Choose other fields")) await eraseFields(choice);
    return;
  }
  if (found.events === 0) {
    notify(found.alreadyErased > 0 ? `${fields ? "These fields are" : "Everything is"} erased already.` : "There is nothing to erase.");
    return;
  }
  const reason = h("input", { autocomplete: "off" });
  const { isAgreed, wantsFields } = await ask(choice, found, reason, fields !== "");
  if (wantsFields) await eraseFields(choice);
  if (!isAgreed) return;
  const done = await request(choice, reason.value.trim() === "" ? {} : { reason: reason.value.trim() }, fields);
  // The page shows the data still, so it is loaded again.
  window.dispatchEvent(new Event("hashchange"));
  const purges = await confirmed(`Erased ${fields && "fields of "}${several(done.events, "event")}`,
    [h("p", null, "Nobody can read what was erased any more, but it stays in the nodes' files until the next purge."), findings(done, false), leftovers(done)], "Purge now", "Later");
  if (purges) await startPurge();
}

/** @param {Choice} choice */
async function eraseFields(choice) {
  const fields = await askForFields();
  if (fields !== null) await erase(choice, fields);
}

/** Null for those who may not erase, and for system streams. @param {Choice} choice */
export function eraseButton(choice) {
  if (!isIn("$admins") || ("stream" in choice && choice.stream.startsWith("$"))) return null;
  const button = h("button", { type: "button", onclick: begin }, "Erase…");

  // Counting and erasing take a while for many events.  A disabled button would lose the focus.
  async function begin() {
    if (button.getAttribute("aria-disabled") === "true") return;
    button.setAttribute("aria-disabled", "true");
    await erase(choice).catch((error) => notify(error.message, "fault"));
    button.removeAttribute("aria-disabled");
  }
  return button;
}
