// What /metrics says.

import { text } from "../api.js";

const LINE = /^rill_(\w+)(?:\{(.*)\})? (\S+)$/;

/** @typedef {{ get: (name: string) => number, has: (name: string) => boolean }} Metrics */

/**
 * The sums of all lines of a name, and of those with a label: "role{master}".
 * @param {AbortSignal} [signal]
 * @returns {Promise<Metrics>}
 */
export async function metrics(signal) {
  const sums = new Map();
  const add = (name, value) => sums.set(name, (sums.get(name) ?? 0) + value);
  for (const line of (await text("/metrics", "*/*", signal)).split("\n")) {
    const [, name, labels, value] = LINE.exec(line) ?? [];
    if (name === undefined) continue;
    add(name, Number(value));
    for (const [, label] of (labels ?? "").matchAll(/"([^"]*)"/g)) add(`${name}{${label}}`, Number(value));
  }
  return { get: (name) => sums.get(name) ?? 0, has: (name) => sums.has(name) };
}
