// The recent log of this node, newest line first.

import { json } from "../api.js";
import { field, fill, h } from "../dom.js";
import { localTime } from "../widgets/time.js";

/** @typedef {{ "@t": string, "@l": string, "@mt": string, "@tr"?: string, RequestId?: string, Program: string, SourceContext: string }} Line */

const LEVELS = ["Debug", "Information", "Warning", "Error"];

/** @param {Line} line */
function entry(line) {
  const ids = [line.RequestId && `id=${line.RequestId}`, line["@tr"] && `trace_id=${line["@tr"]}`].filter(Boolean);
  return h("li", null,
    h("div", { class: "dim" }, h("time", { datetime: line["@t"] }, localTime(new Date(line["@t"])).replace("T", " ")), " · ",
      h("span", { class: LEVELS.indexOf(line["@l"]) > 1 ? "fault" : "" }, line["@l"]), " · ",
      [...new Set([line.Program, line.SourceContext]), ...ids].join(" · ")),
    h("code", null, line["@mt"]));
}

/** @param {{ main: HTMLElement, signal: AbortSignal }} view */
export async function logView({ main, signal }) {
  document.title = "Log · Rill";
  /** @type {{ isKept: boolean, lines: Line[] }} */
  let log = await json("/admin/log", { signal });
  const list = h("ol", { class: "log", "aria-label": "Recent log" });
  const status = h("p", { role: "status", class: "dim" });
  const filter = h("input", { type: "search", oninput: draw });
  const level = h("select", { onchange: draw }, LEVELS.map((name) => h("option", null, name)));

  function draw() {
    const shown = log.lines.filter((line) => LEVELS.indexOf(line["@l"]) >= level.selectedIndex &&
      Object.values(line).join(" ").toLowerCase().includes(filter.value.trim().toLowerCase()));
    fill(list, shown.reverse().map(entry));
    fill(status, log.isKept ? `${shown.length} of the last ${log.lines.length} lines, newest first.`
      : "This node keeps no recent log: log_event_data is on, or the disk was full when it started.");
  }

  async function refresh() {
    try {
      log = await json("/admin/log", { signal });
      draw();
    } catch (error) {
      fill(status, h("span", { class: "fault" }, /** @type {Error} */ (error).message));
    }
  }

  draw();
  fill(main, h("div", { class: "title" }, h("h1", null, "Log"), h("a", { href: "#/node" }, "Node")),
    h("section", { class: "card diagnostics" },
      h("div", { class: "filters" }, field("Filter", filter), field("Lowest level", level), h("button", { type: "button", onclick: refresh }, "Refresh")),
      status, list));
}
