// Who calls the node by gRPC or TCP, and what they have open.

import { address } from "../address.js";
import { json } from "../api.js";
import { h, snippet, streamLink } from "../dom.js";
import { table } from "../widgets/table.js";
import { when } from "../widgets/time.js";

/**
 * @typedef {object} Call as /clients has it
 * @property {"subscription" | "consumer" | "appends"} kind
 * @property {string} since
 * @property {number} sent
 * @property {string} [stream]
 * @property {string} [group]
 * @property {number} [held]
 */

/**
 * @typedef {object} Client
 * @property {string} name
 * @property {string} login
 * @property {string} address
 * @property {number} port
 * @property {string} since
 * @property {string} last
 * @property {number} calls
 * @property {Call[]} open
 */

/** @param {Client} client */
function who({ name, login, address: host, port }) {
  const from = [login && `as ${login}`, host && `from ${host}`, port > 0 && `port ${port}`].filter(Boolean).join(" ");
  return [name || h("span", { class: "dim" }, "unnamed"), h("div", null, h("small", { class: "dim" }, from))];
}

/** @param {Call} call */
function what({ kind, stream = "", group = "" }) {
  if (kind === "subscription") return ["subscription to ", streamLink(stream)];
  if (kind === "consumer") return ["consumer of ", h("a", { href: address(["groups", stream, group]) }, group), " on ", streamLink(stream)];
  return "appends";
}

/** @param {Call} call */
function line(call) {
  const held = call.held === undefined ? "" : `, ${call.held.toLocaleString()} in flight`;
  return h("div", { title: `since ${call.since}` }, what(call), " ", h("small", { class: "dim number" }, `${call.sent.toLocaleString()} sent${held}`));
}

/** @type {import("../widgets/table.js").Column<Client>[]} */
const COLUMNS = [
  { title: "Client", by: (c) => c.name || "\uffff", cell: who },
  { title: "Open calls", by: (c) => -c.open.length, cell: (c) => c.open.map(line) },
  { title: "Calls", kind: "right number", by: (c) => c.calls, cell: (c) => c.calls.toLocaleString() },
  { title: "Last call", kind: "right", by: (c) => Date.parse(c.last), cell: (c) => when(c.last) },
  { title: "First seen", kind: "right", by: (c) => Date.parse(c.since), cell: (c) => when(c.since) },
];

/** The panel; refresh() brings it up to date. */
export function clientList() {
  const shown = table("gRPC and TCP clients", COLUMNS, 0);
  const none = h("div", null, h("p", { class: "dim" }, "No gRPC or TCP client has called this node in the last 10 minutes. To connect one, use this connection string:"),
    snippet(`kurrentdb://${location.host}?tls=${location.protocol === "https:"}&connectionName=my-app`));
  const element = h("section", { class: "card clients" }, h("h2", null, "gRPC and TCP clients"), shown.element, none);
  let before = "";

  return {
    element,
    async refresh() {
      const text = JSON.stringify(await json("/clients"));
      // What is the same need not take the focus away from a link.
      if (text === before) return;
      before = text;
      /** @type {Client[]} */
      const clients = JSON.parse(text);
      shown.show(clients);
      shown.element.hidden = clients.length === 0;
      none.hidden = clients.length > 0;
    },
  };
}
