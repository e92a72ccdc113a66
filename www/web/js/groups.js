// Consumer groups: the progress of each.

import { address } from "./address.js";
import { isIn, json } from "./api.js";
import { fill, h, snippet, streamLink } from "./dom.js";
import { table } from "./table.js";

const EVERY_MS = 2000;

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
 * @property {number} [connectionCount] in lists only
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

/** All messages that are not acknowledged or parked yet, delivered or not. @param {Group} group */
export const backlog = (group) => group.unansweredMessageCount ?? Math.max(0, group.lastKnownEventNumber - group.lastProcessedEventNumber);

/** @param {Group} group */
export const isPaused = (group) => group.status === "Paused";

/** @param {string} title @param {(group: Group) => number} of @param {(group: Group, text: string) => any} [show] */
const count = (title, of, show = (_, text) => text) => ({ title, kind: "right number", by: of, cell: (/** @type {Group} */ g) => show(g, of(g).toLocaleString()) });

/** @type {import("./table.js").Column<Group>[]} */
const COLUMNS = [
  { title: "Group", by: (g) => g.groupName, cell: (g) => [h("a", { href: address(["groups", g.eventStreamId, g.groupName]) }, g.groupName), isPaused(g) && [" ", h("span", { class: "tag warn" }, "Paused")]] },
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

/** Call it again and again, as long as the page is there. @param {AbortSignal} signal @param {() => Promise<void>} look */
export async function keepLooking(signal, look) {
  while (!signal.aborted) {
    await new Promise((resolve) => setTimeout(resolve, EVERY_MS));
    // A node that does not answer now may do so the next time.
    if (!signal.aborted && !document.hidden) await look().catch(() => {});
  }
}

/** @param {{ main: Element, signal: AbortSignal }} view */
export async function groupsView({ main, signal }) {
  document.title = "Consumer groups · Rill";
  const shown = table("Groups", COLUMNS, 0);
  const none = h("div");
  let before = "";

  async function look() {
    /** @type {Group[]} */
    const groups = await json("/subscriptions", { signal });
    // What is the same need not take the focus away from a link.
    if (JSON.stringify(groups) === before) return;
    before = JSON.stringify(groups);
    shown.show(groups);
    shown.element.hidden = groups.length === 0;
    fill(none, groups.length === 0 ? first() : null);
  }

  fill(main, h("div", { class: "title" }, h("h1", null, "Consumer groups"), isIn("$admins") ? h("a", { class: "button primary", href: "#/groups/new" }, "New group") : null),
    h("section", { class: "card" }, shown.element, none));
  await look();
  keepLooking(signal, look);
}
