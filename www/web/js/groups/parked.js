// A group's parked messages, a page at a time: read, replay or discard one of them, several, or all.

import { command, feed, streamPath } from "../api.js";
import { shown, stored } from "../streams/bytes.js";
import { confirmed, eventLink, fill, h, notify, several } from "../dom.js";
import { groupPath, reason } from "./groups.js";
import { pager } from "./pager.js";
import { selection } from "./selection.js";
import { opener } from "../streams/rows.js";
import { when } from "../widgets/time.js";
import { excerpt } from "../widgets/viewer.js";

const MAX_REASON = 300; // characters

/**
 * @typedef {object} Parked as .../parked has it
 * @property {number} number
 * @property {string} added
 * @property {string} reason
 * @property {string} streamId
 * @property {number} eventNumber
 * @property {string} [eventType] absent if the event is gone
 *
 * @typedef {(method: string, rest: (string | number)[], done: string) => Promise<void>} Act
 * @typedef {(message: Parked, name: string) => HTMLElement} Box
 */

/** @param {Parked} message */
async function contents({ streamId, eventNumber }) {
  const { entries: [event] } = await feed(streamPath(streamId, eventNumber, "forward", 1));
  if (event === undefined) throw new Error("The event is gone.");
  const { data, metadata } = await stored(streamId, eventNumber, event);
  return [h("h3", null, "Data"), shown(data), metadata.length > 0 ? [h("h3", { class: "next" }, "Metadata"), shown(metadata)] : null];
}

/** @param {Parked} message @param {Act} act @param {Box} box */
function row(message, act, box) {
  const { number, streamId, eventNumber, eventType } = message, name = `${eventNumber}@${streamId}`;

  async function discard() {
    if (await confirmed(`Discard ${name}?`, "The group will not deliver this message again. The event stays in its stream.", "Discard the message"))
      await act("DELETE", ["parked", number], `Discarded ${name}.`);
  }

  return h("tr", null,
    h("td", { class: "type" }, h("div", { class: "selectable" }, box(message, name),
      eventType === undefined ? h("span", { class: "dim" }, "deleted event") : opener(eventType, () => contents(message)))),
    h("td", { class: "name" }, eventType === undefined ? name : eventLink(streamId, eventNumber)),
    h("td", { class: "why" }, excerpt(message.reason, MAX_REASON)), h("td", { class: "right" }, when(message.added)),
    h("td", { class: "right acts" },
      h("button", { type: "button", "aria-label": `Replay ${name}`, onclick: () => act("POST", ["parked", number, "replay"], `Replayed ${name}.`) }, "Replay"), " ",
      h("button", { type: "button", class: "danger", "aria-label": `Discard ${name}`, onclick: discard }, "Discard…")));
}

/** Rows that are shown already stay as they are: open, or with the focus. @param {Act} act @param {Box} box */
function list(act, box) {
  const table = h("table", { class: "parked" }, h("thead", null, h("tr", null, ["Type", "Event", "Reason"].map((title) => h("th", { scope: "col" }, title)),
    h("th", { scope: "col", class: "right" }, "Parked"), h("th", { scope: "col" }, h("span", { class: "hidden" }, "Actions")))));
  /** @type {Map<string, HTMLElement>} */
  let bodies = new Map();

  return {
    element: h("div", { class: "scroll" }, table),
    /** @param {Parked[]} messages */
    show(messages) {
      const before = bodies;
      bodies = new Map(messages.map((message) => {
        const key = JSON.stringify(message);
        return [key, before.get(key) ?? h("tbody", null, row(message, act, box))];
      }));
      for (const [key, body] of before) if (!bodies.has(key)) body.remove();
      [...bodies.values()].forEach((body, i) => table.tBodies[i] === body || table.insertBefore(body, table.tBodies[i] ?? null));
    },
  };
}

/**
 * @param {string} stream @param {string} group
 * @param {{ signal: AbortSignal, changed: () => Promise<unknown> }} page changed() reads the group again, and calls refresh()
 */
export function parkedCard(stream, group, { signal, changed }) {
  const selected = selection((/** @type {Parked} */ message) => String(message.number), [
    { title: "Replay selected", act: (some) => actOnEach(some, "POST", ["replay"], "Replayed") }, { title: "Discard selected…", kind: "danger", act: discardSome }]);
  const messages = list(act, selected.box), count = h("span", { class: "dim" });
  const heading = h("h2", { tabindex: "-1" }, "Parked messages ", count);
  const pages = pager(groupPath(stream, group, "parked"), "parked", { signal, heading, show(page) {
    messages.show(page);
    selected.show(page);
  } });
  let total = 0;
  const element = h("section", { class: "card", hidden: true }, h("div", { class: "title small" }, heading,
    h("button", { type: "button", onclick: () => act("POST", ["replayParked"], "Replayed all parked messages.") }, "Replay all"),
    h("button", { type: "button", class: "danger", onclick: discardAll }, "Discard all…")), selected.element, messages.element, pages.element);

  /** @type {Act} */
  async function act(method, rest, done) {
    await command(method, groupPath(stream, group, ...rest)).then(() => notify(done), (error) => notify(reason(error), "fault"));
    await showOutcome();
  }

  /** One after the other, so that they keep their order. @param {Parked[]} some @param {string} method @param {string[]} rest @param {string} done */
  async function actOnEach(some, method, rest, done) {
    /** @type {string[]} */
    const faults = [];
    for (const { number } of some) await command(method, groupPath(stream, group, "parked", number, ...rest)).catch((error) => faults.push(reason(error)));
    if (faults.length === 0) notify(`${done} ${several(some.length, "message")}.`);
    else notify(`${done} ${some.length - faults.length} of ${several(some.length, "message")}. ${faults[0]}`, "fault");
    await showOutcome();
  }

  /** @param {Parked[]} some */
  async function discardSome(some) {
    if (await confirmed(`Discard ${several(some.length, "message")}?`, "The group will not deliver them again. The events stay in their streams.", "Discard them"))
      await actOnEach(some, "DELETE", [], "Discarded");
  }

  async function showOutcome() {
    // What cannot be read now is asked for again soon.
    await changed().catch(() => {});
    if (document.activeElement === document.body) heading.focus({ preventScroll: true });
  }

  async function discardAll() {
    if (await confirmed("Discard all parked messages?", `The group has ${several(total, "parked message")}. It will not deliver them again. The events stay in their streams.`, "Discard all"))
      await act("DELETE", ["parked"], "Discarded all parked messages.");
  }

  return {
    element,
    /** @param {number} parked how many there are */
    async refresh(parked) {
      if (parked > 0) await pages.read();
      total = parked;
      fill(count, parked.toLocaleString());
      element.hidden = parked === 0;
    },
  };
}
