// After a reset, a stream shows the new run only: before the first new event, $tb hides what earlier runs wrote.  A
// stream in which anybody else has an event is left whole, since a scavenge would remove what is hidden.
//
// Hiding is a request of its own, and can be repeated: after a crash the stream is empty, or is looked at again.

import { randomUUID } from "node:crypto";

import { redact, say } from "./log.mjs";
import { nextOf } from "./merge_input.mjs";
import { LINES, address, linesOf } from "./node.mjs";

const TOGETHER = 16; // streams at a time
const PAGE = 1000;

/** @typedef {{ stamp: import("./stamp.mjs").Stamp, as?: string | null, signal: AbortSignal }} By as: with whose rights */

/** @param {import("./node.mjs").Node} node @param {string} path @param {AbortSignal} signal */
async function readPage(node, path, signal) {
  const answer = await node.insist("GET", path, { headers: LINES, signal });
  if (![200, 404, 410].includes(answer.status)) throw new Error(`reading ${redact(path)}: ${answer.status} ${answer.body}`);
  return { events: linesOf(answer), next: nextOf(answer) };
}

/** Whether earlier runs wrote all that a stream shows up to an event.  An erased event has lost its stamp, and
 * does not count.
 * @param {import("./node.mjs").Node} node @param {string} stream @param {number} last @param {By} by */
async function isAllEarlier(node, stream, last, { stamp, signal }) {
  for (let path = /** @type {string | null} */ (`${address(stream)}/${last}/backward/${PAGE}`); path !== null; ) {
    const { events, next } = await readPage(node, path, signal);
    if (events.some(({ metadata, isRedacted }) => !isRedacted && stamp.writerOf(metadata) !== "earlier")) return false;
    path = events.length > 0 ? next : null;
  }
  return true;
}

/** Set $tb, and keep the rest of the metadata.
 * @param {import("./node.mjs").Node} node @param {string} stream @param {number} first @param {By} by
 * @returns {Promise<string | null>} why it was refused */
async function truncate(node, stream, first, { as, signal }) {
  const before = await node.newest(`$$${stream}`, signal);
  const answer = await node.insist("POST", `${address(stream)}/metadata`, {
    headers: { "Content-Type": "application/json", "ES-EventId": randomUUID(), "ES-ExpectedVersion": String(before?.number ?? -1) },
    body: JSON.stringify({ ...(typeof before?.data === "object" ? before.data : {}), $tb: first }),
    as: stream.startsWith("$projections-") ? undefined : as, signal });
  // Somebody has changed the metadata meanwhile, or the node has failed: the runner tries again.
  if ((answer.status === 400 && answer.headers["es-currentversion"] !== undefined) || answer.status >= 500)
    throw new Error(`truncating ${redact(stream)}: ${answer.status} ${answer.body}`);
  return answer.status === 201 ? null : answer.body.toString().trim();
}

/** @param {import("./node.mjs").Node} node @param {string} stream @param {By} by */
async function hideIn(node, stream, by) {
  const [newest] = (await readPage(node, `${address(stream)}/head/backward/1`, by.signal)).events;
  if (!newest || by.stamp.writerOf(newest.metadata) === "this") return;
  const why = (await isAllEarlier(node, stream, newest.number, by)) ? await truncate(node, stream, newest.number + 1, by)
    : "others have written to it";
  if (why !== null) say(`${by.stamp.members.$projection}: ${redact(stream)} keeps its events from before the reset: ${why}`);
}

/** @param {import("./node.mjs").Node} node @param {string[]} streams that are about to be written to @param {By} by */
export async function hideEarlierRuns(node, streams, by) {
  const rest = streams.values();
  const goOn = async () => {
    for (const stream of rest) await hideIn(node, stream, by);
  };
  await Promise.all(Array.from({ length: TOGETHER }, goOn));
}
