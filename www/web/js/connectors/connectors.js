// The list of connectors, and the page of one.

import { address } from "../address.js";
import { command, json } from "../api.js";
import { confirmed, fill, h, notify, onChange, several } from "../dom.js";
import { poll } from "../groups/groups.js";
import { parkedCard } from "../groups/parked.js";
import { table } from "../widgets/table.js";
import { when } from "../widgets/time.js";
import { excerpt } from "../widgets/viewer.js";
import { connectorPath, kindOf, settingsCard } from "./settings.js";

/**
 * @typedef {{ connectorId: string, name: string, instanceTypeName: string, state: string, owner: string, needsRestart: boolean,
 *   position?: string, delivered?: number, lag?: number, lagSeconds?: number, parked?: number, lastError?: string,
 *   lastErrorTime: string, errorDetails?: { code: string, message: string }, settings: Record<string, string> }} Connector
 */

/** @param {Connector} connector */
const word = ({ state, errorDetails }) => (errorDetails?.code ?? state.replace("CONNECTOR_STATE_", "")).toLowerCase();

/** @param {Connector} c */
const tag = (c) => h("span", { class: c.errorDetails ? "tag warn" : word(c) === "stopped" ? "tag idle" : "tag" }, word(c));

/** @param {string} title @param {"delivered" | "lag" | "parked"} member @returns {import("../widgets/table.js").Column<Connector>} */
const count = (title, member) => ({ title, kind: "right number", by: (c) => c[member] ?? 0, cell: (c) => c[member]?.toLocaleString() ?? "" });

/** @type {import("../widgets/table.js").Column<Connector>[]} */
const COLUMNS = [
  { title: "Connector", by: (c) => c.name, cell: (c) => h("a", { href: address(["connector", c.connectorId]) }, c.name) },
  { title: "Destination", by: (c) => kindOf(c.instanceTypeName).title, cell: (c) => kindOf(c.instanceTypeName).title },
  { title: "Status", by: word, cell: (c) => [tag(c), c.errorDetails && h("p", { class: "fault" }, excerpt(c.errorDetails.message, 240))] },
  count("Delivered", "delivered"), count("Lag", "lag"), count("Parked", "parked"),
];

/** @param {{ main: Element, signal: AbortSignal }} view */
export async function connectorsView({ main, signal }) {
  document.title = "Connectors · Rill";
  const shown = table("Connectors", COLUMNS, 0);
  const none = h("div", { class: "start" }, h("h2", null, "No connectors yet"),
    h("p", null, "A connector delivers events to a webhook, a PostgreSQL database or a Kafka topic, so you do not have to write a consumer."));
  const card = h("section", { class: "card" });
  const draw = onChange((/** @type {Connector[]} */ items) => {
    const content = items.length > 0 ? shown.element : none;
    shown.show(items);
    if (card.firstChild !== content) fill(card, content);
  });
  const refresh = async () => draw((await json("/connectors?paging.pageSize=1000", { signal })).items);

  fill(main, h("div", { class: "title" }, h("h1", null, "Connectors"), h("a", { class: "button primary", href: "#/connectors/new" }, "New connector")), card);
  await refresh();
  poll(signal, refresh);
}

/** @param {Connector} c */
function facts(c) {
  const rows = [["Destination", kindOf(c.instanceTypeName).title], ["Reads as", c.owner || "the node"],
    ["Position", c.position ?? "not started yet"], ["Delivered", several(c.delivered ?? 0, "event")],
    ["Lag", c.lag ? `${several(c.lag, "event")}; the oldest is ${several(c.lagSeconds ?? 0, "second")} old` : "none"],
    ["Last error", c.lastError ? [when(c.lastErrorTime), `: ${c.lastError}`] : "none"]];
  return [c.errorDetails && h("p", { class: "fault" }, c.errorDetails.message),
    c.needsRestart && h("p", null, "The new settings take effect when you stop the connector and start it again."),
    h("dl", { class: "facts" }, rows.map(([name, value]) => [h("dt", null, name), h("dd", null, value)]))];
}

/** @param {string} id @param {() => Promise<unknown>} changed */
function controls(id, changed) {
  const post = (/** @type {string} */ action) => command("POST", connectorPath(id, action));
  /** @param {string} label @param {() => Promise<unknown>} act @param {string} [style] */
  const button = (label, act, style) => h("button", { type: "button", class: style, onclick: () => act().catch((error) => notify(error.message, "fault")) }, label);
  const toggle = button("Start", () => post(toggle.textContent === "Start" ? "start" : "stop").then(changed), "primary");

  async function test() {
    const { ok, message } = await (await post("test")).json();
    notify(message, ok ? "done" : "fault");
  }
  async function reset() {
    if (!(await confirmed(`Reset ${id}?`, "It will deliver all events again, from the first one. Its tables in PostgreSQL are rebuilt.", "Reset"))) return;
    await post("stop");
    await post("reset").then(changed);
  }
  async function remove() {
    if (!(await confirmed(`Delete ${id}?`, "Its position and its parked messages are deleted too. What it has delivered stays at the destination.", "Delete"))) return;
    await post("stop");
    await command("DELETE", connectorPath(id));
    location.hash = "#/connectors";
  }
  return { toggle, element: h("div", { class: "actions" }, toggle, button("Send a test", test), button("Reset…", reset), button("Delete…", remove, "danger")) };
}

/** @param {{ main: Element, signal: AbortSignal, args: string[] }} view */
export async function connectorView({ main, signal, args: [id] }) {
  document.title = `${id} · Rill`;
  const state = h("span"), status = h("div"), buttons = controls(id, refresh);
  const parked = parkedCard("$all", `$connector-${id}`, { signal, changed: refresh });
  const draw = onChange((/** @type {Connector} */ c) => {
    fill(state, tag(c));
    fill(status, facts(c));
    fill(buttons.toggle, /_(RUNNING|ACTIVATING)$/.test(c.state) ? "Stop" : "Start");
  });

  /** @returns {Promise<Connector>} */
  async function refresh() {
    const connector = await json(connectorPath(id), { signal });
    draw(connector);
    await parked.refresh(connector.parked ?? 0);
    return connector;
  }

  const first = await refresh();
  fill(main, h("div", { class: "title" }, h("h1", null, h("span", { class: "dim" }, "Connector "), first.name, " ", state), buttons.element),
    h("section", { class: "card" }, h("h2", null, "Status"), status), parked.element, settingsCard(first, refresh));
  poll(signal, async () => void await refresh());
}
