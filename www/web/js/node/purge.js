// The purge, after which erased and scavenged data is in no file of any node.

import { command, json } from "../api.js";
import { confirmed, fill, h, notify } from "../dom.js";
import { when } from "../widgets/time.js";

/** @typedef {{ requested: string | null, isComplete: boolean, nodes: { url: string, state: string }[] }} Purge */

const STYLES = new Map([["complete", "good"], ["waiting", "idle"], ["away", "warn"], ["set-aside", "warn"]]);

export async function startPurge() {
  await command("POST", "/admin/purge");
  notify("The purge has started. The Node page shows when each node has completed it.");
}

/** @param {Purge} purge */
function describe({ requested, isComplete, nodes }) {
  if (requested === null) return h("p", null, "No purge has been requested yet.");
  return [h("p", null, "Requested ", when(requested), isComplete ? ", and complete." : ", and not complete yet."),
    h("ul", { class: "purges" }, nodes.map(({ url, state }) => h("li", null, h("span", { class: `tag ${STYLES.get(state) ?? ""}` }, state), url)))];
}

/** For the Node page; refresh() brings it up to date. */
export function purgePanel() {
  const status = h("div");
  const element = h("div", { role: "group", "aria-label": "Purge" }, h("h3", null, "Purge"),
    h("p", { class: "dim" }, "Scavenges, then clears erased and scavenged data from every file of every node."), status,
    h("div", { class: "actions" }, h("button", { type: "button", onclick: begin }, "Purge…")));

  async function begin() {
    if (!(await confirmed("Purge the store?", "Deleted and expired events are permanently removed. Then each node clears them, and erased data, from its files. Appends continue while it runs.", "Purge"))) return;
    await startPurge().then(refresh, (error) => notify(error.message, "fault"));
  }

  async function refresh() {
    fill(status, await json("/admin/purge").then(describe, (error) => h("p", { class: "fault" }, error.message)));
  }

  return { element, refresh };
}
