// Warnings about the node, and what to do about each.

import { address } from "../address.js";
import { isIn, isInsecure, json, streamPath, feed } from "../api.js";
import { h } from "../dom.js";
import { addressOf } from "./members.js";
import { metrics } from "./metrics.js";
import { bytes } from "../widgets/size.js";
import { when } from "../widgets/time.js";

const DAY_MS = 86400000;
const WEEK_MS = 7 * DAY_MS;
const MIN_FREE_BYTES = 2 ** 30;
const MIN_FREE_PART = 0.1;
const MAX_BACKUP_LAG_S = 60;
const MAX_NAMED = 3; // faulted projections

/**
 * @typedef {object} Warning
 * @property {boolean} isUrgent
 * @property {any} what
 * @property {any[]} todo
 */

/** Whoever can reach the node knows the password that every new store has. @param {AbortSignal} [signal] @returns {Promise<Warning[]>} */
async function password(signal) {
  if (isInsecure() || !isIn("$admins") || !(await json("/admin/default-password", { signal })).isInUse) return [];
  return [{ isUrgent: true, what: "The admin account still has the default password.", todo: [h("a", { href: "#/users/edit/admin" }, "Change it")] }];
}

/** When the oldest event was written that is there: a new store needs no backup yet. @param {AbortSignal} [signal] */
async function begunAt(signal) {
  const { entries } = await feed(streamPath("$all", 0, "forward", 1), { signal });
  return entries.length === 0 ? Date.now() : Date.parse(entries[0].updated);
}

/** @param {string | null} error @param {AbortSignal} [signal] @returns {Promise<Warning[]>} */
async function shipping(error, signal) {
  const lag = (await metrics(signal)).get("backup_lag_seconds"), isLate = lag > MAX_BACKUP_LAG_S;
  if (!isLate && error === null) return [];
  return [{ isUrgent: isLate, what: isLate ? `The continuous backup is ${Math.floor(lag / 60)} min behind.` : "The continuous backup is failing.",
    todo: [error?.replace(/\.$/, "") ?? "It may still be uploading a snapshot"] }];
}

/** @param {AbortSignal} [signal] @returns {Promise<Warning[]>} */
async function backup(signal) {
  if (!isIn("$admins")) return [];
  const { folder, last, continuous } = await json("/admin/backup", { signal });
  if (continuous) return shipping(continuous.error, signal);
  const made = last === null || last.error !== null ? 0 : Date.parse(last.endedAt);
  if (Date.now() - Math.max(made, await begunAt(signal)) < WEEK_MS) return [];
  const since = made === 0 ? (last === null ? "This node has never been backed up" : "The last backup of this node failed")
    : [`This node was last backed up ${Math.floor((Date.now() - made) / DAY_MS)} days ago (`, when(last.endedAt), ")"];
  return [{ isUrgent: false, what: [since, last?.error ? `: ${last.error}` : "."], todo: folder === null
    ? ["Run ", h("code", null, "rillctl backup /backup/rill"), " from cron every hour"] : ["Start a backup under Maintenance on the ", h("a", { href: "#/node" }, "Node page"), ", or run ", h("code", null, "rillctl backup"), " from cron every hour"] }];
}

/** @param {number} free @param {number} all */
export const isNearlyFull = (free, all) => free < MIN_FREE_BYTES || free < all * MIN_FREE_PART;

/** @returns {Promise<Warning[]>} */
async function disk() {
  const { get } = await metrics();
  const free = get("disk_free_bytes"), all = get("disk_bytes");
  if (all === 0 || !isNearlyFull(free, all)) return [];
  return [{ isUrgent: true, what: `The disk is nearly full: ${bytes(free)} of ${bytes(all)} free. Appends fail when it is full.`,
    todo: ["Free up space, or run ", h("code", null, "rillctl scavenge"), " to remove deleted and expired events"] }];
}

/** @returns {Promise<Warning[]>} */
async function members() {
  /** @type {import("./members.js").Gossip} */
  const gossip = await json("/gossip");
  return gossip.members.filter((m) => !m.isAlive).map((m) => ({ isUrgent: true, what: `Cluster member ${addressOf(m)} is unreachable.`,
    todo: ["Check ", h("code", null, "rillctl status"), " and ", h("code", null, "journalctl -u rill-agent"), " on that machine"] }));
}

/** Those of store/problems/problems.h. @param {AbortSignal} [signal] @returns {Promise<Warning[]>} */
async function problems(signal) {
  const { get } = await metrics(signal);
  return Object.entries({
    conflict: { isUrgent: true, what: "Nodes hold different histories, and you must choose one.",
      todo: ["On the node that does not serve, ", h("code", null, "rillctl rebuild-cluster --force"), " makes its store the cluster's, and ",
        h("code", null, "rillctl rejoin"), " sets it aside and joins the others"] },
    stalled: { isUrgent: true, what: "This node is behind the master and makes no progress.", todo: ["Check its disk, its network and the agent's log"] },
    member_stalled: { isUrgent: true, what: "Another member is behind the master and makes no progress.", todo: ["Run ", h("code", null, "rillctl cluster"), " to see which"] },
    set_aside: { isUrgent: false, what: "This node has set aside data that its store may not have, or its files from before an upgrade.", todo: ["Run ", h("code", null, "rillctl set-aside"), " to see it"] },
    damaged: { isUrgent: true, what: "A file with events is damaged, and the agent's log says which.",
      todo: ["In a cluster, make sure that another member can be reached. Stop a lone node and run ", h("code", null, "rillctl repair")] },
  }).filter(([kind]) => get(`problem{${kind}}`) > 0).map(([, warning]) => warning);
}

/** @returns {Promise<Warning[]>} */
async function projections() {
  /** @type {{ projections: { name: string, status: string }[] }} */
  const list = await json("/projections/all-non-transient");
  const faulted = list.projections.filter((p) => p.status.startsWith("Faulted"));
  if (faulted.length > MAX_NAMED) {
    return [{ isUrgent: true, what: `${faulted.length} projections are faulted.`, todo: [h("a", { href: "#/projections" }, "See which")] }];
  }
  return faulted.map(({ name }) => ({ isUrgent: true, what: `Projection ${name} is faulted.`,
    todo: [h("a", { href: address(["projection", name]) }, "See the error"), ", fix it, and start the projection again"] }));
}

/** The urgent ones first.  What cannot be checked is left out. @param {Promise<Warning[]>[]} checks */
async function gather(checks) {
  const found = await Promise.allSettled(checks);
  return found.flatMap((each) => (each.status === "fulfilled" ? each.value : [])).sort((a, b) => Number(b.isUrgent) - Number(a.isUrgent));
}

export const warnings = () => gather([problems(), password(), members(), disk(), projections(), backup()]);

/** Those that have no panel on the first page. @param {AbortSignal} signal */
export const housekeeping = (signal) => gather([problems(signal), password(signal), backup(signal)]);

/** @param {Warning[]} list */
export function warningList(list) {
  return h("ul", { class: "concerns" }, list.map(({ isUrgent, what, todo }) =>
    h("li", { class: isUrgent ? "urgent" : null }, h("strong", null, what), " ", h("span", null, todo, "."))));
}
