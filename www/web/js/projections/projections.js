// The projections that people write: how far each of them is, and what stopped it.

import { address } from "../address.js";
import { isIn, json } from "../api.js";
import { fill, h } from "../dom.js";
import { poll } from "../groups/groups.js";
import { table } from "../widgets/table.js";
import { excerpt } from "../widgets/viewer.js";

/**
 * @typedef {object} Projection as /projections/any has it
 * @property {string} name
 * @property {string} status
 * @property {string} stateReason
 * @property {string} mode
 * @property {string} position
 * @property {number} progress in percent; -1: it has not begun
 * @property {number} eventsProcessedAfterRestart
 * @property {string[]} [rights] its roles
 * @property {number} [unreadable] events skipped for lack of them
 */

/** @type {Record<string, string>} */
const KINDS = { Continuous: "continuous", OneTime: "one-time", Transient: "transient" };

/** @param {Projection} projection */
export const kind = ({ mode }) => KINDS[mode] ?? mode;

/** In a word: running, stopped, aborted, faulted or completed. @param {Projection} projection */
export const word = ({ status }) => (/^\w+/.exec(status)?.[0] ?? status).toLowerCase();

/**
 * -1: unknown, or it is halted.
 * @param {Projection} projection
 */
const percent = (projection) => (["running", "completed"].includes(word(projection)) ? projection.progress : -1);

/** @param {Projection} projection */
export function progress(projection) {
  if (percent(projection) >= 0) return `${projection.progress.toLocaleString(undefined, { maximumFractionDigits: 1 })}%`;
  return h("span", { class: "dim" }, word(projection) === "running" ? "starting" : "halted");
}

/** @param {Projection} projection */
export function tag(projection) {
  return h("span", { class: projection.stateReason !== "" ? "tag warn" : ["stopped", "aborted"].includes(word(projection)) ? "tag idle" : "tag" }, word(projection));
}

/** @type {import("../widgets/table.js").Column<Projection>[]} */
const COLUMNS = [
  { title: "Projection", by: (p) => p.name, cell: (p) => h("a", { href: address(["projection", p.name]) }, p.name) },
  { title: "Status", by: word, cell: (p) => [tag(p), p.stateReason === "" ? null : h("p", { class: "fault" }, excerpt(p.stateReason, 240))] },
  { title: "Progress", kind: "right number", by: percent, cell: progress },
  { title: "Events", kind: "right number", by: (p) => p.eventsProcessedAfterRestart, cell: (p) => p.eventsProcessedAfterRestart.toLocaleString() },
  { title: "Mode", kind: "right", by: kind, cell: kind },
];

function first() {
  return h("div", { class: "start" }, h("h2", null, "No projections yet"),
    h("p", null, "A projection reads events in order and computes something from them, such as a total, a state for each customer, or new events. You write it in JavaScript, and it processes each event exactly once."),
    isIn("$admins") ? h("a", { class: "button", href: "#/projections/new" }, "Start from an example") : h("p", { class: "dim" }, "Only administrators can create projections."));
}

/** @param {{ main: Element, signal: AbortSignal }} view */
export async function projectionsView({ main, signal }) {
  document.title = "Projections · Rill";
  const shown = table("Projections", COLUMNS, 0);
  const none = h("div");
  let before = "";

  async function refresh() {
    /** @type {Projection[]} */
    const all = (await json("/projections/any", { signal })).projections;
    const written = all.filter(({ name }) => !name.startsWith("$"));
    // What is the same need not take the focus away from a link.
    if (JSON.stringify(written) === before) return;
    before = JSON.stringify(written);
    shown.show(written);
    shown.element.hidden = written.length === 0;
    fill(none, written.length === 0 ? first() : null);
  }

  fill(main, h("div", { class: "title" }, h("h1", null, "Projections"), isIn("$admins") ? h("a", { class: "button primary", href: "#/projections/new" }, "New projection") : null),
    h("section", { class: "card" }, shown.element, none));
  await refresh();
  poll(signal, refresh);
}
