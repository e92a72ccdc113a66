// The settings in force on this node, and where each came from.

import { json } from "../api.js";
import { field, fill, h, withCode } from "../dom.js";
import { table } from "../widgets/table.js";

/** @typedef {{ name: string, value: string, description: string, configurationSource: string }} Option */

/** @type {import("../widgets/table.js").Column<Option>[]} */
const COLUMNS = [
  { title: "Setting", by: (o) => o.name, cell: (o) => [h("code", null, o.name), h("div", { class: "dim" }, withCode(o.description))] },
  { title: "Value", by: (o) => o.value, cell: (o) => o.value || "—" },
  { title: "From", by: (o) => o.configurationSource, cell: (o) => o.configurationSource },
];

/** @param {{ main: HTMLElement, signal: AbortSignal }} view */
export async function settingsView({ main, signal }) {
  document.title = "Settings · Rill";
  /** @type {Option[]} */
  const options = await json("/info/options", { signal });
  const list = table("Settings in force", COLUMNS, 0);
  const filter = h("input", { type: "search", oninput: draw });
  const scope = h("select", { onchange: draw }, h("option", null, "All settings"), h("option", null, "Without defaults"));

  function draw() {
    list.show(options.filter((o) => (scope.selectedIndex === 0 || o.configurationSource !== "default") &&
      `${o.name} ${o.description} ${o.configurationSource}`.toLowerCase().includes(filter.value.trim().toLowerCase())));
  }

  draw();
  fill(main, h("div", { class: "title" }, h("h1", null, "Settings"), h("a", { href: "#/node" }, "Node")),
    h("section", { class: "card diagnostics" }, h("div", { class: "filters" }, field("Filter", filter), field("Show", scope)), list.element));
}
