// Reading the audit log, newest record first.

import { queryString } from "../address.js";
import { ApiError, feed, streamPath } from "../api.js";
import { isJson } from "../widgets/json.js";

/** @typedef {import("./sentences.js").AuditRecord} AuditRecord */

/** @param {number} count @param {import("../address.js").Query} filter the node's own parameters */
export const newestPath = (count, filter) => `${streamPath("$audit-log", "head", "backward", count)}?${queryString(filter)}`.replace(/\?$/, "");

/**
 * A filtered page may be short or empty, and still have a next one.
 * @param {string} path @param {AbortSignal} signal
 * @returns {Promise<{ records: AuditRecord[], next: string | undefined }>} each record with a time
 */
export async function readRecords(path, signal) {
  /** @type {{ entries: import("../streams/rows.js").Entry[], link: Record<string, string> }} */
  const { entries, link } = await feed(path, { signal }).catch((error) => {
    if (error instanceof ApiError && error.status === 404) return { entries: [], link: {} };
    throw error;
  });
  const records = entries.filter(({ data }) => isJson(data ?? "")).map(({ data, updated }) => ({ time: updated, ...JSON.parse(data) }));
  return { records: records.filter(({ action }) => typeof action === "string"), next: link.next };
}
