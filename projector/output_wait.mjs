// A read of a projection's output waits for that projection: see fcgi/service/projections/output_wait.h.

import { pause } from "./node.mjs";

const MAX_MS = 250;
const LOOK_MS = 1;
const BEHIND_MS = 5000; // for which nobody waits for one that was too late

/** @typedef {{ writtenUpTo: number | null }} Writing see Runner */

/** When each was last too late. @type {WeakMap<Writing, number>} */
const lateAt = new WeakMap();

/** Wait until it has written its output for the events up to a position, unless that takes long.
 * @param {Writing} runner @param {number} position in $all @param {number} [maxMs] @returns {Promise<void>} */
export async function awaitOutput(runner, position, maxMs = MAX_MS) {
  const begunAt = performance.now();
  if (begunAt - (lateAt.get(runner) ?? -Infinity) < BEHIND_MS) return;
  while ((runner.writtenUpTo ?? position) < position) {
    if (performance.now() - begunAt > maxMs) return void lateAt.set(runner, performance.now());
    await pause(LOOK_MS);
  }
}
