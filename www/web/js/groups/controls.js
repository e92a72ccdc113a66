// Pausing and resuming a group, and moving it to another event.

import { command } from "../api.js";
import { confirmed, field, fill, h, notify } from "../dom.js";
import { groupPath, reason } from "./groups.js";

/**
 * @typedef {() => Promise<unknown>} Changed reads the group again; if that fails, the page soon retries
 *
 * @typedef {object} Target where a group can be moved to
 * @property {string} title
 * @property {(text: string) => Record<string, string>} query for .../seek
 * @property {(text: string) => string} format
 * @property {{ label: string, hint: string, attributes: object }} [input]
 */

/** @type {Record<string, Target>} */
const TARGETS = {
  number: { title: "An event number", query: (number) => ({ number }), format: (text) => `event ${text}`,
    input: { label: "Event number", hint: "This event is delivered next.", attributes: { inputmode: "numeric" } } },
  position: { title: "A position in $all", query: (position) => ({ position }), format: (text) => `position ${text}`,
    input: { label: "Position", hint: "A number, or C:n/P:n as gRPC clients print it.", attributes: { spellcheck: "false" } } },
  time: { title: "A time", query: (text) => ({ time: new Date(text).toISOString() }), format: (text) => new Date(text).toLocaleString(),
    input: { label: "Time", hint: "In your time zone. Events written since then are delivered.", attributes: { type: "datetime-local", step: "1", max: "9999-12-30T00:00" } } },
  start: { title: "The start", query: () => ({ to: "start" }), format: () => "the start" },
  end: { title: "The end", query: () => ({ to: "end" }), format: () => "the end" },
};

const WARNING = "Events before that point are skipped. All from there on are delivered, even if they were acknowledged before. " +
  "Messages in flight or awaiting retry are forgotten; parked messages stay.";

/** @param {string} stream @param {string} group @param {Changed} changed */
export function pauseButton(stream, group, changed) {
  const element = h("button", { type: "button", onclick: toggle });
  let isPaused = false;

  async function toggle() {
    const [action, done] = isPaused ? ["resume", `Resumed ${group}.`] : ["pause", `Paused ${group}. Messages in flight can still be acknowledged.`];
    await command("POST", groupPath(stream, group, action)).then(() => notify(done), (error) => notify(reason(error), "fault"));
    await changed().catch(() => {});
  }

  return {
    element,
    /** @param {boolean} paused */
    show(paused) {
      isPaused = paused;
      fill(element, paused ? "Resume" : "Pause");
      element.classList.toggle("primary", paused);
    },
  };
}

/** @param {string} stream @param {string} group @param {Changed} changed */
export function seekCard(stream, group, changed) {
  const offered = Object.entries(TARGETS).filter(([key]) => key !== "number" || stream !== "$all");
  const kind = h("select", { onchange: choose }, offered.map(([value, { title }]) => h("option", { value }, title)));
  const slot = h("div"), fault = h("p", { class: "fault", role: "alert" });
  choose();
  return h("form", { class: "card", onsubmit: seek }, h("h2", null, "Rewind or skip"), h("div", { class: "columns thirds" }, field("Move to", kind), slot),
    h("button", null, "Move…"), fault);

  function choose() {
    const { input } = TARGETS[kind.value];
    fill(slot, input && field(input.label, h("input", { required: true, ...input.attributes }), input.hint));
    fill(fault);
  }

  /** @param {Event} event */
  async function seek(event) {
    event.preventDefault();
    fill(fault);
    const { query, format } = TARGETS[kind.value], text = slot.querySelector("input")?.value.trim() ?? "";
    if (!(await confirmed(`Move ${group} to ${format(text)}?`, WARNING, "Move the group"))) return;
    await command("POST", `${groupPath(stream, group, "seek")}?${new URLSearchParams(query(text))}`)
      .then(() => notify(`Moved ${group} to ${format(text)}.`), (error) => fill(fault, reason(error)));
    await changed().catch(() => {});
  }
}
