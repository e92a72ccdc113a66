// What a source makes of the newest events, computed by the node: nothing is written.

import { send } from "../api.js";
import { fill, h, several } from "../dom.js";
import { excerpt, viewer } from "../widgets/viewer.js";

/**
 * @typedef {{ partition: string, state: unknown, result?: unknown }} Computed
 * @typedef {{ stream: string, type: string, data: unknown }} Written
 * @typedef {{ events: number, handled: number, fault: string, partitions: number, states: Computed[],
 *   written: number, writes: Written[], logs: string[] }} Outcome
 */

/** Of a source. */
export const JAVASCRIPT = { "Content-Type": "application/javascript", Accept: "application/json" };

/** @param {number} all @param {unknown[]} shown */
const rest = (all, shown) => (all > shown.length ? h("p", { class: "dim" }, `${(all - shown.length).toLocaleString()} more not shown.`) : null);

/** @param {Computed} computed */
function values({ state, result }) {
  return [viewer(JSON.stringify(state)), result === undefined ? null : [h("h3", { class: "next" }, "Result"), viewer(JSON.stringify(result))]];
}

/** @param {Outcome} outcome */
function states({ states: shown, partitions }) {
  if (partitions === 0) return null;
  if (partitions === 1 && shown[0]?.partition === "") return [h("h3", { class: "next" }, "State"), values(shown[0])];
  return [h("h3", { class: "next" }, several(partitions, "partition")),
    shown.map((computed, i) => h("details", { open: i === 0 }, h("summary", null, computed.partition === "" ? "shared state" : computed.partition), values(computed))),
    rest(partitions, shown)];
}

/** @param {Outcome} outcome */
function writes({ writes: shown, written }) {
  if (written === 0) return null;
  return [h("h3", { class: "next" }, `Would write ${several(written, "event")}`),
    h("div", { class: "scroll", tabindex: "0", role: "region", "aria-label": "Events that would be written" }, h("table", null,
      h("thead", null, h("tr", null, ["Stream", "Type", "Data"].map((title) => h("th", { scope: "col" }, title)))),
      h("tbody", null, shown.map(({ stream, type, data }) => h("tr", null, h("td", { class: "name" }, stream), h("td", { class: "type" }, type),
        h("td", { class: "name" }, h("code", null, excerpt(typeof data === "string" ? data : JSON.stringify(data) ?? "")))))))),
    rest(written, shown)];
}

/** @param {Outcome} outcome */
function summary({ events, handled }) {
  if (events === 0) return "No events match this source yet.";
  return `Processed ${handled === events ? "" : `${handled.toLocaleString()} of `}the newest ${events === 1 ? "event" : several(events, "event")}. Nothing was written.`;
}

/** @param {Outcome} outcome */
function report(outcome) {
  return [states(outcome), writes(outcome),
    outcome.logs.length === 0 ? null : [h("h3", { class: "next" }, "Log"), viewer(outcome.logs.join("\n"), { isRaw: true })]];
}

/**
 * A button, and a container for its outcome.
 * @param {import("./editor.js").Editor} editor @param {() => boolean} emits whether it may write events
 * @param {AbortSignal} signal
 */
export function dryRun(editor, emits, signal) {
  const statusText = h("p", { class: "dim", role: "status" }), body = h("div");
  const element = h("section", { class: "card", hidden: true }, h("h2", null, "Dry run"), statusText, body);
  const button = h("button", { type: "button", onclick: run }, "Dry run");

  async function run() {
    if (button.getAttribute("aria-disabled") === "true") return;
    button.setAttribute("aria-disabled", "true");
    editor.clearError();
    element.hidden = false;
    fill(statusText, "Running on the newest 1,000 events…");
    fill(body);
    try {
      const response = await send(`/projections/dry-run?emit=${emits() ? "yes" : "no"}`, { method: "POST", headers: JAVASCRIPT, body: editor.source, signal });
      /** @type {Outcome} */
      const outcome = await response.json();
      fill(statusText, summary(outcome));
      fill(body, report(outcome));
      if (outcome.fault !== "") editor.showError(outcome.fault);
    } catch (error) {
      element.hidden = true;
      editor.showError(/** @type {Error} */ (error).message);
    } finally {
      button.removeAttribute("aria-disabled");
    }
  }

  return { button, element };
}
