// Events in a table.

import { address } from "./address.js";
import { eventLink, fill, h, streamLink, when } from "./dom.js";
import { members } from "./json.js";
import { glance, viewer } from "./viewer.js";

/** An entry of a feed, from embed=body on. @typedef {Record<string, any>} Entry */

/** @param {Entry} entry */
export const numberOf = (entry) => entry.eventNumber ?? Number(entry.title.split("@")[0]);
/** @param {Entry} entry */
export const streamOf = (entry) => entry.streamId ?? entry.title.slice(entry.title.indexOf("@") + 1);

/** Where a link of the stream itself led elsewhere, or nowhere. @param {Entry} entry */
function linkNote(entry) {
  if (entry.eventType === undefined) return h("small", { class: "dim" }, " link to a missing event");
  if (entry.positionStreamId === undefined || (entry.positionStreamId === streamOf(entry) && entry.positionEventNumber === numberOf(entry))) return null;
  return h("small", { class: "dim" }, ` link ${entry.positionEventNumber} to `, streamLink(streamOf(entry)));
}

/**
 * A button in a table's row that opens another row below it, in the table's full width.
 * @param {Node | string} label @param {() => any} contents or a promise of them
 */
export function opener(label, contents) {
  const button = h("button", { type: "button", class: "opener", "aria-expanded": "false", onclick: toggle }, label);
  /** @type {HTMLElement | null} */
  let opened = null;

  async function toggle() {
    const own = /** @type {HTMLTableRowElement} */ (button.closest("tr")), cell = h("td", { colspan: own.cells.length });
    opened?.remove();
    opened = opened === null ? h("tr", { class: "opened" }, cell) : null;
    button.setAttribute("aria-expanded", String(opened !== null));
    if (opened === null) return;
    own.after(opened);
    try {
      fill(cell, await contents());
    } catch (error) {
      fill(cell, h("p", { class: "fault" }, /** @type {Error} */ (error).message));
    }
  }

  return button;
}

/** @param {Entry} entry */
function data(entry) {
  if (entry.isRedacted) return h("span", { class: "tag idle" }, "erased");
  if (entry.data === undefined) return h("span", { class: "dim" }, "not JSON");
  return opener(h("code", null, glance(entry.data)), () => viewer(entry.data));
}

/**
 * @param {Entry} entry
 * @param {string} feed that it is shown in
 * @param {boolean} withStream whether that has events of many streams
 */
export function row(entry, feed, withStream) {
  const type = entry.eventType ?? entry.summary;
  return h("tr", null,
    h("td", { class: "number" }, eventLink(streamOf(entry), numberOf(entry), String(numberOf(entry)))),
    withStream ? h("td", { class: "name" }, streamLink(streamOf(entry))) : null,
    h("td", { class: "type" }, h("a", { class: "quiet", href: address(["streams", feed], { type }), title: "Show only this type" }, type), withStream ? null : linkNote(entry)),
    h("td", { class: "data" }, data(entry)),
    h("td", { class: "right" }, when(entry.updated)));
}

/** An event of a live feed as a page has it, its data as it was sent. @param {string} text @param {string} feed @returns {Entry} */
export function entryOf(text, feed) {
  const { number, ...event } = JSON.parse(text);
  const place = feed === "$all" ? {} : { positionStreamId: feed, positionEventNumber: number };
  return { ...event, ...place, data: members(text).data };
}
