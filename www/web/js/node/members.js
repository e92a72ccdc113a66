// The members of the cluster: their roles, and how far each is behind.

import { BASE } from "../api.js";
import { chart } from "../widgets/chart.js";
import { fill, h } from "../dom.js";

const MAX_POINTS = 150;

/**
 * @typedef {{ externalHttpIp: string, externalHttpPort: number, isAlive: boolean, state: string, lastCommitPosition: number, skippedPositions?: number }} Member
 * @typedef {{ members: Member[], serverIp: string, serverPort: number }} Gossip
 */

const ROLES = new Map([["leader", "master"], ["slave", "replica"], ["follower", "replica"], ["readonlyreplica", "read-only replica"]]);

/** Rill's word for a state in /info or /gossip. @param {string} state */
export const roleOf = (state) => ROLES.get(state.toLowerCase()) ?? state.toLowerCase();

/** @param {Member} member */
export const addressOf = ({ externalHttpIp: host, externalHttpPort: port }) => `${host.includes(":") ? `[${host}]` : host}:${port}`;

/** The member that serves this page. @param {Gossip} gossip */
export const own = ({ members, serverIp, serverPort }) => members.find((m) => m.externalHttpIp === serverIp && m.externalHttpPort === serverPort)
  ?? members.find((m) => addressOf(m) === location.host) ?? members[0];

/** Gossip does not tell the scheme or the path; members are taken to be set up alike. @param {string} name its address @param {string} hash */
export const memberPage = (name, hash) => `${location.protocol}//${name}${BASE}/web/${hash}`;

/** @param {Member} member */
export const eventsOf = (member) => Number(member.lastCommitPosition) - Number(member.skippedPositions ?? 0);

/** Events that another member has and this one lacks. @param {Gossip} gossip @param {Member} [member] */
export function lagOf(gossip, member = own(gossip)) {
  return Math.max(...gossip.members.map(eventsOf)) - eventsOf(member);
}

/** A row is updated in place, so its link and its chart keep the focus. @param {string} name @param {boolean} isOwn */
function row(name, isOwn) {
  const role = h("span"), position = h("td", { class: "right number" }), lag = h("td", { class: "right number" });
  const history = chart(`Lag of ${name}`, (value) => `${value.toLocaleString()} events`);
  const href = isOwn ? "#/node" : memberPage(name, "#/node");
  const element = h("tr", null, h("td", { class: "name" }, h("a", { href }, name), isOwn ? [" ", h("small", { class: "dim" }, "this node")] : null),
    h("td", null, role), position, lag, h("td", { class: "lag" }, history.element));
  /** @type {import("../widgets/chart.js").Point[]} */
  let points = [];

  return {
    element,
    /** @param {Member} member @param {number} behind */
    show(member, behind) {
      const word = member.isAlive ? roleOf(member.state) : "unreachable";
      element.classList.toggle("off", !member.isAlive);
      role.className = `tag ${word === "master" ? "good" : member.isAlive ? "" : "warn"}`;
      fill(role, word);
      // What an unreachable member has by now is not known.
      fill(position, member.isAlive ? Number(member.lastCommitPosition).toLocaleString() : "—");
      fill(lag, member.isAlive ? behind.toLocaleString() : "—");
      points = [...points, { time: Date.now() / 1000, value: member.isAlive ? behind : null }].slice(-MAX_POINTS);
      history.show(points, points[0].time);
    },
  };
}

export function memberTable() {
  const body = h("tbody");
  const element = h("div", { class: "scroll members", tabindex: "0", role: "region", "aria-label": "Members" }, h("table", null,
    h("thead", null, h("tr", null, h("th", { scope: "col" }, "Address"), h("th", { scope: "col" }, "Role"),
      h("th", { scope: "col", class: "right" }, "Position"), h("th", { scope: "col", class: "right" }, "Lag"),
      h("th", { scope: "col", class: "lag" }, "Recent lag"))), body));
  /** @type {Map<string, ReturnType<typeof row>>} */
  let rows = new Map();

  return {
    element,
    /** @param {Gossip} gossip */
    show(gossip) {
      const { members } = gossip;
      if (members.map(addressOf).join() !== [...rows.keys()].join()) {
        rows = new Map(members.map((m) => [addressOf(m), rows.get(addressOf(m)) ?? row(addressOf(m), m === own(gossip))]));
        fill(body, [...rows.values()].map((r) => r.element));
      }
      element.classList.toggle("alone", members.length === 1);
      for (const member of members) rows.get(addressOf(member))?.show(member, lagOf(gossip, member));
    },
  };
}
