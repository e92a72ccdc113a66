// The parts of the first page.  Each reads what it needs, shows it, and returns its status.

import { address } from "../address.js";
import { isIn } from "../api.js";
import { fill, h, onChange, several, streamLink, withCode } from "../dom.js";
import { graph, number } from "../widgets/graph.js";
import { readGroups } from "../groups/groups.js";
import { addressOf, eventsOf, lagOf, memberPage, own, roleOf } from "./members.js";
import { word } from "../projections/projections.js";
import { past, rate } from "./samples.js";
import { bytes } from "../widgets/size.js";
import { firstStream } from "../streams/streams.js";
import { backlog, causes } from "../groups/stuck.js";
import { when } from "../widgets/time.js";
import { excerpt } from "../widgets/viewer.js";

const SECONDS = 600; // in the chart
const MAX_LAG = 10000; // events, as in monitoring/alerts.yml
const MAX_LISTED = 6;

/**
 * @typedef {"well" | "watch" | "urgent" | "neutral"} Health
 * @typedef {import("../groups/groups.js").Group} Group
 * @typedef {import("./members.js").Gossip} Gossip
 *
 * @typedef {object} Sources of one refresh; what several panels need is read once
 * @property {(path: string) => Promise<any>} read
 * @property {Promise<Gossip>} gossip
 * @property {ReturnType<typeof import("./samples.js").present>} now
 *
 * @typedef {{ title: string, href: string, body: HTMLElement, refresh: (sources: Sources) => Promise<Health> }} Panel
 */

/** @param {...any} text */
const note = (...text) => h("p", { class: "dim note" }, text);

/** The first few. @param {HTMLElement[]} items @param {string} href where all are */
const list = (items, href) => items.length > 0 && h("ul", { class: "brief" }, items.slice(0, MAX_LISTED),
  items.length > MAX_LISTED && h("li", null, h("a", { href }, `${(items.length - MAX_LISTED).toLocaleString()} more`)));

/** @param {any} name @param {any} figure @param {any} [below] */
const item = (name, figure, below) => h("li", null, h("span", { class: "name" }, name), h("span", { class: "figure" }, figure), below && h("small", null, below));

/** A line of a counter's rate. @param {string} title @param {string} counter */
function meter(title, counter) {
  const drawn = graph(title, number, "/s");
  /** @type {import("./samples.js").Sample[]} */
  let samples = [];
  return {
    element: drawn.element,
    /** Each point is 10 s from the last, and the newest follows the present. @param {import("./samples.js").Sample[]} added */
    add(...added) {
      for (const sample of added) {
        const isClose = samples.length > 2 && samples[samples.length - 2].time - samples[samples.length - 3].time < 10;
        if (isClose) samples.splice(-2, 1);
        samples = [...samples.filter((s) => s.time > sample.time - SECONDS), sample];
      }
      const points = samples.slice(1).map((sample, i) => ({ time: sample.time, value: rate(counter)(samples[i], sample) }));
      if (points.length > 0) drawn.show(points, samples[0].time, points[points.length - 1].value);
    },
  };
}

/** Only the master counts appends.  Elsewhere, and without the statistics, its position tells how many events come. @returns {Panel} */
export function activityPanel() {
  const appends = meter("Appends", "appends"), events = meter("Events written", "events"), hint = h("div");
  const showHint = onChange((/** @type {string | null} */ href) => fill(hint, href && note("Appends are counted on ", h("a", { href }, "the master"), ".")));
  let isFirst = true;
  return { title: "Activity", href: "#/node", body: h("div", null, appends.element, events.element, hint), async refresh({ gossip, now }) {
    const [cluster, counted] = await Promise.all([gossip, now.catch(() => null)]);
    const master = cluster.members.find((m) => m.isAlive && roleOf(m.state) === "master"), isOwn = master === own(cluster);
    if (isFirst && counted) appends.add(...await past(`/stats/history?seconds=${SECONDS}`, AbortSignal.timeout(2000)).catch(() => []));
    isFirst = false;
    if (counted) appends.add(counted.sample);
    events.add({ time: Date.now() / 1000, events: Math.max(...cluster.members.map(eventsOf)) });
    events.element.hidden = isOwn && counted !== null;
    appends.element.hidden = !events.element.hidden;
    showHint(master && !isOwn ? memberPage(addressOf(master), "#/") : null);
    return "neutral";
  } };
}

/** @typedef {{ name: string, isOwn: boolean, role: string, lag: number | null }} Standing lag: null if it is not known */

/** @param {Standing} member */
function memberItem({ name, isOwn, role, lag }) {
  const kind = role === "master" ? "good" : lag === null || role === "unknown" ? "warn" : "";
  return item([h("a", { href: isOwn || lag === null ? "#/node" : memberPage(name, "#/node") }, name), " ", h("span", { class: `tag ${kind}` }, role)],
    lag !== null && role !== "master" && h("span", { class: lag > MAX_LAG ? "fault" : "dim" }, `lag ${lag.toLocaleString()}`));
}

/** @param {Standing[]} members */
function membersNote(members) {
  if (!members.some((m) => m.role === "master")) return h("p", { class: "fault" }, "There is no master, so appends fail.", members.length > 1 && " Electing one takes a majority of the members.");
  if (members.some((m) => m.lag === null)) return note("Check ", h("code", null, "rillctl status"), " and the agent's log on the unreachable machine.");
  return members.length === 1 && note("A single node, not part of a cluster.");
}

/** @returns {Panel} */
export function membersPanel() {
  const body = h("div");
  const show = onChange((/** @type {Standing[]} */ members) => fill(body, h("ul", { class: "brief" }, members.map(memberItem)), membersNote(members)));
  return { title: "Members", href: "#/node", body, async refresh({ gossip }) {
    const cluster = await gossip;
    const members = cluster.members.map((m) => ({ name: addressOf(m), isOwn: m === own(cluster), role: m.isAlive ? roleOf(m.state) : "unreachable", lag: m.isAlive ? lagOf(cluster, m) : null }));
    show(members);
    if (members.some((m) => m.lag === null) || !members.some((m) => m.role === "master")) return "urgent";
    return members.some((m) => Number(m.lag) > MAX_LAG || m.role === "unknown") ? "watch" : "well";
  } };
}

/** @returns {Panel} */
export function diskPanel() {
  const body = h("div");
  return { title: "Disk", href: "#/node", body, async refresh({ now }) {
    const { get, has } = await now, free = get("disk_free_bytes"), all = get("disk_bytes"), isFull = get("problem{disk_nearly_full}") > 0;
    fill(body, h("p", { class: "big" }, h("strong", null, bytes(free)), h("span", { class: "dim" }, ` free of ${bytes(all)}`)),
      h("progress", { max: all, value: all - free, "aria-label": "Disk space in use" }),
      note(`Store ${bytes(get("table_bytes"))}, log ${bytes(get("log_bytes"))}`),
      get("offloaded_bytes") > 0 && note(`${bytes(get("offloaded_bytes"))} more only in the bucket`),
      has("backup_commit_age_seconds") && note(`Backup ${Math.round(get("backup_lag_seconds"))} s behind, `
        + `newest commit ${Math.round(get("backup_commit_age_seconds"))} s old`),
      isFull && h("p", { class: "fault" }, "Appends fail when the disk is full. Free up space, or scavenge to remove deleted and expired events."));
    return isFull ? "urgent" : "well";
  } };
}

/** @param {Group} group */
const isUrgent = (group) => causes(group).some((cause) => cause.isUrgent);

/** All of it leads to the group, where the causes have their links. @param {Group} group */
function groupItem(group) {
  const found = causes(group);
  return item([h("a", { href: address(["groups", group.eventStreamId, group.groupName]) }, group.groupName), h("span", { class: "dim" }, ` on ${group.eventStreamId}`)],
    found.map((cause) => h("span", { class: cause.isUrgent ? "tag warn" : "tag idle" }, cause.word)),
    [backlog(group) > 0 && `Backlog ${backlog(group).toLocaleString()}`, group.parkedMessageCount > 0 && several(group.parkedMessageCount, "parked message")].filter(Boolean).join(", "));
}

/** Replace what is shown only if it reads differently, so that a link keeps the focus. @param {HTMLElement} body @param {...any} children */
function renew(body, ...children) {
  const fresh = h("div", null, children);
  if (!body.firstChild?.isEqualNode(fresh)) fill(body, fresh);
}

/** @returns {Panel} */
export function groupsPanel() {
  const body = h("div");
  return { title: "Consumer groups", href: "#/groups", body, async refresh({ read }) {
    const groups = await readGroups(read), unhealthy = groups.filter((g) => causes(g).length > 0), healthy = groups.length - unhealthy.length;
    unhealthy.sort((a, b) => Number(isUrgent(b)) - Number(isUrgent(a)));
    renew(body, list(unhealthy.map(groupItem), "#/groups"),
      groups.length === 0 ? note(isIn("$admins") ? "No groups." : "No groups that you can see.") : healthy > 0 && note(`${several(healthy, unhealthy.length > 0 ? "other group" : "group")} ${healthy === 1 ? "is" : "are"} keeping up.`));
    return unhealthy.some(isUrgent) ? "urgent" : unhealthy.length > 0 ? "watch" : groups.length > 0 ? "well" : "neutral";
  } };
}

/** @returns {Panel} */
export function projectionsPanel() {
  const body = h("div");
  return { title: "Projections", href: "#/projections", body, async refresh({ read }) {
    /** @type {{ projections: import("../projections/projections.js").Projection[] }} */
    const { projections } = await read("/projections/all-non-transient");
    const faulted = projections.filter((p) => word(p) === "faulted"), others = projections.filter((p) => !faulted.includes(p) && !p.name.startsWith("$"));
    const counts = [...new Set(others.map(word))].map((each) => `${others.filter((p) => word(p) === each).length.toLocaleString()} ${each}`);
    renew(body, list(faulted.map((p) => item(h("a", { href: address(["projection", p.name]) }, p.name), h("span", { class: "tag warn" }, "Faulted"), excerpt(p.stateReason ?? ""))), "#/projections"),
      others.length > 0 ? note(`${counts.join(", ")}.`) : faulted.length === 0 && note("No projections."));
    return faulted.length > 0 ? "urgent" : others.length > 0 ? "well" : "neutral";
  } };
}

/** @returns {Panel} */
export function streamsPanel() {
  const body = h("div");
  return { title: "Recent streams", href: "#/streams", body, async refresh({ read }) {
    /** @type {{ streams: import("../streams/streams.js").Listed[], links: { relation: string }[] }} */
    const { streams, links } = await read(`/streams?order=recent&system=false&count=${MAX_LISTED}`);
    const isEmpty = streams.length === 0 && !links.some((link) => link.relation === "next");
    renew(body, isEmpty ? firstStream() : [list(streams.map((s) => item(streamLink(s.streamId), when(s.updated ?? ""))), "#/streams"),
      note(h("a", { href: address(["streams", "$all"]) }, "Watch all events"))]);
    return "neutral";
  } };
}

/** By the names of store/process/switch_status.h. */
const PHASES = {
  following: "Following",
  mirroring: "Mirroring to",
  turning_back: "Turning back to",
  turned_back: "Turned back to",
};
const SWITCH_STATES = {
  running: "Running", checking: "Checking", waiting: "Waiting", stale: "No report", stopped: "Stopped",
};
const NO_SWITCH = "switch_phase{none}";

/**
 * @typedef {{ phase: keyof PHASES | "none", peer?: string, acceptsWrites: boolean, isWell: boolean, advice: string, state?: keyof SWITCH_STATES,
 *   reported: string | null, reason?: string, lagEvents: number, lagSeconds: number, differences: number, compared: number }} Switch
 */

/** A lag is shown only while it is current. @param {Switch} status */
function switchFigures({ state, reported, lagEvents, lagSeconds, differences, compared }) {
  const lag = state === "running" ? `Lag: ${several(lagEvents, "event")}, ${lagSeconds.toFixed(1)} s. `
    : ["The lag is not known", reported === null ? null : ["; the last report was ", when(reported)], ". "];
  return h("p", null, lag, `${several(differences, "difference")}, with ${Math.floor(compared * 100)}% compared.`);
}

/** @param {Switch} status */
function describeSwitch(status) {
  const { phase, peer, acceptsWrites, isWell, advice, state, reason } = status;
  if (phase === "none") return null;
  return h("section", { class: "card switchover", "aria-label": "Switch" },
    h("div", { class: "title small" }, h("h2", null, `${PHASES[phase]} ${peer ?? "another server"}`),
      state === undefined ? null : h("span", { class: isWell ? "tag" : "tag warn" }, SWITCH_STATES[state])),
    state === undefined ? null : switchFigures(status),
    h("p", { class: "dim" }, acceptsWrites ? null : "This node refuses writes. ", reason ? [h("q", null, reason), " "] : null, withCode(advice)));
}

/** A card that is there only during a switch. */
export function switchCard() {
  const element = h("div");
  return {
    element,
    /**
     * Returns whether it is worth watching.  What cannot be read is not shown; the list of problems says so.
     * @param {Promise<import("./metrics.js").Metrics>} scrape @param {(path: string) => Promise<any>} read
     */
    async refresh(scrape, read) {
      /** @type {Switch | null} */
      const status = await scrape.then(({ get, has }) => (has(NO_SWITCH) && get(NO_SWITCH) === 0 ? read("/switch") : null)).catch(() => null);
      const fresh = status && describeSwitch(status);
      if (!fresh?.isEqualNode(element.firstChild)) fill(element, fresh);
      return status?.isWell === false;
    },
  };
}
