// A group's connected consumers, and the messages in flight with each consumer.

import { command, isIn, json } from "../api.js";
import { eventLink, fill, h, notify, onChange, several } from "../dom.js";
import { number } from "../widgets/graph.js";
import { groupPath, reason } from "./groups.js";
import { pager } from "./pager.js";
import { selection } from "./selection.js";
import { table } from "../widgets/table.js";
import { when } from "../widgets/time.js";

const PROTOCOLS = { http: "HTTP", grpc: "gRPC", tcp: "TCP" };
const AT_ONCE = 100; // messages in a request

/** @typedef {{ query: string, done: (messages: string) => string }} Rejection */

/** With a delay, even of 0, it does not count as a retry. @type {Rejection} */
const RELEASE = { query: "action=retry&after=0", done: (messages) => `Released ${messages} for another delivery.` };
/** @type {Rejection} */
const PARK = { query: "action=park&reason=Parked+in+the+web+UI", done: (messages) => `Parked ${messages}.` };

/**
 * @typedef {{ protocol: keyof PROTOCOLS, from?: string, username?: string, connectionName?: string }} Consumer
 * @typedef {Consumer & { since: string, inFlightMessages: number, availableSlots: number, averageItemsPerSecond: number, totalItemsProcessed: number }} Connection
 *
 * @typedef {object} Message as .../in-flight has it
 * @property {number} number
 * @property {number} retryCount
 * @property {string} messageId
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
const which = (m) => (m.streamId === undefined ? h("span", null, `message ${m.number}`) : eventLink(m.streamId, m.eventNumber ?? 0));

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

/** @param {string} stream @param {string} group @param {AbortSignal} signal @returns {Promise<Message[]>} */
async function readAllInFlight(stream, group, signal) {
  const all = [];
  for (let from = 0; from !== undefined;) {
    const page = await json(`${groupPath(stream, group, "in-flight")}?from=${from}&count=${AT_ONCE}`, { signal });
    all.push(...page.inFlight);
    from = page.next;
  }
  return all;
}

/** Reject messages in their consumers' place. @param {string} path for nacks @param {Message[]} messages @param {Rejection} how */
async function reject(path, messages, { query, done }) {
  let count = 0;
  try {
    while (count < messages.length) {
      const ids = messages.slice(count, count + AT_ONCE).map((message) => message.messageId);
      await command("POST", `${path}?${query}&ids=${ids.join()}`);
      count += ids.length;
    }
    notify(done(several(count, "message")));
  } catch (error) {
    notify(count === 0 ? reason(error) : `${done(`${count} of ${several(messages.length, "message")}`)} ${reason(error)}`, "fault");
  }
}

/**
 * @param {string} stream @param {string} group
 * @param {{ signal: AbortSignal, changed: () => Promise<unknown> }} page changed() reads the group again, and calls refresh()
 */
export function inFlightCard(stream, group, { signal, changed }) {
  const isAdmin = isIn("$admins");
  const selected = selection((/** @type {Message} */ m) => `${m.number} ${m.messageId}`,
    [{ title: "Release selected", act: (some) => act(some, RELEASE) }, { title: "Park selected", act: (some) => act(some, PARK) }]);
  const selectable = (/** @type {Message} */ m) => h("div", { class: "selectable" }, selected.box(m, which(m).textContent ?? ""), which(m));
  const shown = table("Messages in flight", isAdmin ? [{ ...MESSAGES[0], cell: selectable }, ...MESSAGES.slice(1)] : MESSAGES, 0);
  const count = h("span", { class: "dim" }), note = h("p", { class: "note" }), fault = h("p", { class: "fault" });
  const heading = h("h2", { tabindex: "-1" }, "Messages in flight ", count), all = h("button", { type: "button", onclick: releaseAll }, "Release all");
  const pages = pager(groupPath(stream, group, "in-flight"), "inFlight", { signal, heading, show: onChange((/** @type {Message[]} */ page) => {
    shown.show(page);
    selected.show(page);
  }) });
  const element = h("section", { class: "card in-flight" }, h("div", { class: "title small" }, heading, isAdmin && all), note, fault,
    isAdmin && selected.element, shown.element, pages.element);
  /** @param {string} title @param {Message} message @param {Rejection} how */
  const button = (title, message, how) => [" ", h("button", { type: "button", onclick: () => act([message], how) }, title)];
  const showOldest = onChange((/** @type {Message | undefined} */ message) =>
    fill(note, describeOldest(message), message && isAdmin && h("span", { class: "acts" }, button("Release", message, RELEASE), button("Park", message, PARK))));

  /** @param {Message[]} messages @param {Rejection} how */
  async function act(messages, how) {
    await reject(groupPath(stream, group, "nack"), messages, how);
    selected.clear();
    // What cannot be read now is asked for again soon.
    await changed().catch(() => {});
  }

  // All are listed first, or one that is delivered again meanwhile could be released twice.
  async function releaseAll() {
    await readAllInFlight(stream, group, signal).then((messages) => act(messages, RELEASE), (error) => notify(reason(error), "fault"));
  }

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
      shown.element.hidden = pages.element.hidden = selected.element.hidden = all.hidden = total === 0 || why !== "";
    },
  };
}
