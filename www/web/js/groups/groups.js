// Consumer groups: the progress of each.

import { address } from "../address.js";
import { isIn, json } from "../api.js";
import { fill, h, snippet, streamLink } from "../dom.js";
import { backlog, causes } from "./stuck.js";
import { table } from "../widgets/table.js";

const INTERVAL_MS = 2000;
const MAX_DETAILED = 8; // groups, for their oldest message

/**
 * @typedef {object} Group as /subscriptions has it
 * @property {string} eventStreamId
 * @property {string} groupName
 * @property {string} status
 * @property {number} lastKnownEventNumber
 * @property {number} lastProcessedEventNumber
 * @property {number} totalInFlightMessages
 * @property {number} retryBufferCount
 * @property {number} parkedMessageCount
 * @property {number} totalItemsProcessed
 * @property {number} averageItemsPerSecond
 * @property {number} [connectionCount] in lists only, which lack the next three
 * @property {import("./consumers.js").Connection[]} [connections]
 * @property {import("./consumers.js").Message} [oldestInFlight]
 * @property {Record<string, any>} [config]
 * @property {number} [unansweredMessageCount] older nodes do not count them
 */

/** @param {string} stream @param {string} group @param {...(string | number)} rest */
export const groupPath = (stream, group, ...rest) => ["/subscriptions", ...[stream, group].map(encodeURIComponent), ...rest].join("/")
  .replaceAll("'", "%27"); // it is also shown in shell commands, between apostrophes

/** Refusals of groups are documents. @param {unknown} error */
export function reason(error) {
  const { message } = /** @type {Error} */ (error);
  try {
    return JSON.parse(message).reason || message;
  } catch {
    return message;
  }
}

/**
 * The list does not say how long a message has been in flight, so the slowest groups that have one are asked.
 * @param {(path: string) => Promise<any>} read @returns {Promise<Group[]>}
 */
export async function readGroups(read) {
  /** @type {Group[]} */
  const groups = await read("/subscriptions");
  const slowest = groups.filter((g) => g.totalInFlightMessages > 0).sort((a, b) => a.averageItemsPerSecond - b.averageItemsPerSecond).slice(0, MAX_DETAILED);
  const details = (/** @type {Group} */ g) => read(groupPath(g.eventStreamId, g.groupName, "info")).then((info) => ({ ...g, ...info }), () => g);
  return Promise.all(groups.map((g) => (slowest.includes(g) ? details(g) : g)));
}

/** @param {string} title @param {(group: Group) => number} of @param {(group: Group, text: string) => any} [show] */
const count = (title, of, show = (_, text) => text) => ({ title, kind: "right number", by: of, cell: (/** @type {Group} */ g) => show(g, of(g).toLocaleString()) });

/** Parked messages have a column of their own. @param {Group} group */
const badges = (group) => causes(group).filter(({ part }) => part !== "parked")
  .map(({ word, isUrgent }) => [" ", h("span", { class: isUrgent ? "tag warn" : "tag idle" }, word)]);

/** @type {import("../widgets/table.js").Column<Group>[]} */
const COLUMNS = [
  { title: "Group", by: (g) => g.groupName, cell: (g) => [h("a", { href: address(["groups", g.eventStreamId, g.groupName]) }, g.groupName), badges(g)] },
  { title: "Stream", by: (g) => g.eventStreamId, cell: (g) => streamLink(g.eventStreamId) },
  count("Consumers", (g) => g.connectionCount ?? 0),
  count("Backlog", backlog),
  count("In flight", (g) => g.totalInFlightMessages),
  count("Awaiting retry", (g) => g.retryBufferCount),
  count("Parked", (g) => g.parkedMessageCount, (g, text) => (g.parkedMessageCount > 0 ? h("span", { class: "tag warn" }, text) : text)),
  count("Delivered", (g) => g.totalItemsProcessed),
];

function first() {
  return h("div", { class: "start" }, h("h2", null, "No groups yet"),
    h("p", null, "A consumer group shares the events of a stream, category or type among several consumers. Each event goes to one of them, and is redelivered until it is acknowledged. To create a group:"),
    snippet(`curl -u admin -X PUT ${location.origin}/subscriptions/%24ce-order/billing \\
  -H 'Content-Type: application/json' -d '{}'`));
}

/** Call it again and again, as long as the page is there. @param {AbortSignal} signal @param {() => Promise<void>} refresh */
export async function poll(signal, refresh) {
  while (!signal.aborted) {
    await new Promise((resolve) => setTimeout(resolve, INTERVAL_MS));
    // A node that does not answer now may do so the next time.
    if (!signal.aborted && !document.hidden) await refresh().catch(() => {});
  }
}

/** @param {{ main: Element, signal: AbortSignal }} view */
export async function groupsView({ main, signal }) {
  document.title = "Consumer groups · Rill";
  const shown = table("Groups", COLUMNS, 0);
  const none = h("div");
  let before = "";

  async function refresh() {
    const groups = await readGroups((path) => json(path, { signal }));
    const text = JSON.stringify([groups, groups.map((g) => causes(g).map((cause) => [cause.word, cause.isUrgent]))]);
    // What is the same need not take the focus away from a link.
    if (text === before) return;
    before = text;
    shown.show(groups);
    shown.element.hidden = groups.length === 0;
    fill(none, groups.length === 0 ? first() : null);
  }

  fill(main, h("div", { class: "title" }, h("h1", null, "Consumer groups"), isIn("$admins") ? h("a", { class: "button primary", href: "#/groups/new" }, "New group") : null),
    h("section", { class: "card" }, shown.element, none));
  await refresh();
  poll(signal, refresh);
}
