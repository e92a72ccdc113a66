// Events in a table.

import { shown, stored } from "./bytes.js";
import { eventLink, fill, h, streamLink } from "../dom.js";
import { isJson, members } from "../widgets/json.js";
import { when } from "../widgets/time.js";
import { viewer } from "../widgets/viewer.js";

/** An entry of a feed, from embed=body on. @typedef {Record<string, any>} Entry */

/** @param {Entry} entry */
export const numberOf = (entry) => entry.eventNumber ?? Number(entry.title.split("@")[0]);
/** @param {Entry} entry */
export const streamOf = (entry) => entry.streamId ?? entry.title.slice(entry.title.indexOf("@") + 1);
/** @param {Entry} entry */
const isTombstone = (entry) => numberOf(entry) > Number.MAX_SAFE_INTEGER;
/** What the server makes of many streams. @param {string} name */
export const isIndex = (name) => /^(\$(ce|et|bc|tag|category)-.|\$streams$)/.test(name);

/**
 * Where the stored link stands that led to an event; null: none did.  An index presents
 * all of its entries as links, and only says in $o which stream it has them from.
 * @param {Entry} entry @param {string} feed
 * @returns {{ streamId: string, eventNumber?: number } | null}
 */
function linkOf(entry, feed) {
  if (entry.link !== undefined) return entry.link;
  if (entry.summary !== "$>" || entry.eventType === undefined) return null;
  if (!isIndex(feed)) return { streamId: entry.positionStreamId, eventNumber: entry.positionEventNumber };
  const linkStream = isJson(entry.linkMetaData ?? "") ? JSON.parse(entry.linkMetaData)?.$o : undefined;
  return typeof linkStream === "string" && linkStream !== entry.streamId ? { streamId: linkStream } : null;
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

/** @param {Entry} entry @param {HTMLElement} summary */
function data(entry, summary) {
  if (entry.eventType === undefined) return h("span", { class: "dim" }, "The event is gone, or you may not read it.");
  if (entry.isRedacted) return h("span", { class: "tag idle" }, "erased");
  if (isTombstone(entry)) return h("span", { class: "dim" }, "The stream was permanently deleted.");
  if (entry.data === undefined) return opener("not JSON", async () => shown((await stored(streamOf(entry), numberOf(entry), entry)).data));
  const button = opener("", () => viewer(entry.data));
  button.setAttribute("aria-label", "Show the data");
  summary.addEventListener("click", (event) => {
    if (!(/** @type {Element} */ (event.target).closest("a")) && getSelection()?.isCollapsed) button.click();
  });
  return h("div", { class: "summarized" }, button, summary);
}

/** A link is shown at its own place, and names its target. @param {Entry} entry @param {string} feed */
function locations(entry, feed) {
  const link = linkOf(entry, feed), mark = h("span", { class: "tag idle" }, "link");
  if (entry.eventType === undefined) return { note: [mark, `to ${entry.title}`] };
  if (link === null) return { stream: streamOf(entry), number: isTombstone(entry) ? undefined : numberOf(entry) };
  return { stream: link.streamId, number: link.eventNumber, note: [mark, "to ", eventLink(streamOf(entry), numberOf(entry))] };
}

/**
 * @param {Entry} entry
 * @param {string} feed that it is shown in
 * @param {boolean} withStream whether that has events of many streams
 * @param {import("./summary.js").Summaries} summaries
 */
export function row(entry, feed, withStream, summaries) {
  const type = entry.eventType, { stream, number, note } = locations(entry, feed);
  const { summary, cells } = summaries.add(streamOf(entry), entry.data ?? "");
  return h("tr", null,
    h("td", { class: "number" }, stream === undefined || number === undefined ? "—" : eventLink(stream, number, String(number))),
    withStream ? h("td", { class: "name" }, stream === undefined ? "—" : streamLink(stream)) : null,
    h("td", { class: "type" }, type && h("a", { class: "quiet", href: summaries.addressWith({ type }), title: "Show only this type" }, type),
      note && [" ", h("small", { class: "dim" }, note)]),
    cells, h("td", { class: "data" }, data(entry, summary)),
    h("td", { class: "right" }, when(entry.updated)));
}

/** An event of a live feed as a page has it, its data as it was sent. @param {string} text @returns {Entry} */
export function entryOf(text) {
  const event = JSON.parse(text);
  return { ...event, updated: (event.link ?? event).updated, data: members(text).data };
}
