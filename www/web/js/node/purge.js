// The purge, after which erased and scavenged data is in no file of any node.

import { command, json } from "../api.js";
import { confirmed, fill, h, notify } from "../dom.js";
import { when } from "../widgets/time.js";

/** @typedef {{ url: string, state: string, error?: string, setAside?: string[], moreSetAside?: number }} NodePurge */
/** @typedef {{ requested: string | null, isComplete: boolean, nodes: NodePurge[], backup?: NodePurge, oldServer?: NodePurge, heldBack?: number, skipped?: { names?: string[], error: string } }} Purge */

const STYLES = new Map([["complete", "good"], ["waiting", "idle"], ["away", "warn"], ["set-aside", "warn"], ["kept", "idle"], ["blocked", "warn"], ["not-reached", "warn"]]);

/** @param {boolean} [removesSetAside] */
export async function startPurge(removesSetAside = false) {
  await command("POST", `/admin/purge${removesSetAside ? "?removeSetAside=true" : ""}`);
  notify("The purge has started. The Node page shows when each node has completed it.");
}

/** @param {NodePurge[]} nodes @returns {HTMLElement[]} an item for each node that has set a store aside */
function listSetAside(nodes) {
  return nodes.filter(({ setAside }) => setAside).map(({ url, setAside = [], moreSetAside }) =>
    h("li", null, `${url}: ${[...setAside, ...(moreSetAside ? [`${moreSetAside} more`] : [])].join(", ")}`));
}

/** @param {Purge} purge */
function describe({ requested, isComplete, nodes, backup, oldServer, heldBack, skipped }) {
  const stores = listSetAside(nodes);
  const aside = stores.length === 0 ? [] : [h("p", null, "Stores that are set aside may still hold the data:"),
    h("ul", { class: "purges", "aria-label": "Set aside" }, stores)];
  if (requested === null) return [h("p", null, "No purge has been requested yet."), ...aside];
  return [h("p", null, "Requested ", when(requested), isComplete ? ", and complete." : ", and not complete yet."),
    h("ul", { class: "purges" }, nodes.concat(backup ?? [], oldServer ?? []).map(({ url, state }) => h("li", null, h("span", { class: `tag ${STYLES.get(state) ?? ""}` }, state), url))),
    ...nodes.filter(({ error }) => error).map(({ url, error }) => h("p", { class: "fault" }, `${url}: ${error}`)),
    ...(skipped ? [h("p", { class: "fault" }, skipped.error), h("ul", { class: "purges", "aria-label": "Skipped" }, (skipped.names ?? []).map((name) => h("li", null, name)))] : []),
    ...(heldBack ? [h("p", { class: "fault" }, `${heldBack} hidden events stay until the mirror has sent them, or this node takes writes. Purge again then.`)] : []),
    ...(backup?.error ? [h("p", { class: "fault" }, backup.error)] : []), ...aside];
}

/** For the Node page; refresh() brings it up to date. */
export function purgePanel() {
  /** @type {NodePurge[]} */
  let nodes = [];
  const status = h("div");
  const remove = h("button", { type: "button", hidden: true, onclick: beginRemoving }, "Purge and remove these stores…");
  const element = h("div", { role: "group", "aria-label": "Purge" }, h("h3", null, "Purge"),
    h("p", { class: "dim" }, "Scavenges, then clears erased and scavenged data from every file of every node."), status,
    h("div", { class: "actions" }, h("button", { type: "button", onclick: begin }, "Purge…"), remove));

  async function begin() {
    if (!(await confirmed("Purge the store?", "Deleted and expired events are permanently removed, also from a continuous backup. Then each node clears them, and erased data, from its files. Appends continue while it runs.", "Purge"))) return;
    await startPurge().then(refresh, (error) => notify(error.message, "fault"));
  }

  async function beginRemoving() {
    const warning = [
      h("p", null, "Every node purges, and permanently deletes the stores that it has set aside by now. A node that is away does so when it returns, also with stores that are not listed here."),
      h("ul", { class: "purges" }, listSetAside(nodes)),
      h("p", null, "Such a store may hold the only copy of acknowledged events. To check, run ", h("code", null, "rillctl set-aside"), " on its node first.")];
    if (!(await confirmed("Remove the stores that are set aside?", warning, "Purge and remove"))) return;
    await startPurge(true).then(refresh, (error) => notify(error.message, "fault"));
  }

  /** @param {Purge} purge */
  function show(purge) {
    nodes = purge.nodes;
    remove.hidden = !nodes.some(({ setAside }) => setAside);
    fill(status, describe(purge));
  }

  async function refresh() {
    await json("/admin/purge").then(show, (error) => fill(status, h("p", { class: "fault" }, error.message)));
  }

  return { element, refresh };
}
