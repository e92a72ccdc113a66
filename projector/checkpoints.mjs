// Checkpoints for events that have changed nothing.
//
// One event can wake hundreds of projections.  If all that ignore it wrote a checkpoint at once, the few that have output
// would wait behind them, and $all would be full of checkpoints.  So these are written at a limited rate, many in one append.

import { pause } from "./node.mjs";

const SLOT_MS = 20; // for each checkpoint
const MAX_TOGETHER = 48;

/** @typedef {{ appends: object[], signal: AbortSignal, settle: (isWritten: boolean) => void }} Waiter */

let nextSlot = 0;
/** Those that will be written together next. @type {{ at: number, size: number, due: Promise<void> } | null} */
let group = null;
/** Those that are sent at the end of this turn of the event loop. @type {Map<import("./node.mjs").Node, Waiter[]>} */
const waiting = new Map();

/** Reserve a time to write a checkpoint. @returns {Promise<void> | null} null: now */
export function checkpointSlot() {
  const now = performance.now();
  const at = Math.max(now, nextSlot);
  nextSlot = at + SLOT_MS;
  if (at === now) return null;
  if (!group || group.at <= now || group.size === MAX_TOGETHER) group = { at, size: 0, due: pause(at - now) };
  group.size++;
  return group.due;
}

/** @param {import("./node.mjs").Node} node @param {Waiter[]} waiters */
async function send(node, waiters) {
  const append = waiters.flatMap(({ appends }) => appends);
  const response = waiters.length === 1 ? null : await node.request("POST", "/streams", {
    headers: { "Content-Type": "application/json" }, body: JSON.stringify({ append }), discardOn: 201 }).catch(() => null);
  for (const { settle } of waiters) settle(response?.status === 201);
}

function sendAll() {
  for (const [node, all] of waiting) {
    const waiters = all.filter(({ signal }) => !signal.aborted);
    for (let i = 0; i < waiters.length; i += MAX_TOGETHER) send(node, waiters.slice(i, i + MAX_TOGETHER));
  }
  waiting.clear();
}

/**
 * Try to write a checkpoint in one append with others, with the projector's own rights.  Each keeps its conditions.
 * @param {import("./node.mjs").Node} node @param {object[]} appends the items of POST /streams @param {AbortSignal} signal
 * @returns {Promise<boolean>} false: there were no others, any of them failed, or the signal came.  The caller then sends the
 *   same items alone, which is safe even if they were written.
 */
export function appendTogether(node, appends, signal) {
  if (signal.aborted) return Promise.resolve(false);
  return new Promise((resolve) => {
    const abort = () => resolve(false);
    const settle = (/** @type {boolean} */ isWritten) => {
      signal.removeEventListener("abort", abort);
      resolve(isWritten);
    };
    signal.addEventListener("abort", abort, { once: true });
    if (waiting.size === 0) setImmediate(sendAll);
    if (!waiting.has(node)) waiting.set(node, []);
    waiting.get(node)?.push({ appends, signal, settle });
  });
}
