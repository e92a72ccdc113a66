// A group's connected consumers, and the messages in flight with each consumer.

import { command, isIn } from "../api.js";
import { eventLink, fill, h, notify, onChange } from "../dom.js";
import { number } from "../widgets/graph.js";
import { groupPath, reason } from "./groups.js";
import { pager } from "./pager.js";
import { table } from "../widgets/table.js";
import { when } from "../widgets/time.js";

const PROTOCOLS = { http: "HTTP", grpc: "gRPC", tcp: "TCP" };

/**
 * @typedef {{ protocol: keyof PROTOCOLS, from?: string, username?: string, connectionName?: string }} Consumer
 * @typedef {Consumer & { since: string, inFlightMessages: number, availableSlots: number, averageItemsPerSecond: number, totalItemsProcessed: number }} Connection
 *
 * @typedef {object} Message as .../in-flight has it
 * @property {number} number
 * @property {number} retryCount
 * @property {string} [messageId]
 * @property {string} [streamId] absent, like the next two, if the event is gone or cannot be read
 * @property {number} [eventNumber]
 * @property {string} [eventType]
 * @property {string} [since]
 * @property {Consumer} [consumer]
 */

const unknown = () => h("span", { class: "dim" }, "—");

/** @param {Consumer} consumer */
function who({ protocol, from, username, connectionName }) {
  const how = [PROTOCOLS[protocol], username && `as ${username}`, from && `from ${from}`].filter(Boolean).join(" ");
  return connectionName ? [connectionName, " ", h("small", { class: "dim" }, how)] : how;
}

/** @param {Consumer} [consumer] */
const sortKey = (consumer) => `${consumer?.connectionName ?? ""} ${consumer?.from ?? ""}`;

/** @param {Message} m */
const which = (m) => (m.streamId === undefined ? `message ${m.number}` : eventLink(m.streamId, m.eventNumber ?? 0));

/** @param {string} title @param {(connection: Connection) => number} by */
const figure = (title, by) => ({ title, kind: "right number", by, cell: (/** @type {Connection} */ c) => number(by(c)) });

/** @type {import("../widgets/table.js").Column<Connection>[]} */
const CONNECTIONS = [
  { title: "Consumer", by: sortKey, cell: who },
  figure("In flight", (c) => c.inFlightMessages),
  figure("Free slots", (c) => c.availableSlots),
  figure("Messages/s", (c) => c.averageItemsPerSecond),
  figure("Delivered", (c) => c.totalItemsProcessed),
  { title: "Connected", kind: "right", by: (c) => Date.parse(c.since), cell: (c) => when(c.since) },
];

/** @type {import("../widgets/table.js").Column<Message>[]} */
const MESSAGES = [
  { title: "Event", by: (m) => m.number, cell: which },
  { title: "Type", by: (m) => m.eventType ?? "", cell: (m) => m.eventType ?? unknown() },
  { title: "Consumer", by: (m) => sortKey(m.consumer), cell: (m) => (m.consumer ? who(m.consumer) : unknown()) },
  { title: "Retries", kind: "right number", by: (m) => m.retryCount, cell: (m) => number(m.retryCount) },
  { title: "Delivered", kind: "right", by: (m) => Date.parse(m.since ?? "") || 0, cell: (m) => when(m.since ?? "") },
];

export function consumersCard() {
  const shown = table("Consumers", CONNECTIONS, 0), count = h("span", { class: "dim" });
  const none = h("p", { class: "dim note" }, "No gRPC or TCP consumer is connected. HTTP consumers appear only with their messages in flight.");
  return {
    element: h("section", { class: "card" }, h("div", { class: "title small" }, h("h2", { tabindex: "-1" }, "Consumers ", count)), shown.element, none),
    show: onChange((/** @type {Connection[]} */ connections) => {
      shown.show(connections);
      fill(count, number(connections.length));
      shown.element.hidden = connections.length === 0;
      none.hidden = connections.length > 0;
    }),
  };
}

/** @param {Message} [m] */
const describeOldest = (m) => m && [h("strong", null, "Oldest: "), which(m), m.since && [", delivered ", when(m.since)], m.consumer && [" · ", who(m.consumer)]];

/** Buttons that reject a message in its consumer's place. @param {string} stream @param {string} group @param {string} id */
function rejecting(stream, group, id) {
  /** @param {string} title @param {string} query @param {string} done */
  const button = (title, query, done) => h("button", { type: "button", onclick: () => command("POST", `${groupPath(stream, group, "nack", encodeURIComponent(id))}?${query}`)
    .then(() => notify(done), (error) => notify(reason(error), "fault")) }, title);
  // With a delay, even of 0, it does not count as a retry.
  return h("span", { class: "acts" }, " ", button("Release", "action=retry&after=0", "Released. The message will be delivered again."),
    " ", button("Park", "action=park&reason=Parked+in+the+web+UI", "Parked the message."));
}

/** @param {string} stream @param {string} group @param {AbortSignal} signal */
export function inFlightCard(stream, group, signal) {
  const shown = table("Messages in flight", MESSAGES, 0), count = h("span", { class: "dim" }), note = h("p", { class: "note" }), fault = h("p", { class: "fault" });
  const heading = h("h2", { tabindex: "-1" }, "Messages in flight ", count);
  const pages = pager(groupPath(stream, group, "in-flight"), "inFlight", { signal, heading, show: onChange(shown.show) });
  const element = h("section", { class: "card in-flight" }, h("div", { class: "title small" }, heading), note, fault, shown.element, pages.element);
  const showOldest = onChange((/** @type {Message | undefined} */ message) =>
    fill(note, describeOldest(message), message?.messageId !== undefined && isIn("$admins") && rejecting(stream, group, message.messageId)));
  return {
    element,
    /** @param {number} total how many there are @param {Message} [oldest] */
    async refresh(total, oldest) {
      // The card never shrinks, or the buttons below it would jump as messages come and go.
      element.style.minHeight = `${element.offsetHeight}px`;
      const why = total > 0 ? await pages.read().then(() => "", reason) : "";
      fill(fault, why);
      fill(count, number(total));
      showOldest(oldest);
      shown.element.hidden = pages.element.hidden = total === 0 || why !== "";
    },
  };
}
