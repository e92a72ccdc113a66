// Forms for the settings of a connector, new or existing.

import { address } from "../address.js";
import { command } from "../api.js";
import { field, fill, h, notify } from "../dom.js";

/**
 * @typedef {{ key: string, label: string, hint?: string, choices?: Record<string, string>, isSecret?: boolean, isLong?: boolean }} Input
 * @typedef {{ type: string, title: string, inputs: Input[] }} Kind
 */

/** @type {Kind[]} */
const KINDS = [
  { type: "http-sink", title: "Webhook", inputs: [
    { key: "url", label: "URL", hint: "Its path can contain {stream} and {event-type}." },
    { key: "signature:secret", label: "Signing key", isSecret: true, hint: "Optional: whsec_ followed by the output of openssl rand -base64 32. It is not shown again." },
    { key: "format", label: "Body", choices: { "": "The event's data", cloudEvents: "A CloudEvent" } }] },
  { type: "sql-sink", title: "PostgreSQL", inputs: [
    { key: "connectionString", label: "Connection string", isSecret: true, hint: "As in postgresql://USER:PASSWORD@HOST/DATABASE. It is not shown again." },
    { key: "sql", label: "SQL", isLong: true, hint: "Leave it empty for one table with all events. Or start each section with \"-- on: TYPE\", and use parameters such as @$stream and @total." }] },
  { type: "kafka-sink", title: "Kafka", inputs: [
    { key: "bootstrapServers", label: "Brokers", hint: "HOST:PORT, separated by commas." }, { key: "topic", label: "Topic" }] },
];

/** @type {Input[]} */
const SELECTION = [
  { key: "subscription:filter:expression", label: "Filter", hint: "Leave it empty to send all events, apart from system events." },
  { key: "subscription:filter:scope", label: "The filter applies to", choices: { "": "The stream's name", record: "The event type" } },
  { key: "subscription:filter:filterType", label: "The filter is", choices: { "": "A regular expression or JSONPath", prefix: "A list of prefixes", streamId: "One stream's name" } },
  { key: "subscription:initialPosition", label: "The first start begins with", choices: { "": "New events", earliest: "The first event" } },
];

/** @param {string} id @param {...string} rest */
export const connectorPath = (id, ...rest) => ["/connectors", encodeURIComponent(id), ...rest].join("/");

/** KurrentDB also knows http-sink as HttpSink. @param {string} name */
export const kindOf = (name) => KINDS.find(({ type }) => name.toLowerCase().includes(type.split("-")[0])) ?? KINDS[0];

/** @param {Input} input @param {string} value */
function control({ choices, isSecret, isLong }, value) {
  if (choices) {
    return h("select", null, Object.entries({ ...choices, [value]: choices[value] ?? value })
      .map(([choice, text]) => h("option", { value: choice, selected: choice === value }, text)));
  }
  if (isLong) return h("textarea", { class: "mono", rows: 6, spellcheck: "false", value });
  return h("input", { type: isSecret ? "password" : "text", autocomplete: isSecret ? "new-password" : "off", spellcheck: "false", value });
}

/** Settings without a field of their own are edited as JSON. @param {Kind} kind @param {Record<string, string>} settings */
function editor(kind, settings) {
  const rest = { ...settings };
  /** @param {string} key in any case */
  function take(key) {
    const found = Object.keys(rest).find((name) => name.toLowerCase() === key.toLowerCase()) ?? key, value = rest[found] ?? "";
    delete rest[found];
    return value;
  }
  const instanceTypeName = take("instanceTypeName") || kind.type;
  const controls = [...kind.inputs, ...SELECTION].map((input) => ({ ...input, element: control(input, take(input.key)) }));
  const more = control({ key: "", label: "", isLong: true }, JSON.stringify(rest, null, 2));
  return {
    fields: [controls.map(({ label, element, hint }) => field(label, element, hint)), field("Other settings", more, "A JSON object. A secret that stays ******** keeps its value.")],
    read: () => ({ instanceTypeName, ...JSON.parse(more.value || "{}"),
      ...Object.fromEntries(controls.map(({ key, element }) => [key, element.value]).filter(([, value]) => value !== "")) }),
  };
}

/** @param {any[]} content @param {string} verb @param {() => Promise<void>} save */
function form(content, verb, save) {
  const fault = h("p", { class: "fault", role: "alert" });
  /** @param {Event} event */
  function submit(event) {
    event.preventDefault();
    fill(fault);
    save().catch((error) => fill(fault, error instanceof SyntaxError ? `The other settings are not JSON: ${error.message}` : error.message));
  }
  return h("form", { class: "card", onsubmit: submit }, content, fault, h("div", { class: "actions" }, h("button", { class: "primary" }, verb)));
}

/** @param {import("./connectors.js").Connector} connector @param {() => Promise<unknown>} changed */
export function settingsCard({ connectorId, instanceTypeName, settings }, changed) {
  const { fields, read } = editor(kindOf(instanceTypeName), settings);
  return form([h("h2", null, "Settings"), fields], "Save", async () => {
    await command("PUT", connectorPath(connectorId, "settings"), read());
    notify("Saved.");
    await changed();
  });
}

/** @param {{ main: Element }} view */
export function newConnectorView({ main }) {
  document.title = "New connector · Rill";
  const editors = KINDS.map((kind) => editor(kind, {})), fields = h("div", null, editors[0].fields);
  const id = h("input", { required: true, autocomplete: "off", autocapitalize: "none", spellcheck: "false", autofocus: true });
  const kind = h("select", null, KINDS.map(({ title }) => h("option", null, title)));
  kind.addEventListener("change", () => fill(fields, editors[kind.selectedIndex].fields));
  fill(main, form([h("h1", null, "New connector"), field("ID", id, "Letters, digits, hyphens and underscores."), field("Destination", kind), fields], "Create", async () => {
    await command("POST", connectorPath(id.value), { settings: editors[kind.selectedIndex].read() });
    notify(`Created ${id.value}. It delivers nothing until you start it.`);
    location.hash = address(["connector", id.value]);
  }));
}
