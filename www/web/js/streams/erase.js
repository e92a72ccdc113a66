// Erasing an event, a stream's events, or those with a tag: a dry run, a confirmation, and then the offer of a purge.

import { command, isIn } from "../api.js";
import { confirmed, eventLink, field, h, notify, several } from "../dom.js";
import { startPurge } from "../node/purge.js";
import { bytes } from "../widgets/size.js";

/**
 * @typedef {{ stream: string, number?: number } | { tag: string }} Choice
 * @typedef {{ stream: string, number: number, projection: string | null }} Copy
 * @typedef {{ events: number, bytes: number, streams: number, alreadyErased: number, projections: string[], connectors?: string[], copies: Copy[], parked: object[], moreCopies: boolean }} Result
 */

/** @param {Choice} choice @param {{ dryRun?: boolean, reason?: string }} options @returns {Promise<Result>} */
const request = async (choice, options) => (await command("POST", "/admin/erase", { ...choice, ...options })).json();

/** @param {Choice} choice */
function confirmation(choice) {
  if ("tag" in choice) return `Erase all events with the tag ${choice.tag}?`;
  return choice.number === undefined ? `Erase all events of ${choice.stream}?` : `Erase event ${choice.number} of ${choice.stream}?`;
}

/** What may still hold the data. @param {Result} result */
function leftovers({ projections, connectors = [], copies, moreCopies }) {
  return [
    connectors.length > 0 && h("p", null, `These connectors may have sent the data, so erase it at their destinations too: ${connectors.join(", ")}.`),
    projections.length > 0 && h("p", null, `These projections may keep some of the data in their state: ${projections.join(", ")}.`),
    copies.length > 0 && [h("p", null, "Projections emitted these events, which stay until you erase them too:"),
      h("ul", { class: "copies" }, copies.map((copy) => h("li", null, eventLink(copy.stream, copy.number), copy.projection && ` by ${copy.projection}`)))],
    moreCopies && h("p", null, "Projections may have emitted copies that are not listed here."),
  ];
}

/** @param {Choice} choice */
async function erase(choice) {
  const found = await request(choice, { dryRun: true });
  if (found.events === 0) {
    notify(found.alreadyErased > 0 ? "Everything is erased already." : "There is nothing to erase.");
    return;
  }
  const reason = h("input", { autocomplete: "off" });
  const isAgreed = await confirmed(confirmation(choice), [
    h("p", null, `This removes the data and metadata of ${several(found.events, "event")} in ${several(found.streams, "stream")} (${bytes(found.bytes)}). `,
      "Numbers, IDs, types and times stay. You cannot undo this."),
    found.parked.length > 0 && h("p", null, `It also removes the reason from ${several(found.parked.length, "parked message")}.`),
    leftovers(found),
    field("Reason", reason, "Optional. It is kept in $erasures for good, so leave personal data out of it."),
  ], `Erase ${several(found.events, "event")}`);
  if (!isAgreed) return;
  const done = await request(choice, reason.value.trim() === "" ? {} : { reason: reason.value.trim() });
  // The page shows the data still, so it is loaded again.
  window.dispatchEvent(new Event("hashchange"));
  const purges = await confirmed(`Erased ${several(done.events, "event")}`,
    [h("p", null, "Nobody can read the data any more, but it stays in the nodes' files until the next purge."), leftovers(done)], "Purge now", "Later");
  if (purges) await startPurge();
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
