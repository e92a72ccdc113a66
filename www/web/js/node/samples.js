// How the node did and does: what /stats/history remembers, and /metrics says now.

import { json } from "../api.js";

/**
 * Counters since the data folder was made, and sizes.
 * @typedef {Record<string, number>} Sample time is in seconds since 1970
 */

/** @param {string} path of a history @param {AbortSignal} [signal] @returns {Promise<Sample[]>} the oldest first */
export async function past(path, signal) {
  /** @type {{ columns: string[], samples: number[][] }} */
  const { columns, samples } = await json(path, { signal });
  return samples.map((values) => Object.fromEntries(columns.map((name, i) => [name, values[i]])));
}

/** @param {Promise<import("./metrics.js").Metrics>} scrape @returns {Promise<{ sample: Sample } & import("./metrics.js").Metrics>} */
export async function present(scrape) {
  const { get, has } = await scrape;
  if (get("up") === 0 && get("disk_bytes") === 0) throw new Error("The store is not open.");
  return { get, has, sample: {
    time: Date.now() / 1000,
    requests: get("requests_total"), failures: get("requests_total{5xx}"),
    appends: get("appends_total"), events: get("events_written_total"),
    timedReads: get("request_seconds_count{read}"), readMicroseconds: get("request_seconds_sum{read}") * 1e6,
    timedAppends: get("request_seconds_count{append}"), appendMicroseconds: get("request_seconds_sum{append}") * 1e6,
    tableBytes: get("table_bytes"), logBytes: get("log_bytes"), diskFreeBytes: get("disk_free_bytes"), behind: 0,
  } };
}

/** How often it happened a second, from one to the other. @param {string} name */
export const rate = (name) => (/** @type {Sample} */ a, /** @type {Sample} */ b) => (b.time >= a.time + 1 ? Math.max(0, b[name] - a[name]) / (b.time - a.time) : null);

/** Milliseconds that each took; null: none did. @param {string} count @param {string} sum */
export const mean = (count, sum) => (/** @type {Sample} */ a, /** @type {Sample} */ b) => (b[count] > a[count] ? (b[sum] - a[sum]) / (b[count] - a[count]) / 1000 : null);

/** @param {...string} names that are added */
export const size = (...names) => (/** @type {Sample} */ _, /** @type {Sample} */ b) => names.reduce((sum, name) => sum + b[name], 0);
