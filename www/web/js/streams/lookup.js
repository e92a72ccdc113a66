// All that a text stands for.  If the quick ways find nothing, the names of all streams are scanned for it.

import { json, pathOf } from "../api.js";
import { eventLink, fill, h, streamLink } from "../dom.js";
import { scan } from "./scan.js";
import { UUID, meanings } from "./search.js";

const MAX_STREAMS = 100;

/** @typedef {{ streamId: string, eventNumber: number, eventType: string }} Found */

/** @param {{ main: Element, signal: AbortSignal, args: string[] }} view */
export async function lookupView({ main, signal, args: [id] }) {
  document.title = `${id} · Rill`;
  const path = `/events/${encodeURIComponent(id)}`;
  let [page, found] = await Promise.all([UUID.test(id) ? json(path, { signal }) : { events: [] }, meanings(id, signal)]);
  const item = (/** @type {HTMLElement} */ link, /** @type {string} */ note) => h("li", null, link, " ", h("span", { class: "dim" }, note));
  const list = h("ul", { class: "found" }, found.map(({ href, name, about }) =>
    (about === "" ? item(h("a", { href }, name), "stream") : item(h("a", { href }, `Events with this ${about}`), name))));
  const none = h("p", { class: "empty", hidden: true }, "No event that you can read has this ID, correlation ID or tag, and no stream has it in its name.");
  let names = "", scannedNames = 0;
  const isDone = () => page.from === undefined && names === "";

  function showOutcome() {
    const links = list.querySelectorAll("a");
    none.hidden = !isDone() || links.length > 0;
    if (isDone() && links.length === 1 && !signal.aborted) location.replace(links[0].hash);
  }

  function addEvents() {
    for (const { streamId, eventNumber, eventType } of /** @type {Found[]} */ (page.events)) list.append(item(eventLink(streamId, eventNumber), eventType));
    if (isDone() && list.children.length === 0) names = `/streams?${new URLSearchParams({ contains: id })}&count=${MAX_STREAMS}`;
  }

  /** @param {AbortSignal} stop */
  async function scanNames(stop) {
    const { streams, links } = await json(names, { signal: stop });
    const next = links.find((/** @type {{ relation: string }} */ { relation }) => relation === "next");
    for (const { streamId } of streams) list.append(item(streamLink(streamId), "stream"));
    names = next && list.children.length < MAX_STREAMS ? pathOf(next.uri) : "";
    scannedNames++;
  }

  /** @param {AbortSignal} stop */
  async function step(stop) {
    if (names === "") {
      page = await json(`${path}?from=${page.from}`, { signal: stop });
      addEvents();
    } else await scanNames(stop);
    showOutcome();
  }

  function progress() {
    if (names !== "") return `Searching the names of streams, part ${scannedNames + 1}`;
    if (!isDone()) return `Searched ${Math.floor(100 * (page.searched / page.streams || 0))}% of the store`;
    return `Found ${list.children.length}`;
  }

  addEvents();
  showOutcome();
  fill(main, h("div", { class: "title" }, h("h1", null, h("span", { class: "dim" }, "Search "), id)),
    h("section", { class: "card" }, scan({ step, isDone, progress }, signal), list, none));
}
