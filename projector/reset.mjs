// After a reset, a stream shows the new run only: before the first new event, $tb hides what earlier runs wrote.  A
// stream in which anybody else has an event is left whole, since a scavenge would remove what is hidden.
//
// Hiding is a request of its own, and can be repeated: after a crash the stream is empty, or is checked again.

import { randomUUID } from "node:crypto";

import { redact, log } from "./log.mjs";
import { nextOf } from "./merge_input.mjs";
import { LINES, address, linesOf } from "./node.mjs";
import { markId } from "./stamp.mjs";

const CONCURRENCY = 16; // streams at a time
const PAGE = 1000;

/** @typedef {{ stamp: import("./stamp.mjs").Stamp, as?: string | null, signal: AbortSignal }} Context as: with whose rights */

/** @param {import("./node.mjs").Node} node @param {string} path @param {AbortSignal} signal */
async function readPage(node, path, signal) {
  const response = await node.requestWithRetry("GET", path, { headers: LINES, signal });
  if (![200, 404, 410].includes(response.status)) throw new Error(`reading ${redact(path)}: ${response.status} ${response.body}`);
  return { events: linesOf(response), next: nextOf(response) };
}

/** Whether earlier runs wrote all that a stream shows up to an event.  An erased event has lost its stamp, and
 * does not count.
 * @param {import("./node.mjs").Node} node @param {string} stream @param {number} last @param {Context} context */
async function isAllEarlier(node, stream, last, { stamp, signal }) {
  for (let path = /** @type {string | null} */ (`${address(stream)}/${last}/backward/${PAGE}`); path !== null; ) {
    const { events, next } = await readPage(node, path, signal);
    if (events.some(({ metadata, isRedacted }) => !isRedacted && stamp.writerOf(metadata) !== "earlier")) return false;
    path = events.length > 0 ? next : null;
  }
  return true;
}

/** Set $tb, and keep the rest of the metadata.
 * @param {import("./node.mjs").Node} node @param {string} stream @param {number} first @param {Context} context
 * @returns {Promise<string | null>} why it was refused */
async function truncate(node, stream, first, { as, signal }) {
  const before = await node.newest(`$$${stream}`, signal);
  const response = await node.requestWithRetry("POST", `${address(stream)}/metadata`, {
    headers: { "Content-Type": "application/json", "ES-EventId": markId(randomUUID(), `$$${stream}`),
      "ES-ExpectedVersion": String(before?.number ?? -1) },
    body: JSON.stringify({ ...(typeof before?.data === "object" ? before.data : {}), $tb: first }),
    as: stream.startsWith("$projections-") ? undefined : as, signal });
  // Somebody has changed the metadata meanwhile, or the node has failed: the runner tries again.
  if ((response.status === 400 && response.headers["es-currentversion"] !== undefined) || response.status >= 500)
    throw new Error(`truncating ${redact(stream)}: ${response.status} ${response.body}`);
  return response.status === 201 ? null : response.body.toString().trim();
}

/** @param {import("./node.mjs").Node} node @param {string} stream @param {Context} context */
async function hideIn(node, stream, context) {
  const [newest] = (await readPage(node, `${address(stream)}/head/backward/1`, context.signal)).events;
  if (!newest || context.stamp.writerOf(newest.metadata) === "this") return;
  const why = (await isAllEarlier(node, stream, newest.number, context)) ? await truncate(node, stream, newest.number + 1, context)
    : "others have written to it";
  if (why !== null) log(`${context.stamp.members.$projection}: ${redact(stream)} keeps its events from before the reset: ${why}`);
}

/** @param {import("./node.mjs").Node} node @param {string[]} streams that are about to be written to @param {Context} context */
export async function hideEarlierRuns(node, streams, context) {
  const rest = streams.values();
  const drain = async () => {
    for (const stream of rest) await hideIn(node, stream, context);
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, drain));
}
