// The list of connectors, and the page of one.

import { address } from "../address.js";
import { command, json } from "../api.js";
import { lastChange } from "../audit/last_change.js";
import { confirmed, fill, h, notify, onChange, several } from "../dom.js";
import { poll } from "../groups/groups.js";
import { parkedCard } from "../groups/parked.js";
import { table } from "../widgets/table.js";
import { when } from "../widgets/time.js";
import { excerpt } from "../widgets/viewer.js";
import { button, rebuildCard, skippedCard, testCard, waitingAt } from "./cards.js";
import { connectorPath, kindOf, settingsCard } from "./settings.js";

/**
 * @typedef {{ connectorId: string, name: string, instanceTypeName: string, state: string, rights?: string[], needsRestart: boolean,
 *   unreadable?: number, settingsWarnings?: string[],
 *   position?: string, delivered?: number, lag?: number, lagSeconds?: number, parked?: number, lastError?: string,
 *   lastErrorTime: string, errorDetails?: { code: string, message: string }, settings: Record<string, string>, warning?: string,
 *   failedAt?: import("./cards.js").Named, skipped?: import("./cards.js").Skipped[], rebuild?: import("./cards.js").Rebuild }} Connector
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
  { title: "Status", by: word, cell: (c) => [tag(c), c.errorDetails && h("p", { class: "fault" }, excerpt(c.errorDetails.message, 240)),
    c.warning && h("p", null, excerpt(c.warning, 240)), c.rebuild && h("p", { class: c.rebuild.error && "fault" }, `Rebuild: ${c.rebuild.state}`)] },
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

/** @param {Connector} c @param {() => Promise<unknown>} changed */
function facts(c, changed) {
  const rows = [["Destination", kindOf(c.instanceTypeName).title], ["Rights", c.rights?.join(", ") || "none"],
    ["Skipped for lack of a right", several(c.unreadable ?? 0, "event")],
    ["Position", c.position ?? "not started yet"], ["Delivered", several(c.delivered ?? 0, "event")],
    ["Lag", c.lag ? `${several(c.lag, "event")}; the oldest is ${several(c.lagSeconds ?? 0, "second")} old` : "none"],
    ["Last error", c.lastError ? [when(c.lastErrorTime), `: ${c.lastError}`] : "none"]];
  return [c.errorDetails && h("p", { class: "fault" }, c.errorDetails.message), waitingAt(c.connectorId, c.failedAt, changed),
    c.warning && h("p", { class: "fault" }, `Warning: ${c.warning}`),
    c.needsRestart && h("p", null, "The new settings take effect when you stop the connector and start it again."),
    c.settingsWarnings?.map((sentence) => h("p", null, sentence)),
    h("dl", { class: "facts" }, rows.map(([name, value]) => [h("dt", null, name), h("dd", null, value)]))];
}

/** @param {string} id @param {() => Promise<unknown>} changed @param {Element} tested gets the details of a test @param {boolean} isSql */
function controls(id, changed, tested, isSql) {
  const post = (/** @type {string} */ action) => command("POST", connectorPath(id, action));
  const toggle = button("Start", () => post(toggle.textContent === "Start" ? "start" : "stop").then(changed), "primary");

  async function test() {
    const result = await (await post("test")).json();
    fill(tested, testCard(result));
    notify(result.message, result.ok ? "done" : "fault");
  }
  async function reset() {
    const force = h("input", { type: "checkbox" });
    const text = [h("p", null, "It will deliver all events again, from the first one.", isSql && " Its tables in PostgreSQL are emptied first; a rebuild keeps them in use."),
      isSql && h("label", null, force, " Take over tables that another store has filled")];
    if (!(await confirmed(`Reset ${id}?`, text, "Reset"))) return;
    if (!force.checked) await post("stop");
    await post(force.checked ? "reset?force=true" : "reset").then(changed);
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
  /** @type {Connector} */
  const first = await json(connectorPath(id), { signal });
  const isSql = kindOf(first.instanceTypeName).type === "sql-sink";
  const state = h("span"), status = h("div"), tested = h("div"), rebuild = h("div"), skipped = h("div"), buttons = controls(id, refresh, tested, isSql);
  const parked = parkedCard("$all", `$connector-${id}`, { signal, changed: refresh });
  const drawSkipped = onChange((/** @type {import("./cards.js").Skipped[]} */ events) => fill(skipped, skippedCard(id, events, refresh)));
  const draw = onChange((/** @type {Connector} */ c) => {
    fill(state, tag(c));
    fill(status, facts(c, refresh));
    fill(rebuild, isSql && rebuildCard(id, c.rebuild, refresh));
    drawSkipped(c.skipped ?? []);
    fill(buttons.toggle, /_(RUNNING|ACTIVATING)$/.test(c.state) ? "Stop" : "Start");
  });

  /** @param {Connector} connector */
  async function show(connector) {
    draw(connector);
    await parked.refresh(connector.parked ?? 0);
  }
  async function refresh() {
    await show(await json(connectorPath(id), { signal }));
  }

  await show(first);
  fill(main, h("div", { class: "title" }, h("h1", null, h("span", { class: "dim" }, "Connector "), first.name, " ", state), buttons.element),
    h("section", { class: "card" }, h("h2", null, "Status"), status), tested, rebuild, skipped, parked.element, settingsCard(first, refresh),
    lastChange("Connectors", { connector: id }, signal));
  poll(signal, refresh);
}
