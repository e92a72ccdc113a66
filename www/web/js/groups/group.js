// One consumer group: its progress, consumers, messages and settings.

import { address } from "../address.js";
import { command, isIn, json } from "../api.js";
import { lastChange } from "../audit/last_change.js";
import { consumersCard, inFlightCard } from "./consumers.js";
import { confirmed, field, fill, h, namesIn, notify, snippet, streamLink } from "../dom.js";
import { groupPath, poll, reason } from "./groups.js";
import { parkedCard } from "./parked.js";
import { pauseButton, seekCard } from "./controls.js";
import { backlog, causes, isPaused } from "./stuck.js";
import { graph, number } from "../widgets/graph.js";
import { past, rate, size } from "../node/samples.js";

/**
 * @typedef {Record<string, any>} Settings
 * @typedef {{ connections: import("./consumers.js").Connection[], oldestInFlight?: import("./consumers.js").Message }} Deliveries
 * @typedef {import("./groups.js").Group & Deliveries & { config: Settings, readBufferCount: number }} Group
 * @typedef {{ key: string, title: string, hint: string, otherwise: string }} Field
 */

/** @type {Field[]} */
const NUMBERS = [
  { key: "startFrom", title: "Start from", hint: "The number of the first event to deliver, or -1 for new events only. A change has no effect once a message is acknowledged.", otherwise: "0" },
  { key: "messageTimeoutMilliseconds", title: "Message timeout (ms)", hint: "An unacknowledged message is redelivered after this time. 0 means never.", otherwise: "10000" },
  { key: "maxRetryCount", title: "Maximum retries", hint: "A message is parked after this many retries.", otherwise: "10" },
  { key: "retryDelayMilliseconds", title: "First retry delay (ms)", hint: "The delay doubles with each further retry. 0 retries at once.", otherwise: "0" },
  { key: "maxRetryDelayMilliseconds", title: "Longest retry delay (ms)", hint: "The delay stops growing here.", otherwise: "60000" },
];

/** @type {Record<string, string>} */
const STRATEGIES = {
  RoundRobin: "Spreads the messages over all consumers.",
  DispatchToSingle: "Delivers to one connected consumer as long as it has room. The others stand by.",
  Pinned: "Delivers each stream's events in order, to one consumer at a time.",
  PinnedByCorrelation: "Delivers events with the same $correlationId in order, to one consumer at a time.",
};

/** @type {Record<string, string>} */
const DETAILS = { consumers: "Show consumers", inFlight: "Show messages in flight", parked: "Show parked messages" };

/** The fields of a group's settings; those that are not here stay as they are. @param {Settings} config */
function settingsFields(config) {
  const numbers = NUMBERS.map((f) => ({ ...f, input: h("input", { inputmode: "numeric", value: config[f.key] ?? f.otherwise }), fault: h("p", { class: "fault", role: "alert" }) }));
  const strategy = h("select", null, Object.keys(STRATEGIES).map((name) => h("option", { selected: name === config.namedConsumerStrategy }, name)));
  const meaning = h("span", null, STRATEGIES[strategy.value]);
  strategy.addEventListener("change", () => fill(meaning, STRATEGIES[strategy.value]));
  const acl = h("input", { value: [config.acl ?? []].flat().join(", "), spellcheck: "false" });
  return {
    element: h("div", { class: "columns thirds" }, numbers.map((f) => h("div", null, field(f.title, f.input, f.hint), f.fault)),
      field("Strategy", strategy, meaning),
      field("Allowed consumers", acl, "Logins or user groups, separated by commas. Leave it empty to allow anyone who can read the stream.")),
    /** @returns {Settings} */
    value() {
      const result = { ...config };
      delete result.acl;
      delete result.startPosition;
      for (const { key, input } of numbers) result[key] = /^-?\d+$/.test(input.value.trim()) ? Number(input.value) : input.value;
      result.namedConsumerStrategy = strategy.value;
      const roles = namesIn(acl.value);
      return { ...result, acl: roles.length === 0 ? null : roles };
    },
    /** At the field that it names. @param {string} message @param {Element} otherwise */
    showError(message, otherwise) {
      const wrong = numbers.find(({ key }) => message.includes(key));
      for (const { fault } of numbers) fill(fault);
      fill(wrong?.fault ?? otherwise, message);
      wrong?.input.focus();
    },
  };
}

/** @param {{ main: Element, query: URLSearchParams }} view */
export function newGroupView({ main, query }) {
  document.title = "New group · Rill";
  const stream = h("input", { required: true, value: query.get("stream") ?? "", placeholder: "$ce-order", spellcheck: "false", autofocus: true });
  const name = h("input", { required: true, placeholder: "billing", spellcheck: "false" });
  const settings = settingsFields({});
  const fault = h("p", { class: "fault", role: "alert" });
  fill(main, h("form", { class: "card", onsubmit: create }, h("h1", null, "New group"),
    h("div", { class: "columns thirds" }, field("Stream", stream, "A stream, $all, or an index such as $ce-order (a category) or $et-order-placed (a type)."), field("Name", name)),
    settings.element, fault, h("div", { class: "actions" }, h("button", { class: "primary" }, "Create"))));

  /** @param {Event} event */
  async function create(event) {
    event.preventDefault();
    fill(fault);
    try {
      await command("PUT", groupPath(stream.value, name.value), settings.value());
      location.hash = address(["groups", stream.value, name.value]);
    } catch (error) {
      settings.showError(reason(error), fault);
    }
  }
}

/** @param {Group} group */
function facts(group) {
  /** @type {[string, number, string?][]} */
  const counts = [["Backlog", backlog(group)], ["Not yet delivered", group.readBufferCount, "part"], ["In flight", group.totalInFlightMessages, "part"],
    ["Awaiting retry", group.retryBufferCount, "part"], ["Parked", group.parkedMessageCount], ["Delivered", group.totalItemsProcessed]];
  return counts.map(([name, count, kind]) => [h("dt", { class: kind }, name), h("dd", { class: "number" }, count.toLocaleString())]);
}

/** @param {string} stream @param {string} group */
async function remove(stream, group) {
  if (!(await confirmed(`Delete the group ${group}?`, "The group's progress and parked messages are deleted. The events stay in their streams.", "Delete the group"))) return;
  try {
    await command("DELETE", groupPath(stream, group));
    notify(`Deleted ${group}.`);
    location.hash = "#/groups";
  } catch (error) {
    notify(reason(error), "fault");
  }
}

/** @param {string} stream @param {string} group @param {Settings} config */
function settingsCard(stream, group, config) {
  const settings = settingsFields(config);
  const fault = h("p", { class: "fault", role: "alert" });
  return h("form", { class: "card", onsubmit: save }, h("h2", null, "Settings"), settings.element, fault,
    h("div", { class: "actions" }, h("button", { class: "primary" }, "Save"), h("button", { type: "button", class: "danger", onclick: () => remove(stream, group) }, "Delete…")));

  /** @param {Event} event */
  async function save(event) {
    event.preventDefault();
    fill(fault);
    await command("POST", groupPath(stream, group), settings.value()).then(() => notify("Saved. Consumers must reconnect, and messages that were in flight will be redelivered."), (error) => settings.showError(reason(error), fault));
  }
}

/** @param {string} stream @param {string} group */
function consumeCard(stream, group) {
  const receive = `curl '${location.origin}${groupPath(stream, group, "20")}' \\
  -H 'Accept: application/x-ndjson' -H 'ES-LongPoll: 30'`;
  const ack = `curl -d '' '${location.origin}${groupPath(stream, group, "ack")}/MESSAGE_ID'`;
  return h("section", { class: "card" }, h("h2", null, "Consume messages"), h("p", null, "Fetch up to 20 messages, one per line:"), snippet(receive),
    h("p", null, "Acknowledge each one by its ", h("code", null, "messageId"), ":"), snippet(ack));
}

/** A group's rate and backlog over the last hour, as the node has sampled them.
 * @param {string} stream @param {string} group @param {AbortSignal} signal */
function trendCard(stream, group, signal) {
  const waiting = { of: size("backlog"), ...graph("Backlog", number, "messages") };
  const graphs = [waiting, { of: rate("delivered"), ...graph("Delivered", number, "/s") }];
  const note = h("small", { class: "dim" });

  /** @param {import("../node/samples.js").Sample[]} samples two at least @param {number} current */
  function draw(samples, current) {
    for (const each of graphs) {
      const points = samples.slice(1).map((sample, i) => ({ time: sample.time, value: each.of(samples[i], sample) }));
      each.show(points, samples[0].time, each === waiting ? current : points[points.length - 1].value);
    }
  }

  return {
    element: h("section", { class: "card trend" }, h("div", { class: "title small" }, h("h2", null, "Last hour"), note), h("div", { class: "graphs" }, graphs.map((g) => g.element))),
    /** Never fails: the rest of the page works without a history. @param {number} current the backlog right now */
    refresh: (current) => past(groupPath(stream, group, "history"), signal).then((samples) => {
      fill(note, samples.length < 2 && "No history yet. The node takes a sample every 10 seconds.");
      if (samples.length > 1) draw(samples, current);
    }, (error) => fill(note, reason(error))),
  };
}

/** What holds the group up, each with a way to its details. @param {Record<string, HTMLElement | undefined>} parts the page's cards */
function causeList(parts) {
  const element = h("ul", { class: "concerns causes", "aria-label": "What holds this group up" });
  /** @param {HTMLElement} card */
  function goTo(card) {
    card.scrollIntoView();
    card.querySelector("h2")?.focus({ preventScroll: true });
  }
  /** @param {import("./stuck.js").Cause} cause */
  function line({ isUrgent, what, todo, part }) {
    const card = parts[part];
    return h("li", { class: isUrgent ? "urgent" : null }, h("strong", null, what), ` ${todo} `, card && h("button", { type: "button", onclick: () => goTo(card) }, DETAILS[part]));
  }
  return {
    element,
    /** @param {Group} group */
    show(group) {
      const lines = causes(group).map(line);
      if (lines.map((each) => each.textContent).join("") !== element.textContent) fill(element, lines);
      element.hidden = lines.length === 0;
    },
  };
}

/** @param {{ main: Element, signal: AbortSignal, args: string[] }} view */
export async function groupView({ main, signal, args }) {
  const [stream, name] = args;
  document.title = `${name} · Rill`;
  const state = h("dl", { class: "facts counts" }), isAdmin = isIn("$admins");
  const paused = h("span", { class: "tag idle" }, "Paused"), pause = isAdmin ? pauseButton(stream, name, refresh) : null;
  const trend = trendCard(stream, name, signal), consumers = consumersCard(), inFlight = inFlightCard(stream, name, { signal, changed: refresh });
  const parked = isAdmin ? parkedCard(stream, name, { signal, changed: refresh }) : null;
  const why = causeList({ consumers: consumers.element, inFlight: inFlight.element, parked: parked?.element });

  async function refresh() {
    /** @type {Group} */
    const group = await json(groupPath(stream, name, "info"), { signal });
    fill(state, facts(group));
    why.show(group);
    paused.hidden = !isPaused(group);
    pause?.show(isPaused(group));
    consumers.show(group.connections);
    await Promise.all([trend.refresh(backlog(group)), inFlight.refresh(group.totalInFlightMessages, group.oldestInFlight), parked?.refresh(group.parkedMessageCount)]);
    return group;
  }

  const { config } = await refresh();
  fill(main, h("div", { class: "title" }, h("h1", null, h("span", { class: "dim" }, "Group "), name, " ", h("span", { class: "dim of" }, "on ", streamLink(stream))),
    paused, pause?.element, h("a", { class: "button", href: "#/groups" }, "All groups")), why.element,
  h("div", { class: "node" }, h("section", { class: "card" }, h("h2", null, "Progress"), state), trend.element),
  consumers.element, inFlight.element, parked?.element, isAdmin && [seekCard(stream, name, refresh), settingsCard(stream, name, config)], consumeCard(stream, name),
  lastChange("Groups", { group: name, stream }, signal));
  poll(signal, async () => {
    await refresh();
  });
}
