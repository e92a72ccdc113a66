// What a UUID stands for: the ID of an event, a correlation ID, or both.

import { json } from "../api.js";
import { eventLink, fill, h, streamLink } from "../dom.js";
import { scan } from "./scan.js";
import { indexesNamed } from "./search.js";

/** @typedef {{ streamId: string, eventNumber: number, eventType: string }} Found */

/** @param {{ main: Element, signal: AbortSignal, args: string[] }} view */
export async function lookupView({ main, signal, args: [id] }) {
  document.title = `${id} · Rill`;
  const path = `/events/${encodeURIComponent(id)}`;
  let [page, indexes] = await Promise.all([json(path, { signal }), indexesNamed(id, signal)]);
  const list = h("ul", { class: "found" }, indexes.map(({ index, about }) => h("li", null, streamLink(index, `Events with this ${about}`))));
  const none = h("p", { class: "empty", hidden: true }, "No event that you can read has this ID or correlation ID.");
  const isDone = () => page.from === undefined;

  function showFound() {
    for (const { streamId, eventNumber, eventType } of /** @type {Found[]} */ (page.events))
      list.append(h("li", null, eventLink(streamId, eventNumber), " ", h("span", { class: "dim" }, eventType)));
    const links = list.querySelectorAll("a");
    none.hidden = !isDone() || links.length > 0;
    if (isDone() && links.length === 1 && !signal.aborted) location.replace(links[0].hash);
  }

  /** @param {AbortSignal} stop */
  async function step(stop) {
    page = await json(`${path}?from=${page.from}`, { signal: stop });
    showFound();
  }

  showFound();
  const progress = () => `Searched ${Math.floor(100 * (page.searched / page.streams || 0))}% of the store`;
  fill(main, h("div", { class: "title" }, h("h1", null, h("span", { class: "dim" }, "ID "), id)),
    h("section", { class: "card" }, scan({ step, isDone, progress }, signal), list, none));
}
