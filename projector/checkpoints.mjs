// When a projection writes a checkpoint for events that have changed nothing.
//
// One event can wake hundreds of projections.  If all that ignore it wrote one at once, the
// few that have output would wait behind them.

import { pause } from "./node.mjs";

const INTERVAL_MS = 20;

let next = 0;

/** @param {import("./engine/engine.mjs").Outcome} outcome */
export const changesNothing = ({ fault, states, writes, results, logs }) =>
  !fault && states.length + writes.length + results.length + logs.length === 0;

/** Reserve a time to write one. @returns {Promise<void> | null} null: now */
export function checkpointSlot() {
  const now = performance.now();
  const wait = next - now;
  next = Math.max(now, next) + INTERVAL_MS;
  return wait > 0 ? pause(wait) : null;
}
