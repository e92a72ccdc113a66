// The live feed's status, and a button that holds new events back.

import { fill, h } from "../dom.js";
import { follow } from "./live.js";

/** @typedef {import("./live.js").Message} Message */

/** @type {Record<import("./live.js").State, [string, string]>} */
const STATES = {
  live: ["live", "New events appear as they are written"],
  polling: ["polling", "The live feed cannot stay open at the moment, so the page checks for new events every few seconds"],
  waiting: ["connecting…", "New events appear once the node responds"],
  ended: ["ended", "New events no longer appear on this page"],
};

/**
 * Follow a feed.  While it is held back, what comes is counted, and the newest
 * are kept.
 * @param {{ path: string, query: string, after: string, signal: AbortSignal, max: number, show: (events: Message[]) => void }} feed
 */
export function arrivals({ max, show, ...feed }) {
  const state = h("span", { role: "status" });
  const button = h("button", { type: "button", onclick: () => hold(!isHeld) });
  /** @type {Message[]} */
  let held = [];
  let count = 0, isHeld = false;

  function label() {
    fill(button, !isHeld ? "Pause" : count === 0 ? "Resume" : `Show ${count.toLocaleString()} new`);
    button.className = isHeld && count > 0 ? "primary" : "plain";
  }

  /** @param {boolean} wanted */
  function hold(wanted) {
    isHeld = wanted;
    if (!isHeld && count > 0) show(held);
    held = [];
    count = 0;
    label();
  }

  /** @param {import("./live.js").State} how @param {string} [why] */
  function showState(how, why) {
    const [text, title] = STATES[how];
    state.className = how === "live" ? "live" : "live off";
    state.title = title;
    fill(state, why ? `${text}: ${why}` : text);
    button.hidden = how === "ended";
  }

  showState("waiting");
  label();
  follow({ ...feed, showState, show(events) {
    if (!isHeld) {
      show(events);
      return;
    }
    held = held.concat(events).slice(-max);
    count += events.length;
    label();
  } });
  return h("span", { class: "arrivals" }, state, button);
}
