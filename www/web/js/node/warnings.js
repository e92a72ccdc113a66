// The node's list of problems, and two hints of the console's own.

import { address } from "../address.js";
import { isIn, isInsecure, json, streamPath, feed } from "../api.js";
import { h, withCode } from "../dom.js";
import { when } from "../widgets/time.js";

const WEEK_MS = 7 * 86400000;
const MAX_LISTED = 5; // problems of one kind

/**
 * @typedef {object} Warning
 * @property {boolean} isUrgent
 * @property {any} what
 * @property {any[]} todo
 */

/**
 * @typedef {{ kind: string, severity: string, summary: string, name?: string, stream?: string, since: string | null,
 *   cause?: string, advice: string }} Problem
 */

/** Whoever can reach the node knows the password that every new store has. @param {AbortSignal} [signal] @returns {Promise<Warning[]>} */
async function password(signal) {
  if (isInsecure() || !isIn("$admins") || !(await json("/admin/default-password", { signal })).isInUse) return [];
  return [{ isUrgent: true, what: "The admin account still has the default password.", todo: [h("a", { href: "#/users/edit/admin" }, "Change it"), "."] }];
}

/** When the oldest event was written that is there: a new store needs no backup yet. @param {AbortSignal} [signal] */
async function begunAt(signal) {
  const { entries } = await feed(streamPath("$all", 0, "forward", 1), { signal });
  return entries.length === 0 ? Date.now() : Date.parse(entries[0].updated);
}

/** A backup that has begun to fail, or is overdue, is in the node's own list. @param {AbortSignal} [signal] @returns {Promise<Warning[]>} */
async function firstBackup(signal) {
  if (!isIn("$admins")) return [];
  const { folder, last, continuous } = await json("/admin/backup", { signal });
  if (continuous || last !== null || Date.now() - await begunAt(signal) < WEEK_MS) return [];
  return [{ isUrgent: false, what: "This node has never been backed up.", todo: folder === null
    ? withCode("Run `rillctl backup /backup/rill` from cron every hour.")
    : ["Start a backup under Maintenance on the ", h("a", { href: "#/node" }, "Node page"), withCode(", or run `rillctl backup` from cron every hour.")] }];
}

/** Advice that is no problem of the node.  What cannot be checked is left out. @param {AbortSignal} [signal] */
export async function hints(signal) {
  const found = await Promise.allSettled([password(signal), firstBackup(signal)]);
  return found.flatMap((each) => (each.status === "fulfilled" ? each.value : []));
}

/** The name of what has the problem, with a link if it has a page. @param {Problem} problem */
function subject({ kind, name, stream }) {
  if (name === undefined) return null;
  if (stream !== undefined) return [h("a", { href: address(["groups", stream, name]) }, name), ` on ${stream}`];
  const href = kind.startsWith("projection_") ? address(["projection", name]) : kind.startsWith("connector_") ? address(["connector", name]) : null;
  return href === null ? name : h("a", { href }, name);
}

/** @param {Problem} problem @returns {Warning} */
function describe(problem) {
  const { severity, summary, since, cause, advice } = problem, about = subject(problem);
  return { isUrgent: severity === "critical", what: about === null ? summary : [about, ": ", summary],
    todo: [since === null ? null : ["Since ", when(since), ". "], cause === undefined ? null : [h("q", null, cause), " "], withCode(advice)] };
}

/** @param {Problem[]} all those of a kind follow each other @returns {Warning[]} */
function abridge(all) {
  return all.flatMap((problem, i) => {
    const rank = i - all.findIndex(({ kind }) => kind === problem.kind);
    if (rank !== MAX_LISTED) return rank < MAX_LISTED ? [describe(problem)] : [];
    const rest = all.filter(({ kind }) => kind === problem.kind).length - MAX_LISTED;
    return [{ isUrgent: false, what: `${rest} more of this kind.`, todo: withCode("`rillctl status --json` lists them.") }];
  });
}

/**
 * The node's list.  A list that cannot be read is a warning itself; count null: it is not for this caller.
 * @param {AbortSignal} [signal] @returns {Promise<{ count: number | null, list: Warning[] }>}
 */
export async function problems(signal) {
  try {
    const all = (await json("/problems", { signal })).problems;
    return { count: all.length, list: abridge(all) };
  } catch (error) {
    const { status, message } = /** @type {import("../api.js").ApiError} */ (error);
    if (status === 401 || status === 404) return { count: null, list: [] };
    return { count: 1, list: [{ isUrgent: true, what: "The list of problems cannot be read.", todo: [h("q", null, message), withCode(" Run `rillctl status` on the node.")] }] };
  }
}

/** The urgent ones first. @param {Warning[]} list */
export function warningList(list) {
  return h("ul", { class: "concerns" }, [...list].sort((a, b) => Number(b.isUrgent) - Number(a.isUrgent)).map(({ isUrgent, what, todo }) =>
    h("li", { class: isUrgent ? "urgent" : null }, h("strong", null, what), " ", h("span", null, todo))));
}
